package io.walnut.node.grpc;

import io.grpc.Context;
import io.grpc.Deadline;
import io.walnut.protocol.v1.ErrorCode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waits for the Raft group in a handler's thread, but ends early enough for the response to reach the client in time. */
final class BoundedWait {
    private final long timeoutNanos;

    BoundedWait(Duration timeout) {
        this.timeoutNanos = timeout.toNanos();
    }

    /** Waits for the result of a change. After a timeout, its outcome is unknown. */
    <T> T forChange(CompletableFuture<T> change) throws RequestException, ExecutionException {
        return await(
                change,
                ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN,
                "no majority answered in time; the change may have been applied, or may be applied later");
    }

    /** Waits for a compaction for as long as the client does, up to an hour. It continues after a timeout. */
    void forCompaction(CompletableFuture<?> compaction) throws RequestException, ExecutionException {
        Object _ = new BoundedWait(Duration.ofHours(1))
                .await(
                        compaction,
                        ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN,
                        "the compaction has not ended yet, and continues; the details of the log show its progress");
    }

    /** Waits for a read barrier, which changes nothing. */
    void forBarrier(CompletableFuture<?> barrier) throws RequestException, ExecutionException {
        Object _ = await(barrier, ErrorCode.ERROR_CODE_UNAVAILABLE, "no majority answered in time");
    }

    private <T> T await(CompletableFuture<T> future, ErrorCode late, String message)
            throws RequestException, ExecutionException {
        Deadline deadline = Context.current().getDeadline();
        long left = deadline == null
                ? timeoutNanos
                : Math.min(timeoutNanos, deadline.timeRemaining(TimeUnit.NANOSECONDS) * 9 / 10);
        try {
            return future.get(left, TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw RequestException.of(late, message);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw RequestException.of(late, "this node is stopping");
        }
    }
}
