package io.walnut.json;

import static io.walnut.text.Printable.quoted;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.google.common.primitives.Longs;
import io.walnut.client.Header;
import io.walnut.client.Record;
import io.walnut.text.Times;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Parses a record in the form that {@link RecordWriter} writes. */
public final class RecordParser {
    public static final List<String> FIELDS = List.of(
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

    private final String text;
    private final JsonParser parser;
    private final List<Header> headers = new ArrayList<>();
    private byte @Nullable [] key;
    private byte @Nullable [] value;
    private @Nullable Instant time;
    private long timeToLiveMs;
    private boolean deletes;

    private RecordParser(String text, JsonParser parser, byte @Nullable [] key) {
        this.text = text;
        this.parser = parser;
        this.key = key;
    }

    /**
     * Reads the record at the current position of {@code parser}, which parses {@code text}.
     *
     * @throws InvalidJsonException if the value is not a record
     */
    public static Record read(String text, JsonParser parser, byte @Nullable [] defaultKey) throws IOException {
        RecordParser record = new RecordParser(text, parser, defaultKey);
        JsonFields.each(parser, FIELDS, record::readField);
        return record.build();
    }

    private void readField(String name) throws IOException {
        if (parser.currentToken() == JsonToken.VALUE_NULL) {
            return;
        }
        switch (name) {
            case "key", "key_base64" -> key = bytes(name);
            case "value" -> value = parser.currentToken() == JsonToken.VALUE_STRING ? bytes(name) : sourceOfValue();
            case "value_base64" -> value = bytes(name);
            case "headers" -> readHeaders();
            case "time" -> time = time(name, parser.getText());
            case "ttl_ms" -> timeToLiveMs = timeToLiveMs(parser.getText());
            case "delete" -> deletes = JsonFields.bool(parser, name);
            default -> parser.skipChildren(); // the record gets a new log, offset and timestamp
        }
    }

    private Record build() throws InvalidJsonException {
        Record record;
        if (deletes) {
            if (key == null || (value != null && value.length > 0) || timeToLiveMs != 0) {
                throw new InvalidJsonException("a delete must have a key, and neither a value nor ttl_ms");
            }
            record = Record.delete(key);
        } else if (value == null) {
            throw new InvalidJsonException(
                    "the record has no value; expected the field value or value_base64, or \"delete\": true");
        } else {
            record = key == null ? Record.of(value) : Record.of(key, value);
        }
        record = time == null ? record : record.withTime(time);
        record = timeToLiveMs == 0 ? record : record.withTimeToLive(Duration.ofMillis(timeToLiveMs));
        return headers.isEmpty() ? record : record.withHeaders(headers.toArray(Header[]::new));
    }

    /** Copies the text, because writing it again could change its numbers and escapes. */
    private byte[] sourceOfValue() throws IOException {
        if (parser.currentToken().isScalarValue()) {
            return parser.getText().getBytes(UTF_8);
        }
        return JsonFields.source(text, parser).getBytes(UTF_8);
    }

    private void readHeaders() throws IOException {
        String expected =
                "headers must be an array of at most " + Record.MAX_HEADERS + " objects, each with a name and a value";
        if (parser.currentToken() != JsonToken.START_ARRAY) {
            throw new InvalidJsonException(expected);
        }
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            Map<String, byte[]> fields = new HashMap<>();
            JsonFields.each(parser, HEADER_FIELDS, field -> {
                if (parser.currentToken() != JsonToken.VALUE_NULL) {
                    fields.put(field.replace("_base64", ""), bytes(field));
                }
            });
            byte[] name = fields.get("name");
            byte[] content = fields.get("value");
            if (name == null || content == null || headers.size() == Record.MAX_HEADERS) {
                throw new InvalidJsonException(expected);
            }
            headers.add(Header.of(new String(name, UTF_8), content));
        }
    }

    private byte[] bytes(String field) throws IOException {
        String found = parser.getText();
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw new InvalidJsonException(field + " is " + quoted(found) + "; expected a string in quotes");
        }
        if (field.endsWith("_base64")) {
            try {
                return Base64.getDecoder().decode(found);
            } catch (IllegalArgumentException e) {
                throw new InvalidJsonException(field + " is " + quoted(found)
                        + "; expected Base64 with the standard alphabet and no line breaks");
            }
        }
        if (found.codePoints().anyMatch(c -> Character.getType(c) == Character.SURROGATE)) {
            throw new InvalidJsonException(field
                    + " has half of a surrogate pair, which UTF-8 cannot encode; send whole characters, or Base64");
        }
        return found.getBytes(UTF_8);
    }

    private static long timeToLiveMs(String found) throws InvalidJsonException {
        Long millis = Longs.tryParse(found);
        if (millis == null || millis < 0) {
            throw new InvalidJsonException(
                    "ttl_ms is " + quoted(found) + "; expected a whole number of milliseconds, or 0 for no limit");
        }
        return millis;
    }

    /** Parses a time with its zone, to the millisecond. */
    public static Instant time(String name, String found) throws InvalidJsonException {
        try {
            return Instant.ofEpochMilli(Times.withOffset(found).toEpochMilli());
        } catch (DateTimeException | ArithmeticException e) {
            throw new InvalidJsonException(
                    name + " is " + quoted(found) + "; expected a time with its zone, such as 2026-01-31T09:30:00Z");
        }
    }
}
