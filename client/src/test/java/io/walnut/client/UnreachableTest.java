package io.walnut.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What is said when no node can serve. */
class UnreachableTest {
    private static Walnut client(String endpoints) {
        return new SimulatedClock()
                .awaitingAnswers(Walnut.builder())
                .endpoints(endpoints)
                .deadline(Duration.ofSeconds(1))
                .build();
    }

    @Test
    void aRefusedConnectionIsSaidOfEachNode() throws IOException {
        try (Socket one = refusingPort();
                Socket other = refusingPort();
                Walnut walnut = client(endpoint(one) + "," + endpoint(other))) {
            String refused = endpoint(one) + " refused the connection";
            assertThatThrownBy(() -> walnut.describe("log"))
                    .isInstanceOf(WalnutException.Unavailable.class)
                    .hasMessageStartingWith("describe log: cannot reach any node within 1 s: ")
                    .hasMessageContainingAll(refused, endpoint(other) + " refused the connection")
                    .hasMessageEndingWith("A cluster needs a majority of its nodes");
            assertThatThrownBy(() -> walnut.read("log", 0).next())
                    .hasMessageContainingAll("cannot reach any node within 1 s", refused);
            assertThatThrownBy(() -> walnut.append("log", Record.of(new byte[1])))
                    .hasMessageContainingAll("cannot reach any node within 1 s", refused);
        }
    }

    @Test
    void aSingleEndpointThatRefusesLeadsToTheAdviceToNameAnother() throws IOException {
        try (Socket one = refusingPort();
                Walnut walnut = client(endpoint(one))) {
            assertThatThrownBy(() -> walnut.describe("log"))
                    .hasMessageContainingAll(endpoint(one) + " refused the connection", "name one of them, too");
        }
    }

    /** Bound, so that no other program gets the port, but not listened to. */
    private static Socket refusingPort() throws IOException {
        Socket port = new Socket();
        port.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        return port;
    }

    private static String endpoint(Socket port) {
        return "127.0.0.1:" + port.getLocalPort();
    }

    @Test
    void aNodeThatKnowsNoLeaderIsSaidToKnowNone() {
        try (FakeCluster cluster = new FakeCluster(2);
                Walnut walnut = cluster.simulatedClient()
                        .deadline(Duration.ofSeconds(1))
                        .build()) {
            cluster.leader("");
            cluster.kill("n2:7420");
            assertThatThrownBy(() -> walnut.createLog("log"))
                    .isInstanceOf(WalnutException.Unavailable.class)
                    .hasMessageContaining("create log: no leader within 1 s: n1:7420 knows no leader; n2:7420");
        }
    }

    @Test
    void aNodeThatHangsLeavesTimeForAnotherEvenIfTheDeadlineIsShort() {
        try (FakeCluster cluster = new FakeCluster(2);
                Walnut walnut = cluster.simulatedClient()
                        .deadline(Duration.ofSeconds(1))
                        .build()) {
            cluster.leader("n2:7420");
            cluster.silence("n1:7420");
            assertThat(walnut.createLog("log").name()).isEqualTo("log");
        }
    }

    @Test
    void severalNodesAreRefusedWhereOneIsExpected() {
        assertThatThrownBy(() -> ReadOptions.from(0).at("n1:7420,n2:7420"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("'n1:7420,n2:7420' names 2 nodes; expected one, as host:port");
    }

    @Test
    void aPortThatSpeaksHttpIsNoPortForClients() throws IOException {
        try (ServerSocket http = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread server = new Thread(() -> answerBadRequest(http), "http");
            server.setDaemon(true);
            server.start();
            String endpoint = "127.0.0.1:" + http.getLocalPort();
            try (Walnut walnut = client(endpoint)) {
                assertThatThrownBy(() -> walnut.describe("log"))
                        .isInstanceOf(WalnutException.InvalidRequest.class)
                        .hasMessage(endpoint + " is not a client port (7420 by default)");
                assertThatThrownBy(() -> walnut.read("log", 0).next())
                        .isInstanceOf(WalnutException.InvalidRequest.class)
                        .hasMessage(endpoint + " is not a client port (7420 by default)");
            }
        }
    }

    private static void answerBadRequest(ServerSocket http) {
        while (!http.isClosed()) {
            try (Socket connection = http.accept()) {
                connection.getOutputStream().write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(US_ASCII));
                connection.getOutputStream().flush();
                // Until the client has seen it, and hung up.
                connection.getInputStream().transferTo(OutputStream.nullOutputStream());
            } catch (SocketException e) {
                // The client has broken the connection, or the test has ended: the socket says which.
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    @Test
    @Tag("full")
    void eachKindOfCallSaysWhatItWaitsFor() throws IOException {
        List<String> said = new CopyOnWriteArrayList<>();
        try (Socket port = refusingPort();
                Walnut walnut = Walnut.builder()
                        .endpoints(endpoint(port))
                        .deadline(Duration.ofSeconds(3))
                        .onWait(said::add)
                        .build()) {
            for (Runnable call : List.<Runnable>of(
                    () -> walnut.describe("log"),
                    () -> walnut.read("log", 0).next(),
                    () -> walnut.append("log", Record.of(new byte[1])))) {
                said.clear();
                assertThatThrownBy(call::run).isInstanceOf(WalnutException.Unavailable.class);
                assertThat(said).contains("a connection: " + endpoint(port) + " refused the connection");
            }
        }
    }
}
