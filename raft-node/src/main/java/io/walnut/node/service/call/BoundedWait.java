package io.walnut.node.service.call;

import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.task.Environment;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waits for the Raft group in the caller's thread, but ends early enough for the response to reach the client in time. */
public final class BoundedWait {
    private static final long COMPACTION_NANOS = TimeUnit.HOURS.toNanos(1);

    private final Environment environment;
    private final long timeoutNanos;

    public BoundedWait(Duration timeout, Environment environment) {
        this.environment = environment;

        this.timeoutNanos = timeout.toNanos();
    }

    /** Waits for the result of a change. After a timeout, its outcome is unknown. */
    public <T> T forChange(CallContext call, CompletableFuture<T> change) throws ServiceException {
        return await(
                call,
                change,
                timeoutNanos,
                Code.OUTCOME_UNKNOWN,
                "no majority answered in time; the change may have been applied, or may be applied later");
    }

    /** Waits for a compaction for as long as the client does, up to an hour. It continues after a timeout. */
    public void forCompaction(CallContext call, CompletableFuture<?> compaction) throws ServiceException {
        Object _ = await(
                call,
                compaction,
                COMPACTION_NANOS,
                Code.OUTCOME_UNKNOWN,
                "the compaction has not ended yet, and continues; the details of the log show its progress");
    }

    /** Waits for a read barrier, which changes nothing. */
    public void forBarrier(CallContext call, CompletableFuture<?> barrier) throws ServiceException {
        call.notePermissions();
        forBarrierBeforeRefusal(call, barrier);
        // A node that was behind, as after a restart, must not serve the newest records by outdated permissions.
        if (call.permissionsHaveChanged()) {
            throw ServiceException.unavailable(
                    "the caller's permissions have changed while this node caught up; call again");
        }
    }

    /** Like {@link #forBarrier}, for a call that gets nothing from the newer state, so that its permissions no longer matter. */
    public void forBarrierBeforeRefusal(CallContext call, CompletableFuture<?> barrier) throws ServiceException {
        Object _ = await(call, barrier, timeoutNanos, Code.UNAVAILABLE, "no majority answered in time");
    }

    /** Returns when to stop waiting for the index of keys. Leaves half of the caller's time for what follows. */
    public long lookupDeadlineNanos(CallContext call) {
        return environment.nanoTime() + Math.min(timeoutNanos, call.remainingNanos() / 2);
    }

    private <T> T await(CallContext call, CompletableFuture<T> future, long limitNanos, Code late, String message)
            throws ServiceException {
        try {
            return environment.get(future, Math.min(limitNanos, call.remainingNanos() / 10 * 9));
        } catch (ExecutionException e) {
            throw ServiceException.from(e);
        } catch (TimeoutException e) {
            throw ServiceException.of(late, message);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ServiceException.of(late, "this node is stopping");
        }
    }
}
