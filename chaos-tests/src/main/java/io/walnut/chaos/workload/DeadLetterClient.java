package io.walnut.chaos.workload;

import static io.walnut.chaos.history.Fact.DEAD_LETTERS;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.EPOCH;
import static io.walnut.chaos.history.Fact.FOUND;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.POISON;
import static io.walnut.chaos.history.Fact.SETTLED;
import static io.walnut.chaos.history.Fact.TO;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.workload.ServiceLog.Facts;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.Worker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Appends jobs, of which some fail once and some always, and runs a real {@link Worker} on them. The calls of a worker cannot be recorded,
 * so its outputs are recorded after the run, as commands of the input log. Used by one thread.
 */
final class DeadLetterClient implements AutoCloseable {
    static final String INPUT = "jobs";

    private static final String RESULTS = "jobs-done";
    private static final String LETTERS = "jobs-dead";
    private static final String WORKER_GROUP = "job-workers";
    private static final int WORKERS = 3;
    private static final int ATTEMPTS = 2;
    private static final int MAX_BACKLOG = 30;
    private static final Duration LEASE_TIME = Duration.ofSeconds(2);
    private static final Duration DRAIN_TIME = Duration.ofMinutes(2);

    /** More than a batch has, so that at most one of its records always fails. */
    private static final int FAILING_EVERY = 7;

    private final Workload.Context context;
    private @Nullable Worker worker;

    DeadLetterClient(Workload.Context context) {
        this.context = context;
    }

    static void createOutputs(Walnut walnut) {
        walnut.createLogIfAbsent(RESULTS);
        walnut.createLogIfAbsent(LETTERS);
    }

    void step(ServiceLog input) {
        if (context.number() < WORKERS && (worker == null || context.random().nextInt(100) == 0)) {
            close();
            worker = start(context.walnut(), (_, _) -> {}); // failures are expected
        }
        progress(context.walnut(), input, new Facts());
        if (input.last(END) - input.last(TO) < MAX_BACKLOG) {
            BatchGenerator.Batch batch = input.batches().next();
            Facts facts = ServiceLog.with(EPOCH, 0); // the rules see only appends with facts
            IntStream.range(0, batch.count())
                    .filter(i -> alwaysFails(batch.firstId() + i))
                    .forEach(i -> facts.and(POISON, i));
            input.append(batch, facts);
        }
    }

    private static boolean alwaysFails(long id) {
        return Ids.sequence(id) % FAILING_EVERY == 0;
    }

    private static IOException failure(long id) {
        return new IOException("cannot process record " + id);
    }

    private static Worker start(Walnut walnut, BiConsumer<String, Exception> onFailure) {
        AtomicLong failedAlone = new AtomicLong(-1);
        return walnut.worker(WORKER_GROUP, List.of(INPUT))
                .lease(LEASE_TIME)
                .deadLetters(LETTERS, ATTEMPTS, Duration.ZERO)
                .onFailure(onFailure)
                .start((_, jobs) -> {
                    List<LogAppend> results = new ArrayList<>();
                    for (StoredRecord job : jobs) {
                        long id = Payload.id(job.value());
                        boolean failsOnce = Ids.sequence(id) % FAILING_EVERY == 1;
                        if (alwaysFails(id) || (failsOnce && (jobs.size() > 1 || failedAlone.getAndSet(id) != id))) {
                            throw failure(id);
                        }
                        results.add(LogAppend.to(RESULTS, Record.of(Payload.key(job.offset()), job.value())));
                    }
                    return results;
                });
    }

    private static boolean progress(Walnut walnut, ServiceLog input, Facts facts) {
        return input.command(
                Action.PROGRESS,
                facts,
                _ -> facts.and(FROM, cursor(walnut))
                        .and(DEAD_LETTERS, walnut.describe(LETTERS).endOffset())
                        .and(TO, cursor(walnut)));
    }

    private static long cursor(Walnut walnut) {
        return walnut.cursor(INPUT, WORKER_GROUP).orElse(0);
    }

    /** Processes the remaining jobs, and records all results and dead letters. */
    static void finish(Walnut walnut, ServiceLog input) throws IOException, InterruptedException {
        drain(walnut);
        try (LogReader results = walnut.read(RESULTS, 0);
                LogReader letters = walnut.read(LETTERS, 0)) {
            for (StoredRecord result : results) {
                long from = Long.parseLong(new String(result.key().orElseThrow(), UTF_8));
                input.command(
                        Action.RESULT,
                        ServiceLog.withRecord(Payload.id(result.value())),
                        facts -> facts.and(FROM, from).and(FOUND, result.offset()));
            }
            for (StoredRecord record : letters) {
                DeadLetter letter = DeadLetter.of(record);
                long id = Payload.id(record.value());
                boolean intact = letter.equals(new DeadLetter(
                        INPUT,
                        letter.offset(),
                        WORKER_GROUP,
                        ATTEMPTS,
                        failure(id).toString(),
                        true));
                input.command(
                        Action.DEAD_LETTER,
                        ServiceLog.withRecord(intact ? id : Ids.ALTERED),
                        facts -> facts.and(FROM, letter.offset()).and(FOUND, record.offset()));
            }
        }
        if (!progress(walnut, input, ServiceLog.with(SETTLED, 1))) {
            throw new IOException(
                    "cannot read the cursor of log '" + INPUT + "' after the run; the history has the error");
        }
    }

    private static void drain(Walnut walnut) throws IOException, InterruptedException {
        long end = walnut.describe(INPUT).endOffset();
        long deadline = System.nanoTime() + DRAIN_TIME.toNanos();
        AtomicReference<@Nullable Exception> lastFailure = new AtomicReference<>();
        try (Worker _ = start(walnut, (_, failure) -> lastFailure.set(failure))) {
            for (long cursor = cursor(walnut); cursor < end; cursor = cursor(walnut)) {
                if (System.nanoTime() - deadline > 0) {
                    throw new IOException("the worker of log '" + INPUT + "' is at offset " + cursor + " after "
                            + DRAIN_TIME.toSeconds() + " s without faults; expected " + end + ". Its last failure: "
                            + lastFailure.get());
                }
                Thread.sleep(Duration.ofMillis(100));
            }
        }
    }

    @Override
    public void close() {
        if (worker != null) {
            worker.close();
        }
    }
}
