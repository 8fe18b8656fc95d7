package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Status;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Queries the status of each node every 200 ms and records it, from construction until it is closed. */
public final class StatusMonitor implements AutoCloseable {
    private static final Duration DEADLINE = Duration.ofSeconds(1);
    private static final long EVERY_MS = 200;
    private static final long CLOSE_SECONDS = 10;

    private final Walnut walnut;
    private final Recorder recorder;
    private final CountDownLatch stop = new CountDownLatch(1);
    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofPlatform().daemon().name("status-", 0).factory());

    /** Starts one thread per node, so that a node that does not answer does not delay the others. */
    public StatusMonitor(Cluster cluster, Recorder recorder) {
        this.recorder = recorder;
        this.walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(DEADLINE)
                .build();
        cluster.nodes().forEach(node -> threads.execute(() -> watch(node)));
    }

    private void watch(Cluster.Node node) {
        RecordedProcess caller = RecordedProcess.of(recorder, "");
        try {
            while (!stop.await(EVERY_MS, TimeUnit.MILLISECONDS)) {
                caller.add(ask(caller, node));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Status ask(RecordedProcess caller, Cluster.Node node) {
        long invoked = caller.now();
        try {
            ClusterStatus status = walnut.status(node.endpoint());
            return new Status(
                    caller.ok(invoked),
                    node.id(),
                    status.started().toEpochMilli(),
                    status.term(),
                    status.role().equals("leader"),
                    status.commitIndex());
        } catch (WalnutException e) {
            return new Status(
                    caller.failed(invoked, e),
                    node.id(),
                    Operation.UNKNOWN,
                    Operation.UNKNOWN,
                    false,
                    Operation.UNKNOWN);
        }
    }

    /** Stops the queries. Nothing is recorded after this returns. */
    @Override
    public void close() {
        stop.countDown();
        threads.shutdown();
        boolean ended;
        try {
            ended = threads.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return;
        } finally {
            walnut.close();
        }
        if (!ended) {
            throw new IllegalStateException("a status query with a deadline of " + DEADLINE.toSeconds()
                    + " s has not returned after " + CLOSE_SECONDS + " s");
        }
    }
}
