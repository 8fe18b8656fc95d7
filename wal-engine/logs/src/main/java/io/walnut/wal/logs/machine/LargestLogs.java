package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.index.SearchKey;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;

/** Finds the logs that take the most space on a member's disk. Looks at every log, and may read index files. */
public final class LargestLogs {
    private static final Comparator<LocalSize> BY_SIZE = Comparator.comparingLong(LocalSize::bytes);

    /** The bytes of a log's live records that are not archived. */
    public record LocalSize(String log, long bytes) {}

    private LargestLogs() {}

    /** Returns up to {@code limit} logs, largest first. */
    public static List<LocalSize> of(LogStateMachine state, int limit) {
        Queue<LocalSize> largest = new PriorityQueue<>(BY_SIZE);
        state.byId.inOrder().forEachRemaining(log -> {
            long least = largest.size() < limit ? 0 : largest.element().bytes;
            long bytes = log.mostLocalBytes();
            if (bytes > least && log.policy().compactByKey()) {
                bytes = state.index.read(log.id, LargestLogs::withoutCompacted).orElse(0L);
            }
            if (bytes > least) {
                largest.add(new LocalSize(log.name(), bytes));
            }
            if (largest.size() > limit) {
                largest.remove();
            }
        });
        return largest.stream().sorted(BY_SIZE.reversed()).toList();
    }

    private static long withoutCompacted(LogBatches log) {
        long[] bytes = {0};
        log.visit(SearchKey.OFFSET, 0, chunk -> {
            BatchLocation batch = chunk.batch();
            bytes[0] += batch.bytes() * log.live().count(batch) / batch.count();
            return true;
        });
        return bytes[0];
    }
}
