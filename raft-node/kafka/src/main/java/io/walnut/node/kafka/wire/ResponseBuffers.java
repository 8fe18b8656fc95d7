package io.walnut.node.kafka.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.walnut.node.net.BufferPool;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/** The pooled memory and the mapped segments from which the socket takes one response. For one thread at a time. */
public final class ResponseBuffers extends BufferSupplier {
    private final IdentityHashMap<ByteBuffer, ByteBuf> held = new IdentityHashMap<>(2);
    private final List<Runnable> borrowed = new ArrayList<>(0);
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

    /** Keeps views of mapped segments valid until the response has been sent, and then runs the tasks that release them. */
    public void keep(List<Runnable> releases, int bytes) {
        borrowed.addAll(releases);
        heldBytes += bytes;
    }

    public int heldBytes() {
        return heldBytes;
    }

    @Override
    public void close() {
        held.values().forEach(ByteBuf::release);
        held.clear();
        borrowed.forEach(Runnable::run);
        borrowed.clear();
        heldBytes = 0;
    }
}
