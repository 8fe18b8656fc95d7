package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** What three processes log while nothing is wrong with them. */
@Tag("process")
@ExtendWith(QuickStart.class)
class NodeLogTest {
    private static final String LOG = "log";
    private static final int HANG_UPS = 50;

    /** So many that a node that stops is always being sent records. */
    private static final int APPENDERS = 32;

    /** More than a connection takes while its reader does not read. */
    private static final int LARGE_RECORDS = 40;

    private static final int LARGE_RECORD_BYTES = 256 << 10;

    @TempDir
    Path directory;

    private LocalCluster cluster;
    private Walnut walnut;

    @BeforeEach
    void start() throws Exception {
        cluster = LocalCluster.create(
                directory.resolve("cluster"), LocalCluster.Settings.ofNodes(3).heap("256m"));
        walnut = LogContent.connect(cluster); // before anything that may fail: stop() closes it first
        cluster.start();
        cluster.awaitReady(Duration.ofSeconds(60));
        walnut.createLog(LOG);
    }

    @AfterEach
    void stop() throws Exception {
        walnut.close();
        cluster.close();
    }

    private static String log(NodeLayout node) throws IOException {
        return Files.readString(node.outputFile());
    }

    private void assertNoStackTraces() throws IOException {
        for (NodeLayout node : cluster.nodes()) {
            assertThat(log(node)).as("the log of " + node.id()).doesNotContain("\tat ", "Exception");
        }
    }

    /** Asks and resets the connection, some time before or while the answer comes. */
    private static void hangUp(NodeLayout node, int delayMicros) throws Exception {
        try (Socket scraper = new Socket(InetAddress.getLoopbackAddress(), node.httpPort())) {
            scraper.setSoLinger(true, 0);
            scraper.getOutputStream()
                    .write("GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            Thread.sleep(Duration.ofNanos(delayMicros * 1_000L));
        }
    }

    @Test
    @Tag("slow")
    void clientsThatHangUpLeaveNoStackTraces() throws Exception {
        for (int i = 0; i < LARGE_RECORDS; i++) {
            walnut.append(LOG, Record.of(new byte[LARGE_RECORD_BYTES]));
        }
        for (NodeLayout node : cluster.nodes()) {
            for (int i = 0; i < HANG_UPS; i++) {
                hangUp(node, 100 * i);
            }
            try (Walnut client = Walnut.builder().endpoints(node.endpoint()).build();
                    LogReader tail = client.tail(LOG, 0)) {
                assertThat(tail.poll(Duration.ofSeconds(20))).isNotNull();
            }
        }
        assertNoStackTraces();
    }

    @Test
    void aChangeOfLeadershipIsLoggedOnEveryNodeAndAnOrderlyStopLeavesNoStackTraces() throws Exception {
        String first = LogContent.leader(walnut);
        for (NodeLayout node : cluster.nodes()) {
            await(node.id() + " logs that " + first + " leads", () -> log(node).contains(" leader=" + first));
        }
        AtomicLong appended = new AtomicLong();
        List<Thread> load = Stream.generate(() -> Thread.ofVirtual().start(() -> appendUntilInterrupted(appended)))
                .limit(APPENDERS)
                .toList();
        await("appends", () -> appended.get() > 100);

        cluster.stop(first);
        long before = appended.get();
        await("appends at the next leader", () -> appended.get() > before + 100);
        String next = LogContent.leader(walnut);
        for (NodeLayout node : cluster.nodes()) {

            if (!node.id().equals(first)) {
                await(
                        node.id() + " logs that " + next + " leads",
                        () -> log(node).contains(" leader=" + next));
            }
        }

        assertThat(cluster.stop()).as("nodes that had to be killed").isEmpty();
        load.forEach(Thread::interrupt);
        assertNoStackTraces();
    }

    @Test
    @Tag("slow")
    void aNodeOfAnotherClusterIsLoggedByTheMembersAndSaysThatItFindsNoLeader() throws Exception {
        NodeLayout lost = cluster.nodes().getLast();
        cluster.stop(lost.id());
        cluster.start(
                lost.id(),
                Map.of(
                        "WALNUT_CLUSTER_ID",
                        "mistyped",
                        "WALNUT_NODE_DATA_DIR",
                        directory.resolve("mistyped").toString()));

        await(
                "the lost node logs that there is no leader",
                () -> log(lost).contains(" leader=none: no leader found since the start"));
        await(
                "a member logs the mistake",
                () -> log(cluster.nodes().getFirst())
                        .contains("refused a request of node " + lost.id() + ", which belongs to another cluster"));
    }

    private void appendUntilInterrupted(AtomicLong appended) {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                walnut.append(LOG, Record.of(new byte[100]));
                appended.incrementAndGet();
            } catch (WalnutException e) {
                // There is no leader at the moment.
            }
        }
    }
}
