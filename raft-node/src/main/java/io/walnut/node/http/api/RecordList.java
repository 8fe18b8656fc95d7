package io.walnut.node.http.api;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.batch.RecordPage;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;

/**
 * Writes records as JSON, with the fields of {@code walnut read --output json}. Long fields are cut, and the list ends early
 * when it has grown large.
 */
final class RecordList {
    static final int MOST_VALUE_BYTES = 4096;
    static final int MOST_SHORT_BYTES = 256;
    static final int MOST_HEADERS = 32;

    /** The list ends with the record that reaches this. Escapes can make the JSON six times as long. */
    private static final int MOST_BYTES = 128 << 10;

    /** Counted for each header, so that empty ones are not free. */
    private static final int HEADER_OVERHEAD_BYTES = 16;

    private final ArrayNode records;
    private final int limit;
    private int bytes;

    RecordList(ArrayNode records, int limit) {
        this.records = records;
        this.limit = limit;
    }

    int limit() {
        return limit;
    }

    /** Adds the records of a page from an offset on, and returns the offset of the first one that it has left out. */
    long add(RecordPage page, long from) throws ApiException {
        BatchView record = new BatchView();
        for (RecordPage.Run run : page.runs()) {
            record.over(run.bytes());
            for (long offset = run.baseOffset(); next(record, offset); offset++) {
                if (records.size() == limit || bytes >= MOST_BYTES) {
                    return offset;
                }
                if (offset >= from) {
                    add(record, offset, run.timestampMs());
                }
            }
        }
        return page.nextOffset();
    }

    private static boolean next(BatchView record, long offset) throws ApiException {
        try {
            return record.next();
        } catch (MalformedRecordException e) {
            throw new ApiException(
                    ApiException.Code.UNAVAILABLE,
                    "the record at offset " + offset + " has an encoding that only clients decode; use 'walnut read'");
        }
    }

    private void add(BatchView record, long offset, long timestampMs) {
        ObjectNode json = records.addObject()
                .put("offset", offset)
                .put("timestamp", Instant.ofEpochMilli(timestampMs).toString());
        ByteBuffer key = record.key();
        if (key != null) {
            put(json, "key", key, MOST_SHORT_BYTES);
        }
        put(json, "value", record.value(), MOST_VALUE_BYTES);
        if (record.deletes()) {
            json.put("delete", true);
        }
        if (record.timeMs(timestampMs) != timestampMs) {
            json.put("time", Instant.ofEpochMilli(record.timeMs(timestampMs)).toString());
        }
        if (record.timeToLiveMs() != BatchWriter.FOR_EVER) {
            json.put("ttl_ms", record.timeToLiveMs());
        }
        if (record.headerCount() > 0) {
            ArrayNode headers = json.put("header_count", record.headerCount()).putArray("headers");
            record.eachHeader((name, value) -> {
                if (headers.size() < MOST_HEADERS) {
                    ObjectNode header = headers.addObject();
                    put(header, "name", StandardCharsets.UTF_8.encode(name), MOST_SHORT_BYTES);
                    put(header, "value", value, MOST_SHORT_BYTES);
                    bytes += HEADER_OVERHEAD_BYTES;
                }
            });
        }
    }

    private void put(ObjectNode json, String name, ByteBuffer whole, int most) {
        boolean cut = whole.remaining() > most;
        byte[] shown = new byte[Math.min(most, whole.remaining())];
        whole.get(whole.position(), shown);
        bytes += shown.length;
        CharBuffer text = CharBuffer.allocate(shown.length);
        // A character that the cut has split is left out, and does not make the text binary.
        if (StandardCharsets.UTF_8
                .newDecoder()
                .decode(ByteBuffer.wrap(shown), text, !cut)
                .isError()) {
            json.put(name + "_base64", Base64.getEncoder().encodeToString(shown));
        } else {
            json.put(name, text.flip().toString());
        }
        if (cut) {
            json.put(name + "_bytes", whole.remaining());
        }
    }
}
