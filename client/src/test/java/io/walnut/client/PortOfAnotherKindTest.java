package io.walnut.client;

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
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The only endpoint is not a node's port for clients: every call says so at once, and not at its deadline. */
@Timeout(60)
class PortOfAnotherKindTest {
    private static final Duration DEADLINE = Duration.ofMinutes(5);
    private static final String HTTP = "HTTP/1.1 400 Bad Request\r\n\r\n";
    private static final String SSH = "SSH-2.0-OpenSSH_9.6\r\n";
    private static final String SILENCE = "";
    private static final String NO_CLIENT_PORT = " is not a client port (7420 by default)";
    private static final String SILENT_PORT = " accepts connections but sends nothing: it is not a client port (";

    @ParameterizedTest
    @ValueSource(strings = {HTTP, SSH})
    void aPortThatSpeaksSomethingElse(String greeting) throws Exception {
        try (ServerSocket port = serve(greeting)) {
            assertRefusedByEveryCall(port.getLocalPort(), allCalls(), NO_CLIENT_PORT);
        }
    }

    /** The check takes some seconds, so all calls are made at the same time. */
    @Test
    void aPortThatSaysNothing() throws Exception {
        try (ServerSocket port = serve(SILENCE)) {
            List<CompletableFuture<Void>> calls = allCalls().stream()
                    .map(call -> CompletableFuture.runAsync(
                            () -> assertRefusedByEveryCall(port.getLocalPort(), List.of(call), SILENT_PORT),
                            task -> new Thread(task).start()))
                    .toList();
            assertThatANodeMayHang("127.0.0.1:" + port.getLocalPort());
            calls.forEach(CompletableFuture::join);
        }
    }

    /** As a call that pauses between two attempts while the port is found to be silent. */
    @Test
    void aCallAfterTheCheckOfASilentPortLearnsItsResult() throws Exception {
        try (ServerSocket port = serve(SILENCE);
                Walnut walnut = Walnut.builder()
                        .endpoints("127.0.0.1:" + port.getLocalPort())
                        .deadline(Duration.ofSeconds(3))
                        .build()) {
            assertThatThrownBy(walnut::status).isInstanceOf(WalnutException.Unavailable.class);
            Thread.sleep(3_500);
            assertThatThrownBy(walnut::status)
                    .isInstanceOf(WalnutException.InvalidRequest.class)
                    .hasMessageContaining(SILENT_PORT);
        }
    }

    /** A client that has heard from a node takes another one that is silent for one that hangs. */
    private static void assertThatANodeMayHang(String silent) throws IOException {
        Server node = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .build()
                .start();
        try (Walnut walnut = Walnut.connect("127.0.0.1:" + node.getPort())) {
            assertThatThrownBy(walnut::status).isInstanceOf(WalnutException.InvalidRequest.class);
            assertThatThrownBy(() -> walnut.status(silent))
                    .isInstanceOf(WalnutException.Unavailable.class)
                    .hasMessageStartingWith(silent + SILENT_PORT);
        } finally {
            node.shutdownNow();
        }
    }

    /** As a node's port for its peers does. */
    @Test
    void aPortOfAnotherGrpcService() throws Exception {
        Server peers = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .build()
                .start();
        try {
            assertRefusedByEveryCall(peers.getPort(), allCalls(), NO_CLIENT_PORT);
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

    private static void assertRefusedByEveryCall(int port, List<Call> calls, String message) {
        String endpoint = "127.0.0.1:" + port;
        try (Walnut walnut =
                Walnut.builder().endpoints(endpoint).deadline(DEADLINE).build()) {
            for (Call call : calls) {
                ThrowingCallable it = () -> call.on(walnut, endpoint);
                assertThatThrownBy(it)
                        .hasMessageStartingWith(endpoint + message)
                        .isInstanceOfSatisfying(WalnutException.InvalidRequest.class, failure -> {
                            assertThat(failure.retryable()).isFalse();
                            assertThat(failure.mayHaveBeenApplied()).isFalse();
                        });
            }
        }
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
