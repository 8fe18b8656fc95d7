package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.index.Chunk;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.NeededLsns;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/** Where the batches of all logs are listed: in the heap, or in index files. Also knows which entries they need. */
final class IndexState {
    final NeededLsns needed = new NeededLsns();
    final AtomicLong batchesInHeap = new AtomicLong();

    /** The logs with pending removals, each once. Includes deleted ones. */
    final Queue<LogState> withRemovals = new LinkedBlockingQueue<>();

    private volatile IndexFiles files = new IndexFiles(null, List.of(), 0);
    private volatile long heapLimit = Long.MAX_VALUE;
    private volatile Runnable wakeMaintenance = () -> {};
    private final LogsById byId;
    private final Schedules schedules;
    private final Listeners listeners;

    IndexState(LogsById byId, Schedules schedules, Listeners listeners) {
        this.byId = byId;
        this.schedules = schedules;
        this.listeners = listeners;
    }

    /** Names the maintenance, which is woken when there are removals to count, or this many batches in the heap. */
    void attach(long heapBatches, Runnable wake) {
        wakeMaintenance = wake;
        heapLimit = heapBatches;
    }

    void wakeIfFull() {
        if (batchesInHeap.get() >= heapLimit) {
            wakeMaintenance.run();
        }
    }

    void setFiles(IndexFiles next) {
        files = next;
    }

    IndexFiles files() {
        return files;
    }

    /** Returns the current files, which the caller must close. */
    IndexFiles pinFiles() {
        IndexFiles current = files;
        while (!current.pin()) {
            current = files;
        }
        return current;
    }

    /** Looks at the batches of a log without a lock. Empty if the log does not exist. */
    <T> Optional<T> read(long logId, Function<LogBatches, T> query) {
        return read(logId, byId::get, query);
    }

    /** Runs a query on a log that may be one of the {@link DeletedLogs}. */
    <T> Optional<T> readStored(long logId, Function<LogBatches, T> query) {
        return read(logId, byId::stored, query);
    }

    <T> Optional<T> read(long logId, LongFunction<@Nullable LogState> logs, Function<LogBatches, T> query) {
        while (true) {
            try (IndexFiles pinned = pinFiles()) {
                LogState log = logs.apply(logId);
                LogBatches view = log == null ? null : log.batches(pinned);
                if (view == null || logs.apply(logId) == null) { // a deletion trims the log, which readers must not see
                    return Optional.empty();
                }
                if (pinned == files) { // otherwise the log may count on a file that came later
                    return Optional.of(query.apply(view));
                }
            }
        }
    }

    void abort(LogState log, long producerId) {
        afterRemoval(log, log.abort(producerId, this::dropped));
    }

    void dropped(Chunk batch) {
        batchesInHeap.decrementAndGet();
        listeners.removed(batch);
    }

    void afterRemoval(LogState log, boolean becamePending) {
        needed.update(log);
        if (becamePending) {
            withRemovals.add(log);
            wakeMaintenance.run();
        }
    }

    void moveToFiles(LogState log, long endLsn) {
        byId.preserve(log);
        synchronized (log) {
            batchesInHeap.addAndGet(-log.moveToFiles(endLsn));
        }
    }

    /** Settles the pending removals of a log with {@link LogBatches#countLive}. Returns false if it has got another one meanwhile. */
    boolean recount(LogState log) {
        LogBatches view = log.batches(files);
        boolean replaced = log.replaceFiled(view.index().filed, view.countLive());
        schedules.changed(log);
        needed.update(log);
        return replaced;
    }

    void counted(LogState log, FiledBatches.Counted step) {
        if (log.counted(step)) {
            withRemovals.add(log);
        }
        schedules.changed(log);
        needed.update(log);
    }
}
