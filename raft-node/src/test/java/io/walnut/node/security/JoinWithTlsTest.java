package io.walnut.node.security;

import static io.walnut.node.raft.LoopbackCluster.await;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.walnut.client.ClusterMembers;
import io.walnut.client.Walnut;
import io.walnut.node.Node;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JoinWithTlsTest {
    @Test
    void aNodeIsAdmittedWhileItIsAMemberEvenByALeaderThatNoFileLists(@TempDir Path directory) throws Exception {
        try (SecureCluster cluster = new SecureCluster(directory, 3, "{}");
                Walnut walnut = cluster.client(cluster.issue("admin:root")).build()) {
            List<Node> nodes = new ArrayList<>();
            for (int n = 1; n <= 3; n++) {
                nodes.add(cluster.start(
                        n,
                        Map.of(
                                "cluster.peers",
                                address(cluster, 1),
                                "cluster.join",
                                "unlisted",
                                "peer.port",
                                "" + cluster.port(n, "peer"))));
            }
            ClusterMembers members = new ClusterMembers(walnut);
            cluster.awaitAudit(1, "is not a member");
            members.add(ClusterMembers.Node.parse(address(cluster, 2)));
            await("n2 leads alone", () -> catchThrowable(() -> members.drain("n1")) == null);

            members.addLearner(ClusterMembers.Node.parse(address(cluster, 3)));
            await("n3 is ready", () -> nodes.getLast().health().ready());

            members.remove("n1");
            await("n1 is turned away", () -> nodes.getFirst().health().reason().contains("not a member"));
            cluster.awaitAudit(2, "'n1' is not a member");
        }
    }

    private static String address(SecureCluster cluster, int n) {
        return "n" + n + "=127.0.0.1:" + cluster.port(n, "peer") + ":" + cluster.port(n, "client");
    }
}
