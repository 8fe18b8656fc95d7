package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Walnut;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A cluster of one node, in a process that ends if its small heap overflows. */
final class SmallNode {
    private final Path directory;
    private final Path output;
    private final int heapMib;
    private final List<Integer> ports = FreePorts.onLoopback(4);
    private @Nullable Process node;

    SmallNode(Path directory, int heapMib) throws Exception {
        this.directory = directory;
        this.output = directory.resolve("output");
        this.heapMib = heapMib;
        start();
    }

    Walnut.Builder client() {
        return Walnut.builder().endpoints("127.0.0.1:" + ports.get(0));
    }

    Walnut connect() {
        return client().build();
    }

    int restPort() {
        return ports.get(3);
    }

    void start() throws Exception {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx" + heapMib + "m",
                "-XX:+UseG1GC",
                "-XX:+ExitOnOutOfMemoryError",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName(),
                "server"));
        for (String setting : List.of(
                "node.id=n1",
                "node.data-dir=" + directory.resolve("data"),
                "node.bind-host=127.0.0.1",
                "cluster.id=test",
                "cluster.peers=n1=127.0.0.1:" + ports.get(1) + ":" + ports.get(0),
                "client.port=" + ports.get(0),
                "http.port=" + ports.get(2),
                "rest.port=" + restPort(),
                "wal.segment-size=16MiB",
                "snapshot.every=5s")) {
            command.addAll(List.of("--set", setting));
        }
        Process started = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        node = started;
        await("the node is ready", () -> !started.isAlive() || value("walnut_ready") == 1);
        assertAlive();
    }

    /** Opens connections to the REST port, closes them again, and returns how many the node has kept meanwhile. */
    int openIdleConnections(int count) throws IOException {
        byte[] request = "GET /v1/logs/none HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(StandardCharsets.US_ASCII);
        List<Socket> sockets = new ArrayList<>();
        try {
            while (sockets.size() < count) {
                sockets.add(new Socket(InetAddress.getLoopbackAddress(), restPort()));
                sockets.getLast().getOutputStream().write(request);
                assertThat(sockets.getLast().getInputStream().readNBytes(12))
                        .asString()
                        .isEqualTo("HTTP/1.1 404");
            }
            return (int) value("walnut_rest_connections_open");
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    void assertAlive() throws IOException {
        assertThat(node != null && node.isAlive()).as(Files.readString(output)).isTrue();
    }

    void kill() throws InterruptedException {
        if (node != null) {
            int _ = node.destroyForcibly().waitFor();
        }
    }

    /** Returns NaN if the node does not answer. */
    double value(String series) {
        try (InputStream in = URI.create("http://127.0.0.1:" + ports.get(2) + "/metrics")
                .toURL()
                .openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith(series + " "))
                    .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
                    .findFirst()
                    .orElse(Double.NaN);
        } catch (IOException e) {
            return Double.NaN;
        }
    }
}
