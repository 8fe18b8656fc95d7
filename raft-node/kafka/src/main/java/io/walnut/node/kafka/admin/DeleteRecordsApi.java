package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.change.TrimOperations;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogInfo;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.DeleteRecordsRequestData.DeleteRecordsTopic;
import org.apache.kafka.common.message.DeleteRecordsResponseData;
import org.apache.kafka.common.message.DeleteRecordsResponseData.DeleteRecordsPartitionResult;
import org.apache.kafka.common.message.DeleteRecordsResponseData.DeleteRecordsTopicResult;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.DeleteRecordsRequest;
import org.apache.kafka.common.requests.DeleteRecordsResponse;

/** Trims partitions, at the leader. Thread-safe. */
final class DeleteRecordsApi {
    private final LogCatalog logs;
    private final TrimOperations trims;
    private final Topics topics;
    private final Brokers brokers;

    DeleteRecordsApi(LogCatalog logs, TrimOperations trims, Topics topics, Brokers brokers) {
        this.logs = logs;
        this.trims = trims;
        this.topics = topics;
        this.brokers = brokers;
    }

    DeleteRecordsResponse handle(KafkaRequest<DeleteRecordsRequest> request) throws ServiceException {
        CallContext call = request.call();
        AdminRequests.checkCount(request.body().data().topics());
        AdminRequests.admit(logs, call);
        if (!brokers.view(false).isLeader()) {
            throw Errors.NOT_LEADER_OR_FOLLOWER.exception();
        }
        logs.barrier(call);
        var response = new DeleteRecordsResponseData();
        for (DeleteRecordsTopic topic : request.body().data().topics()) {
            var result = new DeleteRecordsTopicResult().setName(topic.name());
            // The last offset for a partition counts. The hash table of the response gets slow if it has many equal
            // keys.
            Map<Integer, Long> offsets = new LinkedHashMap<>();
            topic.partitions().forEach(partition -> offsets.put(partition.partitionIndex(), partition.offset()));
            result.partitions()
                    .addAll(AdminRequests.concurrently(
                            offsets.entrySet(), asked -> answer(call, topic.name(), asked.getKey(), asked.getValue())));
            response.topics().add(result);
        }
        return new DeleteRecordsResponse(response);
    }

    private DeleteRecordsPartitionResult answer(CallContext call, String topic, int partition, long offset) {
        var result = new DeleteRecordsPartitionResult()
                .setPartitionIndex(partition)
                .setLowWatermark(DeleteRecordsResponse.INVALID_LOW_WATERMARK);
        try {
            return result.setLowWatermark(trim(call, topic, partition, offset));
        } catch (ServiceException e) {
            return result.setErrorCode(KafkaErrors.of(e).code());
        } catch (ApiException e) {
            return result.setErrorCode(Errors.forException(e).code());
        }
    }

    /** Returns the new start of the partition. */
    private long trim(CallContext call, String topic, int partition, long offset) throws ServiceException {
        String name = topics.logName(call, ServiceOperation.TRIM, topic, partition);
        LogInfo log = logs.find(name).orElseThrow(Errors.UNKNOWN_TOPIC_OR_PARTITION::exception);
        if (TopicConfigs.onlyCompacts(TopicDeclaration.read(
                        logs, topics.find(topic).orElseThrow(Errors.UNKNOWN_TOPIC_OR_PARTITION::exception))
                .effective())) {
            throw Errors.POLICY_VIOLATION.exception();
        }
        long before = offset == DeleteRecordsRequest.HIGH_WATERMARK ? log.endOffset() : offset;
        if (before < 0 || before > log.endOffset()) {
            throw Errors.OFFSET_OUT_OF_RANGE.exception();
        }
        return before <= log.startOffset()
                ? log.startOffset()
                : trims.trim(call.withRequest(() -> "before_offset=" + before), log, before)
                        .startOffset();
    }
}
