package io.walnut.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BootstrapRiskTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            never    | n1=a:1:2,n2=b:1:2                 | true  | true
            unlisted | n1=a:1:2,n2=b:1:2                 | true  | true
            always   | n1=a:1:2,n2=b:1:2                 | true  | false
            never    | n1=a:1:2,n2=b:1:2                 | false | false
            unlisted | n2=a:1:2,n3=b:1:2                 | true  | false
            never    | n1=a:1:2                          | true  | false
            never    | n1=localhost:1:2,n2=127.0.0.2:1:2 | true  | false
            """)
    void aRestartedMemberThatCouldBootstrapSaysSoAfterAnHour(
            String join, String peers, boolean hasData, boolean expected, @TempDir Path directory) throws Exception {
        NodeConfig config = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        "n1",
                        "node.data-dir",
                        directory.toString(),
                        "cluster.id",
                        "risk",
                        "cluster.join",
                        join,
                        "cluster.peers",
                        peers,
                        "tls.allow-plaintext",
                        "true"));
        RaftOptions options = Node.options(config, directory);
        if (hasData) {
            Files.createDirectories(options.groupDirectory());
        }
        var nanos = new AtomicLong(-5);
        var risk = new BootstrapRisk(options, nanos::get);
        Files.createDirectories(options.groupDirectory());

        nanos.addAndGet(TimeUnit.MINUTES.toNanos(59));
        assertThat(risk.exists()).isFalse();
        nanos.addAndGet(TimeUnit.MINUTES.toNanos(1));
        assertThat(risk.exists()).isEqualTo(expected);
    }
}
