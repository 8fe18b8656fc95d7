package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.walnut.client.DeadLetter;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.QueueConsumer;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.protocol.v1.JobOutcome;
import io.walnut.protocol.v1.SettleJobsRequest;
import io.walnut.protocol.v1.TakeJobsRequest;
import io.walnut.protocol.v1.TakeJobsResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Which events use up an attempt. Each queue allows only one, so any job that uses it up becomes a dead letter. */
@Tag("full")
class QueueConsumerTest extends WithNode {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private final AtomicInteger runs = new AtomicInteger();
    private int tests;
    private String in = "";
    private String out = "";

    /** A proxy between a client and the node. */
    private static final class Network implements ClientInterceptor {
        final AtomicInteger takes = new AtomicInteger();
        final AtomicInteger failedSettlements = new AtomicInteger();
        final AtomicInteger settlementsOfJobs = new AtomicInteger();
        final AtomicInteger lostAnswers = new AtomicInteger();
        volatile boolean losesJobs;
        volatile boolean failsSettlements;
        volatile boolean knowsReturn = true;

        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                private volatile boolean lost;

                @Override
                public void start(Listener<R> listener, Metadata headers) {
                    super.start(
                            new SimpleForwardingClientCallListener<>(listener) {
                                @Override
                                public void onMessage(R message) {
                                    if (losesJobs
                                            && message instanceof TakeJobsResponse jobs
                                            && jobs.getJobsCount() > 0) {
                                        lost = true;
                                        lostAnswers.incrementAndGet();
                                    }
                                    super.onMessage(message);
                                }

                                @Override
                                public void onClose(Status status, Metadata trailers) {
                                    super.onClose(lost ? Status.UNAVAILABLE : status, lost ? new Metadata() : trailers);
                                }
                            },
                            headers);
                }

                @Override
                @SuppressWarnings("unchecked")
                public void sendMessage(Q message) {
                    takes.addAndGet(message instanceof TakeJobsRequest ? 1 : 0);
                    if (message instanceof SettleJobsRequest request) {
                        lost = failsSettlements;
                        failedSettlements.addAndGet(lost ? 1 : 0);
                        if (lost
                                || (!knowsReturn
                                        && request.getSettlements(0).getOutcome() == JobOutcome.JOB_OUTCOME_RETURN)) {
                            SettleJobsRequest.Builder refused = request.toBuilder();
                            refused.getSettlementsBuilder(0).setOutcomeValue(99);
                            super.sendMessage((Q) refused.build());
                            return;
                        }
                        if (request.getSettlements(0).getOutcome() != JobOutcome.JOB_OUTCOME_EXTEND) {
                            settlementsOfJobs.incrementAndGet();
                        }
                    }
                    super.sendMessage(message);
                }
            };
        }

        Walnut connect(String endpoint) {
            return Walnut.builder()
                    .endpoints(endpoint)
                    .deadline(Duration.ofSeconds(2))
                    .interceptor(this)
                    .build();
        }
    }

    @BeforeEach
    void createQueue() {
        tests++;
        in = "in" + tests;
        out = "out" + tests;
        runs.set(0);
        walnut.createLog(in);
        queue().create(QueueSettings.DEFAULTS.withMaxAttempts(1).withLock(Duration.ofMinutes(5)));
    }

    @Test
    void aJobThatOutlastsTheGracePeriodIsReturned() throws Exception {
        input(1);
        try (var _ = queue().consumer(this::block)
                .gracePeriod(Duration.ofMillis(100))
                .start()) {
            await(() -> runs.get() == 1);
        }
        assertStillHasItsAttempt();
    }

    @Test
    void aHandlerThatReturnsWithItsInterruptSetHasNotFinishedItsJob() throws Exception {
        input(1);
        QueueConsumer.Handler polite = job -> {
            try {
                return block(job);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return List.of();
            }
        };
        try (var _ =
                queue().consumer(polite).gracePeriod(Duration.ofMillis(100)).start()) {
            await(() -> runs.get() == 1);
        }
        assertStillHasItsAttempt();
    }

    @Test
    void aJobThatFailsDuringAStopIsReturned() throws Exception {
        input(1);
        var closed = new CountDownLatch(1);
        QueueConsumer consumer = queue().consumer(_ -> {
                    runs.incrementAndGet();
                    closed.await();
                    throw new IOException("the connection pool is closed");
                })
                .start();
        await(() -> runs.get() == 1);
        Thread closing = beginClose(consumer);
        closed.countDown();
        closing.join();
        assertStillHasItsAttempt();
    }

    @Test
    void closingTheClientReturnsTheJobsOfItsConsumers() throws Exception {
        input(1);
        try (Walnut other = Walnut.connect(endpoint)) {
            QueueConsumer _ = other.queue(in, in).consumer(this::block).start();
            await(() -> runs.get() == 1);
        }
        assertStillHasItsAttempt();
    }

    @Test
    void aJobThatArrivesDuringAStopIsNotBegun() throws Exception {
        var network = new Network();
        try (Walnut other = network.connect(endpoint)) {
            QueueConsumer consumer = other.queue(in, in).consumer(this::copy).start();
            await(() -> network.takes.get() >= 2);
            Thread closing = beginClose(consumer);
            input(1);
            closing.join();
        }
        assertThat(runs).hasValue(0);
        assertStillHasItsAttempt();
    }

    @Test
    void aTakeWhoseAnswerIsLostIsRepeatedBeyondTheDeadlineOfACall() throws Exception {
        walnut.createLog(out);
        var network = new Network();
        try (Walnut other = network.connect(endpoint);
                var _ = other.queue(in, in).consumer(this::copy).start()) {
            network.losesJobs = true;
            input(1);
            await(() -> network.lostAnswers.get() > 0);
            Thread.sleep(4_500); // the deadline and the longest poll
            network.losesJobs = false;
            await(() -> values(out).size() == 1);
        }
    }

    @Test
    void resultsAndReturnsOutlastAnOutage() throws Exception {
        walnut.createLog(out);
        input(2);
        var network = new Network();
        network.failsSettlements = true;
        QueueConsumer.Handler handler = job -> {
            if (job.record().offset() == 1) {
                throw new QueueConsumer.ReturnedJobException("the database is down");
            }
            return copy(job);
        };
        try (Walnut other = network.connect(endpoint);
                var _ = other.queue(in, in).consumer(handler).concurrency(2).start()) {
            await(() -> network.failedSettlements.get() > 1);
            Thread.sleep(2_500); // the deadline
            network.failsSettlements = false;
            await(() -> values(out).size() == 1 && queue().describe().retrying() == 1);
        }
        assertThat(runs).hasValue(1);
        assertThat(queue().describe().deadLetters()).isZero();
    }

    @Test
    void aTimeLimitThatIsReachedDuringAnOutageCostsNoAttempt() throws Exception {
        input(1);
        queue().create(QueueSettings.DEFAULTS.withMaxAttempts(2).withLock(Duration.ofSeconds(1)));
        var network = new Network();
        network.failsSettlements = true;
        var interrupted = new CountDownLatch(1);
        QueueConsumer.Handler handler = job -> {
            try {
                return block(job);
            } finally {
                interrupted.countDown();
            }
        };
        try (Walnut other = network.connect(endpoint);
                var _ = other.queue(in, in)
                        .consumer(handler)
                        .timeLimit(Duration.ofSeconds(2))
                        .start()) {
            interrupted.await();
            network.failsSettlements = false;
            await(() -> network.settlementsOfJobs.get() > 0);
        }
        assertThat(queue().take(1, PATIENCE)).extracting(Job::attempt).containsExactly(1);
    }

    /** The job needs 3 s of its own, and first waits 3 s for the cluster. The lock would last for 30 s. */
    @Test
    void aShortOutageDoesNotPushAJobOverItsTimeLimit() throws Exception {
        walnut.createLog(out);
        input(1);
        var network = new Network();
        QueueConsumer.Handler handler = job -> {
            network.failsSettlements = true;
            try {
                Thread.sleep(3_000);
            } finally {
                network.failsSettlements = false;
            }
            Thread.sleep(3_000);
            return copy(job);
        };
        try (Walnut other = network.connect(endpoint);
                var _ = other.queue(in, in)
                        .consumer(handler)
                        .timeLimit(Duration.ofSeconds(5))
                        .start()) {
            await(() -> values(out).size() + queue().describe().deadLetters() > 0);
        }
        assertThat(values(out)).hasSize(1);
    }

    @Test
    void aJobThatHangsUsesItsAttemptAlthoughThereWasAnOutage() throws Exception {
        input(1);
        var network = new Network();
        QueueConsumer.Handler handler = job -> {
            network.failsSettlements = runs.get() == 0;
            Thread.sleep(1_000);
            network.failsSettlements = false;
            return block(job);
        };
        try (Walnut other = network.connect(endpoint);
                var _ = other.queue(in, in)
                        .consumer(handler)
                        .timeLimit(Duration.ofSeconds(6))
                        .start()) {
            await(() -> queue().describe().deadLetters() == 1);
        }
        assertThat(network.failedSettlements).hasPositiveValue();
        assertThat(runs).hasValue(1);
    }

    @Test
    void aLeaderThatCannotReturnJobsGetsARelease() throws Exception {
        input(2);
        queue().create(QueueSettings.DEFAULTS.withMaxAttempts(2));
        var network = new Network();
        network.knowsReturn = false;
        try (Walnut other = network.connect(endpoint)) {
            JobQueue old = other.queue(in, in);
            List<String> receipts = List.of(old.take(1, PATIENCE).getFirst().receipt());
            assertThatThrownBy(() -> old.returnJobs(receipts, Duration.ZERO)).hasMessageContaining("upgrade all nodes");
            QueueConsumer _ = old.consumer(this::block).start();
            await(() -> runs.get() == 1);
        }
        assertThat(queue().take(2, PATIENCE)).extracting(Job::attempt).containsExactly(2);
    }

    @Test
    void aResultLogThatTheHandlerCannotFindCostsNoAttempt() throws Exception {
        input(1);
        try (var _ = queue().consumer(job ->
                        walnut.partitioned(out).split(List.of(job.record().record())))
                .start()) {
            await(() -> queue().describe().retrying() == 1);
        }
        assertThat(queue().describe().deadLetters()).isZero();
    }

    @Test
    void resultsForASealedLogOutlastTheTimeLimitAndAStop() throws Exception {
        walnut.createLog(out);
        walnut.seal(out);
        input(1);
        try (var _ = queue().consumer(this::copy)
                .timeLimit(Duration.ofMillis(300))
                .gracePeriod(Duration.ZERO)
                .start()) {
            await(() -> runs.get() == 1);
            Thread.sleep(1_200); // well beyond the time limit
            assertThat(queue().describe().locked()).isOne();
        }
        assertStillHasItsAttempt();
    }

    @Test
    void resultsMayNameATopicThatIsReplacedByALog() throws Exception {
        walnut.partitioned(out).create(2, LogSettings.KEEP_ALL);
        input(2);
        try (var _ = queue().consumer(this::copy).gracePeriod(Duration.ZERO).start()) {
            await(() -> values(out + "/0").size() + values(out + "/1").size() == 2);
            walnut.partitioned(out).delete();
            walnut.createLog(out);
            input(1);
            await(() -> values(out).size() == 1);
        }
        assertThat(runs).hasValue(3);
    }

    @Test
    void resultsThatAreTooLargeUseAnAttempt() throws Exception {
        walnut.createLog(out);
        input(1);
        try (var _ = queue().consumer(_ -> List.of(LogAppend.to(out, Record.of(new byte[2 << 20]))))
                .start()) {
            await(() -> queue().describe().deadLetters() == 1);
        }
    }

    @Test
    void aStuckHandlerBlocksNoOtherJobAndItsLateResultsAreDropped() throws Exception {
        walnut.createLog(out);
        input(3);
        var answer = new CompletableFuture<Boolean>();
        QueueConsumer.Handler handler = job -> {
            boolean _ = job.record().offset() == 0 && answer.join();
            return copy(job);
        };
        try (QueueConsumer consumer = impatient(handler).start()) {
            await(() -> queue().describe().depth() == 0);
            assertThat(consumer.stuckHandlers()).isOne();
            answer.complete(true);
            await(() -> consumer.stuckHandlers() == 0);
        }
        assertThat(values(out)).hasSize(2);
        try (LogReader letters = walnut.read(in + ".dead-letters", 0)) {
            assertThat(DeadLetter.of(letters.iterator().next()).error()).contains("time limit");
        }
    }

    @Test
    void onlyAHundredStuckHandlersAreReplaced() throws Exception {
        input(170);
        var answer = new CompletableFuture<List<LogAppend>>();
        try (QueueConsumer consumer =
                impatient(_ -> answer.join()).concurrency(60).start()) {
            await(() -> queue().describe().deadLetters() >= 160);
            assertThat(consumer.stuckHandlers()).isEqualTo(160);
            assertThat(queue().describe().locked()).isZero();
            answer.complete(List.of());
            await(() -> queue().describe().depth() == 0);
        }
    }

    @Test
    void aJobKeepsItsLockWhileItsHandlerCleansUp() throws Exception {
        input(1);
        queue().create(QueueSettings.DEFAULTS.withMaxAttempts(2).withLock(Duration.ofSeconds(2)));
        var cleanup = new CompletableFuture<List<LogAppend>>();
        try (var _ = impatient(_ -> cleanup.join()).cleanupTime(PATIENCE).start()) {
            List<Job> stolen = queue().take(1, Duration.ofSeconds(3));
            cleanup.complete(List.of());
            assertThat(stolen).isEmpty();
        }
    }

    private QueueConsumer.Builder impatient(QueueConsumer.Handler handler) {
        return queue().consumer(handler).timeLimit(Duration.ofMillis(200)).cleanupTime(Duration.ofMillis(200));
    }

    private static Thread beginClose(QueueConsumer consumer) throws Exception {
        Thread closing = Thread.ofPlatform().start(consumer::close);
        await(() -> Set.of(Thread.State.WAITING, Thread.State.TIMED_WAITING, Thread.State.TERMINATED)
                .contains(closing.getState()));
        return closing;
    }

    private void assertStillHasItsAttempt() {
        assertThat(queue().take(1, Duration.ZERO)).extracting(Job::attempt).containsExactly(1);
    }

    private JobQueue queue() {
        return walnut.queue(in, in);
    }

    private void input(int jobs) {
        walnut.append(in, Collections.nCopies(jobs, record("job")).toArray(Record[]::new));
    }

    private List<LogAppend> copy(Job job) {
        runs.incrementAndGet();
        return List.of(LogAppend.to(out, Record.of(job.value())));
    }

    private List<LogAppend> block(Job job) throws InterruptedException {
        runs.incrementAndGet();
        new CountDownLatch(1).await();
        return List.of();
    }
}
