package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.LiveEntries;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to repair all known damage. A damaged segment is written again from its good entries and from copies. Entries without
 * a copy become gaps, and count as damaged for as long as they are needed. Not thread-safe.
 */
final class RepairRound {
    private static final Logger LOG = LoggerFactory.getLogger(RepairRound.class);

    private final MemberStore store;
    private final Damage damage;
    private final OtherMembers others;
    private final OffsetRanges lostBefore;
    private final OffsetRanges accepted;
    private final boolean followerWaits;
    private final long floor;
    private final LiveEntries needed;
    private final Set<String> silent = new HashSet<>();
    private OffsetRanges lost = OffsetRanges.NONE;
    private long repaired;
    private boolean changed;
    private boolean rewriting;
    private boolean needsSnapshot;
    private long lastUnsendable = -1;

    /**
     * The outcome of a round.
     *
     * @param changed whether another round may get further at once
     * @param rewrote whether a segment was rewritten, which ends the search for its entries early
     * @param answered the members that answered every request
     */
    record Result(OffsetRanges lost, long repaired, boolean changed, boolean rewrote, Set<String> answered) {}

    /**
     * Prepares a round.
     *
     * @param accepted entries whose loss an operator accepts
     * @param followerWaits whether the damage holds up a follower
     */
    RepairRound(
            MemberStore store,
            OtherMembers others,
            OffsetRanges lostBefore,
            OffsetRanges accepted,
            boolean followerWaits) {
        this.store = store;
        this.damage = store.damage();
        this.others = others;
        this.lostBefore = lostBefore;
        this.accepted = accepted;
        this.followerWaits = followerWaits;
        this.floor = store.floor();
        this.needed = new LiveEntries(
                store.state(),
                floor,
                store.wal().sealedFiles().parts().stream()
                        .filter(this::hasDamage)
                        .toList());
    }

    Result run() throws IOException {
        Set<String> answered = new HashSet<>(others.ids());
        silent.addAll(others.silent()); // a request for entries would wait much longer for each of them
        SealedFiles files = store.wal().sealedFiles();
        List<Part> sealed = files.parts();
        if (damage.firstFrom(sealed.isEmpty() ? 0 : sealed.getLast().lsns().to()) != Long.MAX_VALUE) {
            store.wal().roll();
        }
        UncheckedIOException unreadableIndex = null;
        for (Part part : files.parts()) {
            try {
                if (hasDamage(part)) {
                    repair(part);
                }
            } catch (UncheckedIOException e) {
                unreadableIndex = e; // the rebuilding of the index file may wait for an entry in a later segment
            }
        }
        if (unreadableIndex != null) {
            throw unreadableIndex;
        }
        // After a snapshot, a restart does not need the missing entries. After a purge, followers do not either.
        if (needsSnapshot || lastUnsendable >= 0 || damage.firstFrom(store.snapshotIndex() + 1) <= store.applied()) {
            long index = store.replaceSnapshots();
            if (lastUnsendable >= 0) {
                store.log().catchingUp().cannotSend(lastUnsendable);
                store.log().purgeAllBefore(index);
            }
            changed |= needsSnapshot || store.floor() > floor;
        }
        answered.removeAll(silent);
        return new Result(lost, repaired, changed, rewriting, answered);
    }

    private boolean hasDamage(Part part) {
        return damage.firstFrom(part.lsns().from()) < part.lsns().to();
    }

    /**
     * Rewrites the segment if a missing entry can be fetched, or if the file has damaged bytes. The rewrite does not wait for members
     * that do not answer, because no follower accepts a snapshot with a damaged file.
     */
    private void repair(Part part) throws IOException {
        LsnRange lsns = part.lsns();
        OffsetRanges suspects = damage.entries().within(lsns.from(), lsns.to());
        EntryFetcher fetcher = new EntryFetcher(store, others, silent);
        var missing = new OffsetRanges.Builder();
        var lostEverywhere = new OffsetRanges.Builder();
        long gaps = 0;
        boolean unreadable = false;
        for (int range = 0; range < suspects.size(); range++) {
            for (long index = needed.next(suspects.from(range), suspects.to(range));
                    index < suspects.to(range);
                    index = needed.next(index + 1, suspects.to(range))) {
                try {
                    WalRecord own = store.wal().read(index);
                    if (own.tag() == EntryTag.ACCEPTED_LOSS || EntryTag.isReduced(own.tag())) {
                        cannotSend(index);
                    }
                    if (!cannotApply(own)) {
                        continue;
                    }
                    gaps++;
                } catch (WalGapException e) {
                    gaps++;
                } catch (WalIoException e) {
                    unreadable = true;
                } catch (WalCorruptException e) {
                    LOG.debug("entry {} must be fetched", index, e);
                }
                if (substitute(fetcher, index) != null) {
                    new Rewrite(part, isDamaged(part)).run();
                    return;
                }
                if (index > store.log().getLastCommittedIndex() && fetcher.isInLeadersSnapshot(index)) {
                    LOG.warn(
                            "node={} gets no copy of entry {}; it takes the leader's snapshot instead",
                            store.raft().id(),
                            index);
                    changed |= store.log().dropDamagedTail();
                    return;
                }
                if (index > store.log().getLastCommittedIndex()) {
                    // As leader, this member could commit nothing more, and only a follower can receive a snapshot.
                    store.raft().stepDown();
                }
                missing.add(index, index + 1);
                cannotSend(index);
                needsSnapshot |= fetcher.needsSnapshot(index);
                if (countsAsLost(fetcher, index)) {
                    lostEverywhere.add(index, index + 1);
                }
            }
        }
        boolean onlyGaps = !part.isHole() && gaps == suspects.offsets();
        if (!onlyGaps && (followerWaits || !unreadable) && isDamaged(part)) {
            new Rewrite(part, true).run();
            return;
        }
        damage.narrow(lsns.from(), lsns.to(), part.isHole() ? suspects : missing.build());
        lost = lost.union(lostEverywhere.build());
    }

    /** Whether a reduced entry has yet to be applied, which is impossible. This happens if the member has lost its snapshots. */
    private boolean cannotApply(WalRecord own) {
        return EntryTag.isReduced(own.tag()) && own.lsn() > Math.max(store.applied(), store.snapshotIndex());
    }

    /** Notes an entry that this member lacks. Once it is applied, a follower can be sent a snapshot in its place. */
    private void cannotSend(long index) {
        if (index >= floor && index <= store.applied()) {
            lastUnsendable = index;
        }
    }

    private boolean countsAsLost(EntryFetcher fetcher, long index) {
        if (index < floor) {
            // The alarm stays when a member stops answering.
            return fetcher.isLost(index) || lostBefore.skip(index) > index;
        }
        // An applied entry is judged only after the purge, when it may no longer be needed.
        // An entry that was never committed is replaced by a leader.
        return index > store.applied() && others.leader().isEmpty() && fetcher.isLost(index);
    }

    private boolean isDamaged(Part part) {
        return part.isHole() || !store.wal().sealedFiles().verify(part, _ -> {}).isEmpty();
    }

    /** Returns a copy of the entry, the mark of its accepted loss, or null. */
    private @Nullable WalRecord substitute(EntryFetcher fetcher, long index) {
        WalRecord copy = fetcher.get(index);
        return copy == null
                        && index < floor
                        && fetcher.isLost(index)
                        && (accepted.skip(index) > index || fetcher.isAccepted(index))
                ? new WalRecord(index, EntryTag.ACCEPTED_LOSS, ByteBuffer.allocate(0))
                : copy;
    }

    /** Fetches the entries again, because only a copy that is verified during the replacement is safe from a truncation. */
    private final class Rewrite implements SealedFiles.Source {
        private final LsnRange lsns;
        private final boolean damaged;
        private final EntryFetcher fetcher = new EntryFetcher(store, others, silent);
        private final OffsetRanges.Builder missing = new OffsetRanges.Builder();
        private final List<WalRecord> configurations = new ArrayList<>();
        private long fetched;
        private long acceptedLosses;

        /** @param damaged whether the old file is kept in quarantine */
        Rewrite(Part part, boolean damaged) {
            this.lsns = part.lsns();
            this.damaged = damaged;
        }

        void run() throws IOException {
            rewriting = true;
            String report = "entries " + lsns + " were written again; the first damaged one was "
                    + damage.firstFrom(lsns.from());
            OptionalLong end = store.wal().sealedFiles().replace(lsns, this, damaged ? report : null);
            if (end.isPresent()) {
                if (store.snapshotIndex() >= lsns.from()) {
                    // This comes before the damage is cleared, because the snapshot still lacks the entries.
                    store.snapshots().outdate();
                }
                for (WalRecord configuration : configurations) {
                    store.log().restored(configuration);
                }
                OffsetRanges lacking = missing.build();
                damage.narrow(lsns.from(), end.getAsLong(), lacking);
                repaired += fetched;
                changed = true;
                log(end.getAsLong(), lacking.offsets());
            }
        }

        /** A segment is logged as repaired only if it lacks no entry. */
        private void log(long end, long lacking) {
            var id = store.raft().id();
            if (lacking > 0) {
                LOG.warn(
                        "node={} still lacks entries lsn={}..{} fetched={} missing={}",
                        id,
                        lsns.from(),
                        end,
                        fetched,
                        lacking);
            } else if (acceptedLosses > 0) {
                LOG.warn(
                        "node={} accepted a loss lsn={}..{} fetched={} lost={}",
                        id,
                        lsns.from(),
                        end,
                        fetched,
                        acceptedLosses);
            } else if (fetched > 0) {
                LOG.info("node={} repaired lsn={}..{} fetched={}", id, lsns.from(), end, fetched);
            } else {
                LOG.info("node={} rewrote lsn={}..{} from its own entries", id, lsns.from(), end);
            }
        }

        @Override
        public @Nullable WalRecord from(long from) throws IOException {
            for (long index = Math.max(from, store.wal().startLsn()); index < lsns.to(); index++) {
                WalIoException unreadable = null;
                WalRecord own = null;
                try {
                    own = store.wal().read(index);
                    if (!cannotApply(own)) {
                        return own;
                    }
                } catch (WalGapException e) {
                    long gapEnd = Math.min(e.gap().lsns().to(), lsns.to());
                    long next = needed.next(index, gapEnd);
                    if (next > index) {
                        index = Math.min(next, gapEnd) - 1;
                        continue;
                    }
                } catch (WalIoException e) {
                    unreadable = e;
                } catch (WalCorruptException e) {
                    LOG.debug("entry {} must be fetched", index, e);
                }
                if (!needed.contains(index)) {
                    continue;
                }
                WalRecord copy = substitute(fetcher, index);
                if (copy != null) {
                    if (copy.tag() == EntryTag.ACCEPTED_LOSS) {
                        acceptedLosses++;
                    } else {
                        fetched++;
                    }
                    if (WalRaftLog.isConfiguration(copy)) {
                        configurations.add(copy);
                    }
                    return copy;
                }
                // The disk may return the entry later. If a follower cannot wait for that,
                // later rounds read the quarantined file.
                if (unreadable != null && !(followerWaits && damaged)) {
                    throw unreadable;
                }
                missing.add(index, index + 1);
                if (own != null) {
                    return own; // this may be the last copy of the entry's live records
                }
            }
            return null;
        }
    }
}
