package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Alarms;
import io.walnut.client.Appender;
import io.walnut.client.CursorMove;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.LeaseCursorRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three nodes, of which n3 has a much lower limit of its heap than the others. */
@Tag("full")
class ClusterHeapTest {
    private static final Record RECORD = Record.of(new byte[1]);
    private static final String PRODUCERS = "walnut_state_items{kind=\"producers\"}";

    @TempDir
    Path directory;

    private ObservedCluster cluster() throws Exception {
        return new ObservedCluster(
                directory, n -> Map.of("producers.idle-time", "1s", "limits.heap-percent", n == 3 ? "1" : "50"));
    }

    @Test
    void clientsWhoseProducersWereForgottenGoOnWorking() throws Exception {
        try (ObservedCluster cluster = cluster();
                Walnut walnut = cluster.client().build()) {
            cluster.start();
            List<LogAppend> toAll = IntStream.range(0, 200)
                    .mapToObj(i -> LogAppend.to(walnut.createLog("log-" + i).name(), RECORD))
                    .toList();
            var _ = walnut.createLog("a");
            try (Appender plain = walnut.appender("a");
                    Appender named = walnut.resume("a", "name")) {
                Runnable appendFour = () -> {
                    var _ = walnut.append("a", RECORD);
                    var _ = walnut.appendAll(List.of(LogAppend.to("a", RECORD)));
                    for (Appender appender : List.of(plain, named)) {
                        appender.add(RECORD);
                        appender.flush();
                    }
                };
                appendFour.run();

                // Enough idle producers to justify version 3 of the state.
                double noticeable = cluster.value(3, "walnut_state_heap_limit_bytes") / 16;
                for (int i = 0; i < Math.max(20, noticeable / (200 * 200)); i++) {
                    try (Walnut another = cluster.client().build()) {
                        var _ = another.appendAll(toAll);
                    }
                }
                await(
                        "only the named producer is left",
                        () -> IntStream.rangeClosed(1, 3).allMatch(n -> cluster.value(n, PRODUCERS) == 1));
                appendFour.run();
            }
            assertThat(walnut.describe("a").endOffset()).isEqualTo(8);
        }
    }

    @Test
    void theSmallestHeapCountsAlsoWhileItsMemberIsDown() throws Exception {
        try (ObservedCluster cluster = cluster();
                Walnut walnut = cluster.client().build()) {
            cluster.start(1);
            cluster.start(2);
            var _ = walnut.createLog("first"); // so that n3 does not lead
            cluster.start(3);
            walnut.partitioned("topic").create(2, LogSettings.KEEP_ALL);
            walnut.commitCursor("topic/0", "workers", 0);
            assertThatThrownBy(() -> IntStream.range(0, 1_000).forEach(i -> addCursors(walnut, "log-" + i)))
                    .isInstanceOf(WalnutException.HeapFull.class)
                    .hasMessageContaining("the heap of node n3 has no space for more cursors");
            Alarms alarms = new Alarms(walnut.admin());
            await("the alarm", () -> membersWith(alarms, "heap").equals(List.of("n3")));

            var lease = LeaseCursorRequest.newBuilder()
                    .setLog("topic/0")
                    .setCursor("workers")
                    .setOwner("w")
                    .setDurationMs(1)
                    .setWholeTopic(true);
            var _ = walnut.admin().call(LogServiceGrpc.getLeaseCursorMethod(), lease.build());
            assertThat(walnut.cursors("topic/1"))
                    .as("the lease is granted without new cursors")
                    .isEmpty();

            cluster.stop(3);
            await("n3 is missed", () -> !membersWith(alarms, "unreachable").isEmpty());
            assertThatThrownBy(() -> walnut.commitCursor("first", "new", 0))
                    .isInstanceOf(WalnutException.HeapFull.class);
            walnut.delete("log-0");
            walnut.commitCursor("first", "new", 0);
        }
    }

    private static List<String> membersWith(Alarms alarms, String kind) {
        return alarms.list().stream()
                .filter(alarm -> alarm.kind().equals(kind))
                .map(Alarms.Alarm::node)
                .toList();
    }

    private static void addCursors(Walnut walnut, String log) {
        var _ = walnut.createLog(log);
        var _ = walnut.appendAll(
                List.of(),
                IntStream.range(0, 1_000)
                        .mapToObj(i -> CursorMove.of(log, "x".repeat(250) + i, 0, 0))
                        .toArray(CursorMove[]::new));
    }
}
