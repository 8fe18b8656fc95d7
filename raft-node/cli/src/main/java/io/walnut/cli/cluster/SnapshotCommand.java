package io.walnut.cli.cluster;

import io.walnut.cli.backup.SnapshotSources;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code walnut cluster snapshot}. */
@Command(
        name = "snapshot",
        mixinStandardHelpOptions = true,
        description = "Take a snapshot on each node, one after the other. This shortens their next start.")
public final class SnapshotCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin
    ClientOptions client;

    @Mixin
    SnapshotSources sources;

    public SnapshotCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        List<Map<String, @Nullable Object>> rows = new ArrayList<>();
        WalnutException failure = null;
        try (Walnut walnut = client.connect(terminal)) {
            for (SnapshotSources.Source node : sources.list(walnut, client.endpoints, "")) {
                Map<String, @Nullable Object> row = new LinkedHashMap<>();
                row.put("node", node.id());
                long begin = System.nanoTime();
                try {
                    row.put("index", RemoteSnapshot.take(walnut.admin(), node.address()));
                    row.put("took_ms", (System.nanoTime() - begin) / 1_000_000);
                } catch (WalnutException e) {
                    row.put("error", e.getMessage());
                    failure = e;
                }
                rows.add(row);
            }
        }
        client.output().print(terminal, List.of("node", "index", "took_ms", "error"), rows);
        if (failure != null) {
            throw failure;
        }
        return ExitCode.OK;
    }
}
