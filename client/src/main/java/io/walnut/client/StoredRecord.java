package io.walnut.client;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A record that was read from a log.
 *
 * @param offset position of the record in its log, counted from 0 without gaps
 * @param timestamp when the record was appended, by the clock of the leader; never decreases within a log
 * @param record the record as it was appended
 */
public record StoredRecord(long offset, Instant timestamp, Record record) {
    /** Returns the key, if the record has one. */
    public Optional<byte[]> key() {
        return record.key();
    }

    /** Returns the value. */
    public byte[] value() {
        return record.value();
    }

    /** Returns the headers in their order. */
    public List<Header> headers() {
        return record.headers();
    }

    /** Returns whether the record deletes its key. */
    public boolean isDelete() {
        return record.isDelete();
    }
}
