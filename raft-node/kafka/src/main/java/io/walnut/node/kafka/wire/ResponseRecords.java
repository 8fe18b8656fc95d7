package io.walnut.node.kafka.wire;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.record.internal.BaseRecords;
import org.apache.kafka.common.record.internal.RecordsSend;

/** The batches of one partition in a response, in {@link ResponseBuffers}. */
public final class ResponseRecords implements BaseRecords {
    final List<ByteBuffer> parts = new ArrayList<>();
    private int bytes;

    public void add(ByteBuffer batches) {
        parts.add(batches);
        bytes += batches.remaining();
    }

    @Override
    public int sizeInBytes() {
        return bytes;
    }

    @Override
    public RecordsSend<? extends BaseRecords> toSend() {
        throw new UnsupportedOperationException("only ResponseEncoder sends these records");
    }
}
