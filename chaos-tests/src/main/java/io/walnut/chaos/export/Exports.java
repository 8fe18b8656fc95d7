package io.walnut.chaos.export;

import static com.google.common.io.RecursiveDeleteOption.ALLOW_INSECURE;

import com.google.common.io.Closer;
import com.google.common.io.MoreFiles;
import io.walnut.chaos.history.Events;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Lists all formats, and writes a history in some of them. */
public final class Exports {
    private static final List<ExportFormat> ALL =
            List.of(HistoryEdn.FORM, ListAppendEdn.FORM, KafkaEdn.FORM, S2Jsonl.FORM, PorcupineJson.FORM);

    /**
     * The files of a history in one format.
     *
     * @param operations number of operations that were exported
     * @param of number of operations in the history
     */
    public record Written(ExportFormat form, List<Path> files, long operations, long of) {
        public Written {
            files = List.copyOf(files);
        }

        /** Returns whether the history was cut. */
        public boolean cut() {
            return operations < of;
        }
    }

    private Exports() {}

    public static List<ExportFormat> all() {
        return ALL;
    }

    /**
     * Returns the formats with these names.
     *
     * @throws IllegalArgumentException if there is no format with one of the names
     */
    public static List<ExportFormat> named(List<String> names) {
        List<ExportFormat> found = new ArrayList<>();
        for (String name : names) {
            found.add(ALL.stream()
                    .filter(form -> form.name().equals(name))
                    .findFirst()
                    .orElseThrow(() -> new IllegalArgumentException("no format '" + name + "'; there are "
                            + ALL.stream().map(ExportFormat::name).toList())));
        }
        return found;
    }

    /**
     * Writes a history in these formats. Existing files are only replaced when everything has been written.
     *
     * @param limit largest number of operations to export; null for the limit of each format
     */
    public static List<Written> write(Path history, Path directory, List<ExportFormat> forms, @Nullable Long limit)
            throws IOException {
        Path temporary = Files.createTempDirectory(directory, ".export-");
        try {
            List<Written> written = new ArrayList<>();
            for (Written each : writeInto(history, temporary, forms, limit)) {
                List<Path> files = each.files.stream()
                        .map(temporary::relativize)
                        .map(directory::resolve)
                        .toList();
                for (Path file : files) {
                    if (Files.exists(file) && Files.isSameFile(file, history)) {
                        throw new IOException(
                                file + " is the history itself; export it to another directory with --out");
                    }
                }
                written.add(new Written(each.form, files, each.operations, each.of));
            }
            for (Written each : written) {
                for (Path file : each.files) {
                    Files.createDirectories(Objects.requireNonNull(file.getParent()));
                    Files.move(
                            temporary.resolve(directory.relativize(file)), file, StandardCopyOption.REPLACE_EXISTING);
                }
            }
            return written;
        } finally {
            MoreFiles.deleteRecursively(temporary, ALLOW_INSECURE);
        }
    }

    private static List<Written> writeInto(Path history, Path directory, List<ExportFormat> forms, @Nullable Long limit)
            throws IOException {
        List<Cut> cuts = new ArrayList<>();
        try (Closer writers = Closer.create()) {
            for (ExportFormat form : forms) {
                cuts.add(new Cut(form, writers.register(form.open(directory)), limit == null ? form.limit() : limit));
            }
            long operations = Events.play(history, new All(cuts));
            return cuts.stream()
                    .map(cut -> new Written(cut.form, cut.writer.files(), cut.invoked, operations))
                    .toList();
        }
    }

    private record All(List<Cut> cuts) implements Events.Listener {
        @Override
        public void invoked(Operation operation) throws IOException {
            for (Cut cut : cuts) {
                cut.invoked(operation);
            }
        }

        @Override
        public void returned(Operation operation) throws IOException {
            for (Cut cut : cuts) {
                cut.returned(operation);
            }
        }
    }

    /** Passes on a limited number of operations and nothing after that, not even the returns of calls in progress. */
    private static final class Cut implements Events.Listener {
        private final ExportFormat form;
        private final ExportFormat.Writer writer;
        private final long limit;
        private long invoked;
        private boolean over;
        private final Set<String> withSettings = new HashSet<>();

        Cut(ExportFormat form, ExportFormat.Writer writer, long limit) {
            this.form = form;
            this.writer = writer;
            this.limit = limit;
        }

        @Override
        public void invoked(Operation operation) throws IOException {
            over |= invoked == limit;
            if (!over) {
                invoked++;
                if (operation.is(Action.CREATE) && !operation.call().facts().isEmpty()) {
                    withSettings.add(operation.call().log());
                }
                if (fits(operation)) {
                    writer.invoked(operation);
                }
            }
        }

        @Override
        public void returned(Operation operation) throws IOException {
            if (!over && fits(operation)) {
                writer.returned(operation);
            }
        }

        /** The models of other checkers know no commands, and would take retention and compaction for a loss. */
        private boolean fits(Operation operation) {
            return form.equals(HistoryEdn.FORM)
                    || !(operation.action() != null
                            || withSettings.contains(operation.call().log()));
        }
    }
}
