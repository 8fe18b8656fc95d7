package io.walnut.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/** A client that appends numbered records, one at a time, and tails them. The first failed call fails the test. */
final class OutsideLoad implements AutoCloseable {
    static final String LOG = "load";

    private static final Duration PAUSE = Duration.ofMillis(100);

    private final Walnut walnut;
    private final ExecutorService threads = Executors.newFixedThreadPool(2);
    private final AtomicLong appended = new AtomicLong();
    private final AtomicLong tailed = new AtomicLong();
    private final AtomicLong slowestMs = new AtomicLong();
    private final Future<?> writer;
    private final Future<?> reader;

    private volatile boolean writing = true;

    /** Takes ownership of the client. */
    OutsideLoad(Walnut walnut) throws Exception {
        this.walnut = walnut;
        Release.await("the node ports lead to the cluster", this::createLog);
        writer = threads.submit(this::write);
        reader = threads.submit(this::tail);
    }

    private boolean createLog() {
        try {
            walnut.createLogIfAbsent(LOG);
            return true;
        } catch (WalnutException e) {
            System.out.println("no connection yet: " + e.getMessage());
            return false;
        }
    }

    private long write() throws InterruptedException {
        while (writing) {
            long begin = System.nanoTime();
            Record record = Record.of(Long.toString(appended.get()).getBytes(UTF_8));
            assertThat(walnut.append(LOG, record).firstOffset()).isEqualTo(appended.getAndIncrement());
            slowestMs.accumulateAndGet(
                    Duration.ofNanos(System.nanoTime() - begin).toMillis(), Math::max);
            Thread.sleep(PAUSE);
        }
        return appended.get();
    }

    private void tail() {
        try (LogReader records = walnut.tail(LOG, 0)) {
            for (StoredRecord record : records) {
                assertThat(new String(record.value(), UTF_8)).isEqualTo(Long.toString(tailed.getAndIncrement()));
            }
        }
    }

    /** Waits until further records were appended and tailed. */
    void awaitProgress(String after) throws Exception {
        awaitTailed(appended.get() + 20);
        System.out.printf(
                "%s: %d appends so far, the slowest took %d ms%n", after, appended.get(), slowestMs.getAndSet(0));
    }

    private void awaitTailed(long count) throws Exception {
        Release.await("the tail has " + count + " records", () -> {
            for (Future<?> task : new Future<?>[] {writer, reader}) {
                if (task.isDone()) {
                    task.get();
                }
            }
            return tailed.get() >= count;
        });
    }

    /** Stops appending, and returns the acknowledged records as lines. */
    String finish() throws Exception {
        writing = false;
        writer.get();
        awaitTailed(appended.get());
        return LongStream.range(0, appended.get()).mapToObj(i -> i + "\n").collect(Collectors.joining());
    }

    @Override
    public void close() {
        writing = false;
        threads.shutdownNow();
        walnut.close();
    }
}
