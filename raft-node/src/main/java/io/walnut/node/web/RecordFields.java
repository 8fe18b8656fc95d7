package io.walnut.node.web;

import com.fasterxml.jackson.core.JsonGenerator;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.function.Function;

/** Writes the fields of {@code walnut read --output json} that precede a record's headers. */
public final class RecordFields {
    private RecordFields() {}

    /** Writes bytes as the field {@code name} if they are text, and otherwise as {@code name_base64}. */
    public interface BytesField {
        void write(JsonGenerator json, String name, ByteBuffer bytes) throws IOException;
    }

    /**
     * Writes the fields into an object that the caller has begun.
     *
     * @param impliedTimeMs a time that is left out even if the record has it as its own, or {@link BatchWriter#BATCH_TIME} for none
     */
    public static void write(
            JsonGenerator json, BatchView record, long offset, long timestampMs, long impliedTimeMs, BytesField bytes)
            throws IOException {
        json.writeNumberField("offset", offset);
        json.writeStringField("timestamp", Instant.ofEpochMilli(timestampMs).toString());
        ByteBuffer key = record.key();
        if (key != null) {
            bytes.write(json, "key", key);
        }
        bytes.write(json, "value", record.value());
        if (record.deletes()) {
            json.writeBooleanField("delete", true);
        }
        long timeMs = record.timeMs(impliedTimeMs);
        if (timeMs != impliedTimeMs) {
            json.writeStringField("time", Instant.ofEpochMilli(timeMs).toString());
        }
        if (record.timeToLiveMs() != BatchWriter.FOR_EVER) {
            json.writeNumberField("ttl_ms", record.timeToLiveMs());
        }
    }

    /** Moves to the next record of a batch, which would have this offset. */
    public static <E extends Exception> boolean next(BatchView record, long offset, Function<String, E> refusal)
            throws E {
        try {
            return record.next();
        } catch (MalformedRecordException e) {
            throw refusal.apply(
                    "the record at offset " + offset + " has an encoding that only clients decode; use 'walnut read'");
        }
    }
}
