package io.walnut.node.kafka.fetch;

import java.nio.ByteBuffer;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.EndTransactionMarker;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;

/**
 * A control batch that moves a consumer over a gap at the end of a partition. Connect and Streams wait until they have reached that end.
 * An empty batch would not do: kafkajs ignores it, kafka-python 2.0 fails on it, and kafka-go can go back to offset 1.
 */
final class GapMarker {
    /**
     * Version 4 of Fetch has control batches too, but kafka-python 2.0 uses it, and passes even the records that it drops to the
     * application's deserializers. Every Java client that knows control batches uses 5 or later.
     */
    static final int FIRST_VERSION = 5;

    /** kafka-go uses version 5 or 10, and returns control records as messages. */
    static final int FIRST_VERSION_THAT_HIDES_MARKERS = 11;

    private static final int BUFFER_BYTES = 128;

    private GapMarker() {}

    /** Returns a marker at the last offset of a gap. */
    static ByteBuffer atEnd(long toOffset) {
        return encode(toOffset - 1, 0);
    }

    /**
     * Returns a batch that covers a gap, but has its marker just below the offset that the consumer has asked for. Every client drops such
     * records, and most then continue after the batch. It must be the first batch of its partition in the response.
     */
    static ByteBuffer below(long fetchOffset, long toOffset) {
        return encode(fetchOffset - 1, Math.clamp(toOffset - fetchOffset, 1, Integer.MAX_VALUE - 1));
    }

    private static ByteBuffer encode(long offset, int furtherOffsets) {
        try (var batch = MemoryRecords.builder(
                ByteBuffer.allocate(BUFFER_BYTES),
                RecordBatch.MAGIC_VALUE_V2,
                Compression.NONE,
                TimestampType.CREATE_TIME,
                0,
                0,
                0,
                (short) 0,
                RecordBatch.NO_SEQUENCE,
                true,
                true,
                RecordBatch.NO_PARTITION_LEADER_EPOCH)) {
            batch.appendEndTxnMarker(0, new EndTransactionMarker(ControlRecordType.COMMIT, 0));
            batch.overrideLastOffset(furtherOffsets);
            return batch.build().buffer().putLong(0, offset); // the checksum does not cover the base offset
        }
    }
}
