package io.walnut.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import io.walnut.bytes.Checksums;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.protocol.v1.StoredBatch;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/** Decodes stored batches and verifies their checksums. */
final class BatchCodec {
    private BatchCodec() {}

    static int crc32c(ByteString bytes) {
        return Checksums.crc32c(bytes);
    }

    /**
     * Returns the records of a batch.
     *
     * @throws WalnutException.ChecksumMismatch if they are not what their writer sent
     */
    static List<StoredRecord> decode(String log, StoredBatch stored) {
        return decode(log, stored, offset -> {});
    }

    /** @param onRedundant gets the offsets of the copies of deletes that a consumer of the whole topic skips */
    static List<StoredRecord> decode(String log, StoredBatch stored, LongConsumer onRedundant) {
        ByteString bytes = stored.getBatch().getRecords();
        int crc = crc32c(bytes);
        if (crc != stored.getBatch().getCrc32C()) {
            throw ClientErrors.checksum(String.format(
                    "log '%s', batch at offset %d: found CRC32C %08x, expected %08x, the one of its writer",
                    log, stored.getBaseOffset(), crc, stored.getBatch().getCrc32C()));
        }
        RecordBatch batch;
        try {
            CodedInputStream in = bytes.newCodedInput();
            in.enableAliasing(true); // each value is copied once, below
            batch = RecordBatch.parseFrom(in);
        } catch (IOException e) {
            throw ClientErrors.internal(
                    "log '" + log + "', batch at offset " + stored.getBaseOffset() + " is not a RecordBatch", e);
        }
        if (batch.getRecordsCount() != stored.getBatch().getCount()) {
            throw ClientErrors.checksum("log '" + log + "', batch at offset " + stored.getBaseOffset() + ": found "
                    + batch.getRecordsCount() + " records, expected "
                    + stored.getBatch().getCount());
        }
        Instant timestamp = Instant.ofEpochMilli(stored.getTimestampMs());
        List<StoredRecord> records = new ArrayList<>(batch.getRecordsCount());
        long offset = stored.getBaseOffset();
        for (io.walnut.protocol.v1.Record record : batch.getRecordsList()) {
            if (record.getRedundant() && record.getDelete()) {
                onRedundant.accept(offset);
            }
            records.add(new StoredRecord(offset++, timestamp, of(record)));
        }
        return records;
    }

    private static Record of(io.walnut.protocol.v1.Record record) {
        byte[] value = record.getValue().toByteArray();
        if (!record.hasKey()
                && record.getHeadersCount() == 0
                && !record.hasTimeMs()
                && record.getTimeToLiveMs() == 0
                && !record.getNullValue()) {
            return Record.of(value);
        }
        return new Record(
                record.hasKey() ? record.getKey().toByteArray() : null,
                value,
                record.getHeadersList().stream()
                        .map(header ->
                                new Header(header.getName(), header.getValue().toByteArray(), header.getNullValue()))
                        .toList(),
                record.hasTimeMs() ? Instant.ofEpochMilli(record.getTimeMs()) : null,
                record.getDelete(),
                record.getTimeToLiveMs(),
                record.getNullValue());
    }
}
