package io.walnut.node.raft.storage;

import io.walnut.node.raft.vote.LeaderFields;
import io.walnut.node.raft.vote.LostEntryDetector;
import java.io.IOException;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Connects a log with its {@link LostEntryDetector}: each calls the other through this class. */
public final class AcknowledgedEntries implements LostEntryDetector.Log {
    private static final Logger LOG = LoggerFactory.getLogger(AcknowledgedEntries.class);

    private final String name;
    private final VisibleEntries visible;
    private final FlushIndex flushed;
    private final LongSupplier committed;
    private final LongSupplier term;
    private volatile @Nullable LostEntryDetector detector;
    private volatile @Nullable TermHistory terms;
    private volatile boolean dropping;

    AcknowledgedEntries(
            String name, VisibleEntries visible, FlushIndex flushed, LongSupplier committed, LongSupplier term) {
        this.name = name;
        this.visible = visible;
        this.flushed = flushed;
        this.committed = committed;
        this.term = term;
    }

    // ---- called by the detector

    @Override
    public @Nullable TermIndex committed() {
        return visible.termIndex(Math.min(committed.getAsLong(), flushed.get()));
    }

    @Override
    public @Nullable TermIndex entry(long index) {
        return visible.termIndex(index);
    }

    @Override
    public boolean holds(TermIndex entry) {
        if (dropping) {
            return false;
        }
        long readable = visible.skipUnreadable(entry.getIndex());
        if (readable > entry.getIndex()) {
            // The member abstains until the entry is repaired, and loses its vote if it has to drop it.
            TermIndex next = visible.termIndex(readable);
            return next != null && next.getTerm() >= entry.getTerm();
        }
        // Entries that are no longer visible are in the latest snapshot.
        return entry.getIndex() < visible.bounds().first()
                || (entry.getIndex() <= flushed.get() && entry.equals(visible.termIndex(entry.getIndex())));
    }

    @Override
    public long term() {
        return term.getAsLong();
    }

    // ---- calls to the detector

    /** Sets the detector, which is closed with the log. */
    public void setDetector(LostEntryDetector current) {
        detector = current;
    }

    /** Sets the source of {@link LeaderFields#termChanges} and {@link LeaderFields#fingerprints}. */
    public void setTerms(TermHistory history) {
        terms = history;
    }

    /** See {@link LostEntryDetector#acknowledged}. */
    public void acknowledgedBy(String follower, TermIndex last) {
        LostEntryDetector current = detector;
        if (current != null) {
            current.acknowledged(follower, last);
        }
    }

    boolean forbidsReplacing(long index) {
        LostEntryDetector current = detector;
        return current != null && current.forbidsReplacing(index);
    }

    /** Durably gives up the vote, and then drops entries that this member may have acknowledged. Meanwhile they do not count as held. */
    void withoutVote(FlushIndex.WalChange drop) throws IOException {
        dropping = true;
        try {
            Objects.requireNonNull(detector).forfeitVote();
            drop.run();
        } finally {
            dropping = false;
        }
    }

    void close(boolean orderly) {
        LostEntryDetector current = detector;
        if (current != null) {
            current.close(orderly);
        }
    }

    /**
     * Adds the {@link LeaderFields} to a request for a follower.
     *
     * @param termCount how many of the latest terms to describe. Each takes about 70 bytes
     */
    public AppendEntriesRequestProto withLeaderFields(
            AppendEntriesRequestProto request, String follower, @Nullable TermIndex matched, int termCount) {
        LostEntryDetector current = detector;
        try {
            TermIndex last = visible.lastTermIndex();
            if (current == null || last == null) {
                return request;
            }
            // Read after the last entry, which is the first one of this term until the history has that.
            TermHistory history = terms;
            LeaderFields fields = current.fieldsFor(follower, matched, last);
            if (termCount > 0 && history != null) {
                fields = fields.withTerms(history.latest(2 * termCount), history.fingerprints.latest(termCount));
            }
            return fields.addTo(request);
        } catch (IllegalStateException e) {
            LOG.debug("{}: no extra fields for {}, because a term cannot be read", name, follower, e);
            return request;
        }
    }
}
