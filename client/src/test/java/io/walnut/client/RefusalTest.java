package io.walnut.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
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
import io.grpc.inprocess.InProcessChannelBuilder;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A call that ran into its deadline would fail with another type than these tests expect. */
@Tag("full")
class RefusalTest {
    private static final Record RECORD = Record.of("r".getBytes(UTF_8));
    private static final List<String> ALL = List.of("n1:7420", "n2:7420", "n3:7420");

    private final FakeCluster cluster = new FakeCluster(3);
    private final Set<String> refusing = ConcurrentHashMap.newKeySet();
    private final AtomicInteger refusals = new AtomicInteger();

    @BeforeEach
    void createLog() {
        cluster.leader("n3:7420");
        try (Walnut walnut = cluster.client().build()) {
            walnut.createLog("a");
        }
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    @ParameterizedTest
    @EnumSource(names = {"ERROR_CODE_UNAUTHENTICATED", "ERROR_CODE_PERMISSION_DENIED"})
    void followersThatRefuseDoNotFailACall(ErrorCode code) {
        refusing.addAll(ALL.subList(0, 2));
        for (Consumer<Walnut> call : calls()) {
            try (Walnut walnut = client(code)) {
                call.accept(walnut);
            }
        }
        assertThat(cluster.values("a")).hasSize(2);
    }

    @ParameterizedTest
    @EnumSource(names = {"ERROR_CODE_UNAUTHENTICATED", "ERROR_CODE_PERMISSION_DENIED"})
    void aRefusalByAllNodesThatAreUpIsFinal(ErrorCode code) {
        refusing.addAll(List.of("n1:7420", "n3:7420"));
        cluster.kill("n2:7420");
        try (Walnut walnut = client(code)) {
            for (Consumer<Walnut> call : calls()) {
                assertThatExceptionOfType(WalnutException.class)
                        .isThrownBy(() -> call.accept(walnut))
                        .withMessageEndingWith("refused\\n\\u001b")
                        .matches(e -> e.code() == code && !e.mayHaveBeenApplied());
            }
            refusing.clear();
            assertThat(walnut.append("a", RECORD).firstOffset()).isZero();
        }
    }

    @Test
    void aRefusalByTheLeaderIsFinalForEveryAppendInFlight() {
        refusing.add("n3:7420");
        try (Walnut walnut = client(ErrorCode.ERROR_CODE_PERMISSION_DENIED)) {
            for (var append : IntStream.range(0, 20)
                    .mapToObj(i -> walnut.appendAsync("a", RECORD))
                    .toList()) {
                assertThatThrownBy(append::join)
                        .cause()
                        .isInstanceOfSatisfying(
                                WalnutException.PermissionDenied.class,
                                e -> assertThat(e.mayHaveBeenApplied()).isFalse());
            }
        }
    }

    @Test
    void aRefusalDoesNotEndTheWaitForAnElection() throws Exception {
        refusing.add("n1:7420");
        cluster.leader("");
        try (Walnut walnut = client(ErrorCode.ERROR_CODE_PERMISSION_DENIED)) {
            var created = walnut.createLogAsync("b");
            await(() -> refusals.get() > 3 || created.isDone());
            cluster.leader("n2:7420");
            assertThat(created.join().name()).isEqualTo("b");
        }
    }

    @Test
    void aRefusalAfterALostAnswerLeavesTheOutcomeUnknown() {
        cluster.fault(request -> {
            refusing.addAll(ALL);
            return FakeCluster.Fault.DROP_AFTER_APPLY;
        });
        cluster.loseAnAnswer(() -> refusing.addAll(ALL));
        for (Consumer<Walnut> call :
                List.<Consumer<Walnut>>of(calls().get(0), calls().get(1), walnut -> walnut.seal("a"))) {
            refusing.clear();
            try (Walnut walnut = client(ErrorCode.ERROR_CODE_UNAUTHENTICATED)) {
                assertThatExceptionOfType(WalnutException.Unauthenticated.class)
                        .isThrownBy(() -> call.accept(walnut))
                        .matches(WalnutException::mayHaveBeenApplied);
            }
        }
    }

    private static List<Consumer<Walnut>> calls() {
        return List.of(
                walnut -> walnut.append("a", RECORD),
                walnut -> {
                    try (Appender appender = walnut.appender("a")) {
                        appender.add(RECORD);
                    }
                },
                walnut -> walnut.createLog("b"),
                walnut -> walnut.read("a", 0).next(),
                walnut -> walnut.tail("a", 0).next());
    }

    private Walnut client(ErrorCode code) {
        return cluster.client()
                .channels(endpoint -> InProcessChannelBuilder.forName(cluster.address(endpoint))
                        .disableRetry()
                        .intercept(new ClientInterceptor() {
                            @Override
                            public <Q, R> ClientCall<Q, R> interceptCall(
                                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                                return refusing.contains(endpoint)
                                        ? refused(
                                                next.newCall(
                                                        method.toBuilder()
                                                                .setFullMethodName("no/Such")
                                                                .build(),
                                                        options),
                                                code)
                                        : next.newCall(method, options);
                            }
                        })
                        .build())
                .build();
    }

    /** Turns the failure of a call, which has really been sent, into a refusal. */
    private <Q, R> ClientCall<Q, R> refused(ClientCall<Q, R> call, ErrorCode code) {
        refusals.incrementAndGet();
        return new SimpleForwardingClientCall<>(call) {
            @Override
            public void start(Listener<R> listener, Metadata headers) {
                super.start(
                        new SimpleForwardingClientCallListener<>(listener) {
                            @Override
                            public void onClose(Status status, Metadata trailers) {
                                trailers.put(
                                        ClientErrors.TRAILER,
                                        ErrorDetail.newBuilder()
                                                .setCode(code)
                                                .setMessage("refused\n\033")
                                                .build());
                                super.onClose(Status.PERMISSION_DENIED, trailers);
                            }
                        },
                        headers);
            }
        };
    }
}
