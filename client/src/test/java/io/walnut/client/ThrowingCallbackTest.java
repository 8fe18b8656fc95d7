package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.core.AppenderBase;
import io.grpc.CallCredentials;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** An Error from the program's own code, such as a missing class, is reported and does not stop the client. */
class ThrowingCallbackTest {
    private static final Logger LOGGER = (Logger) LoggerFactory.getLogger("io.walnut.client");
    private static final Record RECORD = Record.of(new byte[1]);

    private final Error error = new NoClassDefFoundError("Mapper");
    private final FakeCluster cluster = new FakeCluster(1);
    private final CompletableFuture<Boolean> logged = new CompletableFuture<>();
    private final AppenderBase<ILoggingEvent> listener = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            if (event.getThrowableProxy() instanceof ThrowableProxy thrown
                    && thrown.getThrowable().equals(error)) {
                logged.complete(true);
            }
        }
    };

    @BeforeEach
    void createTheLog() {
        listener.setContext(LOGGER.getLoggerContext());
        listener.start();
        LOGGER.addAppender(listener);
        try (Walnut client = cluster.client().build()) {
            client.createLog("log");
            client.append("log", RECORD);
        }
    }

    @AfterEach
    void close() {
        LOGGER.detachAppender(listener);
        cluster.close();
    }

    @Test
    void aTracerDoesNotFailTheAppend() {
        AppendTracer broken = (log, records, gathered, outcome) -> {
            throw error;
        };
        try (Walnut client = cluster.client().tracer(broken).build()) {
            assertThat(client.append("log", RECORD).firstOffset()).isEqualTo(1);
        }
    }

    @Test
    void aListenerForAcknowledgementsDoesNotFailTheAppend() throws Exception {
        try (Walnut client = cluster.client().build();
                Appender appender = client.appender("log", AppenderOptions.defaults(), batch -> {
                    throw error;
                })) {
            appender.add(new byte[1]);
            appender.flush();
            await(logged::isDone);
        }
    }

    @Test
    void anAppendIsRetriedAfterAnInterceptorHasThrown() throws Exception {
        try (Walnut client =
                cluster.client().interceptor(throwingAt("AppendStream", 2)).build()) {
            // The second attempt is made by the timer.
            assertThat(client.appendAsync("log", RECORD)
                            .get(60, TimeUnit.SECONDS)
                            .firstOffset())
                    .isEqualTo(1);
        }
    }

    @Test
    void aSubscriberIsToldOfAnInterceptorThatHasThrown() throws Exception {
        Failures subscriber = new Failures();
        try (Walnut client = cluster.client().interceptor(throwingAt("Read", 1)).build()) {
            client.readPublisher("log", ReadOptions.from(0)).subscribe(subscriber);
            await(subscriber.failure::isDone);
        }
        assertThat(subscriber.failure.get()).isSameAs(error);
    }

    @Test
    void aSubscriberThatThrowsIsLogged() throws Exception {
        try (Walnut client = cluster.client().build()) {
            client.readPublisher("log", ReadOptions.from(0)).subscribe(new Failures() {
                @Override
                public void onNext(StoredRecord record) {
                    throw error;
                }
            });
            await(logged::isDone);
        }
    }

    @Test
    @SuppressWarnings("NullAway") // the request is not used
    void aSupplierOfTokensFailsTheAttempt() {
        CompletableFuture<Status> failure = new CompletableFuture<>();
        AccessToken token = new AccessToken(
                () -> {
                    throw error;
                },
                () -> {});
        token.applyRequestMetadata(null, Runnable::run, new CallCredentials.MetadataApplier() {
            @Override
            public void apply(Metadata headers) {}

            @Override
            public void fail(Status status) {
                failure.complete(status);
            }
        });
        assertThat(failure.getNow(Status.OK).getCause()).hasCause(error);
    }

    @Test
    void anEmbeddedNodeIsClosedEvenIfAnInterceptorThrowsDuringTheClose() {
        ClientInterceptor cannotCancel = new ClientInterceptor() {
            @Override
            public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                    @Override
                    public void cancel(@Nullable String message, @Nullable Throwable cause) {
                        throw error;
                    }
                };
            }
        };
        AtomicInteger closes = new AtomicInteger();
        Walnut client = cluster.client()
                .interceptor(cannotCancel)
                .buildOver(() -> cluster.channel("n1:7420"), closes::incrementAndGet);
        assertThat(client.tail("log", 0).next()).isNotNull();

        assertThatThrownBy(client::close).isSameAs(error);
        assertThat(closes).hasValue(1);
    }

    private ClientInterceptor throwingAt(String call, int times) {
        AtomicInteger left = new AtomicInteger(times);
        return new ClientInterceptor() {
            @Override
            public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                if (call.equals(method.getBareMethodName()) && left.getAndDecrement() > 0) {
                    throw error;
                }
                return next.newCall(method, options);
            }
        };
    }

    private static class Failures implements Flow.Subscriber<StoredRecord> {
        final CompletableFuture<Throwable> failure = new CompletableFuture<>();

        @Override
        public void onSubscribe(Flow.Subscription subscription) {
            subscription.request(1);
        }

        @Override
        public void onNext(StoredRecord record) {}

        @Override
        public void onError(Throwable cause) {
            failure.complete(cause);
        }

        @Override
        public void onComplete() {}
    }
}
