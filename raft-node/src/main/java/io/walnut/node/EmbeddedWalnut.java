package io.walnut.node;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.http.Health;
import io.walnut.node.raft.vote.GroupKind;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Opens logs in a local directory, behind the same {@link Walnut} that is the client of a cluster. A node with one member runs
 * inside this process and opens no port. A record is acknowledged once it is synced to the directory's disk.
 *
 * <p>{@code walnut promote} later turns the directory into the first member of a cluster.
 */
public final class EmbeddedWalnut {
    /** Generous, because the node first applies everything after its last snapshot. */
    private static final Duration START_LIMIT = Duration.ofMinutes(10);

    private static final Duration LOOK_EVERY = Duration.ofMillis(10);

    private EmbeddedWalnut() {}

    /**
     * Opens or creates the logs in a directory, which stays locked until the result is closed.
     *
     * @throws UncheckedIOException if the directory is in use, is damaged or belongs to a cluster; the message says what to do
     */
    public static Walnut open(Path directory) {
        return open(directory, Map.of(), Walnut.builder());
    }

    /**
     * Like {@link #open(Path)}, with settings.
     *
     * @param settings keys of a node's configuration, such as {@code limits.record-size}, except those for its identity and ports
     * @param client the deadline and other settings of the client; its endpoints are not used
     * @throws IllegalArgumentException if a key is unknown or its value is invalid
     */
    public static Walnut open(Path directory, Map<String, String> settings, Walnut.Builder client) {
        try {
            refuseEngineDirectory(directory);
            return Node.embed(config(directory, settings), client);
        } catch (ConfigException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        } catch (StartException e) {
            IOException failure = failure(e);
            throw new UncheckedIOException(failure.getMessage(), failure);
        }
    }

    /** Rewords a node's refusal for a user who has named a directory and has no configuration. */
    static IOException failure(StartException refusal) {
        return new IOException(
                String.valueOf(refusal.getMessage())
                        .replace("node " + GroupKind.EMBEDDED_MEMBER + " cannot start: ", "")
                        .replace(
                                "another process (pid "
                                        + ProcessHandle.current().pid() + "); stop that process",
                                "this process; close the Walnut that has it open")
                        .replace(
                                "stop that process,",
                                "if that is a node of a cluster, use Walnut.connect; otherwise stop that process,")
                        .replace("set node.data-dir to", "name"),
                refusal);
    }

    static void refuseEngineDirectory(Path directory) throws StartException {
        if (Files.exists(directory.resolve("MANIFEST")) || Files.exists(directory.resolve("wal/MANIFEST"))) {
            throw new StartException(
                    directory + " holds a Wal or a LogStore, whose format differs from that of EmbeddedWalnut;"
                            + " read its records with the engine and append them to a new directory or a cluster");
        }
    }

    static NodeConfig config(Path directory, Map<String, String> settings) throws ConfigException {
        for (String key : settings.keySet()) {
            if (key.startsWith("node.") || key.startsWith("cluster.") || key.endsWith(".port") || guardsPorts(key)) {
                throw new IllegalArgumentException(
                        key + " cannot be set here; expected a key that is not about a node's identity or ports,"
                                + " such as limits.record-size");
            }
        }
        Map<String, String> keys = new HashMap<>(settings);
        keys.put("node.id", GroupKind.EMBEDDED_MEMBER);
        keys.put("node.bind-host", "127.0.0.1");
        keys.put("node.data-dir", directory.toAbsolutePath().toString());
        keys.put("cluster.id", GroupKind.EMBEDDED_ID.toString());
        keys.put("cluster.peers", GroupKind.EMBEDDED_MEMBER + "=127.0.0.1:7421:7420"); // required, but never used
        return NodeConfig.load(null, Map.of(), keys);
    }

    static boolean guardsPorts(String key) {
        return key.startsWith("tls.") || key.startsWith("access.") || key.startsWith("audit.");
    }

    static void awaitReady(Supplier<Health> node, Path directory) throws StartException {
        long deadline = System.nanoTime() + START_LIMIT.toNanos();
        for (Health health = node.get(); !health.ready(); health = node.get()) {
            if (!health.live() || System.nanoTime() - deadline > 0) {
                throw new StartException(
                        "cannot open " + directory + ": " + health.reason() + "; check it with 'walnut wal verify'");
            }
            try {
                Thread.sleep(LOOK_EVERY);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new StartException("interrupted while opening " + directory, e);
            }
        }
    }
}
