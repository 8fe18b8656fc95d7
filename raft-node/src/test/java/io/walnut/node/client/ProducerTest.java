package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.LogAppend;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Unknown outcomes, epochs and conditions of producers. */
@Tag("full")
class ProducerTest extends WithNode {
    private final Detour detour = new Detour();
    private Walnut hasty;
    private ManagedChannel direct;

    @BeforeAll
    void connect() {
        walnut.createLog("ready");
        walnut.append("ready", record("a"));
        hasty = Walnut.builder()
                .endpoints(endpoint)
                .deadline(Duration.ofSeconds(2))
                .interceptor(detour)
                .build();
        direct = ManagedChannelBuilder.forTarget(endpoint).usePlaintext().build();
    }

    @AfterAll
    void disconnect() {
        hasty.close();
        direct.shutdownNow();
    }

    /** Makes the calls of append and appendAll at the same time, and returns their failures. */
    private List<WalnutException> failures(String log) {
        List<CompletableFuture<?>> calls = List.of(
                hasty.appendAsync(log, record("single")),
                hasty.appendAllAsync(List.of(LogAppend.to(log, record("atomic")))));
        return calls.stream()
                .map(call -> {
                    var failure = (WalnutException)
                            Objects.requireNonNull(catchThrowableOfType(ExecutionException.class, call::get)
                                    .getCause());
                    assertThat(failure.mayHaveBeenApplied()).isTrue();
                    return failure;
                })
                .toList();
    }

    private void deliver(Object request) {
        var node = LogServiceGrpc.newBlockingStub(direct);
        var _ = request instanceof AppendRequest single
                ? node.append(single)
                : node.appendAll((AppendAllRequest) request);
    }

    private List<Object> heldAppends() {
        List<Object> held = detour.release().stream()
                .filter(request -> request instanceof AppendRequest || request instanceof AppendAllRequest)
                .distinct()
                .toList();
        assertThat(held).hasSize(2);
        return held;
    }

    @Test
    void anAppendThatIsResolvedAsNotAppliedCanNoLongerArrive() {
        walnut.createLog("late");
        detour.holdRequests();
        List<WalnutException> failures = failures("late");
        List<Object> late = heldAppends();
        assertThat(failures).noneMatch(hasty::resolve);
        late.forEach(
                request -> assertThatThrownBy(() -> deliver(request)).hasMessageContaining("may no longer append"));
        hasty.append("late", record("next"));
        assertThat(failures).noneMatch(hasty::resolve);
        assertThat(values("late")).containsExactly("next");
    }

    @Test
    void anAppendWhoseAnswerWasLostIsResolvedEvenAfterManyOthers() throws Exception {
        walnut.createLog("lost");
        detour.loseAnswers();
        List<WalnutException> failures = failures("lost");
        detour.release();
        await("both appends", () -> walnut.describe("lost").endOffset() == 2);
        for (int i = 0; i < 20; i++) { // each refusal begins an epoch
            hasty.append("lost", record("next"));
            assertThatThrownBy(() -> hasty.append("lost", AppendCondition.endsAt(0), record("never")))
                    .isInstanceOfSatisfying(
                            WalnutException.OffsetMismatch.class,
                            refused -> assertThat(hasty.resolve(refused)).isFalse());
        }
        assertThat(failures)
                .allMatch(hasty::resolve)
                .allMatch(failure -> hasty.resolveAsync(failure).join());
        assertThat(values("lost")).containsOnlyOnce("single", "atomic");
    }

    @Test
    void resolvingAnInterruptedAppendDoesNotFenceThoseBehindIt() throws Exception {
        walnut.createLog("shared");
        try (Walnut client =
                Walnut.builder().endpoints(endpoint).interceptor(detour).build()) {
            detour.holdRequests();
            var failure = new CompletableFuture<WalnutException>();
            Thread caller = Thread.ofPlatform()
                    .start(() -> failure.complete(
                            catchThrowableOfType(WalnutException.class, () -> client.append("shared", record("a")))));
            await("the wait for the answer", () -> caller.getState() == Thread.State.WAITING);
            caller.interrupt();
            CompletableFuture<Boolean> applied = client.resolveAsync(failure.get());
            CompletableFuture<Appended> behind = client.appendAsync("shared", record("b"));
            detour.release();
            assertThat(applied.get()).isTrue();
            assertThat(behind.get().firstOffset()).isOne();
            assertThat(client.append("shared", record("c")).firstOffset()).isEqualTo(2);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anAppenderLearnsHowManyOfItsRecordsWereAppended(boolean named) throws Exception {
        String log = walnut.createLog("stream-" + named).name();
        try (Walnut client =
                Walnut.builder().endpoints(endpoint).interceptor(detour).build()) {
            Appender appender = named ? client.resume(log, "importer") : client.appender(log);
            appender.append(record("acknowledged")).get();
            detour.holdRequests();
            var _ = appender.append(record("a"), record("b"));
            var _ = appender.append(record("late"));
            appender.abort();
            List<Object> held = heldAppends();
            deliver(held.getFirst());
            assertThat(appender.resolve()).isEqualTo(3);
            assertThatThrownBy(() -> deliver(held.getLast())).hasMessageContaining("may no longer append");
            try (Appender next = named ? client.resume(log, "importer") : client.appender(log)) {
                next.add(record("next"));
            }
            assertThat(appender.resolve()).isEqualTo(3);
        }
        assertThat(values(log)).containsExactly("acknowledged", "a", "b", "next");
    }

    @Test
    @Tag("slow")
    void whatALogHasForgottenIsRefusedAndNewProducersGoOn() throws Exception {
        walnut.createLog("crowded");
        detour.holdRequests();
        List<WalnutException> failures = failures("crowded");
        List<Object> applied = heldAppends();
        applied.forEach(this::deliver);
        for (int round = 0; round < 21; round++) {
            List<Appender> others =
                    Stream.generate(() -> walnut.appender("crowded")).limit(480).toList();
            others.forEach(other -> other.add(record("other")));
            others.forEach(Appender::close);
        }
        applied.forEach(retry -> assertThatThrownBy(() -> deliver(retry)).hasMessageContaining("forgotten"));
        walnut.append("crowded", record("new"));
        walnut.appendAll(List.of(LogAppend.to("crowded", record("new"))));
        hasty.append("crowded", record("forgotten, and back"));
        for (WalnutException failure : failures) {
            assertThatExceptionOfType(WalnutException.OutOfSequence.class)
                    .isThrownBy(() -> hasty.resolve(failure))
                    .matches(WalnutException::mayHaveBeenApplied);
        }
        assertThat(values("crowded")).hasSize(2 + 21 * 480 + 3).containsOnlyOnce("single", "atomic");
    }

    @Test
    void anInstanceWithAnOldEpochCannotTakeOver() {
        walnut.createLog("epochs");
        try (Appender old = resume(5)) {
            old.append(record("a")).join();
            assertThatThrownBy(() -> resume(5)).isInstanceOf(WalnutException.Fenced.class);
            try (Appender current = resume(9)) {
                assertThat(current.resumedAt()).isOne();
                assertThatExceptionOfType(WalnutException.Fenced.class)
                        .isThrownBy(() -> resume(6))
                        .satisfies(fenced -> assertThat(fenced.currentEpoch()).isEqualTo(9));
                old.add(record("never"));
                assertThatThrownBy(old::flush).isInstanceOf(WalnutException.Fenced.class);
                current.add(record("b"));
            }
        }
        assertThat(values("epochs")).containsExactly("a", "b");
    }

    private Appender resume(int epoch) {
        return walnut.resume("epochs", "importer", epoch, AppenderOptions.defaults(), appended -> {});
    }

    @Test
    void anAppenderStopsWhenItsConditionNoLongerHolds() {
        walnut.createLog("owned");
        AppenderOptions options =
                AppenderOptions.defaults().onlyIf(AppendCondition.endsAt(0).withWriterEpoch(3));
        try (Appender appender = walnut.appender("owned", options.withBatchBytes(32))) {
            for (int i = 0; i < 100; i++) {
                appender.add(record("mine"));
            }
            appender.flush();
            Appended between = walnut.append("owned", AppendCondition.writerEpoch(3), record("between"));
            assertThat(between.durability()).isEqualTo(Appended.Durability.MAJORITY_SYNCED);
            assertThat(between.token()).isPositive();
            assertThat(between).isEqualTo(new Appended(100, 101, between.timestamp(), false));
            appender.add(record("never"));
            assertThatExceptionOfType(WalnutException.OffsetMismatch.class)
                    .isThrownBy(appender::flush)
                    .satisfies(refused -> assertThat(List.of(refused.endOffset(), refused.currentEpoch()))
                            .containsExactly(101L, 3L));
        }
        walnut.fence("owned", 4);
        Appender fenced = walnut.appender("owned", options);
        fenced.add(record("never"));
        assertThatExceptionOfType(WalnutException.Fenced.class)
                .isThrownBy(fenced::close)
                .satisfies(refused -> assertThat(List.of(refused.endOffset(), refused.currentEpoch()))
                        .containsExactly(101L, 4L));
    }
}
