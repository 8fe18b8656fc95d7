package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Appender;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.HdrHistogram.Recorder;

/** Appends records that hold their own offset to a log of its own, one after the other, and measures how long each takes. */
final class NumberedLoad implements AutoCloseable {
    private static final String LOG = "numbers";

    private final Walnut walnut;
    private final Recorder micros = new Recorder(2);
    private final AtomicLong acknowledged = new AtomicLong();
    private final CompletableFuture<Void> running;
    private volatile boolean stopping;

    NumberedLoad(Walnut walnut) {
        this(walnut, Duration.ofMillis(2));
    }

    /** @param pause after each append */
    NumberedLoad(Walnut walnut, Duration pause) {
        this.walnut = walnut;
        walnut.createLogIfAbsent(LOG);
        acknowledged.set(walnut.describe(LOG).endOffset());
        running = CompletableFuture.runAsync(
                () -> append(pause), Thread.ofPlatform().daemon()::start);
    }

    private void append(Duration pause) {
        while (!stopping) {
            long begin = System.nanoTime();
            long offset = walnut.append(LOG, Record.of(acknowledged.toString().getBytes(UTF_8)))
                    .firstOffset();
            micros.recordValue((System.nanoTime() - begin) / 1000);
            assertThat(offset).as("the offset of an append").isEqualTo(acknowledged.getAndIncrement());
            LockSupport.parkNanos(pause.toNanos());
        }
    }

    long acknowledged() {
        return acknowledged.get();
    }

    void awaitMore(int appends) throws Exception {
        long enough = acknowledged() + appends;
        await("appends", Duration.ofMinutes(10), () -> acknowledged() >= enough || running.isDone());
        if (running.isDone()) {
            running.join();
        }
    }

    /** Stops. Fails if an append has failed, or if one of the nodes does not have each record once and in order. */
    void verifyAt(List<NodeLayout> nodes) {
        close();
        List<String> expected =
                LongStream.range(0, acknowledged()).mapToObj(Long::toString).toList();
        assertThat(walnut.describe(LOG).endOffset()).isPositive().isEqualTo(expected.size());
        for (NodeLayout node : nodes) {
            assertThat(LogContent.at(walnut, node, LOG, expected.size()))
                    .as(node.id())
                    .isEqualTo(expected);
        }
        System.out.println(expected.size() + " appends, none failed; the slowest took "
                + micros.getIntervalHistogram().getMaxValue() / 1000 + " ms");
    }

    /** Checks the records so far and trims them, so that they keep no segment. */
    void checkAndTrim() {
        long end = acknowledged();
        assertThat(countIn(walnut)).isGreaterThanOrEqualTo(end);
        walnut.trim(LOG, end);
    }

    /** Checks that a cluster has the numbers in order, and returns how many, including trimmed ones. */
    static long countIn(Walnut walnut) {
        long count = walnut.describe(LOG).startOffset();
        try (LogReader reader = walnut.read(LOG, count)) {
            for (StoredRecord record : reader) {
                assertThat(new String(record.value(), UTF_8)).isEqualTo(Long.toString(count));
                count++;
            }
        }
        return count;
    }

    /** Appends random bytes to another log. */
    static void fill(Walnut walnut, long mebibytes) {
        byte[] value = new byte[16 << 10];
        new Random(1).nextBytes(value);
        walnut.createLogIfAbsent("bulk");
        try (Appender appender = walnut.appender("bulk")) {
            for (long bytes = 0; bytes < mebibytes << 20; bytes += value.length) {
                appender.add(value);
            }
        }
    }

    /** Lengthens the Raft log cheaply, by trims of that other log which remove nothing. */
    static void makeEntries(Walnut walnut, int entries) {
        for (int made = 0; made < entries; made += 100) {
            Stream.generate(() -> walnut.trimAsync("bulk", 0))
                    .limit(100)
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }

    /** Fails if an append has failed. */
    @Override
    public void close() {
        stopping = true;
        running.join();
    }
}
