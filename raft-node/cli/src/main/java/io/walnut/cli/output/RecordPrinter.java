package io.walnut.cli.output;

import com.fasterxml.jackson.core.JsonGenerator;
import io.walnut.client.StoredRecord;
import io.walnut.json.RecordWriter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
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
        print(Map.of(), record, partition);
    }

    /** In JSON, begins the record with some other fields. */
    public void print(Map<String, ?> first, StoredRecord record, @Nullable String partition) throws IOException {
        if (output == Output.TABLE && terminal.screen()) {
            terminal.print(new String(record.value(), StandardCharsets.UTF_8));
        } else if (output == Output.TABLE) {
            terminal.write(record.value());
            terminal.write(NEWLINE);
        } else if (output == Output.JSON && !endless) {
            terminal.write((printed == 0 ? "[\n" : ",\n").getBytes(StandardCharsets.UTF_8));
            terminal.write(terminal.shown(json(first, record, partition)).getBytes(StandardCharsets.UTF_8));
        } else {
            terminal.print(json(first, record, partition));
        }
        printed++;
    }

    public void end() throws IOException {
        if (output == Output.JSON && !endless) {
            terminal.write((printed == 0 ? "[]\n" : "\n]\n").getBytes(StandardCharsets.UTF_8));
        }
        terminal.flush();
    }

    /** Returns a record as one line of JSON, which begins with some other fields. */
    public static String json(Map<String, ?> first, StoredRecord record, @Nullable String partition)
            throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (JsonGenerator json = RecordWriter.generator(bytes)) {
            json.writeStartObject();
            for (Map.Entry<String, ?> field : first.entrySet()) {
                json.writeObjectField(field.getKey(), field.getValue());
            }
            RecordWriter.writeFields(json, partition, record, RecordWriter::writeWhole);
            json.writeEndObject();
        }
        return bytes.toString(StandardCharsets.UTF_8);
    }
}
