package io.walnut.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Runs blocking calls for their asynchronous variants, on a bounded number of threads that come and go. Thread-safe. */
final class AsyncCalls {
    static final int MAX_RUNNING = 64;
    static final int MAX_WAITING = 100_000;

    private final ClusterAccess cluster;
    private final ThreadPoolExecutor threads = new ThreadPoolExecutor(
            MAX_RUNNING,
            MAX_RUNNING,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(MAX_WAITING),
            ClientThreads.daemons("walnut-client-call"));

    AsyncCalls(ClusterAccess cluster) {
        this.cluster = cluster;
        threads.allowCoreThreadTimeOut(true);
    }

    <T> CompletableFuture<T> supply(Supplier<T> call) {
        cluster.transport().checkOpen();
        Deadline start = cluster.newDeadline();
        try {
            return CompletableFuture.supplyAsync(
                    () -> {
                        cluster.transport().checkOpen();
                        if (start.passed()) {
                            throw tooMany("the call could not begin by its deadline");
                        }
                        return call.get();
                    },
                    threads);
        } catch (RejectedExecutionException e) {
            cluster.transport().checkOpen();
            return CompletableFuture.failedFuture(tooMany(MAX_WAITING + " calls are waiting"));
        }
    }

    CompletableFuture<Void> run(Runnable call) {
        return supply(() -> {
            call.run();
            return null;
        });
    }

    private static WalnutException tooMany(String found) {
        return ClientErrors.overloaded(found + ": a client runs " + MAX_RUNNING
                + " asynchronous calls at a time; wait for earlier ones before you make more");
    }

    /** Fails all calls. The transport must already refuse new ones, so that those which were waiting fail at once. */
    void close() {
        threads.shutdownNow().forEach(Runnable::run);
    }
}
