package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import io.walnut.client.FakeCluster.Fault;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What was refused up to the deadline has not been applied: no attempt is begun so late that its answer could be missed. */
class LastAttemptTest {
    private static final Duration DEADLINE = Duration.ofSeconds(5);
    /** No attempt may begin with less time left than this. */
    private static final Duration LAST_ATTEMPT = Duration.ofMillis(500);

    private static final int CALLS = 30;

    private final FakeCluster cluster = new FakeCluster(1);
    private final SimulatedClock clock = cluster.clock;

    @AfterEach
    void close() {
        cluster.close();
    }

    /** The pauses are random, so the call is repeated. */
    @Test
    void aChangeThatIsRefusedUpToTheDeadlineIsNotBegunAgainTooLate() {
        cluster.leader("");
        Queue<Duration> left = new ConcurrentLinkedQueue<>();
        try (Walnut client = cluster.simulatedClient()
                .deadline(DEADLINE)
                .interceptor(recordTimeLeft(left))
                .build()) {
            for (int i = 0; i < CALLS; i++) {
                Duration from = clock.elapsed();
                assertThatThrownBy(() -> client.createLog("log"))
                        .isInstanceOfSatisfying(
                                WalnutException.class,
                                failure ->
                                        assertThat(failure.mayHaveBeenApplied()).isFalse());
                assertThat(clock.elapsed().minus(from)).isBetween(DEADLINE.minusSeconds(1), DEADLINE);
            }
        }
        assertThat(left).hasSizeGreaterThan(CALLS).allMatch(time -> time.compareTo(LAST_ATTEMPT) >= 0);
    }

    @Test
    void anAppendThatIsRefusedUpToTheDeadlineIsNotSentAgainTooLate() {
        try (Walnut client = cluster.simulatedClient().deadline(DEADLINE).build()) {
            for (int i = 0; i < CALLS; i++) {
                client.createLog("log" + i);
            }
            Deadline end = Deadline.in(DEADLINE, clock);
            cluster.fault(request -> end.remainingNanos() < LAST_ATTEMPT.toNanos() ? Fault.SILENT : Fault.OVERLOADED);
            List<CompletableFuture<Appended>> appends = new ArrayList<>();
            for (int i = 0; i < CALLS; i++) {
                appends.add(client.appendAsync("log" + i, Record.of(new byte[1])));
            }
            appends.forEach(append ->
                    assertThatThrownBy(() -> clock.get(append)).hasCauseInstanceOf(WalnutException.Overloaded.class));
        }
    }

    private ClientInterceptor recordTimeLeft(Queue<Duration> left) {
        return new ClientInterceptor() {
            @Override
            public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                if (method == (Object) LogServiceGrpc.getCreateLogMethod()) {
                    left.add(clock.timeLeft(options));
                }
                return next.newCall(method, options);
            }
        };
    }
}
