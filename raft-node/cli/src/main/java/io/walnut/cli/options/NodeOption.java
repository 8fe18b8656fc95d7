package io.walnut.cli.options;

import io.walnut.cli.output.Terminal;
import io.walnut.client.LogInfo;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Where to read, and how fresh: a mixin for commands that read records. */
public final class NodeOption {
    @Option(
            names = "--node",
            paramLabel = "HOST:PORT",
            description =
                    "Read only from this node, and only what it has applied, which may be out of date (default: any"
                            + " node, and every acknowledged record).")
    Optional<String> node;

    @Option(
            names = "--after",
            paramLabel = "TOKEN",
            description = "The node must have the append that printed this token (append --output json).")
    @Nullable
    Long token;

    @Option(
            names = "--not-older-than",
            paramLabel = "TIME",
            converter = ClientOptions.TimeConverter.class,
            description = "The node must have everything that was acknowledged this long ago, such as 2s.")
    @Nullable
    Duration staleness;

    @Spec(Spec.Target.MIXEE)
    CommandSpec spec;

    /** With --node, the client knows only that node, so --endpoints is not needed. */
    public Walnut connect(ClientOptions client, Terminal terminal) {
        node.ifPresent(only -> client.endpoints = only);
        return client.connect(terminal);
    }

    public LogInfo describe(Walnut walnut, String log) {
        if (node.isPresent() && (token != null || staleness != null)) {
            try (LogReader reader = walnut.read(
                    log, fresh(ReadOptions.from(0).max(1).skipTrimmed().at(node.get())))) {
                reader.next(); // makes the node catch up
            }
        }
        return node.map(only -> walnut.describe(log, only)).orElseGet(() -> walnut.describe(log));
    }

    public boolean isSet() {
        return node.isPresent();
    }

    /** Applies the node and the freshness. */
    public ReadOptions applyTo(ReadOptions range) {
        ReadOptions options = fresh(range);
        return node.map(options::at).orElse(options);
    }

    private ReadOptions fresh(ReadOptions range) {
        UsageErrors.require(spec, "--after", token == null ? 1 : token, 1);
        ReadOptions options = token == null ? range : range.after(token);
        return staleness == null ? options : options.notOlderThan(staleness);
    }
}
