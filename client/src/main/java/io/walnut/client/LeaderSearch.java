package io.walnut.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;

/**
 * Asks all nodes side by side whether they lead, after a call to one of them has failed. The pauses between attempts grow,
 * so the attempts alone would find a new leader late. A client runs one search at a time. Thread-safe.
 */
final class LeaderSearch {
    /** Longer than an election takes. Afterwards only the attempts of calls look for a leader. */
    private static final long LENGTH_MS = 3_000;

    private static final long FIRST_PAUSE_MS = 20;

    private final Transport transport;
    private final Router router;
    private CompletableFuture<String> running = CompletableFuture.completedFuture(""); // guarded by this

    LeaderSearch(Transport transport, Router router) {
        this.transport = transport;
        this.router = router;
    }

    /** Asks all but {@code failed}, and returns at once. If it finds a leader, it informs the router and then runs {@code onFound} in another thread. */
    synchronized void after(String failed, Runnable onFound) {
        if (running.isDone()) {
            CompletableFuture<String> found = new CompletableFuture<>();
            transport.clock().runLater(LENGTH_MS, Runnable::run, () -> found.cancel(false));
            running = found;
            router.known().stream()
                    .filter(endpoint -> !endpoint.equals(failed))
                    .forEach(endpoint -> askLater(endpoint, found, FIRST_PAUSE_MS));
        }
        CompletableFuture<?> unused = running.thenRunAsync(onFound);
    }

    private void askLater(String endpoint, CompletableFuture<String> found, long pauseMs) {
        transport.clock().runLater(pauseMs, ForkJoinPool.commonPool(), () -> {
            if (!found.isDone() && !transport.isClosed()) {
                ask(endpoint, found, pauseMs + pauseMs / 8);
            }
        });
    }

    private void ask(String endpoint, CompletableFuture<String> found, long nextPauseMs) {
        transport.forgetFailure(endpoint);
        CompletableFuture<?> unused = MemberDiscovery.status(transport, endpoint)
                .whenComplete((status, failure) -> {
                    if (status != null
                            && status.getRole().equals("leader")
                            && status.getNotReady().isEmpty()
                            && !found.isDone()) {
                        router.leads(endpoint);
                        found.complete(endpoint);
                    } else if (status != null) {
                        askLater(endpoint, found, nextPauseMs);
                    }
                });
    }
}
