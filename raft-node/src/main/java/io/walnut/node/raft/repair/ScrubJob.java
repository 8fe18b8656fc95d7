package io.walnut.node.raft.repair;

import static io.walnut.node.raft.repair.JobClock.SECOND;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.SealedFiles.Part;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/** Verifies all segments and index files: once a day, on request, and when a copy of a file has turned out to be damaged. */
final class ScrubJob implements Job {
    private static final long FIRST_PASS = TimeUnit.MINUTES.toNanos(10);
    private static final long PASS_EVERY = TimeUnit.HOURS.toNanos(24);
    private static final long SUSPICION_EVERY = 30 * SECOND;
    private static final long SAVE_EVERY = 60 * SECOND;
    private static final long URGENT_BYTES_PER_SECOND = 256 << 20;

    private sealed interface State {}

    private record Idle() implements State {}

    /** The daily pass, which is slow and continues after a restart. */
    private record Regular(ScrubPass pass) implements State {}

    /** A fast pass from the start. If it is interrupted, the regular one continues where it was. */
    private record Urgent(ScrubPass pass) implements State {}

    private final MemberStore store;
    private final Damage damage;
    private final JobClock clock;
    private final GapCheck gaps;
    private final IndexRepair index;
    private final RepairJob repair;
    private final SnapshotJob snapshots;
    private final AtomicBoolean requested = new AtomicBoolean();
    private final AtomicLong scrubbedBytes = new AtomicLong();
    private State state = new Idle();
    private long passAt = FIRST_PASS;
    private long suspicionAt;
    private long saveAt;

    ScrubJob(
            MemberStore store,
            JobClock clock,
            GapCheck gaps,
            IndexRepair index,
            RepairJob repair,
            SnapshotJob snapshots) {
        this.store = store;
        this.damage = store.damage();
        this.clock = clock;
        this.gaps = gaps;
        this.index = index;
        this.repair = repair;
        this.snapshots = snapshots;
    }

    @Override
    public void step(long now) throws IOException {
        // A follower waits for this segment, and a whole pass may take hours.
        damage.takeSuspectedEntry().ifPresent(entry -> ScrubPass.verifySegmentOf(store.wal(), damage, entry));
        boolean urgent = requested.getAndSet(false) || (!isUrgent() && now >= suspicionAt && damage.takeSuspicion());
        if (urgent || (isIdle() && now >= passAt)) {
            passAt = now + PASS_EVERY;
            if (urgent) {
                store.wal().roll();
                state = new Urgent(ScrubPass.fromStart(store.wal(), damage, store.directory()));
            } else {
                state = new Regular(ScrubPass.resume(store.wal(), damage, store.directory()));
            }
            index.beginPass();
        }
        ScrubPass pass = pass();
        if (pass != null) {
            verifyNext(pass, now);
        }
    }

    private void verifyNext(ScrubPass pass, long now) throws IOException {
        IntConsumer paced = bytes -> {
            scrubbedBytes.addAndGet(bytes);
            clock.pace(bytes, isUrgent() || !repair.hasTriedAll() ? URGENT_BYTES_PER_SECOND : pass.bytesPerSecond());
        };
        // Index files and segments take turns, so that neither kind waits for hours behind the other.
        boolean moreIndexFiles = index.verifyNext(paced);
        Part verified = pass.step(paced);
        if (verified == null) {
            if (!moreIndexFiles) {
                finish();
            }
            return;
        }
        if (verified.hasGaps()) {
            gaps.check(verified, store.floor());
        }
        if (state instanceof Regular && now >= saveAt) {
            saveAt = now + SAVE_EVERY;
            pass.savePosition();
        }
    }

    private void finish() throws IOException {
        index.rebuildLost();
        state = new Idle();
        suspicionAt = clock.now() + SUSPICION_EVERY;
        repair.retryNow();
        snapshots.verify();
    }

    private @Nullable ScrubPass pass() {
        return switch (state) {
            case Idle() -> null;
            case Regular(ScrubPass pass) -> pass;
            case Urgent(ScrubPass pass) -> pass;
        };
    }

    void segmentsChanged() {
        ScrubPass pass = pass();
        if (pass != null) {
            pass.segmentsChanged();
        }
    }

    boolean isIdle() {
        return state instanceof Idle;
    }

    boolean isUrgent() {
        return state instanceof Urgent;
    }

    // ---- for any thread

    void request() {
        requested.set(true);
    }

    long scrubbedBytes() {
        return scrubbedBytes.get();
    }
}
