package io.walnut.client;

import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.ProducerStamp;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A batch that a pipeline has taken and whose outcome is still open. Guarded by the pipeline's lock. */
final class PendingBatch {
    private static final Logger LOG = LoggerFactory.getLogger(Walnut.class);

    final EncodedBatch batch;
    final AppendCondition condition;

    /** Null unless the batch is appended through the name of a topic. Set before the batch is submitted. */
    @Nullable
    AppendRequest route;

    /** Neither this batch nor one behind it is sent until this is done; see {@link PartitionSwitches}. Set before the batch is submitted. */
    CompletableFuture<?> earlier = PartitionSwitches.NOTHING;

    final Deadline deadline;
    final CompletableFuture<Appended> future = new CompletableFuture<>();

    /** Completes when the batch leaves the pipeline: with null if it was acknowledged, and otherwise with its last stamp. */
    final CompletableFuture<@Nullable ProducerStamp> left = new CompletableFuture<>();

    /** Goes with the failure of a single append; null for the batch of an appender. */
    @Nullable
    BooleanSupplier resolver;

    /** The trace context that goes with each attempt; empty for none. Set before a pipeline takes the batch. */
    String traceparent = "";

    /** The number of records that this producer has sent before this batch in the current epoch. */
    long sequence;

    /** True if an attempt was sent whose outcome is unknown. */
    boolean ambiguous;

    /**
     * True once the future has failed with an unknown outcome. The batch is still sent again, so that those behind it keep their
     * place.
     */
    boolean givenUp;

    /** When the wait for the answer began. */
    long sentAtNanos;

    PendingBatch(EncodedBatch batch, AppendCondition condition, Deadline deadline) {
        this.batch = batch;
        this.condition = condition;
        this.deadline = deadline;
        AppendEvents.record(future);
    }

    /** Reports this batch to the tracer, if there is one. A tracer that throws does not fail the append. */
    void trace(@Nullable AppendTracer tracer, String log, boolean gathered) {
        if (tracer != null) {
            try {
                traceparent = Objects.requireNonNull(
                        tracer.begin(log, batch.getCount(), gathered, future.minimalCompletionStage()));
            } catch (RuntimeException | Error e) {
                LOG.debug("log={}: the tracer has failed", log, e);
            }
        }
    }

    int bytes() {
        return batch.getRecords().size();
    }

    /** Fails the future. Must be called without the lock. */
    void fail(WalnutException failure) {
        failure.resolver = resolver;
        future.completeExceptionally(failure);
    }

    /** Waits for the acknowledgement. Must be called without the lock. */
    Appended await(String log) {
        try {
            return deadline.clock().get(future);
        } catch (InterruptedException e) {
            WalnutException interrupted = ClientErrors.interrupted("append to log '" + log + "'", true, e);
            interrupted.resolver = resolver;
            throw interrupted;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof WalnutException failure
                    ? failure
                    : ClientErrors.internal("append to log '" + log + "'", e.getCause());
        }
    }
}
