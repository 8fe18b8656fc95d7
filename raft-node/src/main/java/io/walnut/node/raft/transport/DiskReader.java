package io.walnut.node.raft.transport;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.entry.Entry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * Finds what a follower needs next. Only {@link #cached} does not wait for the disk. The caller must release the entries. Used by one
 * thread at a time.
 */
final class DiskReader {
    /** Larger requests would only delay the follower's first sync. A single entry may be larger. */
    private static final long REQUEST_BYTES = 1 << 20;

    private static final int REQUEST_ENTRIES = 4096;

    private final FollowerAppender appender;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(DiskReader.class);

    sealed interface Next {}

    /** Entries to send; none at the end of the log. */
    record Entries(@Nullable TermIndex previous, List<Entry> batch) implements Next {}

    /** The follower needed a snapshot, and now has everything up to this entry. */
    record Installed(TermIndex last) implements Next {}

    /** All of a snapshot was sent, and the follower may have installed it. Asking is cheaper than sending a newer one. */
    record Unanswered(TermIndex last) implements Next {}

    DiskReader(FollowerAppender appender) {
        this.appender = appender;
    }

    /** Returns the entries of one request, as far as they are in memory. */
    List<Entry> cached(long first, int maxEntries) {
        return batch(first, maxEntries, appender.log::serializedIfCached);
    }

    /**
     * Reads entries, or sends a snapshot if the log no longer has them.
     *
     * @param known the entry before {@code first}, or null if it must be looked up
     * @return null if neither is possible now. The disk may recover or be repaired
     */
    @Nullable
    Next next(long first, @Nullable TermIndex known, int maxEntries) {
        try {
            SnapshotInfo snapshot;
            try (var _ = appender.log.diskCalls().begin()) {
                snapshot = appender.shouldInstallSnapshot();
                if (snapshot != null
                        && !appender.log.maySend(
                                snapshot, appender.getFollowerId().toString())) {
                    return null;
                }
            }
            if (snapshot != null) {
                return new SnapshotInstallation(appender, snapshot).run();
            }
            try (var _ = appender.log.diskCalls().begin()) {
                TermIndex previous = known != null ? known : appender.getPrevious(first);
                if (previous == null && first > RaftLog.LEAST_VALID_LOG_INDEX) {
                    return null;
                }
                boolean atEnd = first >= appender.getRaftLog().getNextIndex();
                List<Entry> batch = batch(first, maxEntries, this::read);
                return batch.isEmpty() && !atEnd ? null : new Entries(previous, batch);
            }
        } catch (IOException | ExecutionException | RuntimeException e) {
            warn("cannot send what follower " + appender.getFollowerId() + " needs next", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return null;
    }

    private interface Source {
        @Nullable
        Entry get(long index);
    }

    private List<Entry> batch(long first, int maxEntries, Source source) {
        List<Entry> batch = new ArrayList<>();
        long end = Math.min(appender.getRaftLog().getNextIndex(), first + Math.min(maxEntries, REQUEST_ENTRIES));
        long bytes = 0;
        for (long index = first; index < end && bytes < REQUEST_BYTES; index++) {
            Entry entry = source.get(index);
            if (entry == null) {
                break;
            }
            batch.add(entry);
            bytes += entry.size();
        }
        return batch;
    }

    private @Nullable Entry read(long index) {
        try {
            return appender.log.serialized(index);
        } catch (IOException | RuntimeException e) {
            appender.log.damage().recordWaitingFollower();
            warn("cannot read entry " + index + ", which follower " + appender.getFollowerId() + " needs", e);
            return null;
        }
    }

    private void warn(String what, Exception failure) {
        if (appender.isRunning()) {
            warnings.warn("node=" + appender.getServer().getId() + ": " + what + "; retrying: "
                    + Objects.requireNonNullElse(failure.getCause(), failure).getMessage());
        }
    }
}
