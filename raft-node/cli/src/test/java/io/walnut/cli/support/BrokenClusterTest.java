package io.walnut.cli.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The support commands are needed most when a cluster does not work. */
class BrokenClusterTest {
    @Test
    @Tag("slow") // one part waits for a leader until its deadline
    void theLastNodeOfThreeStillAnswers(@TempDir Path directory) throws Exception {
        List<Integer> ports = FreePorts.onLoopback(7);
        NodeConfig config = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        "n1",
                        "node.data-dir",
                        directory.toString(),
                        "node.bind-host",
                        "127.0.0.1",
                        "cluster.id",
                        "test",
                        "cluster.peers",
                        "n1=127.0.0.1:%d:%d,n2=127.0.0.1:%d:%d,n3=127.0.0.1:%d:%d"
                                .formatted(ports.subList(0, 6).toArray()),
                        "client.port",
                        "" + ports.get(1),
                        "http.port",
                        "" + ports.get(6),
                        "wal.segment-size",
                        "16MiB"));
        String endpoints = "--endpoints=127.0.0.1:" + ports.get(1);
        try (Node _ = Node.start(config, Throwable::printStackTrace)) {
            CommandRun levels = CommandRun.of("log-level show", endpoints);
            CommandRun bundle = CommandRun.of("support-bundle - --deadline=40s", endpoints);

            assertThat(levels.exitCode()).isEqualTo(4);
            assertThat(levels.out()).containsPattern("n1 +walnut").containsPattern("n3 .*refused");
            assertThat(bundle.exitCode()).isZero();
            assertThat(bundle.err()).contains("incomplete");
            Map<String, String> files = SupportServiceTest.unzip(bundle.bytes().toByteArray());
            assertThat(files).containsKey("node-n1/threads.txt").doesNotContainKey("node-n2/threads.txt");
            assertThat(files.get("manifest.json")).containsPattern("\"node n2\"[^}]*refused");
            assertThat(files.get("cluster/explain-why-not-leader.json")).contains("only 1 answered");
        }
        Path file = directory.resolve("none.zip");
        assertThat(CommandRun.of("support-bundle --deadline=1s", endpoints, file)
                        .exitCode())
                .isEqualTo(4);
        assertThat(file).doesNotExist();
    }
}
