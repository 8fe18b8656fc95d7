package io.walnut.client;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Gathers the records of an {@link Appender} in an open batch, and hands full batches to its pipeline. Guarded by its lock. */
final class Outbox {
    private static final int SMALLEST_BUFFER_BYTES = 256;

    private final AppendPipeline pipeline;
    private final AppenderOptions options;
    private final Consumer<@Nullable Appended> onEnded;
    private AppendCondition condition;
    private OpenBatch open = new OpenBatch(SMALLEST_BUFFER_BYTES);
    private CompletableFuture<Appended> lastSent = CompletableFuture.completedFuture(null);

    /** @param onEnded called without the lock when a batch has ended, with null if it failed or a linger is over */
    Outbox(AppendPipeline pipeline, AppenderOptions options, Consumer<@Nullable Appended> onEnded) {
        this.pipeline = pipeline;
        this.options = options;
        this.onEnded = onEnded;
        this.condition = options.condition();
    }

    OpenBatch open() {
        return open;
    }

    /** Begins another batch, and returns the one that was open. */
    OpenBatch replaceOpen() {
        OpenBatch before = open;
        open = new OpenBatch(SMALLEST_BUFFER_BYTES);
        return before;
    }

    /** Completes when the batch that was sent last, and thus every batch before it, has ended and its callers know. */
    CompletableFuture<Appended> lastSent() {
        return lastSent;
    }

    /** Sends the open batch if waiting for another record would only delay it. */
    void sendIfDue() {
        long lingerNanos = open.lingerNanos(options, pipeline.clock());
        if (open.isFull(options) || (lingerNanos <= 0 && pipeline.isIdle())) {
            boolean unused = sendIfRoom();
        } else if (lingerNanos > 0) {
            pipeline.setAlarm(lingerNanos, () -> onEnded.accept(null));
        }
    }

    /** Sends the open batch if there is room for it. Returns whether the open batch is then empty. */
    boolean sendIfRoom() {
        OpenBatch full = open;
        int size = full.encoder.size();
        if (full.encoder.count() == 0) {
            return true;
        }
        if (!pipeline.takes(size) || offer(full) == null) {
            return false;
        }
        // A buffer for a full batch would be wasteful if only single records are added, so the last batch is the guide.
        open = new OpenBatch(Math.max(SMALLEST_BUFFER_BYTES, size + size / 8));
        return true;
    }

    /** Hands a batch to the pipeline. Returns null if that does not take it. */
    @Nullable
    CompletableFuture<Appended> offer(OpenBatch full) {
        PendingBatch batch = new PendingBatch(full.encoder.finish(), condition, pipeline.newDeadline());
        // Attached before the batch is sent. If the batch had already ended, this function would run here, with the
        // lock held.
        CompletableFuture<Appended> future = batch.future.whenComplete((appended, failure) -> {
            full.ended(appended, failure);
            onEnded.accept(appended);
        });
        if (!pipeline.offer(batch)) {
            return null;
        }
        lastSent = future;
        condition = condition.after(batch.batch.getCount());
        // A copy, because a caller may complete or cancel it, which must not affect the threads that wait for lastSent.
        return future.copy();
    }
}
