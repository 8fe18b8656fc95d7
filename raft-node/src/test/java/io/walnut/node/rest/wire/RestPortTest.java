package io.walnut.node.rest.wire;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The port with a handler that echoes the body, or that writes for ever at {@code /endless}. */
@Tag("full")
class RestPortTest {
    private static final int BODY_BYTES = 100_000;
    private static final Duration LONG = Duration.ofMinutes(5);
    private static final Duration SHORT = Duration.ofMillis(100);

    private final NodeMetrics metrics = new NodeMetrics();
    private final List<AutoCloseable> opened = new ArrayList<>();
    private final List<String> bodies = new CopyOnWriteArrayList<>();
    private int port;

    private void open(Duration timeout, Duration holdTime) throws IOException {
        port = FreePorts.onLoopback(1).getFirst();
        opened.add(RestPort.open(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                new RestPort.Limits(100, BODY_BYTES, 4 * BODY_BYTES, timeout, holdTime),
                this::answer,
                AccessControl.plaintext("n1"),
                metrics));
    }

    private void answer(RestExchange exchange) throws IOException {
        try {
            var _ = exchange.authenticate(null);
            byte[] body = exchange.readBody();
            bodies.add(new String(body, UTF_8));
            boolean endless = exchange.target().equals("/endless");
            exchange.responseMemory().reserve(endless ? 4 * BODY_BYTES : body.length);
            exchange.beginStream("text/plain");
            do {
                exchange.stream().write(endless ? new byte[BODY_BYTES] : body);
            } while (endless);
        } catch (ProblemException | AccessRefusedException e) {
            exchange.respond(ProblemException.of(e).response());
        }
    }

    @AfterEach
    void everythingIsReleased() throws Exception {
        for (AutoCloseable each : opened) {
            each.close();
        }
        await(
                "threads and memory are released",
                () -> metrics.restConnections.sum() == 0 && metrics.restHeldBytes.sum() == 0);
    }

    private Socket send(String text) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        opened.add(socket);
        socket.setSoTimeout(60_000);
        socket.getOutputStream().write(text.getBytes(UTF_8));
        return socket;
    }

    private static String rest(Socket socket) throws IOException {
        return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }

    private static String post(String header) {
        return "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + header + "\r\n\r\n";
    }

    private void assertEchoes(int bytes) throws IOException {
        String body = "x".repeat(bytes);
        assertThat(rest(send(post("Content-Length: " + bytes) + body))).contains(body);
    }

    @Test
    void pipelinedRequestsAreAnsweredInOrder() throws Exception {
        open(LONG, LONG);
        String requests = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nfirst".repeat(5)
                + "POST / HTTP/1.0\r\nContent-Length: 4\r\n\r\nlast";
        assertThat(rest(send(requests)))
                .matches("(?s)(HTTP/1.1 200.*?\r\n5\r\nfirst\r\n0\r\n\r\n){5}HTTP/1.1 200.*\r\n\r\nlast");
    }

    @Test
    void chunksOfAnySizeMakeTheSameBody() throws Exception {
        open(LONG, LONG);
        Random random = new Random(Long.getLong("walnut.seed", 1));
        for (int longest = 1; longest < 40_000; longest *= 2) {
            StringBuilder body = new StringBuilder();
            StringBuilder request = new StringBuilder(post("Transfer-Encoding: chunked"));
            while (body.length() < 30_000) {
                String chunk = Integer.toString(random.nextInt(10)).repeat(1 + random.nextInt(longest));
                body.append(chunk);
                request.append(Integer.toHexString(chunk.length()) + "\r\n" + chunk + "\r\n");
            }
            assertThat(rest(send(request + "0\r\n\r\n"))).contains(body);
        }
    }

    @Test
    void aClientThatAsksFirstSendsOnlyABodyThatFits() throws Exception {
        open(LONG, LONG);
        Socket small = send(post("Expect: 100-continue\r\nContent-Length: 5"));
        assertThat(small.getInputStream().readNBytes(12)).asString(UTF_8).isEqualTo("HTTP/1.1 100");
        small.getOutputStream().write("hello".getBytes(UTF_8));
        assertThat(rest(small)).contains("200 OK", "hello");
        Socket large = send(post("Expect: 100-continue\r\nContent-Length: 9999999999"));
        assertThat(large.getInputStream().readNBytes(12)).asString(UTF_8).isEqualTo("HTTP/1.1 413");
    }

    @Test
    void anIncompleteOrMalformedBodyNeverReachesTheHandler() throws Exception {
        open(LONG, LONG);
        String chunked = post("Transfer-Encoding: chunked");
        assertThat(rest(send(chunked + "1\r\na\r\nzz\r\n"))).startsWith("HTTP/1.1 400");
        assertThat(rest(send(chunked + "20000\r\n" + "x".repeat(0x20000) + "\r\n0\r\n\r\n")))
                .startsWith("HTTP/1.1 413");
        assertThat(rest(send("GET /a b HTTP/1.1\r\n\r\n"))).contains("400", "problem+json");
        for (String half : List.of(chunked + "1\r\na\r\n", post("Content-Length: 2") + "a")) {
            Socket socket = send(half);
            socket.shutdownOutput();
            assertThat(rest(socket)).isEmpty();
        }
        await("all requests have ended", () -> metrics.restConnections.sum() == 0);
        assertThat(bodies).isEmpty();
    }

    @Test
    void aStalledUploadLosesItsMemoryOnlyWhenAnotherNeedsIt() throws Exception {
        open(LONG, SHORT);
        Socket stalled = send(post("Content-Length: " + BODY_BYTES));
        await("the memory is taken", () -> metrics.restHeldBytes.sum() == 4 * BODY_BYTES);
        assertEchoes(100);
        assertThat(metrics.restDisconnects.getCount()).isZero();
        assertEchoes(10_000);
        assertThat(stalled.getInputStream().readNBytes(12)).asString(UTF_8).isEqualTo("HTTP/1.1 408");
    }

    @Test
    void aStalledReaderLosesItsMemoryWhenAnotherNeedsIt() throws Exception {
        open(LONG, SHORT);
        var _ = send("GET /endless HTTP/1.1\r\nHost: a\r\n\r\n");
        await("the memory is taken", () -> metrics.restHeldBytes.sum() == 4 * BODY_BYTES);
        assertEchoes(10_000);
        assertThat(metrics.restDisconnects.getCount()).isEqualTo(1);
    }

    @Test
    void anIdleConnectionIsClosed() throws Exception {
        open(Duration.ofSeconds(2), LONG);
        assertThat(rest(send("GET / HTTP/1.1\r\nHost: a\r\n\r\n"))).contains("keep-alive");
    }
}
