package io.walnut.node.retention;

import io.walnut.node.keys.HiddenValues;
import io.walnut.node.keys.RemovalNotices;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One compaction of a log by key. It only reads; the records are removed by the commands that it submits.
 *
 * <p>It remembers the newest offset of each key among the records that are new since the last compaction. It then goes through the
 * log from its start, and removes what they supersede. If those keys do not fit into memory, it sorts all keys on the disk instead.
 * If the disk has no space for that either, it works in rounds, each for as many keys as fit, and reads the log once per round.
 *
 * <p>Records are removed one command after the other, and a delete never goes before the records that it
 * hides, wherever a compaction stops. In a topic, that includes the {@link HiddenValues} of other partitions. Each command also carries the {@link DeleteHolds} that the removals so far
 * require. For one thread.
 *
 * <p>A key in memory takes about 140 bytes plus its length, and the keys may fill a sixteenth of the heap. The sort on the disk takes
 * up to 49 bytes for each record of the log, and may use half of the free space.
 */
final class KeyCompaction {
    private static final Logger LOG = LoggerFactory.getLogger(KeyCompaction.class);

    private static final int KEY_OVERHEAD_BYTES = 136;

    /** The minimum time until a log is due for compaction again because of a record that was kept to hide a value in another partition. */
    private static final Duration HIDING_RECHECK = Duration.ofHours(1);

    /**
     * The bounds of a compaction.
     *
     * @param keyBytes memory for the keys of a round, and as much again for sorting
     * @param ranges most ranges in one command
     * @param directory for temporary files
     */
    record Bounds(long keyBytes, int ranges, Path directory) {}

    /** See {@link HiddenValues#hiding}. */
    interface Hiding {
        Set<Long> among(long logId, List<HiddenValues.Candidate> candidates) throws IOException;
    }

    private final PageReader pages;
    private final Hiding hiding;
    private final RecordScan scan;
    private final Consumer<Command> apply;
    private final Bounds bounds;
    private final long logId;
    private final long nowMs;
    private final InstantSource clock;
    private final LogPolicy policy;
    private final Map<Long, DeleteHolds> unstored;

    private final Map<ByteBuffer, Long> newest = new HashMap<>();
    private long keyBytes;
    private OffsetRanges.Builder dead = new OffsetRanges.Builder();
    private long expiresMs;

    /** The offset after the last record in {@link #dead} that is the newest of its key, or 0. */
    private long forgottenEnd;

    /** The records that can be removed unless they hide a value in another partition. Null for a log that has no other partitions. */
    private @Nullable List<HiddenValues.Candidate> candidates;

    private long candidateBytes;

    /** See {@link RemovalNotices#generation}. As it was when the current round began. */
    private long generation;

    private Compaction before = Compaction.NONE;

    /** The gaps that the log had when this compaction began. */
    private OffsetRanges knownGaps = OffsetRanges.NONE;

    /**
     * The holds that this compaction expects in the replicated state. They differ only if another leader has compacted the log meanwhile.
     */
    private DeleteHolds stored = DeleteHolds.NONE;

    /** The offset up to which the current round cleans the log. */
    private long roundEnd;

    /** The latest time until which a reader could still consider one of the values that this round has removed to be valid. */
    private long staleUntilMs;

    /**
     * @param apply returns when the command has been applied, or throws an exception
     * @param unstored the holds of each log, while the state's version cannot store them
     */
    KeyCompaction(
            PageReader pages,
            Hiding hiding,
            Consumer<Command> apply,
            Bounds bounds,
            long logId,
            InstantSource clock,
            Map<Long, DeleteHolds> unstored) {
        this.pages = pages;
        this.hiding = hiding;
        this.scan = new RecordScan(pages, logId);
        this.apply = apply;
        this.bounds = bounds;
        this.logId = logId;
        this.nowMs = clock.millis();
        this.clock = clock;
        this.policy = pages.state().logs().policy(logId);
        this.unstored = unstored;
    }

    /** Compacts the log up to {@code Compactions.scheduledCompactionEnd}, or else up to {@code Compactions.compactableEnd}. */
    void run(boolean scheduled) throws IOException {
        long end;
        try {
            end = scheduled
                    ? pages.state().compactions().scheduledCompactionEnd(logId, nowMs)
                    : pages.state().compactions().compactableEnd(logId, nowMs);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        Batches.Span span = pages.state().batches().span(logId, 0, 0).orElse(null);
        if (span == null) {
            return;
        }
        knownGaps = span.compaction().removed();
        stored = span.compaction().holds();
        DeleteHolds known = stored.isEmpty() ? unstored.getOrDefault(logId, stored) : stored;
        // A hold can be too long because the setting was lowered, or because a clock was ahead.
        before = span.compaction().withHolds(known.remaining(nowMs, keptUntilMs(nowMs)));

        long records =
                end - span.log().startOffset() - before.removed().within(0, end).offsets();
        long clean = learnNewKeys(end);
        if (clean < end && hasSpaceToSort(records) && compactBySorting(end)) {
            return;
        }
        while (true) {
            remove(clean, (offset, key) -> newest.getOrDefault(key, offset) > offset);
            if (clean >= end) {
                return;
            }
            clean = learnNewKeys(end);
        }
    }

    /** Remembers the keys that follow the clean part of the log, and returns the offset at which the memory was full. */
    private long learnNewKeys(long end) throws IOException {
        newest.clear();
        keyBytes = 0;
        return scan.visit(before.cleanOffset(), end, (offset, record, _) -> learn(offset, record));
    }

    /** Leaves half of the free space to the appends. */
    private boolean hasSpaceToSort(long records) {
        return records
                <= Threshold.SORTED_RECORDS.or(
                        bounds.directory.toFile().getUsableSpace() / 2 / SupersededOffsets.BYTES_PER_RECORD);
    }

    /** Returns false, and has removed nothing, if the keys could not be sorted. */
    private boolean compactBySorting(long end) throws IOException {
        boolean sorted = false;
        try (var superseded = new SupersededOffsets(bounds.directory, bounds.keyBytes)) {
            long _ = scan.visit(0, end, (offset, record, _) -> {
                ByteBuffer key = record.key();
                if (key != null) {
                    superseded.add(key, offset);
                }
                return true;
            });
            superseded.sort();
            sorted = true;
            remove(end, (offset, _) -> superseded.contains(offset));
            return true;
        } catch (IOException e) {
            if (sorted
                    || e instanceof LogDeletedException
                    || Thread.currentThread().isInterrupted()) {
                throw e;
            }
            LOG.warn(
                    "cannot sort the keys of the log with the id {}; compacting it in rounds: {}", logId, e.toString());
            return false;
        }
    }

    private interface Superseded {
        boolean test(long offset, ByteBuffer key) throws IOException;
    }

    /** Removes the superseded and expired records below an offset, which leaves the log clean up to there. */
    private void remove(long clean, Superseded superseded) throws IOException {
        expiresMs = Compaction.NEVER;
        roundEnd = clean;
        generation = new RemovalNotices(pages.state()).generation(logId);
        candidates = HiddenValues.topicOf(pages.state(), logId).isPresent() ? new ArrayList<>() : null;
        if (before.cleanOffset() < clean
                && knownGaps.within(before.cleanOffset(), clean).offsets() > 0) {
            // A restored log has the gaps of its source's compactions, but not their holds.
            staleUntilMs = Compaction.NEVER;
        }
        long _ = scan.visit(0, clean, (offset, record, appendedMs) -> judge(offset, record, appendedMs, superseded));
        judgeCandidates();
        before = new Compaction(OffsetRanges.NONE, clean, nowMs, expiresMs, holds());
        staleUntilMs = 0;
        submit();
    }

    private boolean learn(long offset, BatchView record) {
        ByteBuffer key = record.key();
        if (key != null && newest.replace(key, offset) == null) {
            if (keyBytes >= bounds.keyBytes) {
                return false;
            }
            keyBytes += key.remaining() + KEY_OVERHEAD_BYTES;
            newest.put(ByteBuffer.allocate(key.remaining()).put(key).flip(), offset);
        }
        return true;
    }

    private boolean judge(long offset, BatchView record, long appendedMs, Superseded superseded) throws IOException {
        long endsMs = Compaction.NEVER;
        if (record.deletes()) {
            endsMs = keptUntilMs(Compaction.after(appendedMs, policy.minCompactionLagMs()));
        } else if (record.timeToLiveMs() != BatchWriter.FOR_EVER) {
            endsMs = Compaction.after(record.timeMs(appendedMs), record.timeToLiveMs());
        }
        ByteBuffer key = record.key();
        boolean isSuperseded = key != null && superseded.test(offset, key);
        if (isSuperseded) {
            // The newer record of the key now hides this value, and also the values for which this record was held.
            staleUntilMs = Math.max(
                    staleUntilMs,
                    Math.max(record.deletes() ? 0 : endsMs, before.holds().untilMs(offset)));
            endsMs = nowMs;
        } else if (key != null && endsMs != Compaction.NEVER) {
            endsMs = Math.max(endsMs, heldUntilMs(offset));
        }
        if (endsMs > nowMs) {
            expiresMs = Math.min(expiresMs, endsMs);
        } else if (key != null && !isSuperseded && candidates != null) {
            candidateBytes += key.remaining() + KEY_OVERHEAD_BYTES;
            candidates.add(new HiddenValues.Candidate(
                    offset,
                    ByteBuffer.allocate(key.remaining()).put(key).flip(),
                    !record.deletes(),
                    !record.isRedundant()));
            if (candidateBytes >= bounds.keyBytes / 2) {
                judgeCandidates();
            }
        } else {
            drop(offset, key != null && !isSuperseded);
        }
        return true;
    }

    private void drop(long offset, boolean isNewest) {
        if (isNewest) {
            forgottenEnd = Math.max(forgottenEnd, offset + 1);
        }
        if (dead.add(offset, offset + 1).size() == bounds.ranges) {
            submit();
        }
    }

    private void judgeCandidates() throws IOException {
        if (candidates == null || candidates.isEmpty()) {
            return;
        }
        if (dead.size() > 0) {
            submit(); // flush the pending removals, because the candidates have lower offsets
        }
        Set<Long> kept = hiding.among(logId, candidates);
        for (HiddenValues.Candidate candidate : candidates) {
            if (kept.contains(candidate.offset())) {
                expiresMs = Math.min(expiresMs, Math.max(keptUntilMs(nowMs), nowMs + HIDING_RECHECK.toMillis()));
            } else {
                drop(candidate.offset(), true);
            }
        }
        candidates.clear();
        candidateBytes = 0;
    }

    /** Returns the time until which the newest record of a key must stay, even if it is a delete or has expired. */
    private long heldUntilMs(long offset) {
        if (scan.skippedRecords()) {
            return Compaction.NEVER; // those records stay, and so does whatever may hide them
        }
        long byThisRound = offset < before.cleanOffset() ? 0 : Math.min(staleUntilMs, keptUntilMs(nowMs));
        return Math.max(byThisRound, before.holds().untilMs(offset));
    }

    /**
     * Returns the holds for the next command. Readers can still get the removed values until that command is applied, which may be long
     * after the compaction began.
     */
    private DeleteHolds holds() {
        long untilMs = Math.min(staleUntilMs, keptUntilMs(Math.max(nowMs, clock.millis())));
        return untilMs > nowMs
                ? before.holds().with(new DeleteHolds.Hold(before.cleanOffset(), roundEnd, untilMs))
                : before.holds();
    }

    private long keptUntilMs(long fromMs) {
        return Compaction.after(fromMs, policy.effectiveKeepDeletesMs());
    }

    private void submit() {
        if (pages.state()
                .batches()
                .span(logId, 0, 0)
                .filter(now -> !now.compaction().holds().equals(stored))
                .isPresent()) {
            throw new ConcurrentModificationException(
                    "another leader has compacted the log meanwhile; compact it again");
        }
        boolean stateChecksLag = pages.state().supports(StateVersion.LAG_CHECKS);
        if (!stateChecksLag && pages.state().logs().policy(logId).minCompactionLagMs() > policy.minCompactionLagMs()) {
            throw new ConcurrentModificationException(
                    "the compaction lag of the log was raised meanwhile; compact it again");
        }
        if (forgottenEnd > 0) {
            new RemovalNotices(pages.state()).notice(logId, 0).ifPresent(apply);
            if (new RemovalNotices(pages.state()).generation(logId) != generation) {
                throw new ConcurrentModificationException(
                        "the topic has got or lost a partition meanwhile; compact it again");
            }
        }
        if (pages.state().supports(StateVersion.DELETE_HOLDS)) {
            stored = holds();
            unstored.remove(logId);
        } else {
            unstored.put(logId, holds());
        }
        apply.accept(new Command.Compact(
                logId,
                policy.keepDeletesMs(),
                stateChecksLag ? policy.minCompactionLagMs() : Command.Compact.ANY_LAG,
                before.withRemoved(dead.build()).withHolds(stored),
                pages.state().supports(StateVersion.KEY_VERSIONS) ? forgottenEnd : 0));
        dead = new OffsetRanges.Builder();
        forgottenEnd = 0;
    }
}
