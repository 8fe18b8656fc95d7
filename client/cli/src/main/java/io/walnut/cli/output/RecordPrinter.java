package io.walnut.cli.output;

import io.walnut.client.Header;
import io.walnut.client.StoredRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Prints records. The table format is the value and a newline, so that an appended file comes back byte for byte; JSON has the
 * offset, time, key and headers, too. Bytes that are not valid UTF-8 are printed as base64, in a field whose name says so.
 */
public final class RecordPrinter {
    private static final byte[] NEWLINE = {'\n'};

    private final Terminal terminal;
    private final Output output;
    private final boolean endless;
    private long printed;

    /** @param endless whether the output may never end; JSON is then printed as one object per line */
    public RecordPrinter(Terminal terminal, Output output, boolean endless) {
        this.terminal = terminal;
        this.output = output;
        this.endless = endless;
    }

    public void print(StoredRecord record) throws IOException {
        print(record, null);
    }

    /** Also prints the partition of the record in JSON, unless that is null. */
    public void print(StoredRecord record, @Nullable String partition) throws IOException {
        if (output == Output.TABLE && terminal.screen()) {
            terminal.print(new String(record.value(), StandardCharsets.UTF_8));
        } else if (output == Output.TABLE) {
            terminal.write(record.value());
            terminal.write(NEWLINE);
        } else if (output == Output.JSON && !endless) {
            terminal.write((printed == 0 ? "[\n" : ",\n").getBytes(StandardCharsets.UTF_8));
            terminal.write(
                    terminal.shown(Output.json(fields(record, partition))).getBytes(StandardCharsets.UTF_8));
        } else {
            terminal.print(Output.json(fields(record, partition)));
        }
        printed++;
    }

    public void end() throws IOException {
        if (output == Output.JSON && !endless) {
            terminal.write((printed == 0 ? "[]\n" : "\n]\n").getBytes(StandardCharsets.UTF_8));
        }
        terminal.flush();
    }

    /** Returns the fields of a record in JSON. */
    public static Map<String, Object> fields(StoredRecord record, @Nullable String partition) {
        Map<String, Object> fields = new LinkedHashMap<>();
        if (partition != null) {
            fields.put("log", partition);
        }
        fields.put("offset", record.offset());
        fields.put("timestamp", record.timestamp().toString());
        record.key().ifPresent(key -> put(fields, "key", key));
        put(fields, "value", record.value());
        if (record.isDelete()) {
            fields.put("delete", true);
        }
        record.record().time().ifPresent(time -> fields.put("time", time.toString()));
        record.record().timeToLive().ifPresent(time -> fields.put("ttl_ms", time.toMillis()));
        if (!record.headers().isEmpty()) {
            fields.put("headers", headers(record.headers()));
        }
        return fields;
    }

    private static List<Map<String, Object>> headers(List<Header> headers) {
        return headers.stream()
                .map(header -> {
                    Map<String, Object> fields = new LinkedHashMap<>();
                    fields.put("name", header.name());
                    put(fields, "value", header.value());
                    return fields;
                })
                .toList();
    }

    private static void put(Map<String, Object> fields, String name, byte[] bytes) {
        try {
            fields.put(
                    name,
                    StandardCharsets.UTF_8
                            .newDecoder()
                            .decode(ByteBuffer.wrap(bytes))
                            .toString());
        } catch (CharacterCodingException e) {
            fields.put(name + "_base64", Base64.getEncoder().encodeToString(bytes));
        }
    }
}
