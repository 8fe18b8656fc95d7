package io.walnut.node.kafka.fetch;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.wal.logs.LogInfo;
import java.time.Duration;
import java.util.Optional;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import org.apache.kafka.common.message.ListOffsetsResponseData;
import org.apache.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import org.apache.kafka.common.message.ListOffsetsResponseData.ListOffsetsTopicResponse;
import org.apache.kafka.common.message.OffsetForLeaderEpochRequestData.OffsetForLeaderPartition;
import org.apache.kafka.common.message.OffsetForLeaderEpochRequestData.OffsetForLeaderTopic;
import org.apache.kafka.common.message.OffsetForLeaderEpochResponseData;
import org.apache.kafka.common.message.OffsetForLeaderEpochResponseData.EpochEndOffset;
import org.apache.kafka.common.message.OffsetForLeaderEpochResponseData.OffsetForLeaderTopicResult;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.requests.ListOffsetsResponse;
import org.apache.kafka.common.requests.OffsetsForLeaderEpochRequest;
import org.apache.kafka.common.requests.OffsetsForLeaderEpochResponse;

/** Answers ListOffsets and OffsetForLeaderEpoch, always after a read barrier. */
public final class ListOffsetsApi {
    /** For all searches by time in one request. Clients give up after 30 s by default. */
    private static final Duration TIMEOUT = Duration.ofSeconds(25);

    private final NodeService service;
    private final Topics topics;

    public ListOffsetsApi(NodeService service, Topics topics) {
        this.service = service;
        this.topics = topics;
    }

    public void addTo(Apis apis) {
        apis.add(ApiKeys.LIST_OFFSETS, 1, 7, ListOffsetsRequest.class, this::listOffsets);
        apis.add(ApiKeys.OFFSET_FOR_LEADER_EPOCH, 2, 4, OffsetsForLeaderEpochRequest.class, this::endsOfEpochs);
    }

    private ListOffsetsResponse listOffsets(KafkaRequest<ListOffsetsRequest> request) throws ServiceException {
        CallContext call = request.call().withTimeout(TIMEOUT);
        PartitionLookup lookup = confirmedLookup(call);
        var data = new ListOffsetsResponseData();
        for (ListOffsetsTopic topic : request.body().topics()) {
            var ofTopic = new ListOffsetsTopicResponse().setName(topic.name());
            data.topics().add(ofTopic);
            for (ListOffsetsPartition partition : topic.partitions()) {
                var response = new ListOffsetsPartitionResponse().setPartitionIndex(partition.partitionIndex());
                ofTopic.partitions().add(response);
                if (request.body()
                        .duplicatePartitions()
                        .contains(new TopicPartition(topic.name(), partition.partitionIndex()))) {
                    response.setErrorCode(Errors.INVALID_REQUEST.code());
                } else if (partition.timestamp()
                        < (request.body().version() >= 7
                                ? ListOffsetsRequest.MAX_TIMESTAMP
                                : ListOffsetsRequest.EARLIEST_TIMESTAMP)) { // the offsets of Kafka's tiered storage
                    response.setErrorCode(Errors.UNSUPPORTED_VERSION.code());
                } else {
                    try {
                        LogInfo log =
                                lookup.find(ServiceOperation.DESCRIBE, topic.name(), partition.partitionIndex(), 0);
                        find(call, request.body().isolationLevel(), log, partition.timestamp())
                                .ifPresent(found ->
                                        response.setOffset(found.offset()).setTimestamp(found.timeMs()));
                    } catch (
                            ServiceException
                                    e) { // clients retry only a few errors here, so a trim during the search needs one
                        // of those
                        response.setErrorCode((e instanceof ServiceException.OutOfRange
                                        ? Errors.LEADER_NOT_AVAILABLE
                                        : KafkaErrors.of(e))
                                .code());
                    }
                }
            }
        }
        return new ListOffsetsResponse(data);
    }

    private Optional<ReadOperations.TimedOffset> find(
            CallContext call, IsolationLevel isolation, LogInfo log, long timeMs) throws ServiceException {
        ReadOperations reads = service.reads();
        long end = isolation == IsolationLevel.READ_COMMITTED ? reads.stableOffset(log) : log.endOffset();
        if (timeMs >= 0) {
            return reads.findByRecordTime(call, log, timeMs, end);
        }
        if (timeMs == ListOffsetsRequest.MAX_TIMESTAMP) {
            return reads.findHighestRecordTime(call, log, end);
        }
        long offset = timeMs == ListOffsetsRequest.EARLIEST_TIMESTAMP ? log.startOffset() : end;
        return Optional.of(new ReadOperations.TimedOffset(offset, ListOffsetsResponse.UNKNOWN_TIMESTAMP));
    }

    /** Consumers ask this to detect a truncation. Records that they can read are never truncated, so every epoch ends where the log does. */
    private OffsetsForLeaderEpochResponse endsOfEpochs(KafkaRequest<OffsetsForLeaderEpochRequest> request)
            throws ServiceException {
        PartitionLookup lookup = confirmedLookup(request.call());
        var data = new OffsetForLeaderEpochResponseData();
        for (OffsetForLeaderTopic topic : request.body().data().topics()) {
            var ofTopic = new OffsetForLeaderTopicResult().setTopic(topic.topic());
            data.topics().add(ofTopic);
            for (OffsetForLeaderPartition partition : topic.partitions()) {
                var response = new EpochEndOffset().setPartition(partition.partition());
                ofTopic.partitions().add(response);
                try {
                    LogInfo log = lookup.find(ServiceOperation.DESCRIBE, topic.topic(), partition.partition(), 0);
                    response.setLeaderEpoch(partition.leaderEpoch()).setEndOffset(log.endOffset());
                } catch (ServiceException e) {
                    response.setErrorCode(KafkaErrors.of(e).code());
                }
            }
        }
        return new OffsetsForLeaderEpochResponse(data);
    }

    private PartitionLookup confirmedLookup(CallContext call) throws ServiceException {
        service.catalog().admit(call);
        var lookup = new PartitionLookup(service, topics, call);
        lookup.confirm();
        return lookup;
    }
}
