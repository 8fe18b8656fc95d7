package io.walnut.node.service;

import com.google.protobuf.ByteString;
import io.walnut.bytes.Checksums;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;

/** Batches as clients encode them. */
public final class Batches {
    private Batches() {}

    public static EncodedBatch of(String... values) {
        RecordBatch.Builder batch = RecordBatch.newBuilder();
        for (String value : values) {
            batch.addRecords(Record.newBuilder().setValue(ByteString.copyFromUtf8(value)));
        }
        return of(batch.build().toByteString(), values.length);
    }

    public static EncodedBatch of(ByteString records, int count) {
        return EncodedBatch.newBuilder()
                .setRecords(records)
                .setCount(count)
                .setCrc32C(Checksums.crc32c(records))
                .build();
    }
}
