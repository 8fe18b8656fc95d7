package io.walnut.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The records gathered for the next batch, and the futures of single records among them. Guarded by the appender's lock. */
final class OpenBatch {
    private record Waiting(int index, CompletableFuture<Appended> acknowledged) {}

    final BatchEncoder encoder;
    private final List<Waiting> waiting = new ArrayList<>(0);

    private @Nullable Deadline lingersUntil;

    OpenBatch(int expectedBytes) {
        encoder = new BatchEncoder(expectedBytes);
    }

    boolean hasCapacity(long bytes, AppenderOptions options) {
        return encoder.count() == 0 || encoder.size() + bytes <= options.batchBytes();
    }

    /** Returns whether another record of average size would not fit, so that waiting for one would only delay the batch. */
    boolean isFull(AppenderOptions options) {
        int size = encoder.size();
        int count = encoder.count();
        return count > 0 && size + size / count > options.batchBytes();
    }

    /** Returns how much longer this batch waits for more records. The time runs from the first call that finds a record. */
    long lingerNanos(AppenderOptions options, ClientClock clock) {
        if (options.linger().isZero() || encoder.count() == 0) {
            return 0;
        }
        if (lingersUntil == null) {
            lingersUntil = Deadline.in(options.linger(), clock);
        }
        return lingersUntil.remainingNanos();
    }

    /** Returns a future that completes when the record that was added last is acknowledged. */
    CompletableFuture<Appended> acknowledgementOfLast() {
        CompletableFuture<Appended> acknowledged = new CompletableFuture<>();
        waiting.add(new Waiting(encoder.count() - 1, acknowledged));
        return acknowledged;
    }

    /** Completes the futures in the order of their records. Called without the lock, once no more records are added. */
    void ended(@Nullable Appended batch, @Nullable Throwable failure) {
        for (Waiting each : waiting) {
            if (batch != null) {
                each.acknowledged.complete(batch.ofRecord(each.index));
            } else if (failure != null) {
                each.acknowledged.completeExceptionally(failure);
            }
        }
    }
}
