package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.clean.SpaceUse;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.node.task.Environment;
import io.walnut.wal.LsnRange;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a member's files intact and small: scrubs them, repairs them from the other members, and runs the cleaner. Thread-safe.
 *
 * <p>A start verifies the manifest, each segment's header and footer, the offset tables of the last million entries, the snapshot's
 * image, and all entries after the snapshot. The response to damage depends on where it is:
 *
 * <ul>
 *   <li>Applied entries: the member fetches those that are still needed, and retries at least every 30 s. It votes again when it has
 *       them, or after one attempt if a snapshot covers them.
 *   <li>Unapplied entries: it fetches them, and neither votes nor applies a later entry until then. If they were never committed, or
 *       the leader has them only in a snapshot, it drops its log from there on, and votes again when it has caught up.
 *   <li>The last entries of the log, at a start: it fetches them, or drops them if an election has begun since the last readable entry.
 *   <li>A segment's header, table or footer: it copies the entries to a new file. The manifest is rebuilt from the segments.
 *   <li>A snapshot's image: it takes a new snapshot. At a start, it uses the previous snapshot or the copy in {@code spare/}.
 *   <li>So much that the files no longer form a log: it moves its log and snapshots to a directory whose name begins with
 *       {@code damaged-}, and gets everything from the leader.
 * </ul>
 *
 * <p>Repair has these limits:
 *
 * <ul>
 *   <li>If no running member has applied an entry or has a good copy of it, the offsets of later records are unknown. There is then no
 *       leader until another member returns.
 *   <li>A member that could not apply a damaged entry cannot lead, and Raft does not let it vote for a member with a shorter log. This
 *       can also leave a majority without a leader.
 *   <li>If a member does not know that its copy of an entry is committed, the copy is trusted only if the file {@code terms} of some
 *       member confirms its term. Otherwise the copy is kept but not used, and the entry stays damaged.
 *   <li>A node that first finds damage while applying an entry exits, and repairs the entry at its next start.
 * </ul>
 */
public final class StorageMaintenance {
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);
    private static final int MAX_PLACES = 1_000;

    private final Damage damage;
    private final long runId = ThreadLocalRandom.current().nextLong();
    private volatile @Nullable MaintenanceLoop loop;
    private volatile @Nullable Thread thread;

    /**
     * The work since the member started.
     *
     * @param runId differs after a restart
     * @param busy whether an operator's request is still being carried out
     * @param failure why such a request has failed, or an empty string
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

    /**
     * Starts the thread that steps the jobs.
     *
     * @param onBroken must stop the node. It is called if a job breaks an invariant, after which no job runs again
     */
    public void start(MemberStore store, Environment environment, Consumer<Throwable> onBroken) {
        MaintenanceLoop jobs = attach(store, environment);
        Thread created =
                environment.threads(store.raft().id() + "-storage").newThread(() -> run(jobs, environment, onBroken));
        thread = created;
        damage.onNewDamage(() -> LockSupport.unpark(created));
        created.start();
    }

    /** Creates the jobs, which the caller must step. */
    MaintenanceLoop attach(MemberStore store, Environment environment) {
        MaintenanceLoop jobs = new MaintenanceLoop(store, new JobClock(environment));
        loop = jobs;
        return jobs;
    }

    private static void run(MaintenanceLoop jobs, Environment environment, Consumer<Throwable> onBroken) {
        try {
            while (!jobs.clock.isStopped()) {
                if (!jobs.step(jobs.clock.now()) && !jobs.clock.isStopped()) {
                    environment.park(JobClock.SECOND);
                }
            }
        } catch (RuntimeException | Error e) {
            if (!jobs.clock.isStopped()) {
                onBroken.accept(new IllegalStateException(
                        "the maintenance of the log has met a bug, and stops the node to protect its records; start the node again, and report this: "
                                + e,
                        e));
            }
        }
    }

    private void request(Runnable change) {
        running().request(change);
        LockSupport.unpark(thread);
    }

    private MaintenanceLoop running() {
        MaintenanceLoop current = loop;
        if (current == null) {
            throw new IllegalStateException("this node is starting");
        }
        return current;
    }

    /** Describes the damage for {@link VotingRule#eligibility}. Never blocks. */
    public DamageFacts damageFacts() {
        MaintenanceLoop current = loop;
        if (damage.places() == 0) {
            return DamageFacts.NONE;
        }
        if (current == null) {
            return new DamageFacts(true, damage.isRepairable(), false, false, false, false);
        }
        return new DamageFacts(
                true,
                damage.isRepairable(),
                current.repair.hasTriedAll(),
                damage.firstFrom(Math.min(current.store.snapshotIndex(), current.store.applied()) + 1)
                        == Long.MAX_VALUE,
                current.repair.othersHaveNoCopy(),
                !current.store.raft().leader().isEmpty());
    }

    /** Returns the number of damaged places in the log, and of lost index files, that have not been repaired yet. */
    public int damagedPlaces() {
        return damage.places() + lostIndexFiles().size();
    }

    /** Returns the number of ranges that no member has, and whose loss has not been accepted. */
    public int lostRanges() {
        MaintenanceLoop current = loop;
        return current == null ? 0 : current.repair.lost().size();
    }

    /** Returns the entries of each index file that neither its copy nor another member has repaired so far. */
    public List<LsnRange> lostIndexFiles() {
        MaintenanceLoop current = loop;
        return current == null
                ? List.of()
                : IndexRepair.files(current.store)
                        .map(files -> files.lostRanges(LsnRange::new))
                        .orElse(List.of());
    }

    /** Begins to verify all files, and to repair what is damaged. */
    public void scrub() {
        request(running().scrub::request);
    }

    /** Begins to clean, however little that frees. */
    public void clean() {
        request(running().cleaning::request);
    }

    /** Begins to accept the loss of these entries. This affects only those that are applied and that no member has when it is asked again. */
    public void acceptLoss(OffsetRanges entries) {
        request(() -> running().repair.acceptLoss(entries));
    }

    /** Begins to remove the padding of the newest entries. */
    public void pack() {
        request(running().cleaning::requestPacking);
    }

    public SpaceUse spaceUse() {
        MaintenanceLoop current = loop;
        return current == null ? SpaceUse.UNKNOWN : current.cleaning.spaceUse();
    }

    /** Returns the size of all segments that the cleaner has written since the start. */
    public long rewrittenBytes() {
        MaintenanceLoop current = loop;
        return current == null ? 0 : current.cleaner.writtenBytes();
    }

    /** Whether removed records may stay in this member's files for longer than {@code storage.erase-within} allows. */
    public boolean isErasureOverdue() {
        MaintenanceLoop current = loop;
        return current != null && current.erasure.isOverdue();
    }

    public Progress progress() {
        MaintenanceLoop current = loop;
        return current == null
                ? new Progress(runId, false, "", 0, 0, 0)
                : new Progress(
                        runId,
                        current.isBusy(),
                        current.failure(),
                        current.scrub.scrubbedBytes(),
                        current.repair.repairedEntries(),
                        current.cleaner.freedBytes());
    }

    /** Returns the first damaged places. */
    public List<Place> places() {
        MemberStore store = running().store;
        OffsetRanges damaged = damage.entries();
        OffsetRanges lost = running().repair.lost();
        long applied = store.applied();
        List<Place> places = new ArrayList<>();
        if (damaged.size() > 0 && store.state() instanceof LogsState logs) {
            OffsetRanges known = damaged.within(0, applied + 1);
            try {
                places.addAll(DamagedRecords.find(logs.state(), known, lost, MAX_PLACES));
            } catch (UncheckedIOException e) {
                for (int i = 0; i < Math.min(known.size(), MAX_PLACES); i++) {
                    places.add(new Place(new LsnRange(known.from(i), known.to(i)), "", 0, 0, false));
                }
            }
        }
        lostIndexFiles().stream()
                .limit(MAX_PLACES - places.size())
                .forEach(entries -> places.add(new Place(entries, "", 0, 0, false)));
        OffsetRanges later = damaged.within(applied + 1, Long.MAX_VALUE);
        for (int i = 0; i < later.size() && places.size() < MAX_PLACES; i++) {
            places.add(new Place(
                    new LsnRange(later.from(i), later.to(i)),
                    "",
                    0,
                    0,
                    lost.within(later.from(i), later.to(i)).size() > 0));
        }
        return places;
    }

    /** Stops the work. Call this before the log is closed. */
    public void stop() {
        MaintenanceLoop current = loop;
        Thread stepping = thread;
        if (current != null && stepping != null) {
            current.clock.stop();
            LockSupport.unpark(stepping);
            try {
                var _ = stepping.join(STOP_TIMEOUT);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
