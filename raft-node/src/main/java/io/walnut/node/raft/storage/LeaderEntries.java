package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.Entry;
import io.walnut.wal.WalStorageFullException;
import java.io.IOException;
import java.io.UncheckedIOException;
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
 * Appends a leader's entries to the log of a follower, unless the leader has been deposed since Ratis checked the request ({@link
 * LeaderRequest}). If the disk is full, the follower refuses the entries as if they had not arrived, and the leader sends them again.
 *
 * <p>Entries are appended only if the previous entry is still the one that the leader named, which is checked under the log's
 * write lock. The log is truncated only under the division's lock, and only for a leader whose term is still current. Entries are
 * acknowledged only if the term is still the leader's after they have become visible: a later vote takes them into account, and
 * an earlier vote has raised the term.
 *
 * <p>Appending under the division's lock would be simpler, but would stop heartbeats and votes whenever the WAL pushes back.
 */
final class LeaderEntries {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderEntries.class);

    private final String name;
    private final RaftLogSeam.Division division;
    private final VisibleEntries visible;
    private final FlushIndex flushed;
    private final WalRaftLog log;
    private boolean refusing; // owned by the holder of the write lock
    private volatile @Nullable LeaderRequest last;

    LeaderEntries(WalRaftLog log, RaftLogSeam.Division division, VisibleEntries visible, FlushIndex flushed) {
        this.name = log.getName();
        this.division = division;
        this.visible = visible;
        this.flushed = flushed;
        this.log = log;
    }

    /**
     * Appends what is not in the log yet. Existing entries are truncated only with the division's lock held, under which the
     * leader cannot be deposed. Whether the entries may be acknowledged is checked after they have become visible, so that a
     * later vote takes them into account.
     */
    CompletableFuture<Long> append(List<Entry> entries) {
        LeaderRequest request = LeaderRequest.running();
        last = request;
        Optional<CompletableFuture<Long>> result = tryAppend(entries, request, false);
        if (result.isEmpty()) {
            result = division.lock()
                    .holding(() ->
                            isDeposed(request) ? Optional.of(refusal(request)) : tryAppend(entries, request, true));
        }
        return isDeposed(request) ? refusal(request) : result.orElseThrow();
    }

    /** See {@link WalRaftLog#lastRequestWasKnown}. */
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
    private Optional<CompletableFuture<Long>> tryAppend(
            List<Entry> entries, @Nullable LeaderRequest request, boolean mayTruncate) {
        try (AutoCloseableLock _ = log.writeLock()) {
            if (request != null && request.previous != null && visible.contradicts(request.previous)) {
                return Optional.of(CompletableFuture.failedFuture(new IOException(name + ": the entry before those of "
                        + request + " was truncated meanwhile; the log ends at " + visible.lastTermIndex())));
            }
            int firstNew = knownEntries(entries);
            if (firstNew < entries.size() && entries.get(firstNew).index() <= visible.last()) {
                if (!mayTruncate) {
                    return Optional.empty();
                }
                Entry first = entries.get(firstNew);
                if (visible.isUnreadable(first.index())) {
                    log.withoutVote(first.index(), () -> truncateAt(first));
                } else {
                    truncateAt(first);
                }
            }
            if (firstNew == entries.size()) {
                // Known entries may still be in flight, and the reply must not be sent before they are durable.
                return Optional.of(
                        entries.isEmpty()
                                ? CompletableFuture.completedFuture(RaftLog.INVALID_LOG_INDEX)
                                : flushed.whenDurable(entries.getLast().index()));
            }
            CompletableFuture<Long> written = log.write(entries.subList(firstNew, entries.size()), request != null);
            if (refusing) {
                refusing = false;
                LOG.info(
                        "{}: the disk has free space again; accepting entries from {} on",
                        name,
                        entries.get(firstNew).index());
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
    private void truncateAt(Entry entry) throws WalStorageFullException {
        long index = entry.index();
        if (index <= log.getLastCommittedIndex() || log.acknowledgedEntries().forbidsReplacing(index)) {
            throw new IllegalStateException(name + ": the leader's entry " + index + " of term " + entry.term()
                    + " contradicts a committed one of " + visible.termIndex(index));
        }
        for (long removed = index; removed <= visible.last(); removed++) {
            division.truncated().accept(existing(removed));
        }
        try {
            log.truncateFrom(index);
        } catch (WalStorageFullException e) {
            throw e;
        } catch (IOException e) {
            log.fail(e);
            throw new UncheckedIOException(name + ": cannot truncate the log at " + index, e);
        }
    }

    private LogEntryProto existing(long index) {
        try {
            return Objects.requireNonNull(visible.get(index), () -> name + ": no entry " + index);
        } catch (IOException e) {
            LOG.warn(
                    "{}: the leader replaces entry {}, which cannot be read, so its submitter on this node gets no answer: {}",
                    name,
                    index,
                    e.getMessage());
            return LogEntryProto.newBuilder().setIndex(index).build();
        }
    }

    /** Returns how many of the entries, from the first on, are in the log. */
    private int knownEntries(List<Entry> entries) {
        for (int i = 0; i < entries.size(); i++) {
            if (visible.contradicts(entries.get(i).termIndex())) {
                return i;
            }
        }
        return entries.size();
    }
}
