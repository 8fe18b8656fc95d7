package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import io.walnut.node.service.ServiceException;
import io.walnut.node.web.RecordFields;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Writes a record as one line of JSON, with the fields of {@code walnut read --output json}. */
final class RecordJson {
    private RecordJson() {}

    /** Returns a generator that writes nothing between values, and does not complete a value after a failure. */
    static JsonGenerator generator(OutputStream out) throws IOException {
        return JsonText.FACTORY
                .createGenerator(out)
                .disable(JsonGenerator.Feature.AUTO_CLOSE_JSON_CONTENT)
                .setRootValueSeparator(null);
    }

    static void write(JsonGenerator json, BatchView record, long offset, long timestampMs) throws IOException {
        json.writeStartObject();
        RecordFields.write(
                json,
                record,
                offset,
                timestampMs,
                BatchWriter.BATCH_TIME,
                (out, name, bytes) -> writeBytes(out, name, copy(bytes)));
        if (record.headerCount() > 0) {
            writeHeaders(json, record);
        }
        json.writeEndObject();
    }

    private static void writeHeaders(JsonGenerator json, BatchView record) throws IOException {
        List<Header> headers = new ArrayList<>();
        record.eachHeader((name, value) -> headers.add(new Header(name, copy(value))));
        json.writeArrayFieldStart("headers");
        for (Header header : headers) {
            json.writeStartObject();
            json.writeStringField("name", header.name());
            writeBytes(json, "value", header.value());
            json.writeEndObject();
        }
        json.writeEndArray();
    }

    private static void writeBytes(JsonGenerator json, String name, byte[] bytes) throws IOException {
        // Decoding replaces whatever is not UTF-8, so only text comes back unchanged.
        if (Arrays.equals(new String(bytes, UTF_8).getBytes(UTF_8), bytes)) {
            json.writeFieldName(name);
            json.writeUTF8String(bytes, 0, bytes.length);
        } else {
            json.writeBinaryField(name + "_base64", bytes);
        }
    }

    private static byte[] copy(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(buffer.position(), bytes);
        return bytes;
    }

    /** Moves to the next record of a batch, which would have this offset. */
    static boolean next(BatchView record, long offset) throws ServiceException {
        return RecordFields.next(record, offset, ServiceException::refused);
    }
}
