package io.walnut.node.retention;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * One compaction of a log by key. It only reads; the records are removed by the commands that it submits.
 *
 * <p>Each round remembers the newest offset of each key among the records that are new since the last compaction, as many as fit
 * into memory. It then goes through the log from its start, and removes what they supersede. Records are removed in the order of
 * their offsets, one command after the other, so a delete never goes before the records that it hides, wherever a compaction stops.
 * A record that is superseded stays superseded, so it does no harm if two leaders compact the same log. For one thread.
 */
final class KeyCompaction {
    private static final long DEFAULT_KEEP_DELETES_MS = Duration.ofHours(24).toMillis();
    private static final long PAGE_BYTES = 1 << 20;
    private static final int KEY_OVERHEAD_BYTES = 136;

    /**
     * The bounds of a compaction.
     *
     * @param keyBytes memory for the keys of a round
     * @param ranges most ranges in one command
     */
    record Bounds(long keyBytes, int ranges) {}

    private final PageReader pages;
    private final Consumer<Command> apply;
    private final Bounds bounds;
    private final long logId;
    private final long nowMs;
    private final long keepDeletesMs;

    private final Map<ByteBuffer, Long> newest = new HashMap<>();
    private long keyBytes;
    private OffsetRanges.Builder dead = new OffsetRanges.Builder();
    private long expiresMs;

    /** Whether there are records that the codec does not understand. They stay, and so does whatever may hide them. */
    private boolean unknownKeys;

    private Compaction before = Compaction.NONE;

    /** @param apply returns when the command has been applied, or throws an exception */
    KeyCompaction(PageReader pages, Consumer<Command> apply, Bounds bounds, long logId, long nowMs) {
        this.pages = pages;
        this.apply = apply;
        this.bounds = bounds;
        this.logId = logId;
        this.nowMs = nowMs;
        this.keepDeletesMs = pages.index().policy(logId).keepDeletesMs();
    }

    /** Compacts the log up to its present end. */
    void run() throws IOException {
        LogIndex.Span span = pages.index().span(logId, 0, 0).orElse(null);
        if (span == null) {
            return;
        }
        before = span.compaction();
        do {
            newest.clear();
            keyBytes = 0;
            expiresMs = Compaction.NEVER;
            long clean =
                    scan(before.cleanOffset(), span.log().endOffset(), (offset, record, _) -> learn(offset, record));
            long _ = scan(0, clean, this::judge);
            before = new Compaction(OffsetRanges.NONE, clean, nowMs, expiresMs);
            submit();
        } while (before.cleanOffset() < span.log().endOffset());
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

    private boolean judge(long offset, BatchView record, long appendedMs) {
        long endsMs = Compaction.NEVER;
        if (record.deletes()) {
            endsMs = Compaction.after(appendedMs, keepDeletesMs == 0 ? DEFAULT_KEEP_DELETES_MS : keepDeletesMs);
        } else if (record.timeToLiveMs() != BatchWriter.FOR_EVER) {
            endsMs = Compaction.after(record.timeMs(appendedMs), record.timeToLiveMs());
        }
        ByteBuffer key = record.key();
        if (unknownKeys && key != null) {
            endsMs = Compaction.NEVER;
        }
        if (endsMs <= nowMs || (key != null && newest.getOrDefault(key, offset) > offset)) {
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

    private interface Visitor {
        /** Returns false to stop in front of this record. */
        boolean visit(long offset, BatchView record, long appendedMs);
    }

    /** Visits the records that are left between two offsets, and returns the offset at which it stopped. */
    private long scan(long from, long to, Visitor visitor) throws IOException {
        BatchView record = new BatchView();
        long next = from;
        while (next < to) {
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedIOException("this node is stopping");
            }
            RecordPage page = pages.read(logId, new PageReader.Query(next, to, Long.MAX_VALUE, PAGE_BYTES, null))
                    .orElse(null);
            if (page == null) { // trimmed or deleted
                next = pages.index()
                        .span(logId, 0, 0)
                        .map(span -> span.log().startOffset())
                        .orElse(to);
                continue;
            }
            for (RecordPage.Run run : page.runs()) {
                try {
                    for (record.over(run.bytes()); record.next(); ) {
                        long offset = run.baseOffset() + record.ordinal();
                        if (offset >= next && offset < to && !visitor.visit(offset, record, run.timestampMs())) {
                            return offset;
                        }
                    }
                } catch (MalformedRecordException e) {
                    unknownKeys = true;
                }
            }
            next = page.nextOffset();
        }
        return to;
    }
}
