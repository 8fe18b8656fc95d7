package io.walnut.chaos.export;

import com.fasterxml.jackson.databind.node.TextNode;
import io.walnut.chaos.history.Operation;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/** Writes a Jepsen history: one map per line for each event, {@code {:index :time :process :type :f :value}}. */
final class EdnFile {
    /** Writes a format that consists of one such file. */
    interface Writer extends ExportFormat.Writer {
        EdnFile file();

        @Override
        default List<Path> files() {
            return List.of(file().path);
        }

        @Override
        default void close() throws IOException {
            file().out.close();
        }
    }

    private final Path path;
    private final BufferedWriter out;
    private final ClientNumbers numbers = new ClientNumbers();
    private long index;

    EdnFile(Path path) throws IOException {
        this.path = path;
        this.out = Files.newBufferedWriter(path);
    }

    void comment(String text) throws IOException {
        out.write("; " + text.replace('\n', ' ') + "\n");
    }

    void invoked(Operation operation, String f, String value) throws IOException {
        write(operation.call().invoked(), numbers.invoked(operation), "invoke", f, value, "");
    }

    /** Writes the return of a call that was invoked. */
    void returned(Operation operation, String f, String value) throws IOException {
        returned(operation, operation.call().returned(), f, value);
    }

    /** Writes the return of a call in several pieces, of which {@code first} was invoked. */
    void returned(Operation first, long time, String f, String value) throws IOException {
        String type = first.call().outcome().name().toLowerCase(Locale.ROOT);
        write(time, numbers.returned(first), type, f, value, first.call().error());
    }

    private void write(long time, int process, String type, String f, String value, String error) throws IOException {
        out.write("{:index " + index++ + ", :time " + time + ", :process " + process + ", :type :" + type + ", :f :" + f
                + ", :value " + value + (error.isEmpty() ? "" : ", :error " + string(error)) + "}\n");
    }

    static String string(String text) {
        return new TextNode(text).toString(); // EDN has the escapes of JSON
    }
}
