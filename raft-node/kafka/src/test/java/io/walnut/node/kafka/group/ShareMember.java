package io.walnut.node.kafka.group;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.kafka.RawConnection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.message.ShareGroupHeartbeatRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ShareFetchRequest;
import org.apache.kafka.common.requests.ShareFetchResponse;
import org.apache.kafka.common.requests.ShareGroupHeartbeatRequest;

/** One share session on a connection of its own. */
final class ShareMember implements AutoCloseable {
    private static final byte RELEASE = 2;

    final RawConnection connection;
    private final String group;
    private final Uuid topic;
    private final int partitions;
    private final List<Acquired> held = new ArrayList<>();
    private int epoch;

    record Acquired(int partition, long offset, int attempt) {}

    ShareMember(int port, String group, Uuid topic, int partitions) throws IOException {
        this.connection = new RawConnection(port);
        this.group = group;
        this.topic = topic;
        this.partitions = partitions;
    }

    /** Joins a group with the epoch 0, or leaves it with -1. */
    static void heartbeat(int port, String group, String topic, int epoch) {
        var request = new ShareGroupHeartbeatRequest(
                new ShareGroupHeartbeatRequestData()
                        .setGroupId(group)
                        .setMemberId("member")
                        .setMemberEpoch(epoch)
                        .setSubscribedTopicNames(List.of(topic)),
                (short) 1);
        await("the coordinator answers", () -> GroupRequests.errorOf(GroupRequests.call(port, request)) == Errors.NONE);
    }

    /** Returns the next request, which releases the records of the last fetch. */
    ShareFetchRequest request(int waitMs) {
        var wanted = new ShareFetchRequestData.FetchTopic().setTopicId(topic);
        for (int index = 0; index < partitions; index++) {
            var partition = new ShareFetchRequestData.FetchPartition().setPartitionIndex(index);
            held.stream()
                    .filter(record -> record.partition == partition.partitionIndex())
                    .forEach(record -> partition
                            .acknowledgementBatches()
                            .add(new ShareFetchRequestData.AcknowledgementBatch()
                                    .setFirstOffset(record.offset)
                                    .setLastOffset(record.offset)
                                    .setAcknowledgeTypes(List.of(RELEASE))));
            wanted.partitions().add(partition);
        }
        held.clear();
        var data = new ShareFetchRequestData()
                .setGroupId(group)
                .setMemberId("member")
                .setShareSessionEpoch(epoch++)
                .setMaxWaitMs(waitMs)
                .setMaxRecords(500);
        data.topics().add(wanted);
        return new ShareFetchRequest(data, (short) 1);
    }

    /** Makes the next request keep the records of the last fetch. */
    void keep() {
        held.clear();
    }

    List<Acquired> fetch(int waitMs) throws IOException {
        ShareFetchResponse response = connection.call(request(waitMs), ShareFetchResponse.class);
        assertThat(GroupRequests.errorOf(response)).isEqualTo(Errors.NONE);
        for (var ofTopic : response.data().responses()) {
            for (var partition : ofTopic.partitions()) {
                for (var range : partition.acquiredRecords()) {
                    LongStream.rangeClosed(range.firstOffset(), range.lastOffset())
                            .forEach(offset ->
                                    held.add(new Acquired(partition.partitionIndex(), offset, range.deliveryCount())));
                }
            }
        }
        return List.copyOf(held);
    }

    @Override
    public void close() throws IOException {
        connection.close();
    }
}
