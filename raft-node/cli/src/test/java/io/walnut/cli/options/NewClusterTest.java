package io.walnut.cli.options;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.config.NodeConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NewClusterTest {
    @ParameterizedTest
    @CsvSource({"h1, h2, ''", "h1, h1, -n2", "localhost, 127.0.0.2, -n2"})
    void onlyASecondMemberOnOneMachineGetsAnotherDirectory(
            String first, String second, String suffix, @TempDir Path directory) throws Exception {
        NewCluster cluster = new NewCluster();
        cluster.peers = "n1=" + first + ":7421:7420,n2=" + second + ":7431:7430";
        cluster.writeFiles(cluster.first(directory));

        assertThat(NodeConfig.load(directory.resolve("walnut-n2.yaml"), Map.of(), Map.of())
                        .dataDir())
                .hasToString(directory + suffix);
    }

    @ParameterizedTest
    @CsvSource({"192.0.2.1, none, true", "192.0.2.1, certs, false", "127.0.0.1, none, false"})
    void theFilesStayValidWhenAnOperatorAddsKeys(String host, String tls, boolean plaintext, @TempDir Path directory)
            throws Exception {
        NewCluster cluster = new NewCluster();
        cluster.peers = "n1=" + host + ":7421:7420";
        cluster.settings.put("tls.dir", tls);
        cluster.writeFiles(cluster.first(directory));

        Path file = directory.resolve("walnut-n1.yaml");
        NodeConfig config =
                NodeConfig.load(file, Map.of(), Map.of("cluster.join", "always", "limits.connections", "50"));
        assertThat(config.security().exposed()).isEqualTo(plaintext);
        assertThat(config.kafka().port()).isZero();
        assertThat(Files.readString(file)).contains("\n# kafka.port: 7423\n");
        assertThat(Files.readString(file)).contains("config.version: \"2\"");
        assertThat(Files.readString(file).contains("tls.allow-plaintext")).isEqualTo(plaintext);
    }
}
