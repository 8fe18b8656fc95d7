package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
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
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Writes a record as one line of JSON, with the fields of {@code walnut read --output json}. */
final class RecordJson {
    /** JSON allows these in a string, but some clients split the lines of a stream at them. */
    private static final Pattern UNICODE_LINE_END = Pattern.compile("[\\x85\\x{2028}\\x{2029}]");

    private RecordJson() {}

    /** Returns a generator that writes nothing between values, and does not complete a value after a failure. */
    static JsonGenerator generator(OutputStream out) throws IOException {
        return JsonText.FACTORY
                .createGenerator(out)
                .disable(JsonGenerator.Feature.AUTO_CLOSE_JSON_CONTENT)
                .setRootValueSeparator(null);
    }

    /** @param partition the log of a record of a topic, or null */
    static void write(JsonGenerator json, @Nullable String partition, BatchView record, long offset, long timestampMs)
            throws IOException {
        json.writeStartObject();
        writeFields(json, partition, record, offset, timestampMs);
        json.writeEndObject();
    }

    static void writeFields(
            JsonGenerator json, @Nullable String partition, BatchView record, long offset, long timestampMs)
            throws IOException {
        if (partition != null) {
            json.writeStringField("log", partition);
        }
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
    }

    private static void writeHeaders(JsonGenerator json, BatchView record) throws IOException {
        List<Header> headers = new ArrayList<>();
        record.eachHeader((name, value) -> headers.add(new Header(name, copy(value))));
        json.writeArrayFieldStart("headers");
        for (Header header : headers) {
            json.writeStartObject();
            writeBytes(json, "name", header.name().getBytes(UTF_8));
            writeBytes(json, "value", header.value());
            json.writeEndObject();
        }
        json.writeEndArray();
    }

    private static void writeBytes(JsonGenerator json, String name, byte[] bytes) throws IOException {
        // Decoding replaces whatever is not UTF-8, so only text comes back unchanged.
        String text = new String(bytes, UTF_8);
        if (!Arrays.equals(text.getBytes(UTF_8), bytes)) {
            json.writeBinaryField(name + "_base64", bytes);
            return;
        }
        json.writeFieldName(name);
        if (text.length() == bytes.length || !UNICODE_LINE_END.matcher(text).find()) {
            json.writeUTF8String(bytes, 0, bytes.length);
        } else {
            String escaped = UNICODE_LINE_END
                    .matcher(new String(JsonStringEncoder.getInstance().quoteAsString(text)))
                    .replaceAll(end -> "\\\\u%04x".formatted((int) end.group().charAt(0)));
            byte[] encoded = escaped.getBytes(UTF_8);
            json.writeRawUTF8String(encoded, 0, encoded.length);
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
