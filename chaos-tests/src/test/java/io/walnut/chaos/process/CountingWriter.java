package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.Await;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.local.LocalCluster;
import io.walnut.node.local.NodeLayout;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/** Appends 0, 1, 2, ... to a new log until it is closed, through a client with the default deadline. */
final class CountingWriter implements AutoCloseable {
    private static final String LOG = "count";

    private final Walnut walnut;
    private final CompletableFuture<Void> running;
    private final AtomicInteger acknowledged = new AtomicInteger();
    private final AtomicLong slowestNanos = new AtomicLong();
    private volatile boolean stop;

    CountingWriter(LocalCluster cluster) {
        walnut = Walnut.connect(cluster.endpoints());
        walnut.createLog(LOG);
        running = CompletableFuture.runAsync(this::run, Thread.ofPlatform().daemon()::start);
    }

    private void run() {
        while (!stop) {
            long begin = System.nanoTime();
            walnut.append(LOG, Record.of(acknowledged.toString().getBytes(UTF_8)));
            slowestNanos.accumulateAndGet(System.nanoTime() - begin, Math::max);
            acknowledged.incrementAndGet();
        }
    }

    void awaitProgress() throws Exception {
        int goal = acknowledged.get() + 100;
        Await.until("appends continue", () -> running.isDone() || acknowledged.get() >= goal);
    }

    /** Fails if an append has failed, or if a node does not have each record once and in order. */
    void verify(LocalCluster cluster) {
        stop = true;
        running.join();
        List<String> expected =
                IntStream.range(0, acknowledged.get()).mapToObj(String::valueOf).toList();
        assertThat(walnut.describe(LOG).endOffset()).isEqualTo(expected.size());
        for (NodeLayout node : cluster.nodes()) {
            assertThat(LogContent.at(walnut, node, LOG, expected.size())).isEqualTo(expected);
        }
        System.out.println(
                expected.size() + " appends, none failed; the slowest took " + slowestNanos.get() / 1_000_000 + " ms");
    }

    @Override
    public void close() {
        stop = true;
        walnut.close();
    }
}
