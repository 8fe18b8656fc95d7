package io.walnut.node.retention;

import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One compaction of a log by key. It only reads; the records are removed by the commands that it submits.
 *
 * <p>It remembers the newest offset of each key among the records that are new since the last compaction. It then goes through the
 * log from its start, and removes what they supersede. If those keys do not fit into memory, it sorts all keys on the disk instead.
 * If the disk has no space for that either, it works in rounds, each for as many keys as fit, and reads the log once per round.
 *
 * <p>Records are removed in the order of their offsets, one command after the other, so a delete never goes before the records that it
 * hides, wherever a compaction stops. A record that is superseded stays superseded, so it does no harm if two leaders compact the same
 * log. For one thread.
 *
 * <p>A key in memory takes about 140 bytes plus its length, and the keys may fill a sixteenth of the heap. The sort on the disk takes
 * up to 49 bytes for each record of the log, and may use half of the free space.
 */
final class KeyCompaction {
    private static final Logger LOG = LoggerFactory.getLogger(KeyCompaction.class);
    private static final long DEFAULT_KEEP_DELETES_MS = Duration.ofHours(24).toMillis();

    private static final int KEY_OVERHEAD_BYTES = 136;

    /**
     * The bounds of a compaction.
     *
     * @param keyBytes memory for the keys of a round, and as much again for sorting
     * @param ranges most ranges in one command
     * @param directory for temporary files
     */
    record Bounds(long keyBytes, int ranges, Path directory) {}

    private final PageReader pages;
    private final RecordScan scan;
    private final Consumer<Command> apply;
    private final Bounds bounds;
    private final long logId;
    private final long nowMs;
    private final long keepDeletesMs;
    private final long lagMs;

    private final Map<ByteBuffer, Long> newest = new HashMap<>();
    private long keyBytes;
    private OffsetRanges.Builder dead = new OffsetRanges.Builder();
    private long expiresMs;

    private Compaction before = Compaction.NONE;

    /** @param apply returns when the command has been applied, or throws an exception */
    KeyCompaction(PageReader pages, Consumer<Command> apply, Bounds bounds, long logId, long nowMs) {
        this.pages = pages;
        this.scan = new RecordScan(pages, logId);
        this.apply = apply;
        this.bounds = bounds;
        this.logId = logId;
        this.nowMs = nowMs;
        this.keepDeletesMs = pages.index().policy(logId).keepDeletesMs();
        this.lagMs = pages.index().policy(logId).minCompactionLagMs();
    }

    /** Compacts the log up to {@link LogIndex#compactableEnd}. */
    void run() throws IOException {
        long end;
        try {
            end = pages.index().compactableEnd(logId, nowMs);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        LogIndex.Span span = pages.index().span(logId, 0, 0).orElse(null);
        if (span == null) {
            return;
        }
        before = span.compaction();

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
        return records <= bounds.directory.toFile().getUsableSpace() / 2 / SupersededOffsets.BYTES_PER_RECORD;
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
            if (sorted || Thread.currentThread().isInterrupted()) {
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
        long _ = scan.visit(0, clean, (offset, record, appendedMs) -> judge(offset, record, appendedMs, superseded));
        before = new Compaction(OffsetRanges.NONE, clean, nowMs, expiresMs);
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
            // Until the lag has passed, readers still get the value that the delete hides.
            endsMs = Compaction.after(
                    Compaction.after(appendedMs, lagMs), keepDeletesMs == 0 ? DEFAULT_KEEP_DELETES_MS : keepDeletesMs);
        } else if (record.timeToLiveMs() != BatchWriter.FOR_EVER) {
            endsMs = Compaction.after(record.timeMs(appendedMs), record.timeToLiveMs());
        }
        ByteBuffer key = record.key();
        if (scan.skippedRecords() && key != null) { // those records stay, and so does whatever may hide them
            endsMs = Compaction.NEVER;
        }
        if (endsMs <= nowMs || (key != null && superseded.test(offset, key))) {
            if (dead.add(offset, offset + 1).size() == bounds.ranges) {
                submit();
            }
        } else {
            expiresMs = Math.min(expiresMs, endsMs);
        }
        return true;
    }

    private void submit() {
        apply.accept(new Command.Compact(
                logId,
                keepDeletesMs,
                new Compaction(dead.build(), before.cleanOffset(), before.timestampMs(), before.expiresMs())));
        dead = new OffsetRanges.Builder();
    }
}
