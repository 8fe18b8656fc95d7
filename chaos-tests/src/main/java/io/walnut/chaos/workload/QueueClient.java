package io.walnut.chaos.workload;

import static io.walnut.chaos.history.Fact.ATTEMPT;
import static io.walnut.chaos.history.Fact.EPOCH;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.RECEIPT;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;

/** Appends jobs, and consumes them as a program would that is slow, fails and dies. Used by one thread. */
final class QueueClient {
    static final String INPUT = "tasks";
    private static final String QUEUE = "doers";
    private static final String RESULTS = "tasks-done";
    private static final String LETTERS = "tasks-dead";
    private static final Duration LOCK = Duration.ofMillis(500);
    private static final Duration DRAIN_TIME = Duration.ofMinutes(2);
    private static final int FAILING_EVERY = 7;

    private final JobQueue queue;
    private final ServiceLog input;

    QueueClient(Walnut walnut, ServiceLog input) {
        this.queue = walnut.queue(INPUT, QUEUE);
        this.input = input;
    }

    static void create(Walnut walnut) {
        walnut.createLogIfAbsent(RESULTS);
        walnut.queue(INPUT, QUEUE)
                .create(QueueSettings.DEFAULTS
                        .withLock(LOCK)
                        .withMaxAttempts(3)
                        .withBackoff(Duration.ofMillis(20))
                        .withDeadLetterLog(LETTERS));
    }

    void step(Random random) {
        List<Job> jobs = input.take(queue, 1 + random.nextInt(3));
        if (jobs.isEmpty()) {
            input.append(ServiceLog.with(EPOCH, 0)); // the rules see only appends with facts
        }
        for (Job job : jobs) {
            int luck = random.nextInt(16);
            if (luck == 0) {
                Uninterruptibles.sleepUninterruptibly(LOCK.multipliedBy(3).dividedBy(2));
            }
            if (luck == 1 || Ids.sequence(Payload.id(job.value())) % FAILING_EVERY == 0) {
                input.command(
                        Action.RELEASE_JOB,
                        ServiceLog.facts(job),
                        _ -> queue.release(List.of(job.receipt()), "failed"));
            } else if (luck != 2) {
                acknowledge(job);
            }
        }
    }

    private void acknowledge(Job job) {
        Record result = Record.of(Payload.key(job.record().offset()), job.value())
                .withHeaders(Header.of("receipt", job.receipt().getBytes(UTF_8)));
        input.command(Action.ACK, ServiceLog.facts(job), _ -> queue.ack(job, LogAppend.to(RESULTS, result)));
    }

    /** Finishes the remaining jobs, and records all results and dead letters. */
    void finish(Walnut walnut) throws IOException, InterruptedException {
        for (long end = System.nanoTime() + DRAIN_TIME.toNanos();
                queue.describe().depth() > 0;
                Thread.sleep(20)) {
            if (System.nanoTime() - end > 0) {
                throw new IOException("the queue of log '" + INPUT + "' is not empty after " + DRAIN_TIME.toSeconds()
                        + " s without faults: " + queue.describe());
            }
            input.take(queue, 10).forEach(this::acknowledge);
        }
        try (LogReader results = walnut.read(RESULTS, 0);
                LogReader letters = walnut.read(LETTERS, 0)) {
            for (StoredRecord result : results) {
                input.command(
                        Action.RESULT,
                        ServiceLog.withRecord(Payload.id(result.value())),
                        facts -> facts.and(
                                        FROM,
                                        Long.parseLong(new String(result.key().orElseThrow(), UTF_8)))
                                .and(
                                        RECEIPT,
                                        ServiceLog.number(new String(
                                                result.headers().getFirst().value(), UTF_8))));
            }
            for (StoredRecord record : letters) {
                DeadLetter letter = DeadLetter.of(record);
                input.command(
                        Action.DEAD_LETTER,
                        ServiceLog.withRecord(Payload.id(record.value())),
                        facts -> facts.and(FROM, letter.offset()).and(ATTEMPT, letter.attempts()));
            }
        }
    }
}
