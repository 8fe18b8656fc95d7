package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.wal.LsnRange;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Keeps a member's files whole and small: scrubs them, repairs them from the other members, and runs the cleaner. Thread-safe. */
public final class StorageMaintenance {
    private static final Duration STOP = Duration.ofSeconds(5);
    private static final int MOST_PLACES = 1_000;

    private final Damage damage;
    private final long runId = ThreadLocalRandom.current().nextLong();
    private volatile @Nullable MaintenanceLoop chores;

    /**
     * The work since the member started.
     *
     * @param runId differs after a restart
     * @param busy whether something that an operator has asked for is not done yet
     * @param failure why some of that could not be done, or an empty string
     */
    public record Progress(
            long runId, boolean busy, String failure, long scrubbedBytes, long repairedEntries, long freedBytes) {}

    /**
     * Adjacent records that this member cannot read.
     *
     * @param log empty for entries whose records are unknown, because they have not been applied or their index file is lost
     * @param lost whether no member has them
     */
    public record Place(LsnRange entries, String log, long fromOffset, long toOffset, boolean lost) {}

    public StorageMaintenance(Damage damage) {
        this.damage = damage;
    }

    /** Answers the other members' requests for entries and for parts of the index. */
    public List<PeerCall.Interceptor> peerCalls() {
        return List.of(
                PeerRequests.serve(
                        RepairResponse.NAME,
                        (_, request) ->
                                RepairResponse.of(running().store, request).encode()),
                PeerRequests.serve(IndexRepair.NAME, (_, request) -> IndexRepair.answer(running().store, request)));
    }

    /** Starts the work, unless a benchmark runs the member on Ratis's own log. */
    public void start(MemberStore store) {
        if (store.division().getRaftLog() instanceof WalRaftLog) {
            MaintenanceLoop started = new MaintenanceLoop(store);
            chores = started;
            damage.onFound(() -> LockSupport.unpark(started.thread));
            started.thread.start();
        }
    }

    private MaintenanceLoop running() {
        MaintenanceLoop now = chores;
        if (now == null) {
            throw new IllegalStateException("this node is starting");
        }
        return now;
    }

    /** Describes the damage for {@link VotingRule#eligibility}. Never blocks. */
    public DamageFacts damageFacts() {
        MaintenanceLoop now = chores;
        if (damage.places() == 0) {
            return DamageFacts.NONE;
        }
        if (now == null) {
            return new DamageFacts(true, damage.isRepairable(), false, false, false, false);
        }
        return new DamageFacts(
                true,
                damage.isRepairable(),
                now.tried == damage.findings(),
                damage.firstFrom(Math.min(now.store.snapshotIndex(), now.store.applied()) + 1) == Long.MAX_VALUE,
                now.hasAskedInVain(),
                !now.others.leader().isEmpty());
    }

    /** Returns the number of damaged places in the log, and of lost index files, that have not been repaired yet. */
    public int damagedPlaces() {
        return damage.places() + lostIndexFiles().size();
    }

    /** Returns the number of ranges that no member has, and whose loss has not been accepted. */
    public int lostRanges() {
        MaintenanceLoop now = chores;
        return now == null ? 0 : now.lost.size();
    }

    /** Returns the entries of each index file that neither its copy nor another member has repaired so far. */
    public List<LsnRange> lostIndexFiles() {
        MaintenanceLoop now = chores;
        return now == null
                ? List.of()
                : IndexRepair.files(now.store)
                        .map(files -> files.lostRanges(LsnRange::new))
                        .orElse(List.of());
    }

    /** Begins to verify all files, and to repair what is damaged. */
    public void scrub() {
        running().ask(() -> running().scrubAsked.set(true));
    }

    /** Begins to clean, however little that frees. */
    public void clean() {
        running().ask(() -> running().cleaningAsked.set(true));
    }

    /** Begins to give up those of these entries that are applied and that, when asked once more, no member has. */
    public void acceptLoss(OffsetRanges entries) {
        running().ask(() -> running().accepted.accumulateAndGet(entries, OffsetRanges::union));
    }

    public Progress progress() {
        MaintenanceLoop now = chores;
        return now == null
                ? new Progress(runId, false, "", 0, 0, 0)
                : new Progress(
                        runId,
                        now.isBusy(),
                        now.failure,
                        now.scrubbed.get(),
                        now.repaired.get(),
                        now.cleaner.freedBytes());
    }

    /** Returns the first damaged places. */
    public List<Place> places() {
        MemberStore store = running().store;
        OffsetRanges damaged = damage.entries();
        OffsetRanges lost = running().lost;
        long applied = store.applied();
        List<Place> places = new ArrayList<>();
        if (damaged.size() > 0 && store.state() instanceof LogsState logs) {
            OffsetRanges known = damaged.within(0, applied + 1);
            try {
                places.addAll(DamagedRecords.find(logs.index(), known, lost, MOST_PLACES));
            } catch (UncheckedIOException e) {
                for (int i = 0; i < Math.min(known.size(), MOST_PLACES); i++) {
                    places.add(new Place(new LsnRange(known.from(i), known.to(i)), "", 0, 0, false));
                }
            }
        }
        lostIndexFiles().stream()
                .limit(MOST_PLACES - places.size())
                .forEach(entries -> places.add(new Place(entries, "", 0, 0, false)));
        OffsetRanges later = damaged.within(applied + 1, Long.MAX_VALUE);
        for (int i = 0; i < later.size() && places.size() < MOST_PLACES; i++) {
            places.add(new Place(
                    new LsnRange(later.from(i), later.to(i)),
                    "",
                    0,
                    0,
                    lost.within(later.from(i), later.to(i)).size() > 0));
        }
        return places;
    }

    /** Ends the work. To be called before the log is closed. */
    public void stop() {
        MaintenanceLoop now = chores;
        if (now != null) {
            now.stopped.complete(true);
            LockSupport.unpark(now.thread);
            try {
                var _ = now.thread.join(STOP);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
