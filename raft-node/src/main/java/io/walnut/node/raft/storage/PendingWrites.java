package io.walnut.node.raft.storage;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The futures of appends that are not durable yet, sorted by the index of their last entry. They are not always added in that
 * order: when a leader sends entries again, it may wait for an index below those already waited for. Thread-safe; futures are
 * completed outside the lock.
 */
final class PendingWrites {
    private final NavigableMap<Long, CompletableFuture<Long>> writes = new TreeMap<>();
    private @Nullable Throwable failure;

    /** Returns a future that completes with {@code lastIndex} when every entry up to it is durable. */
    synchronized CompletableFuture<Long> add(long lastIndex) {
        return failure != null
                ? CompletableFuture.failedFuture(failure)
                : writes.computeIfAbsent(lastIndex, _ -> new CompletableFuture<>());
    }

    /** Completes the futures of entries up to {@code index}, which are durable. */
    void completeUpTo(long index) {
        takeUpTo(index).run();
    }

    /**
     * Removes the futures of entries up to {@code index}, which are durable. The caller must run the result, which completes
     * them. Futures added after this call are not affected, even if they have the same indexes: they are for other entries.
     */
    Runnable takeUpTo(long index) {
        List<Map.Entry<Long, CompletableFuture<Long>>> taken = take(Long.MIN_VALUE, index);
        return () -> complete(taken);
    }

    /** Completes the futures of entries from {@code index} on, which were truncated. That is not a failure. */
    void completeFrom(long index) {
        complete(take(index, Long.MAX_VALUE));
    }

    /** Fails all futures, and those added later with the cause of the first failure. */
    void fail(Throwable cause) {
        synchronized (this) {
            failure = failure != null ? failure : cause;
        }
        take(Long.MIN_VALUE, Long.MAX_VALUE).forEach(write -> write.getValue().completeExceptionally(cause));
    }

    private synchronized List<Map.Entry<Long, CompletableFuture<Long>>> take(long first, long last) {
        List<Map.Entry<Long, CompletableFuture<Long>>> taken = new ArrayList<>();
        for (var write = writes.ceilingEntry(first);
                write != null && write.getKey() <= last;
                write = writes.higherEntry(write.getKey())) {
            taken.add(write);
            var _ = writes.remove(write.getKey());
        }
        return taken;
    }

    private static void complete(List<Map.Entry<Long, CompletableFuture<Long>>> writes) {
        writes.forEach(write -> write.getValue().complete(write.getKey()));
    }
}
