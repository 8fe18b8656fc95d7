package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.FakeCluster.Fault;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** An interrupted call must not look like an outage that is worth another attempt. */
class InterruptionTest {
    private final FakeCluster cluster = new FakeCluster(2);
    private final Walnut client = cluster.client().deadline(Duration.ofHours(1)).build();

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    private record Ended(WalnutException failure, boolean flagIsSet) {}

    static Stream<Arguments> calls() {
        Record record = Record.of(new byte[100]);
        return Stream.of(
                call("createLog", walnut -> walnut.createLog("new")),
                call("createLogIfAbsent", walnut -> walnut.createLogIfAbsent("new")),
                call("describe", walnut -> walnut.describe("log")),
                call("describe at a node", walnut -> walnut.describe("log", "n1:7420")),
                call("list", Walnut::list),
                call("seal", walnut -> walnut.seal("log")),
                call("trim", walnut -> walnut.trim("log", 0)),
                call("delete", walnut -> walnut.delete("log")),
                call("status", Walnut::status),
                call("status of a node", walnut -> walnut.status("n1:7420")),
                call("append", walnut -> walnut.append("log", record)),
                call(
                        "appendAsync",
                        walnut -> assertThat(walnut.appendAsync("log", record)).isNotNull()),
                call("read", walnut -> walnut.read("log", 0).next()),
                call("tail", walnut -> walnut.tail("log", 0).next()),
                call("poll of a tail", walnut -> walnut.tail("log", 0).poll(Duration.ofSeconds(1))));
    }

    private static Arguments call(String name, Consumer<Walnut> call) {
        return Arguments.of(name, call);
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("calls")
    void aLoopThatGoesOnAfterRetryableFailuresEndsWithItsExecutor(String name, Consumer<Walnut> call) throws Exception {
        client.createLog("log");
        stall();
        Ended ended = loopUntilShutDown(() -> call.accept(client));
        assertInterrupted(ended);
    }

    static Stream<Arguments> appenderCalls() {
        return Stream.of(
                Arguments.of("add", (Consumer<Appender>) appender -> appender.add(new byte[100_000])),
                Arguments.of("append", (Consumer<Appender>) appender ->
                        assertThat(appender.append(Record.of(new byte[1]))).isNotNull()),
                Arguments.of("flush", (Consumer<Appender>) Appender::flush),
                Arguments.of("close", (Consumer<Appender>) Appender::close));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("appenderCalls")
    void aLoopOverAnAppenderEndsWithItsExecutor(String name, Consumer<Appender> call) throws Exception {
        client.createLog("log");
        stall();
        Appender appender = client.appender("log");
        appender.add(new byte[1]);
        assertInterrupted(loopUntilShutDown(() -> call.accept(appender)));
        appender.abort();
    }

    /** Nothing gets through, and nothing is refused for good. */
    private void stall() {
        cluster.fault(request -> Fault.SILENT);
        cluster.leader("");
        for (String node : new String[] {"n1:7420", "n2:7420"}) {
            cluster.silence(node);
            cluster.cutOff(node);
        }
    }

    private static Ended loopUntilShutDown(Runnable call) throws Exception {
        return loopUntilShutDown(call, () -> true);
    }

    /** Repeats the call, and interrupts it once it waits and the condition holds. */
    private static Ended loopUntilShutDown(Runnable call, BooleanSupplier condition) throws Exception {
        CompletableFuture<Thread> running = new CompletableFuture<>();
        CompletableFuture<Ended> ended = new CompletableFuture<>();
        ExecutorService executor = Executors.newSingleThreadExecutor();
        executor.execute(() -> {
            running.complete(Thread.currentThread());
            while (true) {
                try {
                    call.run();
                } catch (WalnutException e) {
                    if (!e.retryable()) {
                        ended.complete(new Ended(e, Thread.currentThread().isInterrupted()));
                        return;
                    }
                }
            }
        });
        Thread thread = running.get();
        await(() -> condition.getAsBoolean()
                && Set.of(Thread.State.WAITING, Thread.State.TIMED_WAITING).contains(thread.getState()));
        executor.shutdownNow();
        return ended.get();
    }

    private static void assertInterrupted(Ended ended) {
        assertThat(ended.failure).isInstanceOf(WalnutException.Interrupted.class);
        assertThat(ended.flagIsSet).isTrue();
    }

    @Test
    void anAppendThatIsInterruptedBeforeItBeginsIsCertainlyNotApplied() {
        client.createLog("log");
        Thread.currentThread().interrupt();
        try {
            client.append("log", Record.of(new byte[1]));
            throw new AssertionError("appended");
        } catch (WalnutException.Interrupted e) {
            assertThat(e.mayHaveBeenApplied()).isFalse();
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(cluster.values("log")).isEmpty();
    }

    @Test
    void anAppendThatIsInterruptedWhileItIsUnderWayMayBeApplied() throws Exception {
        client.createLog("log");
        AtomicBoolean arrived = new AtomicBoolean();
        cluster.fault(request -> {
            arrived.set(true);
            return Fault.SILENT;
        });
        Ended ended = loopUntilShutDown(() -> client.append("log", Record.of(new byte[1])), arrived::get);
        assertThat(ended.failure.mayHaveBeenApplied()).isTrue();
    }

    /** The client's own threads are interrupted by its close; that is no interruption of the caller's. */
    @Test
    void anAsynchronousCallOfAClientThatIsClosedIsNotCalledInterrupted() throws Exception {
        cluster.leader("");
        Walnut other = cluster.client().build();
        CompletableFuture<LogInfo> created = other.createLogAsync("log");
        await(() -> Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().equals("walnut-client-call")
                        && thread.getState() == Thread.State.TIMED_WAITING));
        other.close();
        await(created::isDone);
        assertThat(Objects.requireNonNull(
                        created.handle((log, failure) -> failure).get()))
                .cause()
                .isInstanceOf(IllegalStateException.class);
    }

    /** Programs that were compiled before there was this type have no other branch for it. */
    @Test
    void anInterruptionIsAnUnknownOutcomeToProgramsThatDoNotKnowIt() {
        assertThat(WalnutException.OutcomeUnknown.class).isAssignableFrom(WalnutException.Interrupted.class);
        WalnutException interrupted = ClientErrors.interrupted("call", false, null);
        assertThat(Thread.interrupted()).isTrue();
        assertThat(interrupted.code()).isEqualTo(io.walnut.protocol.v1.ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN);
    }
}
