package io.walnut.client;

import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the records of a reader to a subscriber as it requests them. One thread sends all signals, so they never overlap or nest.
 * It reads one record ahead, so that the end and failures are signalled without demand. Thread-safe.
 */
final class RecordSubscription implements Flow.Subscription {
    private static final Logger LOG = LoggerFactory.getLogger(Walnut.class);

    private final AtomicLong demand = new AtomicLong();
    private volatile @Nullable Thread thread;
    private volatile @Nullable LogReader reader;
    private volatile @Nullable Throwable failure;
    private volatile boolean cancelled;

    private RecordSubscription() {}

    /** Starts a subscription, which is in {@code active} until it ends. */
    static void start(
            Flow.Subscriber<? super StoredRecord> subscriber,
            Supplier<LogReader> open,
            Set<RecordSubscription> active) {
        Objects.requireNonNull(subscriber, "subscriber");
        RecordSubscription subscription = new RecordSubscription();
        active.add(subscription);
        ClientThreads.light("walnut-client-subscription", () -> {
                    try {
                        subscription.serve(subscriber, open);
                    } finally {
                        active.remove(subscription);
                    }
                })
                .start();
    }

    private void serve(Flow.Subscriber<? super StoredRecord> subscriber, Supplier<LogReader> open) {
        thread = Thread.currentThread();
        try {
            subscriber.onSubscribe(this);
            for (StoredRecord record = next(open); record != null; record = next(open)) {
                subscriber.onNext(record);
            }
            if (cancelled) {
                return;
            }
            if (failure == null) {
                subscriber.onComplete();
            } else {
                subscriber.onError(failure);
            }
        } catch (RuntimeException | Error e) {
            LOG.warn("a subscriber threw an exception, so its subscription is cancelled", e);
        } finally {
            thread = null; // its task refers to the subscriber
            cancel();
        }
    }

    /** Waits for a record and for the demand for it. Returns null if none will follow. */
    private @Nullable StoredRecord next(Supplier<LogReader> open) {
        try {
            if (reader == null) {
                reader = open.get();
            }
            StoredRecord record = isOver() ? null : reader.next();
            while (record != null && !isOver()) {
                if (demand.get() > 0) {
                    demand.decrementAndGet();
                    return record;
                }
                LockSupport.park(this);
                if (Thread.interrupted()) {
                    throw ClientErrors.interrupted("waiting for a subscriber", false, null);
                }
            }
        } catch (RuntimeException | Error e) {
            fail(e);
        }
        return null;
    }

    private boolean isOver() {
        return cancelled || failure != null;
    }

    @Override
    public void request(long records) {
        if (records < 1) {
            fail(new IllegalArgumentException(
                    "a non-positive subscription request of " + records + "; expected 1 or more (rule 3.9)"));
            return;
        }
        demand.updateAndGet(before -> before + Math.min(records, Long.MAX_VALUE - before));
        LockSupport.unpark(thread);
    }

    @Override
    public void cancel() {
        cancelled = true;
        stopWaiting();
    }

    void clientClosed() {
        fail(new IllegalStateException("this client is closed"));
    }

    private void fail(Throwable cause) {
        failure = cause;
        stopWaiting();
    }

    private void stopWaiting() {
        LogReader open = reader;
        if (open != null) {
            open.close();
        }
        LockSupport.unpark(thread);
    }
}
