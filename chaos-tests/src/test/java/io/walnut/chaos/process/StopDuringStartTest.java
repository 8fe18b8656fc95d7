package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.net.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@Tag("process")
@ExtendWith(QuickStart.class)
class StopDuringStartTest {
    private static final Duration LIMIT = Duration.ofSeconds(90);

    @Test
    void aNodeThatServesClientsButHasNotOpenedAllPortsStopsInOrder(@TempDir Path directory) throws Exception {
        List<Integer> ports = FreePorts.onLoopback(4);
        Path config = Files.writeString(directory.resolve("walnut.yaml"), """
                node: {id: n1, data-dir: %1$s, bind-host: 127.0.0.1}
                client: {port: %2$d}
                peer: {port: %3$d}
                http: {port: %4$d}
                kafka: {port: %5$d}
                cluster: {id: test, peers: "n1=127.0.0.1:%3$d:%2$d"}
                """.formatted(
                        directory.resolve("data"), ports.get(0), ports.get(1), ports.get(2), ports.get(3)));
        Program server = Program.start(List.of("server", "--config", config.toString()));
        try {
            long begin = System.nanoTime();
            while (!server.errSoFar().contains("the new cluster starts")) {
                assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(LIMIT);
                Thread.sleep(10);
            }
        } finally {
            server.signal("TERM");
        }

        Program.Ended ended = server.await(LIMIT).expect(0);

        assertThat(ended.out() + ended.err()).contains("node=n1: stopped");
    }
}
