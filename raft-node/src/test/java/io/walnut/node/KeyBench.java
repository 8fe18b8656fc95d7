package io.walnut.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appender;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Prints what a million keys cost one node, and what the history of a key costs in a long log. Run it with {@code -Dtest=KeyBench}. */
class KeyBench {
    private static final int KEYS = 1_000_000;
    private static final int CALLS = 10_000;
    private static final int APPENDS = 50_000;

    @Test
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    void measure(@TempDir Path directory) throws Exception {
        try (Members members = new Members(1);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            members.startAll(directory);
            walnut.createLog("values", LogSettings.KEEP_ALL.withCompactByKey(true));
            long empty = heapBytes();
            try (Appender appender = walnut.appender("values")) {
                IntStream.range(0, KEYS).forEach(i -> appender.add(Record.of(key(i), new byte[100])));
            }
            walnut.compact("values"); // so that no compaction runs during the measurements
            var random = new Random(1);
            for (String round : List.of("warm-up", "measured")) {
                long[] gets = new long[CALLS];
                long[] describes = new long[CALLS];
                for (int i = 0; i < CALLS; i++) {
                    int number = random.nextInt(KEYS);
                    gets[i] = nanos(() -> assertThat(walnut.get("values", key(number))
                                    .orElseThrow()
                                    .offset())
                            .isEqualTo(number));
                    describes[i] = nanos(() -> walnut.describe("values"));
                }
                System.out.printf(
                        "%s: median get %.3f ms, describe %.3f ms; heap %.1f MB above empty%n",
                        round, medianMs(gets), medianMs(describes), (heapBytes() - empty) / 1e6);
            }
            walnut.createLog("payments");
            for (int round = 1; round <= 3; round++) {
                String prefix = round + "-";
                long took = nanos(() -> IntStream.range(0, APPENDS)
                        .mapToObj(i -> walnut.appendAsync(
                                "payments", AppendCondition.idempotencyKey(prefix + i), Record.of(new byte[100])))
                        .toList()
                        .forEach(CompletableFuture::join));
                System.out.printf(
                        "%,d idempotency keys: %,.0f appends/s; heap %.1f MB above empty%n",
                        round * APPENDS, APPENDS * 1e9 / took, (heapBytes() - empty) / 1e6);
            }
        }
    }

    /** A get searches every partition, and none of these has enough records for a file. */
    @Test
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    void manyPartitions(@TempDir Path directory) throws Exception {
        try (Members members = new Members(1);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            members.startAll(directory);
            walnut.partitioned("wide").create(1000, LogSettings.KEEP_ALL.withIndexKeys(true));
            for (int records = 50; records <= 250; records += 50) {
                int first = 1000 * (records - 50);
                for (int partition = 0; partition < 1000; partition++) {
                    int from = first + 50 * partition;
                    walnut.append(
                            "wide/" + partition,
                            IntStream.range(from, from + 50)
                                    .mapToObj(i -> Record.of(key(i), new byte[10]))
                                    .toArray(Record[]::new));
                }
                long[] gets = new long[200];
                Arrays.setAll(
                        gets,
                        i -> nanos(() -> assertThat(walnut.get("wide", key(i))).isPresent()));
                System.out.printf(
                        "%d records in each of 1,000 partitions: median get %.2f ms%n", records, medianMs(gets));
            }
        }
    }

    /** The events of each key are spread evenly over the whole log, which is the worst case. */
    @Test
    @Timeout(value = 60, unit = TimeUnit.MINUTES)
    void history(@TempDir Path directory) throws Exception {
        int events = 20;
        int keys = Integer.getInteger("walnut.records", 100_000_000) / events;
        try (Members members = new Members(1);
                Walnut walnut = Walnut.builder()
                        .endpoints(members.endpoints())
                        .deadline(Duration.ofMinutes(10))
                        .build()) {
            members.startAll(directory);
            walnut.createLog("events", LogSettings.KEEP_ALL.withIndexKeys(true));
            long empty = heapBytes();
            var random = new Random(1);
            for (int event = 1; event <= events; event++) {
                appendToEachKey(walnut, keys, Integer.getInteger("walnut.batch", 100));
                int written = event;
                long[] reads = new long[event < events ? 100 : CALLS];
                Arrays.setAll(
                        reads,
                        _ -> nanos(() -> assertThat(walnut.history("events", key(random.nextInt(keys)))
                                        .all())
                                .hasSize(written)));
                System.out.printf(
                        "%,d records: median history of %d events %.2f ms; heap %.1f MB above empty%n",
                        (long) event * keys, event, medianMs(reads), (heapBytes() - empty) / 1e6);
            }
        }
    }

    private static void appendToEachKey(Walnut walnut, int keys, int batch) {
        Deque<CompletableFuture<?>> inFlight = new ArrayDeque<>();
        for (int first = 0; first < keys; first += batch) {
            Record[] records = IntStream.range(first, Math.min(keys, first + batch))
                    .mapToObj(i -> Record.of(key(i), new byte[20]))
                    .toArray(Record[]::new);
            inFlight.add(walnut.appendAsync("events", records));
            if (inFlight.size() > 200) {
                inFlight.remove().join();
            }
        }
        inFlight.forEach(CompletableFuture::join);
    }

    private static byte[] key(int number) {
        return ("account-" + number).getBytes(UTF_8);
    }

    private static long nanos(Runnable call) {
        long begin = System.nanoTime();
        call.run();
        return System.nanoTime() - begin;
    }

    private static double medianMs(long[] nanos) {
        Arrays.sort(nanos);
        return nanos[nanos.length / 2] / 1e6;
    }

    private static long heapBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }
}
