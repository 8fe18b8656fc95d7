package io.walnut.node.kafka.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageSizeAccumulator;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.BaseRecords;
import org.apache.kafka.common.requests.ResponseHeader;

/** Encodes the fields of a response around its records, which stay where they are. */
final class ResponseEncoder extends ByteBufferAccessor {
    private final List<ByteBuffer> parts = new ArrayList<>();

    /** The fields before this position are in {@link #parts}. */
    private int fieldsTaken;

    private ResponseEncoder(ByteBuffer fields) {
        super(fields);
    }

    /** Returns the frame of a response, which is valid until the buffers are closed. */
    static ByteBuf encode(ResponseHeader header, ApiMessage body, short version, ResponseBuffers buffers) {
        var cache = new ObjectSerializationCache();
        var size = new MessageSizeAccumulator();
        header.data().addSize(size, cache, header.headerVersion());
        body.addSize(size, cache, version);
        var out = new ResponseEncoder(buffers.get(Integer.BYTES + size.sizeExcludingZeroCopy()));
        out.writeInt(size.totalSize());
        header.data().write(out, cache, header.headerVersion());
        body.write(out, cache, version);
        out.takeFields();
        return Unpooled.wrappedBuffer(out.parts.toArray(ByteBuffer[]::new));
    }

    @Override
    public void writeRecords(BaseRecords records) {
        if (records instanceof ResponseRecords own) {
            own.parts.forEach(this::writeByteBuffer);
        } else {
            super.writeRecords(records);
        }
    }

    @Override
    public void writeByteBuffer(ByteBuffer bytes) {
        if (bytes.hasRemaining()) {
            takeFields();
            parts.add(bytes);
        }
    }

    private void takeFields() {
        if (buffer().position() > fieldsTaken) {
            parts.add(buffer().slice(fieldsTaken, buffer().position() - fieldsTaken));
            fieldsTaken = buffer().position();
        }
    }
}
