package io.walnut.chaos.compatibility;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Keeps writing {@linkplain TopicEntry#samples samples} to a topic, so that a fault meets a program in the middle of its work. */
final class SteadyInput implements AutoCloseable {
    private static final int BATCH_RECORDS = 15;
    private static final Duration PAUSE = Duration.ofMillis(100);

    private final ExecutorService executor = Executors.newSingleThreadExecutor();
    private final Future<Integer> count;
    private volatile boolean finishing;

    SteadyInput(KafkaProbe kafka, String topic) {
        count = executor.submit(() -> write(kafka, topic));
    }

    private int write(KafkaProbe kafka, String topic) throws Exception {
        try (var producer = kafka.producer(Map.of())) {
            int written = 0;
            while (!finishing) {
                KafkaProbe.send(producer, topic, TopicEntry.samples(written, written + BATCH_RECORDS));
                written += BATCH_RECORDS;
                Thread.sleep(PAUSE);
            }
            return written;
        }
    }

    /** Stops writing, and returns all records by partition. */
    List<TopicEntry> finish() throws Exception {
        finishing = true;
        return TopicEntry.samples(0, count.get());
    }

    @Override
    public void close() {
        executor.shutdownNow();
        executor.close();
    }
}
