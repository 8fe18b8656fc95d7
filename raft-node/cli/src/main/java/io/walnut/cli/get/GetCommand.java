package io.walnut.cli.get;

import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.NodeOption;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.RecordPrinter;
import io.walnut.cli.output.Terminal;
import io.walnut.client.ReadOptions;
import io.walnut.client.TopicRecord;
import io.walnut.client.VersionedValue;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code walnut get LOG KEY}. */
@Command(
        name = "get",
        mixinStandardHelpOptions = true,
        description = {
            "Print the newest record of a key in a log or topic that has --compact-by-key or --index-keys.",
            "With --output json, also print its offset and the version of the key. Exit with 8 if the key is absent."
        })
public final class GetCommand implements Callable<Integer>, PrintingCommand {
    private final Terminal terminal;

    @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log or topic.")
    String log;

    @Parameters(index = "1", paramLabel = "KEY", description = "Key of the record.")
    String key;

    @Option(
            names = "--print-version",
            description =
                    "Print the key's version for 'append --if-version' in a line before the value, also if the key is absent.")
    boolean printsVersion;

    @Mixin
    NodeOption node;

    @Mixin
    ClientOptions client;

    public GetCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        try (Walnut walnut = node.connect(client, terminal)) {
            List<String> partitions = Partitions.of(walnut, log, () -> node.describe(walnut, log));
            ReadOptions options = node.applyTo(ReadOptions.from(0));
            VersionedValue found = partitions.isEmpty()
                    ? walnut.getVersioned(log, bytes, options)
                    : walnut.partitioned(log).getVersioned(bytes, options);
            Optional<TopicRecord> record = found.newest();
            Map<String, String> version = found.version().isEmpty() ? Map.of() : Map.of("version", found.version());
            if (printsVersion) {
                if (version.isEmpty()) {
                    throw new IOException(
                            "keys have no versions until the upgrade is finalized; run 'walnut upgrade finalize', which rules out a rollback, or use 'walnut append --expect-key' until then");
                }
                if (client.output == Output.TABLE) {
                    terminal.print(found.version());
                } else if (record.isEmpty()) {
                    terminal.print("{\"version\":\"" + found.version() + "\"}");
                }
                terminal.flush();
            }
            if (record.isEmpty()) {
                terminal.err().println("walnut: the key is absent from log '" + log + "'");
                return ExitCode.NOT_OK;
            }
            RecordPrinter printer = new RecordPrinter(terminal, client.output, true);
            printer.print(
                    version,
                    record.get().record(),
                    partitions.isEmpty() ? null : record.get().log());
            printer.end();
            return ExitCode.OK;
        }
    }
}
