package io.walnut.node.security;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.walnut.client.ClusterMembers;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.Node;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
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
    void aMemberThatMissedAJoinElectsTheNewMemberButTellsAnOutsiderNothing(@TempDir Path directory) throws Exception {
        try (SecureCluster cluster = new SecureCluster(directory, 5, "{}");
                Walnut walnut = cluster.client(cluster.issue("admin:root")).build()) {
            String initialPeers = String.join(",", address(cluster, 1), address(cluster, 2), address(cluster, 3));
            List<Node> nodes = new ArrayList<>();
            for (int n = 1; n <= 3; n++) {
                nodes.add(start(cluster, n, "never", initialPeers));
            }
            await(
                    "a cluster",
                    () -> nodes.stream().allMatch(node -> node.health().ready()));
            nodes.get(1).close();
            ClusterMembers members = new ClusterMembers(walnut);
            Node newcomer = start(cluster, 4, "always", initialPeers);
            members.replace("n3", ClusterMembers.Node.parse(address(cluster, 4)));
            await(
                    "n4 has replaced n3",
                    () -> members.list().size() == 3 && newcomer.health().ready());
            walnut.createLog("missed");
            nodes.getLast().close();
            nodes.getFirst().close();
            newcomer.close();

            Node behind = start(cluster, 2, "always", initialPeers);
            try (Node outsider = start(cluster, 5, "always", address(cluster, 2))) {
                cluster.awaitAudit(2, "'n5' is not a member");
                await("its reason", () -> outsider.health().reason().contains("not a member"));
                assertThat(walnut.status("127.0.0.1:" + cluster.port(5, "client"))
                                .members())
                        .extracting(ClusterStatus.Member::id)
                        .containsExactly("n2");
            }

            start(cluster, 4, "always", initialPeers);
            await("n2 is ready", () -> behind.health().ready());
            assertThat(walnut.append("missed", Record.of(new byte[1])).firstOffset())
                    .isZero();
        }
    }

    private static List<Node> startAll(SecureCluster cluster, int count) throws Exception {
        try (Node first = start(cluster, 1, "never", address(cluster, 1))) {
            await("a cluster", () -> first.health().ready());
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
