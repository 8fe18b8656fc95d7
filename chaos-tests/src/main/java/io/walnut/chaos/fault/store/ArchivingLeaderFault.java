package io.walnut.chaos.fault.store;

import io.walnut.chaos.cluster.ArchiveStore;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.cluster.store.StoreMessage;
import io.walnut.chaos.cluster.store.StoreProxy;
import io.walnut.chaos.cluster.store.StoreRequest;
import io.walnut.chaos.cluster.store.StoreStep;
import io.walnut.chaos.fault.FaultClass;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** Holds back one request of the leader to the object store, and kills or suspends the leader at exactly that step. */
final class ArchivingLeaderFault extends ArchiveFault {
    private static final Duration READY = Duration.ofMinutes(3);
    private static final Duration POLL = Duration.ofMillis(50);
    private static final int COMMIT_MS = 10;

    private enum Interruption {
        /** Killed before the request takes effect. */
        BEFORE,
        /** Killed after the request has taken effect, but before the response. */
        AFTER,
        /** Killed shortly after the response, while it commits the result. */
        COMMITTING,
        /** Killed, and the request takes effect after the next leader has searched for stray objects. */
        OUTLIVED,
        /** Suspended until the next leader has deleted the object. Then it gets the response that says that the object is intact. */
        DEPOSED
    }

    private final StoreStep step;
    private final Interruption interruption;

    private ArchivingLeaderFault(String name, StoreStep step, Interruption interruption) {
        super("archive-" + name, FaultClass.ARCHIVING_LEADER);
        this.step = step;
        this.interruption = interruption;
    }

    /** A request that changes nothing needs only one of the two kills. */
    static Stream<ArchivingLeaderFault> atEachStep() {
        return Stream.of(
                new ArchivingLeaderFault("kill-at-read", StoreStep.READ, Interruption.AFTER),
                new ArchivingLeaderFault("kill-before-upload", StoreStep.UPLOAD, Interruption.BEFORE),
                new ArchivingLeaderFault("kill-after-upload", StoreStep.UPLOAD, Interruption.AFTER),
                new ArchivingLeaderFault("kill-at-verify", StoreStep.VERIFY, Interruption.AFTER),
                new ArchivingLeaderFault("kill-at-commit", StoreStep.VERIFY, Interruption.COMMITTING),
                new ArchivingLeaderFault("kill-at-list", StoreStep.LIST, Interruption.AFTER),
                new ArchivingLeaderFault("kill-before-delete", StoreStep.DELETE, Interruption.BEFORE),
                new ArchivingLeaderFault("kill-after-delete", StoreStep.DELETE, Interruption.AFTER),
                new ArchivingLeaderFault("late-upload", StoreStep.UPLOAD, Interruption.OUTLIVED),
                new ArchivingLeaderFault("late-delete", StoreStep.DELETE, Interruption.OUTLIVED),
                new ArchivingLeaderFault("deposed", StoreStep.VERIFY, Interruption.DEPOSED));
    }

    @Override
    public boolean possible(Cluster cluster) {
        return super.possible(cluster) && cluster.nodes().size() >= 3;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        cluster.awaitReady(READY);
        int commitMs = random.nextInt(COMMIT_MS);
        var held = new CompletableFuture<StoreRequest>();
        var response = new CompletableFuture<StoreMessage>();
        store(cluster)
                .proxy()
                .intercept(request -> request.step() == step && request.fromLeader() && held.complete(request)
                        ? response.join()
                        : request.forward());
        try {
            StoreRequest request = held.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            interrupt(cluster, request, response, commitMs);
            return List.of(request.node());
        } catch (TimeoutException | ExecutionException e) {
            return List.of();
        } finally {
            response.complete(StoreMessage.error(503, "SlowDown"));
        }
    }

    private void interrupt(
            Cluster cluster, StoreRequest request, CompletableFuture<StoreMessage> response, int commitMs)
            throws IOException, InterruptedException {
        Processes processes = cluster.ability(Processes.class).orElseThrow();
        Cluster.Node leader = cluster.nodes().stream()
                .filter(node -> node.id().equals(request.node()))
                .findAny()
                .orElseThrow();
        switch (interruption) {
            case BEFORE -> processes.kill(leader);
            case AFTER -> {
                StoreMessage _ = request.forward();
                processes.kill(leader);
            }
            case COMMITTING -> {
                response.complete(request.forward());
                Thread.sleep(commitMs);
                processes.kill(leader);
            }
            case OUTLIVED -> {
                processes.kill(leader);
                awaitNextList(store(cluster).proxy());
                StoreMessage _ = request.forward();
            }
            case DEPOSED -> {
                try {
                    processes.pause(leader);
                    response.complete(request.forward());
                    awaitDeletion(store(cluster), request.object());
                } finally {
                    processes.resume(leader);
                }
            }
        }
    }

    private static void awaitNextList(StoreProxy proxy) throws InterruptedException {
        CountDownLatch listed = new CountDownLatch(1);
        proxy.intercept(request -> {
            StoreMessage response = request.forward();
            if (request.step() == StoreStep.LIST) {
                listed.countDown();
            }
            return response;
        });
        boolean _ = listed.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }

    /** If the object stays, the check at the end of the run reports it. */
    private static void awaitDeletion(ArchiveStore store, String object) throws IOException, InterruptedException {
        long deadlineNanos = System.nanoTime() + PATIENCE.toNanos();
        while (store.objects().containsKey(object) && System.nanoTime() - deadlineNanos < 0) {
            Thread.sleep(POLL);
        }
    }
}
