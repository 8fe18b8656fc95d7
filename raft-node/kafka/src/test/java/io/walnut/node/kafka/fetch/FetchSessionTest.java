package io.walnut.node.kafka.fetch;

import static io.walnut.node.kafka.RawRequests.valuesOf;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Record;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.kafka.RawRequests;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.FetchResponseData.PartitionData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FetchSessionTest {

    private static final int PARTITIONS = 2000;

    private static FetchResponseData fetch(RawConnection node, FetchRequestData request) throws IOException {
        return node.call(new FetchRequest(request, (short) 12), FetchResponse.class)
                .data();
    }

    private static FetchRequestData next(FetchResponseData first, int epoch) {
        return new FetchRequestData()
                .setSessionId(first.sessionId())
                .setSessionEpoch(epoch)
                .setMinBytes(1);
    }

    private static List<PartitionData> partitions(FetchResponseData response) {
        assertThat(response.errorCode()).isZero();
        return response.responses().stream()
                .flatMap(topic -> topic.partitions().stream())
                .toList();
    }

    @Test
    void aSessionAnswersOnlyForThePartitionsWithNews(@TempDir Path directory) throws Exception {
        try (var cluster = new KafkaCluster(directory, 1, Map.of());
                Admin admin = cluster.admin(Map.of());
                var node = new RawConnection(cluster.port(1, "kafka"))) {
            admin.createTopics(List.of(new NewTopic("wide", PARTITIONS, (short) 1)))
                    .all()
                    .get();
            var all = new FetchRequestData.FetchTopic().setTopic("wide");
            IntStream.range(0, PARTITIONS)
                    .forEach(index -> all.partitions()
                            .add(new FetchRequestData.FetchPartition()
                                    .setPartition(index)
                                    .setPartitionMaxBytes(1000)));
            FetchResponseData first =
                    fetch(node, new FetchRequestData().setSessionEpoch(0).setTopics(List.of(all)));
            assertThat(partitions(first)).hasSize(PARTITIONS);
            assertThat(partitions(fetch(node, next(first, 1)))).isEmpty();

            node.send(new FetchRequest(next(first, 2).setMaxWaitMs(50_000), (short) 12));
            cluster.walnut().append("wide/1234", Record.of("new".getBytes(UTF_8)));
            assertThat(valuesOf(RawRequests.fetched(node))).containsExactly("new");
            assertThat(partitions(fetch(node, next(first, 3))))
                    .as("until the consumer moves on")
                    .extracting(PartitionData::partitionIndex)
                    .containsExactly(1234);

            var moved = all.duplicate()
                    .setPartitions(List.of(all.partitions().get(1234).setFetchOffset(1)));
            assertThat(partitions(fetch(node, next(first, 4).setTopics(List.of(moved)))))
                    .isEmpty();
            assertThat(fetch(node, next(first, 4)).errorCode()).isEqualTo(Errors.INVALID_FETCH_SESSION_EPOCH.code());
            try (var other = new RawConnection(cluster.port(1, "kafka"))) {
                assertThat(fetch(other, next(first, 5)).errorCode())
                        .isEqualTo(Errors.FETCH_SESSION_ID_NOT_FOUND.code());
            }

            admin.deleteTopics(List.of("wide")).all().get();
            assertThat(partitions(fetch(node, next(first, 5).setMaxWaitMs(50_000))))
                    .isNotEmpty()
                    .allMatch(partition -> partition.errorCode() == Errors.UNKNOWN_TOPIC_OR_PARTITION.code());
        }
    }

    @Test
    void aFullResponseDoesNotStarveTheOtherPartitions(@TempDir Path directory) throws Exception {
        try (var cluster = new KafkaCluster(directory, 1, Map.of());
                var node = new RawConnection(cluster.port(1, "kafka"))) {
            var all = new FetchRequestData.FetchTopic().setTopic("t");
            for (int index = 0; index < 3; index++) {
                cluster.walnut().createLog("t/" + index);
                cluster.walnut().append("t/" + index, Record.of(("v" + index).getBytes(UTF_8)));
                all.partitions()
                        .add(new FetchRequestData.FetchPartition()
                                .setPartition(index)
                                .setPartitionMaxBytes(1000));
            }
            FetchResponseData first = fetch(
                    node,
                    new FetchRequestData().setSessionEpoch(0).setMaxBytes(1).setTopics(List.of(all)));
            List<String> values = new ArrayList<>();
            for (int epoch = 0; epoch < 3; epoch++) {
                partitions(epoch == 0 ? first : fetch(node, next(first, epoch).setMaxBytes(1)))
                        .forEach(partition -> values.addAll(valuesOf(partition)));
            }
            assertThat(values).containsExactly("v0", "v1", "v2");
        }
    }
}
