package io.walnut.node.raft.clean;

import io.walnut.node.raft.clean.CleanedSegments.Content;
import io.walnut.node.raft.clean.SegmentUsage.Measured;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.FollowerRetention;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes segments again to free their space. <em>Packing</em> and <em>joining</em> keep every entry. <em>Cleaning</em> keeps only live
 * records. <em>Erasing</em> does the same, however little that frees. Each call does a bounded amount of work. For one thread. See ADR 46.
 *
 * <p>Cleaning keeps the entries that a member still lacks, unless they are more than 4,096 entries old. That member then gets a snapshot.
 */
public final class Cleaner {
    private static final Logger LOG = LoggerFactory.getLogger(Cleaner.class);

    // The limits of one step. Its first run is always processed, whatever its size.
    private static final int STEP_RUNS = 256;
    private static final int STEP_COPIED_SEGMENTS = 8;

    private final MemberStore store;
    private final IntConsumer pace;
    private final CleanedSegments cleaned;
    private final SegmentUsage usage;
    private final SegmentJoiner joiner;
    private final AtomicLong freed = new AtomicLong();
    private final AtomicLong written = new AtomicLong();
    private long rewrites;
    private long undecodable;

    /**
     * Adjacent segments that are rewritten as one.
     *
     * @param mostBytes an approximate upper bound for the size of the new segment
     */
    private record Run(LsnRange lsns, long mostBytes, long batches) {
        Run and(Run next) {
            return new Run(
                    new LsnRange(lsns.from(), next.lsns.to()), mostBytes + next.mostBytes, batches + next.batches);
        }
    }

    /** Writes one run without dead records. Returns what the new file has, or empty if there is none. */
    private interface Copy {
        Optional<Content> write(LsnRange run, LiveBatches live, LiveCount count, long snapshot) throws IOException;
    }

    /** @param pace is told the bytes of each copied entry, and may block or throw */
    public Cleaner(MemberStore store, IntConsumer pace) {
        this.store = store;
        this.pace = pace;
        this.cleaned = new CleanedSegments(store.wal(), store.directory());
        this.usage = SegmentUsage.of(store.wal(), store.state(), store.damage(), cleaned);
        this.joiner = new SegmentJoiner(store.wal(), store.damage(), store.segmentBytes(), pace);
    }

    /** Returns the bytes freed since the start. Thread-safe. */
    public long freedBytes() {
        return freed.get();
    }

    /** Returns the bytes written since the start. Thread-safe. */
    public long writtenBytes() {
        return written.get();
    }

    /** Returns the number of segments written since the start. Snapshots link to the old files until they are replaced. */
    public long rewrites() {
        return rewrites;
    }

    /** Returns the sum of {@link LiveBatches#undecodable} since the start. */
    public long undecodable() {
        return undecodable;
    }

    // ---- measuring

    /** Makes the following calls of {@link #measure} look at every segment again. */
    public void remeasureAll() {
        usage.outdate();
    }

    /** Measures some of the segments that are new, or in which much has died. Returns whether more of them are left. */
    public boolean measure() {
        return usage.measure(store.applied() + 1);
    }

    /** Adds up the measured segments. */
    public SpaceUse.Segments measured() {
        List<Measured> all = usage.before(store.applied() + 1);
        return new SpaceUse.Segments(
                all.stream().mapToLong(Measured::liveBytes).sum(),
                all.stream().mapToLong(Measured::deadBytes).sum(),
                all.stream().mapToLong(Measured::paddingBytes).sum(),
                toClean().stream().mapToLong(Measured::deadBytes).sum(),
                toPack().stream().mapToLong(Measured::paddingBytes).sum());
    }

    private List<Measured> toClean() {
        return usage.before(limit()).stream().filter(Measured::isWorthCleaning).toList();
    }

    private List<Measured> toPack() {
        return usage.before(store.applied() + 1).stream()
                .filter(Measured::isWorthPacking)
                .toList();
    }

    /**
     * Returns the entry at which cleaning must stop. The limit protects the entries that the next backup needs, and those that a member
     * lacks, unless that member is so far behind that a purge would not keep them either. If space is critically short, it protects
     * neither.
     */
    private long limit() {
        long applied = store.applied();
        if (store.pressure().isCritical()) {
            return applied;
        }
        long everywhere = store.raft().committedEverywhere();
        return Math.min(
                store.snapshots().keptForBackups(),
                Math.clamp(everywhere, applied - FollowerRetention.PRESERVED_ENTRIES, applied));
    }

    // ---- removing dead records

    /**
     * Cleans some of the measured segments, if cleaning all of them frees at least {@code leastBytes} beside their padding.
     *
     * @param allowed asked only if there is something to do
     * @return whether another call can clean more at once
     */
    public boolean clean(long leastBytes, BooleanSupplier allowed) throws IOException {
        List<Measured> segments = toClean();
        if (segments.stream().mapToLong(Measured::deadBytes).sum() < leastBytes || !allowed.getAsBoolean()) {
            return false;
        }
        boolean reduces = mayReduce();
        List<Run> runs = merge(segments.stream()
                .map(segment -> new Run(
                        segment.part().lsns(),
                        Math.min(
                                segment.part().bytes(), reduces ? segment.count().bytesOfWholeBatches : Long.MAX_VALUE),
                        segment.count().batches)));
        List<Run> step = firstStep(runs);
        int done = copy(step, (run, live, count, snapshot) -> {
            boolean replaced = run.to() <= store.floor()
                    && rewrite("cleaned", run, from -> {
                        long index = live.nextEntry(from);
                        if (index >= run.to()) {
                            return null;
                        }
                        WalRecord entry = store.damage()
                                .readOrRecord(index, () -> store.wal().read(index));
                        WalRecord kept = reduces ? Objects.requireNonNull(live.reduce(entry, snapshot)) : entry;
                        pace.accept(kept.payload().remaining());
                        return kept;
                    });
            return Optional.of(new Content(reduces ? count.records : Content.UNKNOWN, count.bytes))
                    .filter(_ -> replaced);
        });
        return done == step.size() && done < runs.size();
    }

    /** Whether every program that may receive this member's files can read reduced entries. */
    public boolean mayReduce() {
        return store.state() instanceof LogsState && store.state().supports(StateVersion.REDUCED_ENTRIES);
    }

    /**
     * Erases the dead records from the first of these segments, which must be applied and undamaged. It writes every segment that it does not
     * know, because a file can also hold truncated and trimmed entries, and batches that were refused. Needs {@link #mayReduce}.
     *
     * @return the entry before which none of the segments has a record that was dead at the call
     */
    public long erase(List<Part> segments) throws IOException {
        List<Part> parts = segments.subList(0, LiveEntries.stepSize(segments));
        Iterator<LiveCount> counts =
                LiveCount.of(state(), parts.stream().map(Part::lsns).toList()).iterator();
        Function<Part, Content> known = cleaned.present();
        List<Run> due = new ArrayList<>();
        for (Part part : parts) {
            LiveCount count = counts.next();
            if (count.records != known.apply(part).records()) {
                due.add(new Run(part.lsns(), part.bytes(), count.batches));
            }
        }
        int done = 0;
        if (!due.isEmpty()) {
            List<Run> step = firstStep(due);
            store.log().catchingUp().cannotSend(step.getLast().lsns.to() - 2);
            done = copy(step, this::erase);
        }
        return done < due.size()
                ? due.get(done).lsns.from()
                : parts.getLast().lsns().to();
    }

    /**
     * Rewrites a run without its dead records. The last entry of the log stays, because Raft needs it. That entry holds no removed record,
     * because the command that removes a record always comes after the record.
     */
    private Optional<Content> erase(LsnRange run, LiveBatches live, LiveCount count, long snapshot) throws IOException {
        long floor = store.floor();
        boolean replaced = run.to() - 1 <= floor
                && rewrite("erased", run, from -> {
                    for (WalRecord entry = joiner.firstEntry(from, run.to());
                            entry != null;
                            entry = joiner.firstEntry(entry.lsn() + 1, run.to())) {
                        WalRecord kept = entry.lsn() < floor ? live.reduce(entry, snapshot) : entry;
                        if (kept != null) {
                            return kept;
                        }
                    }
                    return null;
                });
        return Optional.of(new Content(run.to() <= floor ? count.records : Content.UNKNOWN, Content.UNKNOWN))
                .filter(_ -> replaced);
    }

    /** Returns how many of the first runs were written. */
    private int copy(List<Run> runs, Copy copy) throws IOException {
        long shrinks = store.log().shrinks();
        var live = new LiveBatches(
                state(),
                runs.stream().map(Run::lsns).toList(),
                runs.stream().mapToLong(Run::batches).sum());
        // The snapshot is taken after the live records were collected, so it needs no others. The state must not be
        // asked again after this point, because it may then lack records that the snapshot has.
        long snapshot = store.replaceSnapshots();
        store.log().purgeAllBefore(runs.getLast().lsns.to() - 1);
        long findings = store.damage().findings();
        Map<LsnRange, Content> done = new HashMap<>();
        // Repairs come first.
        for (int i = 0; i == done.size() && i < runs.size() && store.damage().findings() == findings; i++) {
            LsnRange run = runs.get(i).lsns;
            long before = live.undecodable();
            copy.write(run, live, live.counts().get(i), snapshot)
                    .map(content -> live.undecodable() == before
                            ? content
                            : new Content(Content.UNKNOWN, content.estimatedBytes()))
                    .ifPresent(content -> done.put(run, content));
            undecodable += live.undecodable() - before;
        }
        Map<Part, Long> stamps = store.wal().sealedFiles().stamps();
        // If the log has shrunk, the files may be from an installed snapshot.
        if (shrinks % 2 == 0 && shrinks == store.log().shrinks()) {
            cleaned.add(done, stamps);
        }
        return done.size();
    }

    private LogStateMachine state() {
        return ((LogsState) store.state()).state();
    }

    // ---- keeping every entry

    /**
     * Packs some of the measured segments, if packing all of them frees at least {@code leastBytes}.
     *
     * @param allowed asked only if there is something to do
     * @return whether it has packed any, after which more may be due
     */
    public boolean pack(long leastBytes, BooleanSupplier allowed) throws IOException {
        List<Measured> segments = toPack();
        return segments.stream().mapToLong(Measured::paddingBytes).sum() >= leastBytes
                && copyWhole("packed", merge(segments.stream().map(this::packed)), allowed);
    }

    /** The padding is known only from a sample. With the lower bound, a run fits into a file even if the sample is wrong. */
    private Run packed(Measured segment) {
        long bytes = segment.part().bytes();
        long least = bytes * store.segmentBytes() / (1L << 30);
        return new Run(segment.part().lsns(), Math.max(least, bytes - segment.paddingBytes()), 0);
    }

    /** Like {@link #pack}, for runs of small segments. */
    public boolean join(BooleanSupplier allowed) throws IOException {
        return copyWhole(
                "joined",
                joiner.plan(store.applied() + 1, store.floor()).stream()
                        .map(run -> new Run(run, bytesOf(run), 0))
                        .toList(),
                allowed);
    }

    private boolean copyWhole(String how, List<Run> runs, BooleanSupplier allowed) throws IOException {
        if (runs.isEmpty() || !allowed.getAsBoolean()) {
            return false;
        }
        boolean any = false;
        long findings = store.damage().findings();
        for (Run run : firstStep(runs)) {
            any |= store.damage().findings() == findings
                    && rewrite(how, run.lsns, from -> joiner.firstEntry(from, run.lsns.to()));
        }
        return any;
    }

    // ---- runs

    private List<Run> merge(Stream<Run> segments) {
        List<Run> runs = new ArrayList<>();
        segments.forEachOrdered(run -> runs.add(
                !runs.isEmpty() && fit(runs.getLast(), run) ? runs.removeLast().and(run) : run));
        return runs;
    }

    private boolean fit(Run run, Run next) {
        return run.lsns.to() == next.lsns.from()
                && run.mostBytes + next.mostBytes <= store.segmentBytes()
                && run.batches + next.batches <= LiveBatches.WINDOW
                && next.lsns.to() - run.lsns.from() < Integer.MAX_VALUE;
    }

    /** The old files keep their space until the step has ended, because the snapshot links to them. */
    private List<Run> firstStep(List<Run> runs) {
        long spareBytes = (store.pressure().freeBytes().getAsLong() - store.segmentBytes()) / 2;
        long mostBytes =
                Math.min(STEP_COPIED_SEGMENTS * store.segmentBytes(), Math.max(store.segmentBytes() / 8, spareBytes));
        int count = 1;
        for (Run all = runs.getFirst(); count < Math.min(runs.size(), STEP_RUNS); count++) {
            all = all.and(runs.get(count));
            if (all.mostBytes > mostBytes
                    || all.batches > LiveBatches.WINDOW
                    || all.lsns.to() - all.lsns.from() > Integer.MAX_VALUE) {
                break;
            }
        }
        return runs.subList(0, count);
    }

    /** Returns false if the segments have changed meanwhile. */
    private boolean rewrite(String how, LsnRange run, SealedFiles.Source entries) throws IOException {
        long oldBytes = bytesOf(run);
        if (store.wal().sealedFiles().pack(run, entries).isEmpty()) {
            return false;
        }
        long newBytes = bytesOf(run);
        long saved = Math.max(0, oldBytes - newBytes);
        rewrites++;
        usage.forget(run);
        written.addAndGet(newBytes);
        freed.addAndGet(saved);
        LOG.info("node={} {} lsn={}..{} freed={}", store.raft().id(), how, run.from(), run.to(), saved);
        return true;
    }

    private long bytesOf(LsnRange run) {
        return Math.max(0, store.wal().bytesBelow(run.to()) - store.wal().bytesBelow(run.from()));
    }
}
