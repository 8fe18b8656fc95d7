package io.walnut.node.kafka.group;

import io.walnut.node.service.call.ServiceException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.jspecify.annotations.Nullable;

/**
 * Ends when a coordinator resigns or its term is over, and with it every wait for that coordinator. It uses no interrupts, because
 * they would close the files that a thread is reading. Thread-safe.
 */
final class CoordinatorLifetime {
    private static final long CHECK_MS = 250;
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(30);

    private final BooleanSupplier leadsInSameTerm;
    private final AtomicReference<@Nullable String> reason = new AtomicReference<>();
    private final CountDownLatch ended = new CountDownLatch(1);

    CoordinatorLifetime(BooleanSupplier leadsInSameTerm) {
        this.leadsInSameTerm = leadsInSameTerm;
    }

    /** Ends the lifetime. The first reason counts. */
    void end(String why) {
        reason.compareAndSet(null, why);
        ended.countDown();
    }

    boolean hasEnded() {
        if (reason.get() == null && !leadsInSameTerm.getAsBoolean()) {
            end("this node is no longer the leader");
        }
        return reason.get() != null;
    }

    /** Throws if the lifetime has ended. */
    void check() {
        if (hasEnded()) {
            throw new NotCoordinatorException("the group coordinator has stopped, because " + reason.get());
        }
    }

    /** Waits a moment, and throws if the lifetime has ended. */
    void pause() throws InterruptedException {
        boolean _ = ended.await(CHECK_MS, TimeUnit.MILLISECONDS);
        check();
    }

    <T> T await(CompletableFuture<T> future) throws ServiceException {
        return await(future, LONGEST_WAIT);
    }

    <T> T await(CompletableFuture<T> future, Duration timeout) throws ServiceException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        return await(future, () -> System.nanoTime() - deadlineNanos > 0);
    }

    <T> T await(CompletableFuture<T> future, BooleanSupplier givesUp) throws ServiceException {
        do {
            try {
                T result = future.get(CHECK_MS, TimeUnit.MILLISECONDS);
                // A coordinator that shuts down answers UNKNOWN_SERVER_ERROR, after which clients do not retry.
                check();
                return result;
            } catch (TimeoutException e) {
                check();
            } catch (ExecutionException e) {
                check();
                if (ServiceException.unwrap(e) instanceof ApiException known) {
                    throw known;
                }
                throw ServiceException.from(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                break;
            }
        } while (!givesUp.getAsBoolean());
        throw ServiceException.unavailable("the group coordinator has not answered in time; try again");
    }
}
