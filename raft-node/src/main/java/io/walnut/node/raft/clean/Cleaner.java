package io.walnut.node.raft.clean;

import io.walnut.node.raft.clean.SegmentUsage.MostlyDead;
import io.walnut.node.raft.storage.FollowerRetention;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the live entries of mostly dead segments into new ones, and joins small segments. Entries keep their indexes and bytes.
 * Each call does a bounded amount of work. For one thread.
 *
 * <p>Entries that a member still lacks are kept, unless they are more than 4,096 entries old. That member then gets a snapshot.
 */
public final class Cleaner {
    private static final Logger LOG = LoggerFactory.getLogger(Cleaner.class);

    // A step ends after the run with which it reaches one of these.
    private static final int STEP_RUNS = 256;
    private static final int STEP_COPIED_SEGMENTS = 8;
    private static final int STEP_LIVE_RANGES = 250_000;

    private final MemberStore store;
    private final IntConsumer pace;
    private final SegmentUsage usage;
    private final SegmentJoiner joiner;
    private final AtomicLong freed = new AtomicLong();
    private long rewrites;

    /** Adjacent segments that become one. */
    private record Run(long from, long to, long bytes, long liveBytes) {
        Run and(Run next) {
            return new Run(from, next.to, bytes + next.bytes, liveBytes + next.liveBytes);
        }
    }

    /** @param pace is told the bytes of each copied entry, and may block or throw */
    public Cleaner(MemberStore store, IntConsumer pace) {
        this.store = store;
        this.pace = pace;
        this.usage = SegmentUsage.of(store.wal(), store.state(), store.damage());
        this.joiner = new SegmentJoiner(store.wal(), store.damage(), store.segmentBytes(), pace);
    }

    /** Returns the bytes freed since the start. Thread-safe. */
    public long freedBytes() {
        return freed.get();
    }

    /** Returns the number of segments written since the start. Snapshots link to the old files until they are replaced. */
    public long rewrites() {
        return rewrites;
    }

    /** Makes the following calls of {@link #measure} look at every segment again. */
    public void remeasureAll() {
        usage.outdate();
    }

    /** Measures some of the segments that are new, or in which much has died. Returns whether more of them are left. */
    public boolean measure() throws WalException {
        return usage.measure(limit());
    }

    /**
     * Cleans some of the measured segments, if cleaning all of them frees at least {@code leastBytes}.
     *
     * @param allowed asked only if there is something to do
     * @return whether another call can clean more at once
     */
    public boolean clean(long leastBytes, BooleanSupplier allowed) throws IOException {
        long limit = limit();
        List<MostlyDead> segments = usage.mostlyDead(limit);
        List<Run> runs = plan(segments);
        if (runs.stream().mapToLong(run -> run.bytes - run.liveBytes).sum() < leastBytes || !allowed.getAsBoolean()) {
            return false;
        }
        List<OffsetRanges> live = collect(
                runs,
                new LiveEntries(
                        store.state(),
                        limit,
                        segments.stream().map(MostlyDead::part).toList()));
        // The snapshot is taken after the live entries were collected, so it needs no others. The index must not be
        // asked again after this point, because it may then lack batches that the snapshot has.
        long _ = store.replaceSnapshots();
        store.log().purgeAllBefore(runs.get(live.size() - 1).to - 1);
        long before = rewrites;
        long findings = store.damage().findings();
        for (int i = 0; i < live.size(); i++) {
            if (runs.get(i).to > store.floor() || store.damage().findings() != findings) { // repairs come first
                return false;
            }
            rewrite(runs.get(i), live.get(i));
        }
        return rewrites > before && live.size() < runs.size();
    }

    /** Returns the live entries of as many of the first runs as make one step. */
    private List<OffsetRanges> collect(List<Run> runs, LiveEntries entries) {
        List<OffsetRanges> live = new ArrayList<>();
        long ranges = 0;
        long bytes = 0;
        while (live.size() < runs.size() && ranges < STEP_LIVE_RANGES && fitsIntoStep(live.size(), bytes)) {
            Run run = runs.get(live.size());
            live.add(entries.copy(new LsnRange(run.from, run.to)));
            ranges += live.getLast().size();
            bytes += run.liveBytes;
        }
        return live;
    }

    private boolean fitsIntoStep(int runs, long copiedBytes) {
        return runs < STEP_RUNS && copiedBytes < STEP_COPIED_SEGMENTS * store.segmentBytes();
    }

    /**
     * Joins some runs of small segments.
     *
     * @param allowed asked only if there is something to do
     * @return whether it has joined any, after which more may be due
     */
    public boolean join(BooleanSupplier allowed) throws IOException {
        List<LsnRange> runs = joiner.plan(store.applied() + 1, store.floor());
        if (runs.isEmpty() || !allowed.getAsBoolean()) {
            return false;
        }
        long before = rewrites;
        long findings = store.damage().findings();
        long bytes = 0;
        for (int i = 0;
                i < runs.size() && fitsIntoStep(i, bytes) && store.damage().findings() == findings;
                i++) {
            LsnRange run = runs.get(i);
            long oldBytes = bytesOf(run.from(), run.to());
            bytes += oldBytes;
            if (joiner.join(run)) {
                rewritten("joined", run.from(), run.to(), oldBytes);
            }
        }
        return rewrites > before;
    }

    /** Spares the entries that a member lacks, unless it is so far behind that a purge would not spare them either, or space is short. */
    private long limit() {
        long applied = store.applied();
        if (store.pressure().isCritical()) {
            return applied;
        }
        long everywhere = store.raft().committedEverywhere();
        return Math.clamp(everywhere, applied - FollowerRetention.PRESERVED_ENTRIES, applied);
    }

    private List<Run> plan(List<MostlyDead> segments) {
        List<Run> runs = new ArrayList<>();
        for (MostlyDead segment : segments) {
            Part part = segment.part();
            Run run = new Run(part.lsns().from(), part.lsns().to(), part.bytes(), segment.liveBytes());
            runs.add(
                    !runs.isEmpty() && fit(runs.getLast(), run)
                            ? runs.removeLast().and(run)
                            : run);
        }
        return runs;
    }

    private boolean fit(Run run, Run next) {
        return run.to == next.from
                && run.liveBytes + next.liveBytes <= store.segmentBytes()
                && next.to - run.from < Integer.MAX_VALUE;
    }

    private void rewrite(Run run, OffsetRanges live) throws IOException {
        Wal wal = store.wal();
        OptionalLong end = wal.sealedFiles()
                .replace(
                        new LsnRange(run.from, run.to),
                        from -> {
                            long index = live.next(from);
                            if (index >= run.to) {
                                return null;
                            }
                            WalRecord entry = store.damage().readOrRecord(index, () -> wal.read(index));
                            pace.accept(entry.payload().remaining());
                            return entry;
                        },
                        null);
        if (end.isPresent()) {
            rewritten("cleaned", run.from, run.to, run.bytes);
        }
    }

    private void rewritten(String how, long from, long to, long oldBytes) {
        long bytes = Math.max(0, oldBytes - bytesOf(from, to));
        rewrites++;
        freed.addAndGet(bytes);
        LOG.info("node={} {} lsn={}..{} freed={}", store.raft().id(), how, from, to, bytes);
    }

    private long bytesOf(long from, long to) {
        return store.wal().bytesBelow(to) - store.wal().bytesBelow(from);
    }
}
