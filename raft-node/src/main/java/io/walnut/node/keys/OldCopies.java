package io.walnut.node.keys;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchView;
import java.io.IOException;
import java.util.Comparator;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BinaryOperator;

/**
 * Finds the {@linkplain BatchView#isRedundant redundant copies} of deletes that a partition got before a generation of its topic. It reads those
 * records in steps of limited time, and all readers share the progress. Thread-safe.
 */
public final class OldCopies {
    private static final int STEP_RECORDS = 16_384;
    private static final long CACHE_BYTES = 16 << 20;
    private static final int ENTRY_BYTES = 200;

    private final PageReader pages;
    private final Environment environment;
    private final Cache<Search, Progress> searches = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(CACHE_BYTES)
            .weigher((Search _, Progress progress) ->
                    (int) Math.min(CACHE_BYTES / 2, ENTRY_BYTES + progress.found.heapBytes()))
            .build();

    private record Search(long logId, long generation, long cleanOffset) {}

    private record Progress(long nextOffset, OffsetRanges found) {}

    public OldCopies(PageReader pages, Environment environment) {
        this.pages = pages;
        this.environment = environment;
    }

    /**
     * Returns the offsets of the copies, or empty if the time has run out. The next call then continues the search.
     *
     * @param cleanOffset the partition's, below which no value precedes a copy
     */
    public Optional<OffsetRanges> find(long logId, long generation, long cleanOffset, long deadlineNanos)
            throws IOException {
        var search = new Search(logId, generation, cleanOffset);
        Progress progress =
                Objects.requireNonNullElse(searches.getIfPresent(search), new Progress(cleanOffset, OffsetRanges.NONE));
        while (isOld(search, progress.nextOffset)) {
            Progress own = step(search, progress.nextOffset, progress.found, deadlineNanos);
            progress = searches.asMap()
                    .merge(search, own, BinaryOperator.maxBy(Comparator.comparingLong(Progress::nextOffset)));
            if (environment.nanoTime() - deadlineNanos > 0) {
                return Optional.empty();
            }
        }
        return Optional.of(progress.found);
    }

    private Progress step(Search search, long from, OffsetRanges known, long deadlineNanos) throws IOException {
        long end = pages.state()
                .logs()
                .describe(search.logId)
                .map(LogInfo::endOffset)
                .orElse(from + 1);
        var found = new OffsetRanges.Builder();
        int[] visited = {0};
        long next = new RecordScan(pages, search.logId).skippingLosses().visit(from, end, (offset, record, _) -> {
            if (visited[0]++ >= STEP_RECORDS
                    || (record.ordinal() == 0 && offset > from && environment.nanoTime() - deadlineNanos > 0)) {
                return false;
            }
            if (record.isRedundant() && isOld(search, offset)) {
                found.add(offset, offset + 1);
            }
            return true;
        });
        return new Progress(next, known.union(found.build()));
    }

    private boolean isOld(Search search, long offset) throws IOException {
        return pages.firstStored(search.logId, offset)
                .filter(batch -> batch.lsn() < search.generation)
                .isPresent();
    }
}
