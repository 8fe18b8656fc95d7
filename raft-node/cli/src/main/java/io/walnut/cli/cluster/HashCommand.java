package io.walnut.cli.cluster;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code walnut cluster hash}. */
@Command(
        name = "hash",
        mixinStandardHelpOptions = true,
        description = {
            "Have each member read all live records, and compare their hashes.",
            "Exit code 7: the members differ, or one cannot read a record."
        })
public final class HashCommand implements Callable<Integer>, PrintingCommand {
    private final Terminal terminal;

    @Mixin
    ClientOptions client;

    @Option(names = "--local", description = "Leave out archived records, which each member would download.")
    boolean local;

    public HashCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        ClusterHash hash;
        try (Walnut walnut = client.connect(terminal)) {
            hash = ClusterHash.of(walnut, client.endpoints, local);
        }
        client.output()
                .print(
                        terminal,
                        List.of("node", "records", "hash", "error"),
                        hash.members().stream().map(HashCommand::row).toList());
        if (hash.difference().isPresent()) {
            terminal.err()
                    .println("walnut: " + Printable.of(hash.difference().get())
                            + "; keep all data directories, and replace the member that differs from the majority");
            return ExitCode.DAMAGED;
        }
        for (ClusterHash.Member member : hash.members()) {
            if (member.failure() != null) {
                throw member.failure();
            }
        }
        return ExitCode.OK;
    }

    private static Map<String, @Nullable Object> row(ClusterHash.Member member) {
        WalnutException failure = member.failure();
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("node", member.id());
        row.put("records", failure == null ? member.records() : null);
        row.put("hash", failure == null ? member.hash() : null);
        row.put("error", failure == null ? null : failure.getMessage());
        return row;
    }
}
