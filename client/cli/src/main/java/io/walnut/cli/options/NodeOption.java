package io.walnut.cli.options;

import io.walnut.cli.output.Terminal;
import io.walnut.client.Gap;
import io.walnut.client.Header;
import io.walnut.client.LogInfo;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Walnut;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Where to read, and which records: a mixin for commands that read records. */
public final class NodeOption {
    @Option(
            names = "--node",
            paramLabel = "HOST:PORT",
            description =
                    "Read only from this node, and only what it has applied, which may be out of date (default: any"
                            + " node, and every acknowledged record).")
    Optional<String> node;

    @Option(names = "--key", paramLabel = "KEY", description = "Print only records with this key.")
    @Nullable
    String key;

    @Option(names = "--key-prefix", paramLabel = "TEXT", description = "Print only records whose keys begin with this.")
    @Nullable
    String keyPrefix;

    @Option(
            names = "--header",
            paramLabel = "NAME=VALUE",
            converter = HeaderConverter.class,
            description = "Print only records with this header. Can be repeated.")
    List<Header> headers = new ArrayList<>();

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

    @Option(
            names = "--skip-gaps",
            description = "Continue after records that are trimmed or lost, and name them on standard error.")
    boolean skipGaps;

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

    /** Applies the node and the freshness, but no filter. */
    public ReadOptions unfiltered(ReadOptions range) {
        ReadOptions options = fresh(range);
        return node.map(options::at).orElse(options);
    }

    private ReadOptions fresh(ReadOptions range) {
        UsageErrors.require(spec, "--after", token == null ? 1 : token, 1);
        ReadOptions options = token == null ? range : range.after(token);
        return staleness == null ? options : options.notOlderThan(staleness);
    }

    public ReadOptions applyTo(ReadOptions range, Terminal terminal) {
        ReadOptions options = fresh(range);
        options = key == null ? options : options.key(key.getBytes(StandardCharsets.UTF_8));
        options = keyPrefix == null ? options : options.keyPrefix(keyPrefix.getBytes(StandardCharsets.UTF_8));
        for (Header header : headers) {
            options = options.header(header);
        }
        if (skipGaps) {
            options = options.skipTrimmed().skipLost().onGap(gap -> {
                if (gap.kind() != Gap.Kind.COMPACTED) {
                    terminal.err()
                            .println("walnut: offsets " + gap.fromOffset() + " to " + (gap.toOffset() - 1) + " are "
                                    + gap.kind().name().toLowerCase(Locale.ROOT));
                }
            });
        }

        return node.map(options::at).orElse(options);
    }
}
