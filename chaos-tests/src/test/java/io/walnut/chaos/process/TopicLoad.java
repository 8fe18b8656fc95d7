package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Places numbered orders in a growing topic, ships them from a queue, and keeps the last number of each customer in a compacted topic. */
final class TopicLoad implements AutoCloseable {
    private static final int CUSTOMERS = 10;

    private final Walnut walnut;
    private final PartitionedLog orders;
    private final PartitionedLog counters;
    private final JobQueue ship;
    private final AtomicInteger placed = new AtomicInteger();
    private final CompletableFuture<?> running;
    private volatile boolean stopped;

    TopicLoad(Walnut walnut) {
        this.walnut = walnut;
        orders = walnut.partitioned("orders");
        counters = walnut.partitioned("counters");
        orders.create(2, LogSettings.KEEP_ALL);
        counters.create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        walnut.createLog("shipped");
        ship = walnut.queue("orders", "ship");
        ship.create(QueueSettings.DEFAULTS.withLock(Duration.ofSeconds(2)).withMaxAttempts(100));
        running = CompletableFuture.runAsync(this::run, task -> new Thread(task).start());
    }

    private static Record order(int number) {
        return Record.of(
                ("customer-" + number % CUSTOMERS).getBytes(UTF_8),
                Integer.toString(number).getBytes(UTF_8));
    }

    private Map<String, Appended> place(int number) {
        return orders.appendAll(AppendCondition.idempotencyKey("order-" + number), List.of(order(number)));
    }

    private void run() {
        while (!stopped) {
            try {
                place(placed.get());
                counters.append(order(placed.get()));
                placed.incrementAndGet();
                shipSome(Duration.ZERO);
            } catch (WalnutException e) {
                if (!e.retryable() && !(e instanceof WalnutException.LockLost)) {
                    throw e;
                }
            }
        }
    }

    private void shipSome(Duration wait) {
        for (Job job : ship.take(5, wait)) {
            ship.ack(job, LogAppend.to("shipped", job.record().record()));
        }
    }

    void growAndAwaitMore() throws Exception {
        for (PartitionedLog topic : List.of(orders, counters)) {
            topic.grow(topic.describe().topic().partitions() + 1);
        }
        int wanted = placed.get() + 3 * CUSTOMERS;
        Await.await("more orders are placed", () -> running.isDone() || placed.get() >= wanted);
        running.getNow(null);
    }

    void verify() throws Exception {
        close();
        int count = placed.get();
        for (int number = 0; number < count; number++) {
            assertThat(place(number).values()).allMatch(Appended::duplicate);
        }
        for (int number = count - CUSTOMERS; number < count; number++) {
            assertThat(counters.get(order(number).key().orElseThrow())
                            .orElseThrow()
                            .record()
                            .value())
                    .isEqualTo(order(number).value());
        }
        Await.await("all orders are shipped", () -> {
            shipSome(Duration.ofMillis(100));
            return walnut.describe("shipped").endOffset() >= count;
        });
        List<Integer> shipped = new ArrayList<>();
        try (LogReader reader = walnut.read("shipped", 0)) {
            reader.forEach(record -> shipped.add(Integer.valueOf(new String(record.value(), UTF_8))));
        }
        assertThat(shipped)
                .containsExactlyInAnyOrderElementsOf(
                        IntStream.range(0, count).boxed().toList());
        assertThat(orders.describe().topic().recordCount()).isEqualTo(count);
    }

    @Override
    public void close() {
        stopped = true;
        running.join();
    }
}
