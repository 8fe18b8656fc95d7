package io.walnut.node.kafka.broker;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ClusterMembers;
import io.walnut.node.config.BrokerIds;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.message.DescribeClusterRequestData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.requests.DescribeClusterRequest;
import org.apache.kafka.common.requests.DescribeClusterResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The tests read advertised addresses, but do not connect to them. */
class BrokersTest {
    private final Map<String, String> settings = new HashMap<>(Map.of("kafka.rack", "zone-{n}"));

    @TempDir
    Path directory;

    @Test
    @Tag("full")
    void metadataFollowsMembersThatStopAndReturnWithOtherAddresses() throws Exception {
        try (KafkaCluster cluster = new KafkaCluster(directory, 3, settings)) {
            cluster.walnut().createLog("orders/0");
            int stopped = cluster.leader();
            int port = cluster.port(stopped % 3 + 1, "kafka");
            await("all are in sync", () -> partition(port).isrNodes().equals(List.of(1, 2, 3)));
            assertThat(metadata(port).controller())
                    .isEqualTo(new Node(stopped, "127.0.0.1", cluster.port(stopped, "kafka"), "zone-" + stopped));
            int epoch = partition(port).leaderEpoch();

            cluster.stop(stopped);
            await("the node is left out", () -> !metadata(port).brokersById().containsKey(stopped));
            await("another node leads", () -> partition(port).leaderId() == cluster.leader());
            assertThat(partition(port).leaderEpoch()).isGreaterThan(epoch);
            assertThat(partition(port).replicaNodes()).containsExactly(1, 2, 3);
            assertThat(partition(port).isrNodes()).doesNotContain(stopped);

            int external = FreePorts.onLoopback(1).getFirst();
            settings.put("kafka.address", "inside.example:1");
            settings.put("kafka.external-address", "outside.example:2");
            settings.put("kafka.external-port", "" + external);
            cluster.start(stopped);
            await("all are in sync again", () -> partition(port).isrNodes().size() == 3);
            assertThat(metadata(port).brokers()).contains(new Node(stopped, "inside.example", 1, "zone-" + stopped));
            assertThat(metadata(external).brokers())
                    .containsExactly(new Node(stopped, "outside.example", 2, "zone-" + stopped));

            cluster.stop(stopped);
            settings.putAll(Map.of("kafka.port", "0", "kafka.external-port", "0"));
            cluster.start(stopped);
            cluster.awaitReady();
            await(
                    "a node without the port is left out",
                    () -> metadata(port).brokers().size() == 2);
        }
    }

    @Test
    @Tag("full")
    void aLearnerAdvertisesTheHostWithWhichItWasAddedAndKeepsItsBrokerIdToItself() throws Exception {
        try (KafkaCluster cluster = new KafkaCluster(directory, 2, settings)) {
            cluster.walnut().createLog("orders/0");
            int port = cluster.port(1, "kafka");
            List<Integer> own = FreePorts.onLoopback(5);
            Map<String, String> keys = Map.of(
                    "node.id",
                    "rack811-1",
                    "node.data-dir",
                    directory.resolve("learner").toString(),
                    "node.bind-host",
                    "127.0.0.1",
                    "cluster.id",
                    "kafka-test",
                    "cluster.join",
                    "always",
                    "cluster.peers",
                    "n1=127.0.0.1:" + cluster.port(1, "peer") + ":" + cluster.port(1, "client"),
                    "peer.port",
                    "" + own.get(0),
                    "client.port",
                    "" + own.get(1),
                    "http.port",
                    "" + own.get(2),
                    "kafka.port",
                    "" + own.get(3));
            ClusterMembers members = new ClusterMembers(cluster.walnut());
            try (var _ = io.walnut.node.Node.start(NodeConfig.load(null, Map.of(), keys), Throwable::printStackTrace)) {
                members.addLearner(ClusterMembers.Node.parse("rack811-1=localhost:" + own.get(0) + ":" + own.get(1)));

                Node learner = new Node(BrokerIds.of("rack811-1"), "localhost", own.get(3));
                await("the learner is listed", () -> metadata(port).brokers().contains(learner));
                await(
                        "only voters are replicas",
                        () -> partition(port).replicaNodes().equals(List.of(1, 2)));
                var sameBrokerId = ClusterMembers.Node.parse("rack854-1=localhost:" + own.get(4) + ":" + own.get(1));
                assertThatThrownBy(() -> members.addLearner(sameBrokerId)).hasMessageContaining("same Kafka broker id");
            }
        }
    }

    @Test
    @Tag("full")
    void aNodeThatReachesNoOtherStillNamesThem() throws Exception {
        try (KafkaCluster cluster = new KafkaCluster(directory, 3, settings)) {
            cluster.walnut().createLog("orders/0");
            int leader = cluster.leader();
            int port = cluster.port(leader % 3 + 1, "kafka");
            await("all are in sync", () -> partition(port).isrNodes().size() == 3);

            cluster.stop((leader + 1) % 3 + 1);
            await("the node is left out", () -> metadata(port).brokers().size() == 2);
            cluster.stop(leader);
            await("it knows no leader", () -> partition(port).leaderId() == MetadataResponse.NO_LEADER_ID);

            assertThat(metadata(port).brokers()).hasSize(3);
            assertThat(metadata(port).controller()).extracting(Node::port).isEqualTo(port);
            try (RawConnection connection = new RawConnection(port)) {
                var request = new DescribeClusterRequest.Builder(new DescribeClusterRequestData()).build();
                assertThat(connection
                                .call(request, DescribeClusterResponse.class)
                                .data()
                                .controllerId())
                        .isEqualTo(metadata(port).controller().id());
            }
        }
    }

    @Test
    void anAnnouncementOfALaterVersionMayHaveMoreLines() {
        Announcement announcement = Announcement.decode("[::1]:7423\n\n\ntrue\nmore\n".getBytes(StandardCharsets.UTF_8))
                .orElseThrow();

        assertThat(announcement.ready()).isTrue();
        assertThat(announcement.asNode(1, false)).contains(new Node(1, "::1", 7423));
        assertThat(announcement.asNode(1, true)).isEmpty();
    }

    private static MetadataResponsePartition partition(int port) {
        return metadata(port).data().topics().find("orders").partitions().stream()
                .findFirst()
                .orElseGet(MetadataResponsePartition::new);
    }

    private static MetadataResponse metadata(int port) {
        try (RawConnection connection = new RawConnection(port)) {
            return connection.call(
                    new MetadataRequest.Builder(List.of("orders"), false).build((short) 12), MetadataResponse.class);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
