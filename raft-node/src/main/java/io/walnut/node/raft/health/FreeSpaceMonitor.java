package io.walnut.node.raft.health;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether the disk has room for the log's next segment. If it has not, a leader accepts no more records. The rest of the
 * current segment, and the one that is already prepared, are then reserved for elections and for trimming and removing logs.
 *
 * <p>One thread calls {@link #poll}, which blocks for as long as the file system hangs. Any thread may call the other methods,
 * which never block.
 */
public final class FreeSpaceMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(FreeSpaceMonitor.class);
    public static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** A file system that takes longer than this to report its free space is reported as hanging. */
    private static final Duration PATIENCE = Duration.ofSeconds(3);

    private static final long IDLE = Long.MIN_VALUE;

    private final String nodeId;
    private final Path directory;
    private final long neededBytes;
    private final LongSupplier nanoClock;

    /** Kept, because finding it parses the list of all mounts. Owned by the thread that calls {@link #poll}. */
    private @Nullable FileStore store;

    private record Look(long freeBytes, boolean full) {}

    private volatile Look latest = new Look(Long.MAX_VALUE, false);

    /** When the current call of {@link #poll} began, or {@link #IDLE} if there is none. */
    private volatile long pollingSinceNanos = IDLE;

    /**
     * Watches the disk of a directory, and checks it for the first time.
     *
     * @param directory an existing directory on the log's disk
     * @param neededBytes the size of the next segment
     */
    public FreeSpaceMonitor(String nodeId, Path directory, long neededBytes, LongSupplier nanoClock) {
        this.nodeId = nodeId;
        this.directory = directory;
        this.neededBytes = neededBytes;
        this.nanoClock = nanoClock;
        poll();
    }

    /** Says that the disk is full and what the operator can do. Empty while there is room. */
    public Optional<String> problem() {
        Look look = latest;
        return look.full ? Optional.of(sentence(look)) : Optional.empty();
    }

    /** Returns how many bytes were free at the last check. */
    public long freeBytes() {
        return latest.freeBytes;
    }

    /** Says that the file system hangs. Empty while it answers. */
    public Optional<String> silence() {
        long since = pollingSinceNanos;
        long waiting = since == IDLE ? 0 : nanoClock.getAsLong() - since;
        return waiting < PATIENCE.toNanos()
                ? Optional.empty()
                : Optional.of("the file system of " + directory + " on node " + nodeId + " has not answered for "
                        + Duration.ofNanos(waiting).toSeconds() + " s");
    }

    private String sentence(Look look) {
        return "the disk of node " + nodeId + " is full: " + look.freeBytes + " bytes are free in " + directory
                + ", but the next segment of the log needs " + neededBytes
                + "; free or add room there, or trim or remove logs, which frees whole segments within about ten seconds."
                + " Reads continue, and appends resume as soon as there is room";
    }

    /** Checks the free space, and logs when the disk becomes full or has room again. To be called every {@link #POLL_INTERVAL}. */
    public void poll() {
        Look before = latest;
        long free;
        pollingSinceNanos = nanoClock.getAsLong();
        try {
            FileStore found = store == null ? Files.getFileStore(directory) : store;
            store = found;
            free = found.getUsableSpace();
        } catch (IOException e) {
            LOG.debug("node={} cannot read the free space of {}", nodeId, directory, e);
            free = Long.MAX_VALUE;
        } finally {
            pollingSinceNanos = IDLE;
        }
        Look now = new Look(free, free < neededBytes);
        latest = now;
        if (now.full && !before.full) {
            LOG.warn("node={} storage=full: {}", nodeId, sentence(now));
        } else if (before.full && !now.full) {
            LOG.info("node={} storage=ok: {} bytes are free again", nodeId, free);
        }
    }
}
