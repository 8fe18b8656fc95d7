package io.walnut.node.raft.health;

import io.walnut.node.task.Environment;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether the disk has space for the log's next segment. If not, a leader accepts no more records. The rest of the
 * current segment, and the one that is already prepared, are then reserved for elections and for trimming and removing logs.
 *
 * <p>One thread calls {@link #poll}, which blocks for as long as the file system hangs. Any thread may call the other methods,
 * which never block.
 *
 * <p>Trimming or removing logs frees whole segments within about ten seconds on a full disk, and other space within a minute. A leader that is
 * sending a snapshot keeps the later segments until the follower has caught up, or has made no progress for ten minutes. An idle node
 * notices a hanging disk after about 3 s if the query for free space hangs too, and otherwise at its next write.
 */
public final class FreeSpaceMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(FreeSpaceMonitor.class);
    public static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** A file system that takes longer than this to report its free space is reported as hanging. */
    private static final Duration HANG_LIMIT = Duration.ofSeconds(3);

    private static final long IDLE = Long.MIN_VALUE;

    private final String nodeId;
    private final Path directory;
    private final long neededBytes;
    private final Environment environment;

    /** Cached, because finding it parses the list of all mounts. Owned by the thread that calls {@link #poll}. */
    private @Nullable FileStore store;

    private record Measurement(long freeBytes, boolean full) {}

    private volatile Measurement latest = new Measurement(Long.MAX_VALUE, false);

    /** When the current call of {@link #poll} began, or {@link #IDLE} if there is none. */
    private volatile long pollingSinceNanos = IDLE;

    /**
     * Watches the disk of a directory, and checks it for the first time.
     *
     * @param directory an existing directory on the log's disk
     * @param neededBytes the size of the next segment
     */
    public FreeSpaceMonitor(String nodeId, Path directory, long neededBytes, Environment environment) {
        this.nodeId = nodeId;
        this.directory = directory;
        this.neededBytes = neededBytes;
        this.environment = environment;
        poll();
    }

    /** Says that the disk is full and what the operator can do. Empty while there is enough space. */
    public Optional<String> problem() {
        Measurement measurement = latest;
        return measurement.full ? Optional.of(describe(measurement)) : Optional.empty();
    }

    /** Returns how many bytes were free at the last check. */
    public long freeBytes() {
        return latest.freeBytes;
    }

    /** Describes the problem if the file system hangs. Otherwise empty. */
    public Optional<String> hanging() {
        long since = pollingSinceNanos;
        long waiting = since == IDLE ? 0 : environment.nanoTime() - since;
        return waiting < HANG_LIMIT.toNanos()
                ? Optional.empty()
                : Optional.of("the file system of " + directory + " on node " + nodeId + " has not answered for "
                        + Duration.ofNanos(waiting).toSeconds() + " s");
    }

    private String describe(Measurement measurement) {
        return "the disk of node " + nodeId + " is full: " + measurement.freeBytes + " bytes are free in " + directory
                + ", but the next segment of the log needs " + neededBytes
                + "; free or add space there, or trim or remove logs, which frees space within about a minute."
                + " Reads continue, and appends resume as soon as there is space";
    }

    /** Checks the free space, and logs when the disk becomes full or has space again. To be called every {@link #POLL_INTERVAL}. */
    public void poll() {
        Measurement before = latest;
        long free;
        pollingSinceNanos = environment.nanoTime();
        try {
            FileStore current = store == null ? Files.getFileStore(directory) : store;
            store = current;
            free = environment.usableBytes(current);
        } catch (IOException e) {
            LOG.debug("node={} cannot read the free space of {}", nodeId, directory, e);
            free = Long.MAX_VALUE;
        } finally {
            pollingSinceNanos = IDLE;
        }
        Measurement now = new Measurement(free, free < neededBytes);
        latest = now;
        if (now.full && !before.full) {
            LOG.warn("node={} storage=full: {}", nodeId, describe(now));
        } else if (before.full && !now.full) {
            LOG.info("node={} storage=ok: {} bytes are free again", nodeId, free);
        }
    }
}
