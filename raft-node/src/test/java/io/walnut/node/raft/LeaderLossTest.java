package io.walnut.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaderLossTest {
    @Test
    void aLeaderThatEndsIsReplacedWithoutATimeoutButAFollowerThatEndsChangesNothing(@TempDir Path directory)
            throws Exception {
        // Only n1 has a timeout that passes during this test.
        try (LoopbackCluster cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withElectionTimeout(
                        options.nodeId().equals("n1") ? Duration.ofSeconds(2) : Duration.ofHours(1)))) {
            cluster.submit("first");
            cluster.awaitEqual();
            long term = cluster.node("n1").status().term();
            cluster.stop("n2");
            cluster.submit("second");
            cluster.start("n2");
            cluster.awaitEqual();
            assertThat(cluster.node("n1").status().term()).isEqualTo(term);

            cluster.stop("n1");

            long third = cluster.submit("third").index();
            assertThat(cluster.node(cluster.awaitLeader())
                            .division()
                            .getRaftLog()
                            .get(third - 1)
                            .hasMetadataEntry())
                    .as("a mark precedes the first command of a term")
                    .isTrue();
            assertThat(cluster.state(cluster.awaitLeader()).texts()).containsExactly("first", "second", "third");
        }
    }
}
