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
import io.walnut.wal.logs.HeapUsage.Kind;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Fills a node with a heap of 64 MiB and the default limit, in a process that ends if its heap overflows. */
@Tag("slow")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class HeapFullTest {
    private static final int MAX_ROUNDS = 1_000;
    private static final Record RECORD = Record.of(new byte[1]);

    @TempDir
    Path directory;

    private SmallNode node;
    private Walnut walnut;
    private Appender known;

    @BeforeEach
    void startWithOneProducer() throws Exception {
        node = new SmallNode(directory, 64);
        walnut = node.connect();
        var _ = walnut.createLog("known");
        known = walnut.resume("known", "producer");
    }

    @AfterEach
    void stop() throws InterruptedException {
        known.abort();
        walnut.close();
        node.kill();
    }

    @Test
    void logs() throws Exception {
        LogSettings settings = LogSettings.KEEP_ALL.withMaxRecords(1); // so that fewer logs fill the heap
        fillAndSurvive(Kind.LOGS, round -> {
            List<CompletableFuture<?>> created = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
                created.add(walnut.createLogAsync(longName(200 * round + i), settings));
            }
            CompletableFuture.allOf(created.toArray(CompletableFuture<?>[]::new))
                    .join();
        });
        assertThat(node.openIdleConnections(2_000)).as("beside a full state").isBetween(100, 600);
        IntStream.range(0, 400).forEach(i -> walnut.delete(longName(i)));
        var _ = walnut.createLog("another");
    }

    @Test
    void cursors() throws Exception {
        fillAndSurvive(Kind.CURSORS, round -> {
            var _ = walnut.createLog("log-" + round);
            var _ = walnut.appendAll(
                    List.of(),
                    IntStream.range(0, 1_000)
                            .mapToObj(i -> CursorMove.of("log-" + round, longName(i), 0, 0))
                            .toArray(CursorMove[]::new));
        });
        walnut.commitCursor("log-0", longName(0), 0);
        walnut.delete("log-0");
        walnut.delete("log-1");
        walnut.commitCursor("known", "another", 0);
    }

    @Test
    void producers() throws Exception {
        List<LogAppend> toAll = IntStream.range(0, 500)
                .mapToObj(i -> LogAppend.to(walnut.createLog("log-" + i).name(), RECORD))
                .toList();
        fillAndSurvive(Kind.PRODUCERS, _ -> {
            try (Walnut another = node.connect()) {
                var _ = another.appendAll(toAll);
            }
        });
        IntStream.range(0, 20).forEach(i -> walnut.delete("log-" + i));
        var _ = walnut.append("known", RECORD);
    }

    @Test
    void compactedRanges() throws Exception {
        Record keyed = Record.of(new byte[1], new byte[1]);
        Record[] batch = IntStream.range(0, 20_000)
                .mapToObj(i -> i % 2 == 0 ? keyed : RECORD)
                .toArray(Record[]::new);
        fillAndSurvive(Kind.COMPACTED_RANGES, round -> {
            String log = walnut.createLog("log-" + round, LogSettings.KEEP_ALL.withCompactByKey(true))
                    .name();
            for (int i = 0; i < 25; i++) {
                var _ = walnut.append(log, batch);
            }
            var _ = walnut.compact(log);
        });
        IntStream.range(0, 5).forEach(i -> walnut.delete("log-" + i));
        var _ = walnut.append("log-5", batch);
        var _ = walnut.compact("log-5");
    }

    /** Adds items until they are refused, and checks that the node still works, takes a snapshot and starts from it. */
    private void fillAndSurvive(Kind kind, IntConsumer addSome) throws Exception {
        int[] round = {0};
        assertRefused(kind, () -> {
            while (round[0] < MAX_ROUNDS) {
                addSome.accept(round[0]++);
            }
        });
        String items = "walnut_state_items{kind=\"" + kind + "\"}";
        double count = node.value(items);
        System.out.printf("%s: refused at %.0f%n", kind, count);
        assertThat(node.value("walnut_state_heap_bytes{kind=\"" + kind + "\"}"))
                .isGreaterThan(0.88 * node.value("walnut_state_heap_limit_bytes"));
        Alarms alarms = new Alarms(walnut.admin());
        await(
                "the alarm",
                () -> alarms.list().stream().anyMatch(alarm -> alarm.kind().equals("heap")));
        known.add(RECORD);
        known.flush();
        double applied = node.value("walnut_raft_applied_index");
        await("a snapshot", () -> node.value("walnut_raft_snapshot_index") >= applied);

        node.kill();
        node.start();
        assertThat(node.value(items)).isEqualTo(count);
        known.add(RECORD);
        known.flush();
        assertThat(walnut.describe("known").endOffset()).isEqualTo(2);
        assertRefused(kind, () -> addSome.accept(round[0]));
    }

    private static void assertRefused(Kind kind, Runnable add) {
        assertThatThrownBy(() -> {
                    try {
                        add.run();
                    } catch (CompletionException e) {
                        throw e.getCause();
                    }
                })
                .isInstanceOf(WalnutException.HeapFull.class)
                .hasMessageContaining("no space for more " + kind.toString().replace('-', ' '));
    }

    private static String longName(int number) {
        return "x".repeat(245) + number;
    }
}
