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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JoinWithTlsTest {
    @Test
    void aNodeIsAdmittedWhileItIsAMemberEvenByALeaderThatNoFileLists(@TempDir Path directory) throws Exception {
        try (SecureCluster cluster = new SecureCluster(directory, 3, "{}");
                Walnut walnut = cluster.client(cluster.issue("admin:root")).build()) {
            List<Node> nodes = startAll(cluster, 3);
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

    @Test
    @Tag("slow")
    void aMemberThatMissedAJoinAcceptsTheNewMemberOnceItsFileListsIt(@TempDir Path directory) throws Exception {
        try (SecureCluster cluster = new SecureCluster(directory, 3, "{}");
                Walnut walnut = cluster.client(cluster.issue("admin:root")).build()) {
            List<Node> nodes = startAll(cluster, 3);
            ClusterMembers members = new ClusterMembers(walnut);
            members.addLearner(ClusterMembers.Node.parse(address(cluster, 2)));
            await("n2 is ready", () -> nodes.get(1).health().ready());
            nodes.get(1).close();
            members.add(ClusterMembers.Node.parse(address(cluster, 3)));
            await("n3 votes", () -> members.list().stream().noneMatch(ClusterMembers.Member::isUnderWay));
            nodes.getFirst().close();

            try (Node _ = start(cluster, 2, "always", address(cluster, 1))) {
                await("the advice", () -> nodes.getLast().health().reason().contains("according to n2"));
            }
            start(cluster, 2, "always", address(cluster, 3));
            await(
                    "n2 knows n3",
                    () -> walnut.statusAsync("127.0.0.1:" + cluster.port(2, "client"))
                            .handle((status, _) ->
                                    status != null && status.members().size() == 3)
                            .join());
        }
    }

    private static List<Node> startAll(SecureCluster cluster, int count) throws Exception {
        try (Node founder = start(cluster, 1, "never", address(cluster, 1))) {
            await("a cluster", () -> founder.health().ready());
        }
        List<Node> nodes = new ArrayList<>();
        for (int n = 1; n <= count; n++) {
            nodes.add(start(cluster, n, "always", address(cluster, 1)));
        }
        return nodes;
    }

    private static Node start(SecureCluster cluster, int n, String join, String peers) throws Exception {
        return cluster.start(
                n, Map.of("cluster.peers", peers, "cluster.join", join, "peer.port", "" + cluster.port(n, "peer")));
    }

    private static String address(SecureCluster cluster, int n) {
        return "n" + n + "=127.0.0.1:" + cluster.port(n, "peer") + ":" + cluster.port(n, "client");
    }
}
