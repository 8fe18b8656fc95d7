package io.walnut.cli.tail;

import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.FilterOptions;
import io.walnut.cli.options.NodeOption;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.RecordPrinter;
import io.walnut.cli.output.Terminal;
import io.walnut.client.LogInfo;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicReader;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut tail [-f] LOG}. */
@Command(
        name = "tail",
        mixinStandardHelpOptions = true,
        description =
                "Print the last records of a log, or of each partition of a topic; with -f, wait for new ones until the log is sealed.")
public final class TailCommand implements Callable<Integer>, PrintingCommand {
    private final Terminal terminal;

    @Parameters(paramLabel = "LOG", description = "Name of the log or topic.")
    String name;

    @Option(
            names = {"-f", "--follow"},
            description =
                    "Print new records as they arrive. --output json then prints one object per line, like jsonl.")
    boolean follow;

    @Option(
            names = {"-n", "--lines"},
            paramLabel = "COUNT",
            defaultValue = "10",
            description = "Start this many records before the end (default: ${DEFAULT-VALUE}).")
    long lines;

    @Option(names = "--from", paramLabel = "OFFSET", description = "Start at this offset instead.")
    Optional<Long> from;

    @Mixin
    NodeOption node;

    @Mixin
    FilterOptions filter;

    @Mixin
    ClientOptions client;

    @Spec
    CommandSpec spec;

    public TailCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        try (Walnut walnut = node.connect(client, terminal)) {
            UsageErrors.require(spec, "--lines", lines, 0);
            from.ifPresent(offset -> UsageErrors.require(spec, "--from", offset, 0));
            List<String> partitions = Partitions.of(walnut, name, () -> node.describe(walnut, name));
            if (from.isPresent()) {
                Partitions.requireAtMostOne(partitions, "--from", "use -n");
            }
            RecordPrinter printer = new RecordPrinter(terminal, client.output, follow);
            try {
                if (partitions.isEmpty()) {
                    printLog(walnut, printer);
                } else {
                    printTopic(walnut, partitions, printer);
                }
                printer.end();
            } finally {
                terminal.flush();
            }
        }
        return ExitCode.OK;
    }

    private void printLog(Walnut walnut, RecordPrinter printer) throws IOException {
        Optional<ReadOptions> options = options(walnut, name);
        if (options.isPresent()) {
            try (LogReader reader = follow ? walnut.tail(name, options.get()) : walnut.read(name, options.get())) {
                for (StoredRecord record; (record = next(reader::poll)) != null; ) {
                    printer.print(record, null);
                }
            }
        }
    }

    private void printTopic(Walnut walnut, List<String> partitions, RecordPrinter printer) throws IOException {
        try (TopicReader reader = open(walnut, partitions)) {
            for (TopicRecord record; (record = next(reader::poll)) != null; ) {
                printer.print(record.record(), record.log());
            }
        }
    }

    private TopicReader open(Walnut walnut, List<String> partitions) {
        Map<String, ReadOptions> options = new LinkedHashMap<>();
        partitions.forEach(log -> options(walnut, log).ifPresent(found -> options.put(log, found)));
        if (!follow) {
            return walnut.partitioned(name)
                    .readEach(List.copyOf(options.keySet()), log -> Objects.requireNonNull(options.get(log)));
        }
        Map<String, Long> offsets = new LinkedHashMap<>();
        options.forEach((log, found) -> offsets.put(log, found.from()));
        return walnut.partitioned(name).tail(offsets, each -> filter.applyTo(node.applyTo(each), terminal));
    }

    private interface Source<T> {
        @Nullable
        T poll(Duration timeout);
    }

    /** Returns the next record, or null at the end. Flushes the terminal before it waits for a record. */
    private <T> @Nullable T next(Source<T> source) throws IOException {
        T record = source.poll(Duration.ZERO);
        if (record == null) {
            terminal.flush();
            record = source.poll(Duration.ofDays(36_500));
        }
        return record;
    }

    /** Returns what to read, or nothing if there are no records to print. */
    private Optional<ReadOptions> options(Walnut walnut, String log) {
        if (from.isPresent()) {
            return Optional.of(filter.applyTo(node.applyTo(ReadOptions.from(from.get())), terminal));
        }
        LogInfo described = node.describe(walnut, log);
        long start = follow && lines == 0 ? readableEnd(walnut, described) : findStart(walnut, described, lines);
        if (!follow && lines == 0) {
            return Optional.empty();
        }
        // An empty partition is read too, or the reader would not count as one of the whole topic.
        long count = Math.max(1, Math.min(lines, described.endOffset() - start));
        ReadOptions options = ReadOptions.from(start);
        // Without a limit, records that are appended meanwhile would be printed, too.
        return Optional.of(filter.applyTo(node.applyTo(follow ? options : options.max(count)), terminal));
    }

    /** Returns the offset at which readers stop. The end of the log may be in the middle of an open transaction. */
    private long readableEnd(Walnut walnut, LogInfo described) {
        if (!node.isSet()) {
            return walnut.details(described.name()).stableOffset();
        }
        // details() needs a majority, so ask the single node with a read: it tells its readers where they must stop.
        ReadOptions last = ReadOptions.from(findStart(walnut, described, 1))
                .max(1)
                .skipTrimmed()
                .skipLost();
        try (LogReader reader = walnut.read(described.name(), node.applyTo(last))) {
            reader.next();
            return reader.endOffset();
        }
    }

    /**
     * Searches backwards for the offset of the last readable records. Offsets may be compacted, aborted or held back by a transaction, so
     * the step doubles while it finds too few records, and shrinks when it finds too many.
     */
    private long findStart(Walnut walnut, LogInfo described, long count) {
        long start = described.endOffset();
        long missing = count;
        long step = count;
        while (missing > 0) {
            if (start - missing <= described.startOffset()) {
                return described.startOffset();
            }
            step = Math.clamp(step, missing, start - described.startOffset());
            long found = countRecords(walnut, described.name(), start - step, start, missing + 1);
            if (found > missing) {
                step /= 2;
            } else {
                start -= step;
                missing -= found;
                step *= 2;
            }
        }
        return start;
    }

    private long countRecords(Walnut walnut, String log, long from, long to, long limit) {
        ReadOptions range = ReadOptions.from(from).max(limit).skipTrimmed().skipLost();
        long count = 0;
        try (LogReader reader = walnut.read(log, node.applyTo(range))) {
            for (StoredRecord record : reader) {
                if (record.offset() >= to) {
                    break;
                }
                count++;
            }
        }
        return count;
    }
}
