package io.walnut.node.raft.repair;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.clean.Cleaner;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.clean.SpacePressure;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.WalClosedException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import org.apache.ratis.server.RaftConfiguration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The thread that scrubs, repairs and cleans, one after the other. Other threads may use only its final and volatile fields. */
final class MaintenanceLoop {
    private static final Logger LOG = LoggerFactory.getLogger(MaintenanceLoop.class);

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long LONGEST_RETRY = 30 * SECOND;
    private static final long SPARE_EVERY = 5 * SECOND;
    private static final long CLEAN_EVERY = 60 * SECOND;
    private static final long REMEASURE_EVERY = TimeUnit.HOURS.toNanos(24);
    private static final long SAVE_SCRUB_EVERY = 60 * SECOND;
    private static final long FIRST_SCRUB = TimeUnit.MINUTES.toNanos(10);
    private static final long SCRUB_EVERY = TimeUnit.HOURS.toNanos(24);

    /** After each step of measuring segments, the cleaner pauses this many times as long as the step took. */
    private static final int PAUSE_FACTOR = 9;

    // In bytes per second.
    private static final long URGENT_SCRUB_RATE = 256 << 20;
    private static final long CLEAN_RATE = 32 << 20;

    final MemberStore store;
    final OtherMembers others;
    final Cleaner cleaner;
    final Thread thread;
    final CompletableFuture<Boolean> stopped = new CompletableFuture<>();

    final AtomicBoolean scrubRequested = new AtomicBoolean();
    final AtomicBoolean cleaningRequested = new AtomicBoolean();
    final AtomicReference<OffsetRanges> accepted = new AtomicReference<>(OffsetRanges.NONE);
    final AtomicLong repaired = new AtomicLong();
    final AtomicLong scrubbed = new AtomicLong();
    volatile OffsetRanges lost = OffsetRanges.NONE;
    /** The value of {@link Damage#findings} before the last attempt to repair. */
    volatile long tried;
    /** The last failure since an operator has asked for something, or an empty string. */
    volatile String failure = "";

    private final AtomicLong requests = new AtomicLong();
    private volatile long answered;
    /** Whether any member answered during the last attempt to repair. */
    private volatile boolean reachedOthers;

    private final Damage damage;
    private final SnapshotFiles files;
    private final DroppedSegments dropped;
    private final GapCheck gaps;
    private final IndexRepair index;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(MaintenanceLoop.class);
    private final long started = System.nanoTime();
    private @Nullable ScrubPass pass;
    private boolean urgent;
    private boolean startsAlone;
    private boolean repairing;
    private boolean checkLinks;
    private boolean checkingGaps;
    private boolean hasNewFiles;
    private boolean measuring;
    private boolean cleaningAll;
    /** The value of {@link Damage#uncheckedLogs} when the current check of gaps began. */
    private long logsInCheck;

    /** The last {@link #failure} that an unreadable index file has caused. */
    private String indexFailure = "";

    private long retry = SECOND;

    // In nanoseconds since the start.
    private long scrubAt = FIRST_SCRUB;
    private long suspicionAt;
    private long repairAt;
    private long cleanAt = CLEAN_EVERY;
    private long cleanedAt;
    private long measureAt;
    private long remeasureAt = REMEASURE_EVERY;
    private long saveScrubAt;
    private long snapshotsAt;
    private long pacedUntil;

    private interface Step {
        void run() throws IOException;
    }

    MaintenanceLoop(MemberStore store) {
        this.store = store;
        this.damage = store.damage();
        this.others = new OtherMembers(store, stopped);
        this.startsAlone = !damage.isRepairable();
        this.files = new SnapshotFiles(store.directory());
        this.dropped = new DroppedSegments(store.directory());
        this.gaps = new GapCheck(store.wal(), store.state(), damage, store.directory());
        this.index = new IndexRepair(store, others, stopped);
        this.cleaner = new Cleaner(store, bytes -> pace(bytes, CLEAN_RATE));
        this.thread = Thread.ofPlatform()
                .daemon()
                .name(store.division().getId() + "-storage")
                .unstarted(this::loop);
    }

    /** Sets one of the requests, and wakes the thread. Thread-safe. */
    void request(Runnable change) {
        failure = "";
        change.run();
        requests.incrementAndGet();
        LockSupport.unpark(thread);
    }

    /** Whether a request has not been carried out yet. Thread-safe. */
    boolean isBusy() {
        return answered != requests.get();
    }

    /** Whether other members have been asked for all damaged entries, and could not supply them. Thread-safe. */
    boolean othersHaveNoCopy() {
        return reachedOthers && tried == damage.findings();
    }

    private void loop() {
        while (!stopped.isDone()) {
            long request = requests.get();
            attempt("repair its index", this::repairIndex);
            attempt("check its log", this::checkGaps);
            attempt("store its history of terms", this::storeTerms);
            attempt("scrub its log", this::scrub);
            attempt("repair its log", this::repair);
            attempt("delete dropped segments", this::deleteDropped);
            attempt("clean its log", this::clean);
            attempt("take a snapshot", this::snapshotIfMembersChanged);
            attempt("renew its snapshot", this::maintainSnapshots);
            if (!urgent && !repairing && !cleaningAll && !checkingGaps) {
                answered = request;
            }
            if (pass == null
                    && !repairing
                    && !checkingGaps
                    && !isBusy()
                    && tried == damage.findings()
                    && !stopped.isDone()) {
                LockSupport.parkNanos(SECOND);
            }
        }
    }

    private void attempt(String what, Step step) {
        try {
            if (!stopped.isDone()) {
                step.run();
            }
        } catch (WalTrimmedException | WalRangeException | WalClosedException | NoSuchFileException e) {
            LOG.debug("the files have changed meanwhile", e);
        } catch (IOException | RuntimeException | Error e) {
            if (!stopped.isDone()) {
                failure = "cannot " + what + ": " + Objects.requireNonNullElse(e.getMessage(), e.toString());
                indexFailure = e instanceof UncheckedIOException ? failure : indexFailure;
                warnings.warn("node=" + store.division().getId() + " " + failure + "; retrying later");
            }
        }
    }

    private void repairIndex() throws IOException {
        String suspect = store.snapshots().takeSuspectedIndexFile().orElse(null);
        if (suspect != null) { // a follower waits for it
            index.verify(suspect, _ -> {});
            recheckSnapshots();
        }
        rebuildIndexFiles(false);
    }

    private void rebuildIndexFiles(boolean now) {
        if (index.rebuildLost(now)) {
            failure = failure.equals(indexFailure) ? "" : failure;
            repairAt = 0;
            hasNewFiles = true; // a check of gaps may have failed
            recheckSnapshots();
        }
    }

    /** Does nothing until the state of an installed snapshot is loaded, because only the state knows which entries are live. */
    private void checkGaps() throws IOException {
        boolean continues = checkingGaps;
        checkingGaps = false;
        long logs = damage.uncheckedLogs().get();
        if (store.applied() < store.snapshotIndex() || !(continues || hasNewFiles || logs > 0)) {
            return;
        }
        if (!continues) {
            hasNewFiles = false;
            logsInCheck = logs;
            gaps.begin(store.applied());
        }
        checkingGaps = gaps.step(store.floor());
        if (!checkingGaps && logsInCheck > 0) {
            if (files.haveOldLinks()) {
                store.snapshots().outdate();
            }
            damage.uncheckedLogs().addAndGet(-logsInCheck);
        }
    }

    private void storeTerms() throws IOException {
        if (damage.isRepairable()) {
            store.terms().store();
        }
    }

    /** Deletes the dropped segments whose entries the log has again, or no longer needs. */
    private void deleteDropped() throws IOException {
        // The order matters. A file is listed only after its snapshot has become the latest, and that snapshot
        // counts as unchecked before it is applied.
        List<DroppedSegments.Kept> files = dropped.list();
        long applied = store.applied();
        if (applied < store.snapshotIndex() || damage.uncheckedLogs().get() > 0) {
            return;
        }
        for (DroppedSegments.Kept file : files) {
            LsnRange entries = file.entries();
            if (entries.to() <= applied + 1 && damage.firstFrom(entries.from()) >= entries.to()) {
                Files.deleteIfExists(file.path());
            }
        }
    }

    private void scrub() throws IOException {
        // A follower waits for this segment, and a whole pass may take hours.
        damage.takeSuspectedEntry().ifPresent(index -> ScrubPass.verifySegmentOf(store.wal(), damage, index));
        boolean wanted = scrubRequested.getAndSet(false) || (!urgent && now() >= suspicionAt && damage.takeSuspicion());
        if (wanted || (pass == null && now() >= scrubAt)) {
            scrubAt = now() + SCRUB_EVERY;
            if (wanted) {
                store.wal().roll();
            }
            pass = wanted
                    ? ScrubPass.fromStart(store.wal(), damage, store.directory())
                    : ScrubPass.resume(store.wal(), damage, store.directory());
            urgent = wanted;
            index.beginPass();
        }
        if (pass != null) {
            scrubStep(pass);
        }
    }

    private void scrubStep(ScrubPass current) throws IOException {
        IntConsumer paced = bytes -> {
            scrubbed.addAndGet(bytes);
            pace(bytes, urgent || tried != damage.findings() ? URGENT_SCRUB_RATE : current.bytesPerSecond());
        };
        // Index files and segments take turns, so that neither kind waits for hours behind the other.
        boolean moreIndexFiles = index.verifyNext(paced);
        Part verified = current.step(paced);
        if (verified == null && moreIndexFiles) {
            return;
        }
        if (verified == null) {
            rebuildIndexFiles(true);
            pass = null;
            urgent = false;
            suspicionAt = now() + LONGEST_RETRY;
            repairAt = 0;
            recheckSnapshots();
            if (!files.areGood()) {
                renewSnapshot();
            }
            return;
        }
        if (verified.hasGaps()) {
            gaps.check(verified, store.floor());
        }
        // An urgent pass begins at the start. If it is interrupted, the regular one continues where it was.
        if (!urgent && now() >= saveScrubAt) {
            saveScrubAt = now() + SAVE_SCRUB_EVERY;
            current.savePosition();
        }
    }

    private void repair() throws IOException {
        long findings = damage.findings();
        boolean again = repairing;
        repairing = false;
        try {
            damage.setRepairable(!others.ids().isEmpty());
            OffsetRanges accepting = accepted.getAndSet(OffsetRanges.NONE);
            if (damage.places() > 0) {
                damage.narrow(0, store.wal().startLsn(), OffsetRanges.NONE);
                damage.narrow(store.wal().endLsn(), Long.MAX_VALUE, OffsetRanges.NONE);
            }
            boolean followerWaits = damage.takeWaitingFollower();
            if (damage.places() == 0 || !damage.isRepairable()) {
                lost = OffsetRanges.NONE;
                reachedOthers = false;
            } else if (again || findings != tried || accepting.size() > 0 || followerWaits || now() >= repairAt) {
                // The member is held up by an entry that it has not applied, so it asks for that one every second.
                retry = findings != tried || damage.firstFrom(store.applied() + 1) != Long.MAX_VALUE
                        ? SECOND
                        : Math.min(2 * retry, LONGEST_RETRY);
                repairAt = now() + retry;
                recheckSnapshots();
                RepairRound.Result round = new RepairRound(store, others, lost, accepting, followerWaits).run();
                recordResult(round);
                reachedOthers = !round.answered().isEmpty();
                damage.recordAsked(round.rewrote() ? Set.of() : round.answered(), findings);
            }
        } finally {
            tried = findings;
        }
    }

    private void recordResult(RepairRound.Result round) {
        if (!lost.union(round.lost()).equals(lost)) {
            LOG.error(
                    "node={}: no member has {} of its entries, the first of which is {}; see 'walnut cluster damage'",
                    store.division().getId(),
                    round.lost().offsets(),
                    round.lost().from(0));
        }
        lost = round.lost();
        repaired.addAndGet(round.repaired());
        repairing = round.changed();
    }

    private void clean() throws IOException {
        boolean requested = cleaningRequested.getAndSet(false);
        if (requested || now() >= remeasureAt) {
            remeasureAt = now() + REMEASURE_EVERY;
            cleaner.remeasureAll();
        }
        boolean all = requested || cleaningAll;
        boolean due = all
                || now() >= cleanAt
                || (now() - cleanedAt >= SpacePressure.INTERVAL.toNanos()
                        && store.pressure().isHigh());
        boolean more = false;
        long rewrites = cleaner.rewrites();
        try {
            if (due || (measuring && now() >= measureAt)) {
                measure();
            }
            if (all && measuring) {
                more = true;
            } else if (due) {
                more = cleaner.clean(all ? 1 : store.segmentBytes(), this::allSupportGaps);
                more |= cleaner.join(this::allSupportGaps);
            }
        } finally {
            cleaningAll = all && more;
            if (due) {
                cleanedAt = now();
                cleanAt = more ? now() : now() + CLEAN_EVERY;
            }
            if (cleaner.rewrites() != rewrites) {
                recheckSnapshots();
                hasNewFiles = true;
                if (pass != null) {
                    pass.segmentsChanged();
                }
            }
        }
    }

    private void measure() throws IOException {
        long begin = now();
        measuring = false; // after a failure, the next attempt waits for the cleaner's turn
        measuring = cleaner.measure();
        measureAt = now() + PAUSE_FACTOR * (now() - begin);
    }

    /** An older version does not start on a snapshot with cleaned segments. */
    private boolean allSupportGaps() {
        Set<String> older = others.refusing();
        if (!older.isEmpty()) {
            failure = "cannot clean while " + String.join(", ", older)
                    + " refuses its requests; finish the upgrade first";
        }
        return older.isEmpty();
    }

    private void recheckSnapshots() {
        checkLinks = true;
        snapshotsAt = 0;
    }

    /** A starting member must know whether it has others to repair from before it opens the log, so it reads that from the snapshot. */
    private void snapshotIfMembersChanged() throws IOException {
        RaftConfiguration members = store.division().getRaftConf();
        boolean alone = DamagedStart.isAlone(store.division().getId(), members.getCurrentPeers());
        if (alone != startsAlone && members.getLogEntryIndex() <= store.applied()) {
            long _ = store.replaceSnapshots();
            startsAlone = alone;
        }
    }

    private void maintainSnapshots() throws IOException {
        if (now() < snapshotsAt || repairing) {
            return;
        }
        snapshotsAt = now() + SPARE_EVERY;
        // A scrub or repair is not complete while another thread is still replacing the snapshots.
        if (store.snapshots().isOutdated()
                || IndexRepair.files(store).filter(IndexMaintenance::needsImage).isPresent()
                || (checkLinks && (store.snapshots().remainsOutdated() || files.haveOldLinks()))) {
            renewSnapshot();
        }
        checkLinks = false;

        if (!files.keepSpare()) {
            renewSnapshot();
        }
    }

    private void renewSnapshot() throws IOException {
        store.snapshots().outdate();
        long _ = store.replaceSnapshots();
    }

    /** Limits reads to {@code rate} bytes per second. Throws if the member is stopping. */
    private void pace(int bytes, long rate) {
        pacedUntil = Math.max(pacedUntil, now() - SECOND / 10) + bytes * SECOND / rate;
        while (now() < pacedUntil && !stopped.isDone()) {
            LockSupport.parkNanos(pacedUntil - now());
        }
        if (stopped.isDone()) {
            throw new CancellationException();
        }
    }

    private long now() {
        return System.nanoTime() - started;
    }
}
