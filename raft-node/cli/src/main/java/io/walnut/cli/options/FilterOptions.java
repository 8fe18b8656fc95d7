package io.walnut.cli.options;

import io.walnut.cli.output.Terminal;
import io.walnut.client.Gap;
import io.walnut.client.Header;
import io.walnut.client.ReadOptions;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Which records to print: a mixin for commands that read a range of records. */
public final class FilterOptions {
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
            names = "--skip-gaps",
            description = "Continue after records that are trimmed or lost, and name them on standard error.")
    boolean skipGaps;

    public ReadOptions applyTo(ReadOptions range, Terminal terminal) {
        ReadOptions options = range;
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

        return options;
    }
}
