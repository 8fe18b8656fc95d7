package io.walnut.node.kafka.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.walnut.node.net.BufferPool;
import java.nio.ByteBuffer;
import java.util.IdentityHashMap;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/** The pooled memory of one response, from which the socket takes the bytes without a copy. For one thread at a time. */
public final class ResponseBuffers extends BufferSupplier {
    private final IdentityHashMap<ByteBuffer, ByteBuf> held = new IdentityHashMap<>(2);
    private int heldBytes;

    ResponseBuffers() {}

    /** The buffer is not cleared. It is valid until it is released, or the response has been sent. */
    @Override
    public ByteBuffer get(int capacity) {
        ByteBuf pooled = BufferPool.ALLOCATOR.directBuffer(capacity);
        ByteBuffer view = pooled.nioBuffer(0, capacity);
        held.put(view, pooled);
        heldBytes += capacity;
        return view;
    }

    @Override
    public void release(ByteBuffer buffer) {
        ByteBuf pooled = held.remove(buffer);
        if (pooled != null) {
            heldBytes -= buffer.capacity();
            pooled.release();
        }
    }

    public int heldBytes() {
        return heldBytes;
    }

    @Override
    public void close() {
        held.values().forEach(ByteBuf::release);
        held.clear();
        heldBytes = 0;
    }
}
