package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.walnut.client.FakeCluster.Fault;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Linger, interceptors, hints to wait, and the bounds of a client. */
class ClientOptionsTest {
    private static final Record RECORD = Record.of(new byte[10]);

    private static final AppenderOptions LINGERING = AppenderOptions.defaults().withLinger(Duration.ofMinutes(1));

    private final FakeCluster cluster = new FakeCluster(1);
    private final Walnut client = cluster.client().build();

    @BeforeEach
    void create() {
        client.createLog("log");
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    @Test
    void aLingeringBatchIsSentWhenItIsFullOrFlushed() {
        List<Long> batches = new CopyOnWriteArrayList<>();
        try (Appender appender =
                client.appender("log", LINGERING.withBatchBytes(45), batch -> batches.add(batch.count()))) {
            for (int i = 0; i < 5; i++) {
                appender.add(RECORD);
            }
            appender.flush();
            assertThat(batches).containsExactly(3L, 2L);
        }
    }

    @Test
    void eachBatchIsSentWhenItsOwnLingerIsOver() throws Exception {
        Duration linger = Duration.ofMillis(100);
        try (Walnut simulated = cluster.simulatedClient().build();
                Appender appender = simulated.appender("log", LINGERING.withLinger(linger))) {
            appender.add(RECORD);
            appender.flush();
            cluster.clock.sleep(linger.toNanos() / 2); // the alarm of the first batch is still set
            Duration from = cluster.clock.elapsed();
            cluster.clock.get(appender.addAsync(RECORD));
            assertThat(cluster.clock.elapsed().minus(from)).isEqualTo(linger);
        }
    }

    @Test
    void closingTheClientFailsLingeringRecords() {
        Appender appender = client.appender("log", LINGERING);
        CompletableFuture<Appended> lingering = appender.addAsync(RECORD);
        client.close();
        assertThat(lingering).isCompletedExceptionally();
        assertThatThrownBy(appender::close).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void aRetryWaitsAsLongAsTheNodeAsks() {
        AtomicInteger attempts = new AtomicInteger();
        cluster.refuseWith(ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_OVERLOADED)
                .setRetryAfterMs(60_000)
                .build());
        cluster.fault(request -> attempts.incrementAndGet() == 1 ? Fault.REFUSE : Fault.NONE);
        try (Walnut hasty =
                cluster.simulatedClient().deadline(Duration.ofSeconds(1)).build()) {
            assertThatExceptionOfType(WalnutException.Overloaded.class)
                    .isThrownBy(() -> hasty.append("log", RECORD))
                    .satisfies(refused -> assertThat(refused.retryAfter()).hasMinutes(1));
        }
        assertThat(attempts).hasValue(1);
    }

    @Test
    void anInterceptorSeesCallsWithTheClientId() {
        Set<String> seen = ConcurrentHashMap.newKeySet();
        ClientInterceptor recorder = new ClientInterceptor() {
            @Override
            public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                    @Override
                    public void start(Listener<R> listener, Metadata headers) {
                        seen.add(method.getBareMethodName() + " "
                                + headers.get(Metadata.Key.of("walnut-client-id", Metadata.ASCII_STRING_MARSHALLER)));
                        super.start(listener, headers);
                    }
                };
            }
        };
        try (Walnut named =
                cluster.client().clientId("shop").interceptor(recorder).build()) {
            named.append("log", RECORD);
            named.describe("log");
            named.read("log", 0).next();
        }
        assertThat(seen).contains("AppendStream shop", "DescribeLog shop", "Read shop");
        assertThatThrownBy(() -> Walnut.builder().clientId("a b")).hasMessageContainingAll("'a b'", "expected 1 to 64");
    }

    @Test
    void asynchronousCallsAreBoundedAndAllEndWithTheClient() {
        cluster.silence("n1:7420");
        CompletableFuture<?>[] calls = Stream.generate(() -> client.describeAsync("log"))
                .limit(AsyncCalls.MAX_RUNNING + AsyncCalls.MAX_WAITING)
                .toArray(CompletableFuture<?>[]::new);
        assertThat(calls).noneMatch(CompletableFuture::isDone);
        assertThatThrownBy(client.describeAsync("log")::join).hasCauseInstanceOf(WalnutException.Overloaded.class);
        client.close();
        assertThatThrownBy(CompletableFuture.allOf(calls)::get).isInstanceOf(ExecutionException.class);
    }

    @Test
    @Tag("full") // 22,000 streams take several seconds
    void aClientThatGoesRoundManyLogsKeepsFewStreamsAndOneProducer() throws Exception {
        List<String> logs = IntStream.range(0, 20_000).mapToObj(i -> "log-" + i).toList();
        synchronized (cluster) {
            logs.forEach(log -> cluster.logs.put(log, new FakeCluster.FakeLog(cluster.logs.size() + 1L)));
        }
        for (int from = 0; from < 22_000; from += 1_000) {
            var appends = logs.stream()
                    .skip(from % logs.size())
                    .limit(1_000)
                    .map(log -> client.appendAsync(log, RECORD))
                    .toList();
            long offset = from / logs.size();
            assertThat(appends).allMatch(append -> append.join().firstOffset() == offset);
            await(() -> client.pipelines.sharedCount() <= OpenPipelines.MAX_KEPT);
        }
        assertThat(cluster.logs.values()).allMatch(log -> log.producers.size() <= 1);
    }
}
