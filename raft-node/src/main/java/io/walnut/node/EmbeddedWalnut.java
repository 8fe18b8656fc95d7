package io.walnut.node;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.http.Health;
import io.walnut.node.raft.state.ApplyFailedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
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
            EmbeddedDirectory.refuseEngineDirectory(directory);
            return Node.embed(EmbeddedDirectory.config(directory, settings), client);
        } catch (ConfigException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        } catch (StartException e) {
            IOException failure = EmbeddedDirectory.failure(e);
            throw new UncheckedIOException(failure.getMessage(), failure);
        }
    }

    static void awaitReady(Supplier<Health> node, Supplier<Optional<Throwable>> failure, Path directory)
            throws StartException {
        long deadline = System.nanoTime() + START_LIMIT.toNanos();
        for (Health health = node.get(); !health.ready(); health = node.get()) {
            if (!health.live() || System.nanoTime() - deadline > 0) {
                throw new StartException("cannot open " + directory + ": "
                        + failure.get()
                                .filter(ApplyFailedException.class::isInstance)
                                .map(Throwable::getMessage)
                                .orElse(health.reason() + "; check it with 'walnut wal verify'"));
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
