package io.walnut.cli.read;

import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.FilterOptions;
import io.walnut.cli.options.NodeOption;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.options.WhenConverter;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.RecordPrinter;
import io.walnut.cli.output.Terminal;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicReader;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut read LOG}. */
@Command(
        name = "read",
        mixinStandardHelpOptions = true,
        description =
                "Print the records of a log, each followed by a newline. A text file that was appended comes back unchanged.")
public final class ReadCommand implements Callable<Integer>, PrintingCommand {
    private final Terminal terminal;

    @Parameters(
            paramLabel = "LOG",
            description =
                    "Name of the log, or of a topic, whose partitions are printed one after the other, up to each growth.")
    String log;

    @Option(
            names = "--from",
            paramLabel = "OFFSET",
            description = "First offset to print (default: the start of the log).")
    Optional<Long> from;

    @Option(
            names = "--time",
            paramLabel = "TIME",
            converter = WhenConverter.class,
            description = "Start at the first record that was appended at this time or later, as for 'walnut find'.")
    Optional<Instant> time;

    @Option(names = "--max", paramLabel = "COUNT", description = "Maximum number of records to print.")
    Optional<Long> max;

    @Mixin
    NodeOption node;

    @Mixin
    FilterOptions filter;

    @Mixin
    ClientOptions client;

    @Spec
    CommandSpec spec;

    public ReadCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        from.ifPresent(offset -> UsageErrors.require(spec, "--from", offset, 0));
        max.ifPresent(count -> UsageErrors.require(spec, "--max", count, 1));
        if (from.isPresent() && time.isPresent()) {
            throw new ParameterException(
                    spec.commandLine(), "--from and --time each say where to start; give only one");
        }
        try (Walnut walnut = node.connect(client, terminal)) {
            List<String> partitions = Partitions.of(walnut, log, () -> node.describe(walnut, log));
            if (from.isPresent()) {
                Partitions.requireAtMostOne(partitions, "--from", "use --time");
            }
            RecordPrinter printer = new RecordPrinter(terminal, client.output, false);
            try {
                if (partitions.isEmpty()) {
                    printLog(walnut, printer);
                } else {
                    printTopic(walnut, partitions, printer);
                }
            } finally {
                terminal.flush();
            }
            printer.end();
        }
        return ExitCode.OK;
    }

    private void printLog(Walnut walnut, RecordPrinter printer) throws IOException {
        try (LogReader reader = walnut.read(log, options(walnut, log))) {
            for (StoredRecord record : reader) {
                printer.print(record, null);
            }
        }
    }

    private void printTopic(Walnut walnut, List<String> partitions, RecordPrinter printer) throws IOException {
        try (TopicReader reader = walnut.partitioned(log).readEach(partitions, name -> options(walnut, name))) {
            TopicRecord next;
            for (long left = max.orElse(Long.MAX_VALUE); left > 0 && (next = reader.next()) != null; left--) {
                printer.print(next.record(), next.log());
            }
        }
    }

    private ReadOptions options(Walnut walnut, String name) {
        ReadOptions range = ReadOptions.from(from.or(() -> time.map(at -> walnut.offsetAt(name, at)))
                        .orElseGet(() -> node.describe(walnut, name).startOffset()))
                .max(max.orElse(Long.MAX_VALUE));
        return filter.applyTo(node.applyTo(range), terminal);
    }
}
