package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupRequests.createTopic;
import static io.walnut.node.kafka.group.GroupRequests.get;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ClusterMembers;
import io.walnut.client.OffsetSelector;
import io.walnut.client.Record;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawRequests;
import io.walnut.node.kafka.group.ShareMember.Acquired;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.requests.FetchRequest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The attempts of a share group's records, and the protection of its queues. Each test has a topic and a group of one name. */
@Tag("full")
class ShareGroupsTest {
    private static final int LAST_ATTEMPT = 5;

    private static KafkaCluster cluster;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 3, Map.of());
        admin = cluster.admin(Map.of());
    }

    @AfterAll
    static void stop() {
        admin.close();
        cluster.close();
    }

    @Test
    void lastAttemptComesWithoutTheRecordsOfOtherPartitions() throws Exception {
        createTopic(admin, "alone", 4);
        try (var member = member("alone", 4)) {
            assertThat(member.fetch(0)).isEmpty();
            for (int partition = 0; partition < 4; partition++) {
                append("alone/" + partition);
            }

            List<Acquired> all = new ArrayList<>();
            await("each record has had all its attempts", () -> {
                List<Acquired> fetched = member.fetch(1_000);
                if (fetched.stream().anyMatch(record -> record.attempt() == LAST_ATTEMPT)) {
                    assertThat(fetched).hasSize(1);
                    append("alone/"
                            + fetched.getFirst()
                                    .partition()); // this makes a job on its last attempt meet jobs on their first
                }
                fetched.stream().filter(record -> record.offset() == 0).forEach(all::add);
                return all.size() >= 4 * LAST_ATTEMPT;
            });
            assertThat(all).doesNotHaveDuplicates().hasSize(4 * LAST_ATTEMPT);
        }
    }

    @Test
    void fetchWhoseConnectionHasClosedCostsNoAttempt() throws Exception {
        createTopic(admin, "gone", 1);
        try (var member = member("gone", 1)) {
            double connections;
            try (var gone = member("gone", 1)) {
                assertThat(member.fetch(0)).isEmpty();
                assertThat(gone.fetch(0)).isEmpty();
                append("gone/0");
                connections = connections();
                // The node handles the second request only after the first has noticed that the client has gone.
                gone.connection.send(new FetchRequest(
                        RawRequests.fetch("gone", 1, 1)
                                .setMinBytes(1)
                                .setMaxWaitMs(60_000)
                                .setSessionEpoch(-1),
                        (short) 12));
                gone.connection.send(gone.request(0));
            }
            await("the node has served both requests", () -> connections() < connections);

            assertThat(member.fetch(30_000)).containsExactly(new Acquired(0, 0, 1));
        }
    }

    @Test
    void lostLockDoesNotKeepTheOtherRecordsOfAClosedSession() throws Exception {
        createTopic(admin, "lost", 1);
        int leader = cluster.leader();
        try (var member = member("lost", 1)) {
            assertThat(member.fetch(0)).isEmpty();
            try (var gone = member("lost", 1)) {
                append("lost/0");
                assertThat(gone.fetch(30_000)).containsExactly(new Acquired(0, 0, 1));
                gone.keep();
                for (int next : List.of(leader % 3 + 1, leader)) { // a new term takes the lock back
                    var _ = new ClusterMembers(cluster.walnut()).transferLeader("n" + next);
                    await("the new leader", () -> cluster.leader() == next);
                }
                assertThat(member.fetch(45_000)).containsExactly(new Acquired(0, 0, 1));
                member.keep();
                append("lost/0");
                assertThat(gone.fetch(30_000)).containsExactly(new Acquired(0, 1, 1));
            }

            assertThat(member.fetch(20_000)).containsExactly(new Acquired(0, 1, 2)); // the lock lasts 30 s
        }
    }

    @Test
    void changeOfLeaderCostsNoAttempt() throws Exception {
        createTopic(admin, "moved", 1);
        int leader = cluster.leader();
        try (var member = member("moved", 1)) {
            assertThat(member.fetch(0)).isEmpty();
            append("moved/0");
            assertThat(member.fetch(30_000)).containsExactly(new Acquired(0, 0, 1));
            cluster.stop(leader);
        }
        cluster.start(leader);
        cluster.awaitReady();

        try (var member = member("moved", 1);
                var other = member("moved", 1)) {
            assertThat(member.fetch(45_000)).containsExactly(new Acquired(0, 0, 1));
            assertThat(other.fetch(0)).as("a lock of this term stays").isEmpty();
        }
    }

    @Test
    void groupWithAMemberCanBeNeitherRemovedNorMoved() throws Exception {
        createQueueWithMember("busy");

        assertThat(cluster.walnut().groups().describe("share/busy").members()).hasSize(1);
        assertThatThrownBy(() -> cluster.walnut().groups().delete("share/busy")).hasMessageContaining("live members");
        assertThatThrownBy(() -> cluster.walnut().groups().seek("share/busy", null, OffsetSelector.START))
                .hasMessageContaining("live members");

        ShareMember.heartbeat(leaderPort(), "busy", "busy", -1);
        cluster.walnut().groups().delete("share/busy");
        assertThat(cluster.walnut().cursor("busy/0", "share/busy")).isEmpty();
    }

    @Test
    void queueOfAGroupWithAMemberCannotBeRemovedThroughAnyProtocolOrNode() throws Exception {
        createQueueWithMember("kept");

        assertThatThrownBy(() -> cluster.walnut().queue("kept", "share/kept").delete())
                .hasMessageContaining("live members");
        assertThatThrownBy(() -> cluster.walnut().removeCursor("kept/1", "share/kept"))
                .hasMessageContaining("live members");
        try (var http = HttpClient.newBuilder()
                .followRedirects(HttpClient.Redirect.NORMAL)
                .build()) {
            for (int node = 1; node <= 3; node++) {
                for (String path : List.of(
                        "queues/kept?queue", "queues/kept/0?queue", "cursors/kept?cursor", "cursors/kept/1?cursor")) {
                    var uri = URI.create(
                            "http://127.0.0.1:" + cluster.port(node, "rest") + "/v1/" + path + "=share/kept");
                    var request = HttpRequest.newBuilder(uri).DELETE().build();
                    assertThat(http.send(request, BodyHandlers.ofString()).body())
                            .as("%s", uri)
                            .contains("live members");
                }
            }
        }

        ShareMember.heartbeat(leaderPort(), "kept", "kept", -1);
        assertThat(cluster.walnut().cursor("kept/1", "share/kept")).isPresent();
        get(admin.deleteShareGroups(List.of("kept")).all());
        assertThat(cluster.walnut().cursor("kept/1", "share/kept")).isEmpty();
    }

    private static void createQueueWithMember(String name) throws IOException {
        createTopic(admin, name, 2);
        ShareMember.heartbeat(leaderPort(), name, name, 0);
        try (var member = member(name, 2)) {
            assertThat(member.fetch(0)).isEmpty();
        }
    }

    private static ShareMember member(String name, int partitions) throws IOException {
        Uuid id = get(admin.describeTopics(List.of(name)).allTopicNames()).values().stream()
                .findAny()
                .orElseThrow()
                .topicId();
        return new ShareMember(leaderPort(), name, id, partitions);
    }

    private static double connections() {
        return cluster.metric(cluster.leader(), "walnut_kafka_connections_open");
    }

    private static int leaderPort() {
        return cluster.port(cluster.leader(), "kafka");
    }

    private static void append(String log) {
        cluster.walnut().append(log, Record.of(new byte[1]));
    }
}
