package io.walnut.cli.interfaces;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Streams;
import com.google.common.primitives.Ints;
import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.client.Appender;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.QueueConsumer;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Prints the rates of queues on three nodes in this process, and checks that every job has one result. */
@Tag("slow")
class QueueLoadTest {
    private static AllPorts ports;
    private static Walnut walnut;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 3);
        walnut = ports.java;
    }

    @AfterAll
    static void stop() {
        ports.close();
    }

    private static JobQueue fill(String log, int jobs) {
        walnut.createLog(log);
        walnut.createLog(log + "-results");
        try (Appender appender = walnut.appender(log)) {
            IntStream.range(0, jobs).forEach(job -> appender.add(Ints.toByteArray(job)));
        }
        JobQueue queue = walnut.queue(log, "load");
        queue.create();
        return queue;
    }

    private static void assertOneResultEach(String log, int jobs) {
        try (LogReader results = walnut.read(log + "-results", 0)) {
            assertThat(Streams.stream(results)
                            .mapToInt(result -> Ints.fromByteArray(result.value()))
                            .sorted()
                            .toArray())
                    .isEqualTo(IntStream.range(0, jobs).toArray());
        }
    }

    /** The first rounds warm up the JVM. */
    @RepeatedTest(4)
    @Timeout(value = 5, unit = TimeUnit.MINUTES)
    void fiftyConsumersWithJobsOf100Ms(RepetitionInfo round) throws Exception {
        int jobs = 10_000;
        String log = "fifty-" + round.getCurrentRepetition();
        JobQueue queue = fill(log, jobs);
        QueueConsumer.Handler handler = job -> {
            Thread.sleep(100);
            return List.of(LogAppend.to(log + "-results", Record.of(job.value())));
        };
        long start = System.nanoTime();
        List<QueueConsumer> consumers =
                Stream.generate(() -> queue.consumer(handler).start()).limit(50).toList();
        while (queue.describe().depth() > 0) {
            Thread.sleep(100);
        }
        System.out.printf("50 consumers: %.0f jobs/s%n", jobs * 1e9 / (System.nanoTime() - start));
        consumers.stream()
                .map(consumer -> Thread.startVirtualThread(consumer::close))
                .toList()
                .forEach(Uninterruptibles::joinUninterruptibly);
        assertOneResultEach(log, jobs);
    }

    @Test
    @Timeout(value = 5, unit = TimeUnit.MINUTES)
    void oneStuckJobAndAMillionOthers() {
        int jobs = 1_000_001;
        JobQueue queue = fill("million", jobs);
        Job stuck = queue.take(1, Duration.ZERO, Duration.ofHours(1)).getFirst();
        LongSummaryStatistics heapBytes = new LongSummaryStatistics();
        long start = System.nanoTime();
        for (List<Job> some = queue.take(1000, Duration.ZERO);
                !some.isEmpty();
                some = queue.take(1000, Duration.ZERO)) {
            Record[] results = some.stream().map(job -> Record.of(job.value())).toArray(Record[]::new);
            queue.ack(some.stream().map(Job::receipt).toList(), List.of(LogAppend.to("million-results", results)));
            if (some.getFirst().record().offset() % 100_000 == 1) {
                heapBytes.accept((long) ports.members
                        .metric(ports.members.leader(), "walnut_state_heap_bytes{kind=\"cursors\"}")
                        .orElseThrow());
            }
        }
        System.out.printf(
                "one consumer, 1,000 at once: %.0f jobs/s; heap of cursors and queues: %s%n",
                jobs * 1e9 / (System.nanoTime() - start), heapBytes);
        assertThat(heapBytes.getMax()).isEqualTo(heapBytes.getMin());
        assertThat(queue.describe().depth()).isOne();
        queue.ack(stuck, LogAppend.to("million-results", Record.of(stuck.value())));
        assertOneResultEach("million", jobs);
    }
}
