package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.Entry;
import io.walnut.wal.WalStorageFullException;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.AutoCloseableLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes a leader's entries into the log of a follower, unless the leader has been deposed since Ratis checked ({@link
 * LeaderRequest}). A full disk refuses them, as if they had not arrived, and the leader sends them again.
 */
final class LeaderEntries {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderEntries.class);

    /** The log that the entries go to. */
    interface Target {
        AutoCloseableLock writeLock();

        /** Appends entries that follow the last one. Called with the write lock. */
        CompletableFuture<Long> write(List<Entry> entries) throws WalStorageFullException;

        /** Removes all entries from this index on. Called with the write lock. */
        void truncateFrom(long index) throws WalStorageFullException;

        /** Whether an entry is known to be committed. */
        boolean isCommitted(long index);

        /** Runs a truncation at an entry whose term is unknown, which may therefore be the leader's own. */
        void withoutVote(long index, FlushIndex.WalChange truncation);
    }

    private final String name;
    private final RaftLogSeam.Division division;
    private final VisibleEntries visible;
    private final FlushIndex flushed;
    private final Target target;
    private boolean refusing; // owned by the holder of the write lock
    private volatile @Nullable LeaderRequest last;

    LeaderEntries(
            String name, RaftLogSeam.Division division, VisibleEntries visible, FlushIndex flushed, Target target) {
        this.name = name;
        this.division = division;
        this.visible = visible;
        this.flushed = flushed;
        this.target = target;
    }

    /**
     * Appends what is not in the log yet. Existing entries are truncated only with the division's lock held, under which the
     * leader cannot be deposed. Whether the entries may be acknowledged is checked after they have become visible, so that a
     * later vote takes them into account.
     */
    CompletableFuture<Long> append(List<Entry> entries) {
        LeaderRequest request = LeaderRequest.running();
        last = request;
        Optional<CompletableFuture<Long>> taken = take(entries, request, false);
        if (taken.isEmpty()) {
            taken = division.lock()
                    .holding(() -> isDeposed(request) ? Optional.of(refusal(request)) : take(entries, request, true));
        }
        return isDeposed(request) ? refusal(request) : taken.orElseThrow();
    }

    /** Whether the last request came with what is needed to check it again. For tests. */
    boolean lastRequestWasKnown() {
        return last != null;
    }

    private boolean isDeposed(@Nullable LeaderRequest request) {
        // Waits for a vote in progress, which does not take these entries into account.
        return request != null
                && division.lock().holding(() -> division.currentTerm().getAsLong()) > request.term;
    }

    private CompletableFuture<Long> refusal(@Nullable LeaderRequest request) {
        return CompletableFuture.failedFuture(new IOException(name + ": the leader of " + request
                + " has been deposed; the term is " + division.currentTerm().getAsLong()));
    }

    /** Returns nothing, and does nothing, if entries contradict the log and {@code mayTruncate} is false. */
    private Optional<CompletableFuture<Long>> take(
            List<Entry> entries, @Nullable LeaderRequest request, boolean mayTruncate) {
        try (AutoCloseableLock _ = target.writeLock()) {
            if (request != null && request.previous != null && visible.contradict(request.previous)) {
                return Optional.of(CompletableFuture.failedFuture(new IOException(name + ": the entry before those of "
                        + request + " was truncated meanwhile; the log ends at " + visible.lastTermIndex())));
            }
            int fresh = knownEntries(entries);
            if (fresh < entries.size() && entries.get(fresh).index() <= visible.last()) {
                if (!mayTruncate) {
                    return Optional.empty();
                }
                Entry first = entries.get(fresh);
                if (visible.isUnreadable(first.index())) {
                    target.withoutVote(first.index(), () -> cutOff(first));
                } else {
                    cutOff(first);
                }
            }
            if (fresh == entries.size()) {
                // Known entries may still be in flight, and the reply promises that they are durable.
                return Optional.of(
                        entries.isEmpty()
                                ? CompletableFuture.completedFuture(RaftLog.INVALID_LOG_INDEX)
                                : flushed.whenDurable(entries.getLast().index()));
            }
            CompletableFuture<Long> written = target.write(entries.subList(fresh, entries.size()));
            if (refusing) {
                refusing = false;
                LOG.info(
                        "{}: there is room again, accepts entries from {} on",
                        name,
                        entries.get(fresh).index());
            }
            return Optional.of(written);
        } catch (WalStorageFullException e) {
            if (!refusing) {
                refusing = true;
                LOG.warn("{}: accepts no entries from {} on: {}", name, visible.last() + 1, e.getMessage());
            }
            return Optional.of(CompletableFuture.failedFuture(e));
        }
    }

    /** Removes the entries that {@code entry} contradicts, and fails their commands. */
    private void cutOff(Entry entry) throws WalStorageFullException {
        long index = entry.index();

        if (target.isCommitted(index)) {
            throw new IllegalStateException(name + ": the leader's entry " + index + " of term " + entry.term()
                    + " contradicts a committed one of " + visible.termIndex(index));
        }
        for (long gone = index; gone <= visible.last(); gone++) {
            division.truncated().accept(existing(gone));
        }
        target.truncateFrom(index);
    }

    private LogEntryProto existing(long index) {
        try {
            return Objects.requireNonNull(visible.get(index), () -> name + ": no entry " + index);
        } catch (IOException e) {
            LOG.warn(
                    "{}: the leader replaces entry {}, which cannot be read; whoever submitted it here is not told: {}",
                    name,
                    index,
                    e.getMessage());
            return LogEntryProto.newBuilder().setIndex(index).build();
        }
    }

    /** Returns how many of the entries, from the first on, are in the log. */
    private int knownEntries(List<Entry> entries) {
        for (int i = 0; i < entries.size(); i++) {
            if (visible.contradict(entries.get(i).termIndex())) {
                return i;
            }
        }
        return entries.size();
    }
}
