package io.walnut.node.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicIdException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Topics and their settings through Kafka's AdminClient, and through single requests to a follower. */
class TopicAdminTest {
    private static KafkaCluster cluster;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 3, Map.of("kafka.auto-create", "true", "kafka.partitions", "4"));
        admin = cluster.admin(Map.of());
    }

    @AfterAll
    static void stop() {
        admin.close();
        cluster.close();
    }

    @Test
    void topicIsCreatedGrownAndDeleted() throws Exception {
        Uuid id = create("life", 3, Map.of()).get();
        TopicDescription topic = describe("life").get();
        assertThat(topic.topicId()).isEqualTo(id);
        assertThat(topic.partitions()).hasSize(3).allSatisfy(partition -> {
            assertThat(partition.leader().port()).isEqualTo(cluster.port(cluster.leader(), "kafka"));
            assertThat(partition.replicas()).hasSize(3);
        });
        assertFails(create("life", 3, Map.of()), TopicExistsException.class);

        grow("life", 11).get();
        assertFails(grow("life", 11), InvalidPartitionsException.class);
        var byId = TopicCollection.ofTopicIds(List.of(id));
        assertThat(Objects.requireNonNull(
                                admin.describeTopics(byId).allTopicIds().get().get(id))
                        .partitions())
                .hasSize(11);

        admin.deleteTopics(byId).all().get();
        assertFails(describe("life"), UnknownTopicOrPartitionException.class);
        assertFails(admin.deleteTopics(List.of("life")).all(), UnknownTopicOrPartitionException.class);
        assertThat(admin.listTopics().names().get()).noneMatch(name -> name.startsWith("life"));
        assertThat(create("life", 1, Map.of()).get()).isNotEqualTo(id);
        assertFails(admin.deleteTopics(byId).all(), UnknownTopicIdException.class);
    }

    @Test
    void followerCreatesAMissingTopicOnlyIfTheClientAllowsIt() throws Exception {
        try (RawConnection follower = follower()) {
            assertThat(metadata(follower, "auto", false).error()).isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION);
            assertThat(metadata(follower, "auto", true).partitionMetadata()).hasSize(4);
            for (String invalid : List.of("a/b", "a b", "_kafka", "_kafka/groups", "x".repeat(250))) {
                assertThat(metadata(follower, invalid, true).error())
                        .as(invalid)
                        .isEqualTo(Errors.INVALID_TOPIC_EXCEPTION);
            }
        }
    }

    private static KafkaFuture<Uuid> create(String name, int partitions, Map<String, String> configs) {
        return admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(configs)))
                .topicId(name);
    }

    private static KafkaFuture<Void> grow(String name, int partitions) {
        return admin.createPartitions(Map.of(name, NewPartitions.increaseTo(partitions)))
                .all();
    }

    private static KafkaFuture<TopicDescription> describe(String name) {
        return admin.describeTopics(List.of(name))
                .topicNameValues()
                .values()
                .iterator()
                .next();
    }

    private static RawConnection follower() throws IOException {
        return new RawConnection(cluster.port(cluster.leader() % 3 + 1, "kafka"));
    }

    /** Asks again while the node cannot tell, as a client does. */
    static MetadataResponse.TopicMetadata metadata(RawConnection node, String topic, boolean create)
            throws IOException {
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (true) {
            var answer = node.call(
                            new MetadataRequest.Builder(List.of(topic), create).build((short) 12),
                            MetadataResponse.class)
                    .topicMetadata()
                    .iterator()
                    .next();
            if (answer.error() != Errors.LEADER_NOT_AVAILABLE || System.nanoTime() - deadlineNanos > 0) {
                return answer;
            }
        }
    }

    static void assertFails(KafkaFuture<?> result, Class<? extends ApiException> error) {
        assertThatThrownBy(result::get).cause().isInstanceOf(error);
    }
}
