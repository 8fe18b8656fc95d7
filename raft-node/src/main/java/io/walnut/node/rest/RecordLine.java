package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.node.web.RequestText.quoted;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Parses a record in the form that {@link RecordJson} writes. */
final class RecordLine {
    static final List<String> FIELDS = List.of(
            "key",
            "key_base64",
            "value",
            "value_base64",
            "headers",
            "time",
            "ttl_ms",
            "delete",
            "log",
            "offset",
            "timestamp");

    private static final List<String> HEADER_FIELDS = List.of("name", "value", "value_base64");
    private static final int MAX_HEADERS = io.walnut.client.Record.MAX_HEADERS;

    private final String line;
    private final JsonParser parser;
    private final List<Header> headers = new ArrayList<>();
    private byte @Nullable [] key;
    private byte @Nullable [] value;
    private long timeMs = BatchWriter.BATCH_TIME;
    private long timeToLiveMs = BatchWriter.FOR_EVER;
    private boolean deletes;

    private RecordLine(String line, JsonParser parser, byte @Nullable [] key) {
        this.line = line;
        this.parser = parser;
        this.key = key;
    }

    /** Adds the record of a line to a batch. */
    static void parse(String line, byte @Nullable [] defaultKey, BatchWriter batch) throws ProblemException {
        JsonText.parse(line, parser -> read(line, parser, defaultKey, batch));
    }

    /** Adds the record at which a parser of a text is. */
    static void read(String text, JsonParser parser, byte @Nullable [] defaultKey, BatchWriter batch)
            throws IOException, ProblemException {
        RecordLine record = new RecordLine(text, parser, defaultKey);
        JsonText.eachField(parser, FIELDS, record::readField);
        record.addTo(batch);
    }

    private void readField(String name) throws IOException, ProblemException {
        if (parser.currentToken() == JsonToken.VALUE_NULL) {
            return;
        }
        switch (name) {
            case "key", "key_base64" -> key = bytes(name);
            case "value" -> value = parser.currentToken() == JsonToken.VALUE_STRING ? bytes(name) : sourceOfValue();
            case "value_base64" -> value = bytes(name);
            case "headers" -> readHeaders();
            case "time" -> timeMs = time(name, parser.getText());
            case "ttl_ms" -> timeToLiveMs = RestRequest.parseNumber(name, parser.getText(), 0, Long.MAX_VALUE);
            case "delete" -> deletes = JsonText.bool(parser, name);
            default -> parser.skipChildren(); // the record gets a new log, offset and timestamp
        }
    }

    private void addTo(BatchWriter batch) throws ProblemException {
        if (deletes) {
            if (key == null || (value != null && value.length > 0) || timeToLiveMs != BatchWriter.FOR_EVER) {
                throw invalid("a delete must have a key, and neither a value nor ttl_ms");
            }
            batch.delete(key, headers, timeMs);
        } else if (value == null) {
            throw invalid("the record has no value; expected the field value or value_base64, or \"delete\": true");
        } else {
            batch.put(key, value, headers, timeMs, timeToLiveMs);
        }
    }

    /** Copies the text, because writing it again could change its numbers and escapes. */
    private byte[] sourceOfValue() throws IOException {
        if (parser.currentToken().isScalarValue()) {
            return parser.getText().getBytes(UTF_8);
        }
        return JsonText.source(line, parser).getBytes(UTF_8);
    }

    private void readHeaders() throws IOException, ProblemException {
        String expected =
                "headers must be an array of at most " + MAX_HEADERS + " objects, each with a name and a value";
        if (parser.currentToken() != JsonToken.START_ARRAY) {
            throw invalid(expected);
        }
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            Map<String, byte[]> fields = new HashMap<>();
            JsonText.eachField(parser, HEADER_FIELDS, field -> fields.put(field.replace("_base64", ""), bytes(field)));
            byte[] name = fields.get("name");
            byte[] content = fields.get("value");
            if (name == null || content == null || headers.size() == MAX_HEADERS) {
                throw invalid(expected);
            }
            headers.add(new Header(new String(name, UTF_8), content));
        }
    }

    private byte[] bytes(String field) throws IOException, ProblemException {
        String text = parser.getText();
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw invalid(field + " is " + quoted(text) + "; expected a string in quotes");
        }
        if (field.endsWith("_base64")) {
            try {
                return Base64.getDecoder().decode(text);
            } catch (IllegalArgumentException e) {
                throw invalid(field + " is " + quoted(text)
                        + "; expected Base64 with the standard alphabet and no line breaks");
            }
        }
        if (text.codePoints().anyMatch(c -> Character.getType(c) == Character.SURROGATE)) {
            throw invalid(field
                    + " has half of a surrogate pair, which UTF-8 cannot encode; send whole characters, or Base64");
        }
        return text.getBytes(UTF_8);
    }

    static long time(String name, String text) throws ProblemException {
        // Python and SQL write a space for the T, and strftime writes the zone without a colon.
        String iso = text.replace(' ', 'T').replaceFirst("([+-]\\d\\d)(\\d\\d)$", "$1:$2");
        try {
            return OffsetDateTime.parse(iso).toInstant().toEpochMilli();
        } catch (DateTimeException | ArithmeticException e) {
            throw invalid(
                    name + " is " + quoted(text) + "; expected a time with its zone, such as 2026-01-31T09:30:00Z");
        }
    }
}
