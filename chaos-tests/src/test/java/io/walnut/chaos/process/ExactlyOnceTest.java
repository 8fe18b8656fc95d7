package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.client.CursorLease;
import io.walnut.client.CursorMove;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * An importer appends orders, and two workers turn each order into an invoice. Leaders are killed, and importer and workers end at
 * random and begin again: every order has one invoice, in its order.
 */
@Tag("process")
@ExtendWith(QuickStart.class)
class ExactlyOnceTest {
    private static final int ORDERS = 3_000;
    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration LIMIT = Duration.ofSeconds(40);
    private static final int LIVES = 400;

    @TempDir
    Path directory;

    private final AtomicBoolean ended = new AtomicBoolean();
    private final AtomicReference<@Nullable Throwable> defect = new AtomicReference<>();

    @Test
    void everyOrderHasOneInvoice() throws Exception {
        LocalCluster.Settings settings =
                LocalCluster.Settings.ofNodes(3).heap("256m").with("wal.segment-size", "16MiB");
        try (LocalCluster cluster = LocalCluster.create(directory.resolve("cluster"), settings)) {
            cluster.start();
            cluster.awaitReady(Duration.ofSeconds(60));
            try (Walnut walnut = LogContent.connect(cluster)) {
                walnut.createLog("orders");
                walnut.createLog("invoices");
                List<Thread> threads = List.of(
                        repeat("importer", cluster, ExactlyOnceTest::importOrders),
                        repeat("worker-1", cluster, (client, random) -> work(client, "worker-1", random)),
                        repeat("worker-2", cluster, (client, random) -> work(client, "worker-2", random)));
                long end = System.nanoTime() + LIMIT.toNanos();
                long invoices = 0;
                while (invoices < ORDERS && System.nanoTime() < end && defect.get() == null) {
                    String leader = walnut.status().leaderId();
                    if (!leader.isEmpty()) {
                        cluster.kill(leader);
                        await(
                                "another node leads",
                                Duration.ofMinutes(2),
                                () -> !List.of("", leader)
                                        .contains(walnut.status().leaderId()));
                        cluster.start(leader);
                        cluster.awaitReady(Duration.ofSeconds(60));
                    }
                    invoices = walnut.describe("invoices").endOffset();
                }
                await(
                        "all invoices are written",
                        Duration.ofMinutes(2),
                        () -> defect.get() != null
                                || walnut.describe("invoices").endOffset() >= ORDERS);
                ended.set(true);
                for (Thread thread : threads) {
                    thread.join();
                }
                assertThat(defect.get()).isNull();
                List<String> orders = LogContent.of(walnut, "orders");
                assertThat(orders).hasSize(ORDERS).doesNotHaveDuplicates();
                assertThat(LogContent.of(walnut, "invoices"))
                        .isEqualTo(orders.stream()
                                .map(order -> "invoice of " + order)
                                .toList());
            }
        }
    }

    private interface Life {
        /** Returns after a while, as a process that is killed does. */
        void live(Walnut walnut, Random random);
    }

    private Thread repeat(String name, LocalCluster cluster, Life life) {
        return Thread.ofPlatform().name(name).start(() -> {
            Random random = new Random(name.hashCode());
            while (!ended.get()) {
                try (Walnut walnut = Walnut.builder()
                        .endpoints(cluster.endpoints())
                        .deadline(Duration.ofSeconds(10))
                        .build()) {
                    life.live(walnut, random);
                } catch (WalnutException e) {
                    // It begins again, from what the cluster knows.
                } catch (RuntimeException | Error e) {
                    defect.set(e);
                    return;
                }
            }
        });
    }

    private static void importOrders(Walnut walnut, Random random) {
        var importer = walnut.resume("orders", "importer");
        long next = importer.resumedAt();
        int life = random.nextInt(LIVES);
        for (long i = next; i < Math.min(ORDERS, next + life); i++) {
            importer.add(("order " + i).getBytes(UTF_8));
        }
        if (random.nextBoolean()) {
            importer.close();
        } // otherwise it dies with records in flight
    }

    private static void work(Walnut walnut, String worker, Random random) {
        CursorLease lease;
        try {
            lease = walnut.leaseCursor("orders", "billing", worker, LEASE);
        } catch (WalnutException.CursorLeased e) {
            sleep(200);
            return;
        }
        long at = lease.offset();
        try (LogReader reader = walnut.tail("orders", at)) {
            for (int life = random.nextInt(LIVES); life > 0 && at < ORDERS; life--) {
                List<Record> invoices = new ArrayList<>();
                StoredRecord order = reader.poll(Duration.ofMillis(500));
                for (; order != null && invoices.size() < 10; order = reader.poll(Duration.ZERO)) {
                    invoices.add(Record.of(("invoice of " + new String(order.value(), UTF_8)).getBytes(UTF_8)));
                    if (invoices.size() == 10) {
                        break;
                    }
                }
                if (!invoices.isEmpty()) {
                    walnut.appendAll(
                            List.of(LogAppend.to("invoices", invoices.toArray(Record[]::new))),
                            CursorMove.of("orders", "billing", at, at + invoices.size())
                                    .under(lease));
                    at += invoices.size();
                }
                lease = walnut.extend(lease, LEASE);
            }
        }
        if (random.nextBoolean()) {
            walnut.release(lease);
        }
    }

    private static void sleep(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
