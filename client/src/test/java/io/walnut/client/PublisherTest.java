package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.ref.WeakReference;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Flow;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.tck.TestEnvironment;
import org.reactivestreams.tck.flow.FlowPublisherVerification;

@Tag("full")
class PublisherTest {
    private static final int RECORDS = 1_000;

    private final FakeCluster cluster = new FakeCluster(1);
    private final Walnut client = cluster.client().deadline(Duration.ofHours(1)).build();

    @BeforeEach
    void fill() {
        client.createLog("log");
        client.append(
                "log", Collections.nCopies(RECORDS, Record.of(new byte[1])).toArray(Record[]::new));
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    @TestFactory
    Stream<DynamicTest> aReadPassesTheReactiveStreamsTck() {
        return rules(false);
    }

    @TestFactory
    Stream<DynamicTest> aTailPassesTheReactiveStreamsTck() {
        client.seal("log");
        return rules(true);
    }

    /** The TCK is written for TestNG. Run like this, a rule that it skips fails, even an optional one. */
    private Stream<DynamicTest> rules(boolean tail) {
        List<Method> rules = Stream.of(FlowPublisherVerification.class.getMethods())
                .filter(method -> method.getName().matches("(required|optional|stochastic)_.*"))
                .sorted(Comparator.comparing(Method::getName))
                .toList();
        assertThat(rules).hasSize(31);
        return rules.stream()
                .map(rule -> DynamicTest.dynamicTest(
                        rule.getName(),
                        () -> rule.invoke(verification(tail, rule.getName().contains("spec313")))));
    }

    /** @param cancelWaits for rule 3.13, which would otherwise have to sleep before it checks that the subscriber is garbage */
    private FlowPublisherVerification<Long> verification(boolean tail, boolean cancelWaits) {
        return new FlowPublisherVerification<>(new Environment(), 0) {
            @Override
            public Flow.Publisher<Long> createFlowPublisher(long elements) {
                // The one rule that asks for more records cancels after a few.
                return publisher("log", ReadOptions.from(Math.max(0, RECORDS - elements)));
            }

            @Override
            public Flow.Publisher<Long> createFailedFlowPublisher() {
                return publisher("missing", ReadOptions.from(0));
            }

            private Flow.Publisher<Long> publisher(String log, ReadOptions options) {
                var records = tail ? client.tailPublisher(log, options) : client.readPublisher(log, options);
                return subscriber ->
                        records.subscribe(subscriber == null ? null : new Offsets(subscriber, cancelWaits));
            }
        };
    }

    @Test
    void aTailPublishesNewRecordsUntilTheClientIsClosed() throws Exception {
        var subscriber = new Environment()
                .newManualSubscriber(FlowAdapters.toPublisher(client.tailPublisher("log", ReadOptions.from(RECORDS))));
        subscriber.request(1);
        subscriber.expectNone();
        client.append("log", Record.of(new byte[1]), Record.of(new byte[1]));
        assertThat(subscriber.nextElement().offset()).isEqualTo(RECORDS);
        client.close();
        assertThat(subscriber.expectError(IllegalStateException.class)).hasMessageContaining("client is closed");
    }

    /**
     * Whatever its timeout, the TCK looks for an expected error only once, after sleeping for the poll interval. It asks for that
     * interval just before, so this environment waits there for the error, and the TCK need not sleep.
     */
    private static final class Environment extends TestEnvironment {
        private final Semaphore errors = new Semaphore(0);

        Environment() {
            super(Duration.ofMinutes(2).toMillis(), 30);
        }

        @Override
        public void flop(Throwable error, String message) {
            super.flop(error, message);
            errors.release();
        }

        @Override
        public long defaultPollTimeoutMillis() {
            try {
                assertThat(errors.tryAcquire(defaultTimeoutMillis(), TimeUnit.MILLISECONDS))
                        .as("an error was signalled")
                        .isTrue();
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
            return 0;
        }
    }

    /** A subscription whose {@code cancel} returns only when the thread that serves it has ended. */
    private record AwaitingCancel(Flow.Subscription next, WeakReference<Thread> server) implements Flow.Subscription {
        @Override
        public void request(long records) {
            next.request(records);
        }

        @Override
        public void cancel() {
            next.cancel();
            Thread thread = server.get();
            try {
                if (thread != null) {
                    thread.join();
                }
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }
    }

    /** Passes every signal on, with offsets in place of records, which the TCK could not compare. */
    private record Offsets(Flow.Subscriber<? super Long> next, boolean cancelWaits)
            implements Flow.Subscriber<StoredRecord> {
        @Override
        public void onSubscribe(Flow.Subscription subscription) {
            next.onSubscribe(
                    cancelWaits
                            ? new AwaitingCancel(subscription, new WeakReference<>(Thread.currentThread()))
                            : subscription);
        }

        @Override
        public void onNext(StoredRecord record) {
            next.onNext(record.offset());
        }

        @Override
        public void onError(Throwable failure) {
            next.onError(failure);
        }

        @Override
        public void onComplete() {
            next.onComplete();
        }
    }
}
