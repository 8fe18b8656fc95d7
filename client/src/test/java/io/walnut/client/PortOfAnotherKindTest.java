package io.walnut.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The only endpoint is not a node's port for clients: every call says so at once, and not at its deadline. */
class PortOfAnotherKindTest {
    private static final Duration DEADLINE = Duration.ofMinutes(5);
    private static final Duration UNTIL_CHECK = Duration.ofSeconds(1);
    private static final Duration CHECK = Duration.ofSeconds(4);
    private static final String CHECK_THREAD = "walnut-client-port-check";
    private static final String HTTP = "HTTP/1.1 400 Bad Request\r\n\r\n";
    private static final String SSH = "SSH-2.0-OpenSSH_9.6\r\n";
    private static final String SILENCE = "";
    private static final String NO_CLIENT_PORT = " is not a client port (7420 by default)";
    private static final String SILENT_PORT = " accepts connections but sends nothing: it is not a client port (";

    @ParameterizedTest
    @ValueSource(strings = {HTTP, SSH})
    void aPortThatSpeaksSomethingElse(String greeting) throws Exception {
        try (ServerSocket port = serve(greeting)) {
            assertRefusedByEveryCall(port.getLocalPort());
        }
    }

    @Test
    void aPortThatSaysNothing() throws Exception {
        try (ServerSocket port = serve(SILENCE)) {
            String endpoint = "127.0.0.1:" + port.getLocalPort();
            for (Call call : allCalls()) {
                SimulatedClock clock = new SimulatedClock();
                clock.pause();
                try (Walnut walnut = connect(clock, endpoint, DEADLINE)) {
                    Future<?> refused = inBackground(() -> assertRefused(walnut, endpoint, call, SILENT_PORT));
                    awaitCalls(clock, 1);
                    finishCheck(clock, beginCheck(clock, UNTIL_CHECK));
                    clock.resume();
                    refused.get();
                }
            }
        }
    }

    /** As a call that pauses between two attempts while the port is found to be silent. */
    @Test
    void aCallAfterTheCheckOfASilentPortLearnsItsResult() throws Exception {
        Duration deadline = Duration.ofSeconds(3);
        SimulatedClock clock = new SimulatedClock();
        clock.pause();
        try (ServerSocket port = serve(SILENCE);
                Walnut walnut = connect(clock, "127.0.0.1:" + port.getLocalPort(), deadline)) {
            Future<?> first = inBackground(walnut::status);
            awaitCalls(clock, 1);
            Thread check = beginCheck(clock, deadline);
            assertThatThrownBy(first::get).hasCauseInstanceOf(WalnutException.Unavailable.class);
            finishCheck(clock, check);
            clock.jump(Duration.ofMillis(1_500));

            assertThatThrownBy(walnut::status)
                    .isInstanceOf(WalnutException.InvalidRequest.class)
                    .hasMessageContaining(SILENT_PORT);
        }
    }

    @Test
    void aClientThatHasHeardFromANodeTakesASilentPortForANodeThatHangs() throws Exception {
        Server node = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .build()
                .start();
        SimulatedClock clock = new SimulatedClock();
        clock.pause();
        try (ServerSocket port = serve(SILENCE);
                Walnut walnut = connect(clock, "127.0.0.1:" + node.getPort(), DEADLINE)) {
            String silent = "127.0.0.1:" + port.getLocalPort();
            assertThatThrownBy(walnut::status).isInstanceOf(WalnutException.InvalidRequest.class);
            // Another thread notes the connection, and may first schedule a check of the node's port.
            await(walnut.cluster.transport()::hasConnected);
            clock.jump(UNTIL_CHECK);
            assertThat(clock.hasDelayedTask()).isFalse();

            Future<?> status = inBackground(() -> walnut.status(silent));
            awaitCalls(clock, 2);
            finishCheck(clock, beginCheck(clock, UNTIL_CHECK));

            assertThatThrownBy(status::get)
                    .cause()
                    .isInstanceOf(WalnutException.Unavailable.class)
                    .hasMessageStartingWith(silent + SILENT_PORT);
        } finally {
            node.shutdownNow();
        }
    }

    private static Walnut connect(SimulatedClock clock, String endpoint, Duration deadline) {
        return clock.awaitingAnswers(Walnut.builder())
                .endpoints(endpoint)
                .deadline(deadline)
                .build();
    }

    private static Future<?> inBackground(Runnable call) {
        return CompletableFuture.runAsync(call, task -> new Thread(task).start());
    }

    /** Waits for this many calls in addition to the one with which a new client asks for the members. */
    private static void awaitCalls(SimulatedClock clock, int calls) throws Exception {
        await(() -> clock.sentCalls() > calls);
    }

    /**
     * Lets time pass after the client has scheduled the check of a port, and returns the thread that then listens to it. No other
     * delayed task may be pending.
     */
    private static Thread beginCheck(SimulatedClock clock, Duration time) throws Exception {
        await(clock::hasDelayedTask);
        clock.jump(time);
        await(() -> clock.waitingThread(CHECK_THREAD).isPresent());
        return clock.waitingThread(CHECK_THREAD).orElseThrow();
    }

    private static void finishCheck(SimulatedClock clock, Thread check) throws InterruptedException {
        clock.jump(CHECK);
        check.join();
    }

    /** As a node's port for its peers does. */
    @Test
    void aPortOfAnotherGrpcService() throws Exception {
        Server peers = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .build()
                .start();
        try {
            assertRefusedByEveryCall(peers.getPort());
        } finally {
            peers.shutdownNow();
        }
    }

    private interface Call {
        void on(Walnut walnut, String endpoint);
    }

    private static List<Call> allCalls() {
        Record record = Record.of(new byte[1]);
        return List.of(
                (walnut, endpoint) -> walnut.append("log", record),
                (walnut, endpoint) -> walnut.status(endpoint),
                (walnut, endpoint) -> walnut.tail("log", 0).next(),
                (walnut, endpoint) -> {
                    try (Appender appender = walnut.appender("log")) {
                        appender.add(new byte[1]);
                    }
                },
                (walnut, endpoint) -> walnut.read("log", 0).next(),
                (walnut, endpoint) ->
                        walnut.read("log", ReadOptions.from(0).at(endpoint)).next(),
                (walnut, endpoint) -> walnut.createLog("log"),
                (walnut, endpoint) -> walnut.createLogIfAbsent("log"),
                (walnut, endpoint) -> walnut.describe("log"),
                (walnut, endpoint) -> walnut.describe("log", endpoint),
                (walnut, endpoint) -> walnut.list(),
                (walnut, endpoint) -> walnut.seal("log"),
                (walnut, endpoint) -> walnut.trim("log", 1),
                (walnut, endpoint) -> walnut.delete("log"),
                (walnut, endpoint) -> walnut.status());
    }

    private static void assertRefusedByEveryCall(int port) {
        String endpoint = "127.0.0.1:" + port;
        try (Walnut walnut = connect(new SimulatedClock(), endpoint, DEADLINE)) {
            allCalls().forEach(call -> assertRefused(walnut, endpoint, call, NO_CLIENT_PORT));
        }
    }

    private static void assertRefused(Walnut walnut, String endpoint, Call call, String message) {
        Duration from = Duration.ofNanos(walnut.cluster.clock().nanoTime());
        assertThatThrownBy(() -> call.on(walnut, endpoint))
                .hasMessageStartingWith(endpoint + message)
                .isInstanceOfSatisfying(WalnutException.InvalidRequest.class, failure -> {
                    assertThat(failure.retryable()).isFalse();
                    assertThat(failure.mayHaveBeenApplied()).isFalse();
                });
        assertThat(Duration.ofNanos(walnut.cluster.clock().nanoTime()).minus(from))
                .as("simulated time until the failure")
                .isLessThan(Duration.ofSeconds(6));
    }

    /** With another endpoint beside it the call goes on there. */
    @Test
    void isPassedOverWhereThereIsAnotherEndpoint() throws Exception {
        try (ServerSocket port = serve(HTTP);
                FakeCluster cluster = new FakeCluster(1);
                Walnut walnut = Walnut.builder()
                        .endpoints("127.0.0.1:" + port.getLocalPort() + ",n1:7420")
                        .channels(endpoint ->
                                endpoint.startsWith("n") ? cluster.channel(endpoint) : Dialer.PLAINTEXT.open(endpoint))
                        .build()) {
            walnut.createLog("log");
            assertThat(walnut.append("log", Record.of(new byte[1])).firstOffset())
                    .isZero();
        }
    }

    /** Greets each connection and then keeps it until the other end hangs up. */
    private static ServerSocket serve(String greeting) throws IOException {
        ServerSocket port = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread server = new Thread(() -> {
            while (!port.isClosed()) {
                try {
                    Socket connection = port.accept();
                    Thread each = new Thread(() -> greet(connection, greeting));
                    each.setDaemon(true);
                    each.start();
                } catch (IOException e) {
                    if (!port.isClosed()) {
                        throw new UncheckedIOException(e);
                    }
                }
            }
        });
        server.setDaemon(true);
        server.start();
        return port;
    }

    private static void greet(Socket connection, String greeting) {
        try (connection) {
            connection.getOutputStream().write(greeting.getBytes(ISO_8859_1));
            connection.getInputStream().transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            // The client has hung up.
        }
    }
}
