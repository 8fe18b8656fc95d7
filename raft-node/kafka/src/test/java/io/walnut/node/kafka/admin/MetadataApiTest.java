package io.walnut.node.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class MetadataApiTest {
    @TempDir
    Path directory;

    @Test
    void nodeWithoutAMajorityNeverCallsATopicUnknown() throws Exception {
        try (var cluster = new KafkaCluster(directory, 3, Map.of("kafka.auto-create", "false"));
                var node = new RawConnection(cluster.port(1, "kafka"))) {
            cluster.walnut().createLog("known");
            assertThat(TopicAdminTest.metadata(node, "missing", true).error())
                    .isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION);
            cluster.stop(2);
            cluster.stop(3);

            MetadataResponse response = node.call(
                    new MetadataRequest.Builder(List.of("known", "missing"), true).build((short) 12),
                    MetadataResponse.class);
            assertThat(response.errors()).isEqualTo(Map.of("missing", Errors.LEADER_NOT_AVAILABLE));
            assertThat(response.topicsByError(Errors.NONE)).containsExactly("known");
        }
    }

    @Test
    void everyVersionIsAnsweredAndARequestCountsOnce() throws Exception {
        List<String> names = IntStream.range(0, 60).mapToObj(i -> "topic-" + i).toList();
        try (var cluster = new KafkaCluster(
                        directory, 1, Map.of("kafka.auto-create", "true", "quota.client-requests", "30"));
                var node = new RawConnection(cluster.port(1, "kafka"))) {
            assertThat(TopicAdminTest.metadata(node, "topic-0", true).error()).isEqualTo(Errors.NONE);
            MetadataResponse latest = null;
            for (short version = 0; version <= 12; version++) {
                var asked = new MetadataRequestData().setTopics(MetadataRequest.convertToMetadataRequestTopic(names));
                latest = node.call(new MetadataRequest(asked, version), MetadataResponse.class);
                assertThat(latest.topicMetadata()).hasSameSizeAs(names);
            }

            assertThat(Objects.requireNonNull(latest).errors()).isEmpty();
            assertThat(cluster.metric(1, "walnut_quota_delayed_total")).isZero();
        }
    }
}
