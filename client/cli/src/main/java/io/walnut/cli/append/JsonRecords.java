package io.walnut.cli.append;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.Header;
import io.walnut.client.Record;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Parses the lines that {@code walnut read --output jsonl} prints. */
final class JsonRecords {
    private static final JsonMapper JSON = JsonMapper.builder(JsonFactory.builder()
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxStringLength(Lines.MAX_LINE_BYTES)
                            .build())
                    .build())
            .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    /** The record gets a new log, offset and timestamp, so those three are ignored. */
    private static final List<String> FIELDS = List.of(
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

    private JsonRecords() {}

    static Record parse(long line, byte[] source, int start, int length) throws IOException {
        String begin = new String(source, start, Math.min(2, length), StandardCharsets.ISO_8859_1);
        if (begin.equals("\u00ff\u00fe") || begin.equals("\u00fe\u00ff") || begin.contains("\0")) {
            throw new BadInputException("the input is UTF-16; expected UTF-8: save it again in that encoding");
        }
        try {
            return record(JSON.readTree(source, start, length));
        } catch (JsonProcessingException e) {
            throw new BadInputException("line " + line
                    + " is not one JSON object in UTF-8; expected the output of 'walnut read --output jsonl'");
        } catch (IllegalArgumentException | DateTimeException e) {
            throw new BadInputException("line " + line + ": " + e.getMessage());
        }
    }

    private static Record record(JsonNode json) {
        requireFields(json, FIELDS);
        byte[] key = bytes(json, "key");
        byte[] value = bytes(json, "value");
        Record record;
        if (json.hasNonNull("delete") && !json.get("delete").isBoolean()) {
            throw new IllegalArgumentException("expected true or false for delete, without quotes");
        }
        if (json.path("delete").booleanValue()) {
            if (key == null || (value != null && value.length > 0)) {
                throw new IllegalArgumentException("a delete must have a key, and no value");
            }
            record = Record.delete(key);
        } else if (value == null) {
            throw new IllegalArgumentException(
                    "the record has no value; expected the field value or value_base64, or \"delete\": true");
        } else {
            record = key == null ? Record.of(value) : Record.of(key, value);
        }
        if (json.hasNonNull("time")) {
            record = record.withTime(
                    OffsetDateTime.parse(json.get("time").asText()).toInstant());
        }
        if (json.hasNonNull("ttl_ms")) {
            record = record.withTimeToLive(
                    Duration.ofMillis(Long.parseLong(json.get("ttl_ms").asText())));
        }
        return json.hasNonNull("headers") ? record.withHeaders(headers(json.get("headers"))) : record;
    }

    private static Header[] headers(JsonNode array) {
        String expected = "headers must be an array of objects, each with a name and a value";
        if (!array.isArray()) {
            throw new IllegalArgumentException(expected);
        }
        List<Header> headers = new ArrayList<>();
        for (JsonNode header : array) {
            requireFields(header, List.of("name", "value", "value_base64"));
            byte[] value = bytes(header, "value");
            if (value == null || !header.path("name").isTextual()) {
                throw new IllegalArgumentException(expected);
            }
            headers.add(Header.of(header.get("name").textValue(), value));
        }
        return headers.toArray(Header[]::new);
    }

    private static void requireFields(JsonNode json, List<String> known) {
        String expected = "expected an object with some of the fields " + String.join(", ", known);
        if (!json.isObject()) {
            throw new IllegalArgumentException(expected);
        }
        json.fieldNames().forEachRemaining(name -> {
            if (!known.contains(name)) {
                throw new IllegalArgumentException("found the field '" + name + "', " + expected);
            }
        });
    }

    private static byte @Nullable [] bytes(JsonNode json, String name) {
        String encoded = name + "_base64";
        JsonNode field = json.path(json.hasNonNull(encoded) ? encoded : name);
        if (field.isMissingNode() || field.isNull()) {
            return null;
        }
        if (!field.isTextual() || (json.hasNonNull(encoded) && json.hasNonNull(name))) {
            throw new IllegalArgumentException("expected a string in either " + name + " or " + encoded);
        }
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(field.textValue())) {
            throw new IllegalArgumentException(
                    name + " has half of a surrogate pair, which UTF-8 cannot encode; use " + encoded);
        }
        return json.hasNonNull(encoded)
                ? Base64.getDecoder().decode(field.textValue())
                : field.textValue().getBytes(StandardCharsets.UTF_8);
    }
}
