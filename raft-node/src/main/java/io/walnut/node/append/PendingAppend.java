package io.walnut.node.append;

import io.walnut.node.metrics.TracedAppend;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A batch that has arrived and has not been answered yet. */
final class PendingAppend<R> {
    final AppendItem batch;
    final long arrivedNanos;
    final @Nullable TracedAppend traced = TracedAppend.current();
    final long deadlineNanos;
    final Runnable admitted;
    final CompletableFuture<R> answer = new CompletableFuture<>();

    PendingAppend(AppendItem batch, long deadlineNanos, Runnable admitted, long arrivedNanos) {
        this.arrivedNanos = arrivedNanos;
        this.batch = batch;
        this.deadlineNanos = deadlineNanos;
        this.admitted = admitted;
    }

    /** Returns the number of bytes that count against the limits. */
    int sizeBytes() {
        // Another batch of the same entry may have conditions.
        return batch.bytes().remaining()
                + Command.ITEM_OVERHEAD_BYTES
                + Command.CONDITION_BYTES
                + Command.FLAGS_BYTES
                + batch.keys().sizeBytes();
    }

    boolean expired(long nowNanos) {
        return deadlineNanos - nowNanos <= 0;
    }
}
