package io.walnut.node.kafka.group;

import com.google.common.collect.Maps;
import io.walnut.node.kafka.admin.DynamicConfigs;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.server.share.persister.DeleteShareGroupStateParameters;
import org.apache.kafka.server.share.persister.DeleteShareGroupStateResult;
import org.apache.kafka.server.share.persister.GroupTopicPartitionData;
import org.apache.kafka.server.share.persister.InitializeShareGroupStateParameters;
import org.apache.kafka.server.share.persister.InitializeShareGroupStateResult;
import org.apache.kafka.server.share.persister.PartitionErrorData;
import org.apache.kafka.server.share.persister.PartitionFactory;
import org.apache.kafka.server.share.persister.PartitionIdData;
import org.apache.kafka.server.share.persister.PartitionInfoData;
import org.apache.kafka.server.share.persister.Persister;
import org.apache.kafka.server.share.persister.ReadShareGroupStateParameters;
import org.apache.kafka.server.share.persister.ReadShareGroupStateResult;
import org.apache.kafka.server.share.persister.ReadShareGroupStateSummaryParameters;
import org.apache.kafka.server.share.persister.ReadShareGroupStateSummaryResult;
import org.apache.kafka.server.share.persister.TopicData;
import org.apache.kafka.server.share.persister.WriteShareGroupStateParameters;
import org.apache.kafka.server.share.persister.WriteShareGroupStateResult;
import org.apache.kafka.server.util.PartitionMetadataClient;
import org.jspecify.annotations.Nullable;

/**
 * Gives Kafka's coordinator access to the queues of share groups, in place of Kafka's share coordinator. The handlers of the requests have
 * checked the permissions. The methods do not block. Thread-safe.
 */
final class ShareState implements Persister, PartitionMetadataClient, CallContext.Source {
    private final NodeService service;
    private final Topics topics;
    private final DynamicConfigs configs;

    private interface Change<P> {
        void apply(LogInfo log, P partition) throws ServiceException;
    }

    ShareState(NodeService service, Topics topics, DynamicConfigs configs) {
        this.service = service;
        this.topics = topics;
        this.configs = configs;
    }

    /** Without an offset there is nothing to do, because the first fetch creates the queue. */
    @Override
    public CompletableFuture<InitializeShareGroupStateResult> initializeState(
            InitializeShareGroupStateParameters request) {
        String group = request.groupTopicPartitionData().groupId();
        String queue = ShareSettings.queueName(group);
        return changeEach(request.groupTopicPartitionData(), (log, partition) -> {
                    if (partition.startOffset() >= 0) {
                        service.queues()
                                .ensure(
                                        ownCall(),
                                        log,
                                        queue,
                                        ShareSettings.of(configs, group)::applyTo,
                                        partition.startOffset());
                        service.queues().reset(ownCall(), log, queue, partition.startOffset(), OffsetRanges.NONE);
                    }
                })
                .thenApply(errors -> new InitializeShareGroupStateResult.Builder()
                        .setTopicsData(errors)
                        .build());
    }

    @Override
    public CompletableFuture<DeleteShareGroupStateResult> deleteState(DeleteShareGroupStateParameters request) {
        String queue = ShareSettings.queueName(request.groupTopicPartitionData().groupId());
        // If the request names all partitions of a topic, one deletion by topic name, made for the first partition,
        // covers them all.
        Map<Long, String> whole = new HashMap<>();
        request.groupTopicPartitionData()
                .topicsData()
                .forEach(asked -> topics.find(asked.topicId())
                        .filter(topic ->
                                topic.partitions() == asked.partitions().size()
                                        && service.catalog().names().partitions(topic.name()) > 0)
                        .ifPresent(topic -> whole.put(topic.firstLogId(), topic.name())));
        return changeEach(request.groupTopicPartitionData(), (log, _) -> {
                    if (service.queues().settings(log, queue).isPresent()) {
                        service.queues().delete(ownCall(), whole.getOrDefault(log.id(), log.name()), queue);
                    }
                })
                .thenApply(errors -> new DeleteShareGroupStateResult.Builder()
                        .setTopicsData(errors)
                        .build());
    }

    private <P extends PartitionIdData & PartitionInfoData>
            CompletableFuture<List<TopicData<PartitionErrorData>>> changeEach(
                    GroupTopicPartitionData<P> request, Change<P> change) {
        return forEach(request, (log, partition) -> {
            try {
                if (log.isPresent()) { // otherwise the queue has gone with its topic
                    change.apply(log.get(), partition);
                }
                return PartitionFactory.newPartitionErrorData(partition.partition(), Errors.NONE.code(), null);
            } catch (ServiceException e) {
                Errors error = e.code() == ServiceException.Code.REFUSED
                        ? Errors.NON_EMPTY_GROUP
                        : Errors.COORDINATOR_NOT_AVAILABLE;
                return PartitionFactory.newPartitionErrorData(partition.partition(), error.code(), e.getMessage());
            }
        });
    }

    /** The coordinator computes the lag as the end of the partition, less the start and the number of finished offsets. */
    @Override
    public CompletableFuture<ReadShareGroupStateSummaryResult> readSummary(
            ReadShareGroupStateSummaryParameters request) {
        String queue = ShareSettings.queueName(request.groupTopicPartitionData().groupId());
        return forEach(request.groupTopicPartitionData(), (log, partition) -> {
                    Optional<QueueInfo> info = log.flatMap(
                                    found -> service.queues().status(found, queue))
                            .map(QueueOperations.Status::queue);
                    long end = log.map(LogInfo::endOffset).orElse(0L);
                    Errors error = log.isPresent() ? Errors.NONE : Errors.UNKNOWN_TOPIC_OR_PARTITION;
                    return PartitionFactory.newPartitionStateSummaryData(
                            partition.partition(),
                            PartitionFactory.DEFAULT_STATE_EPOCH,
                            info.map(QueueInfo::offset).orElse((long) PartitionFactory.UNINITIALIZED_START_OFFSET),
                            info.map(found -> Math.clamp(end - found.offset() - found.depth(), 0, Integer.MAX_VALUE))
                                    .orElse(PartitionFactory.UNINITIALIZED_DELIVERY_COMPLETE_COUNT),
                            PartitionFactory.DEFAULT_LEADER_EPOCH,
                            error.code(),
                            log.isPresent() ? null : error.message());
                })
                .thenApply(summaries -> new ReadShareGroupStateSummaryResult.Builder()
                        .setTopicsData(summaries)
                        .build());
    }

    private <P extends PartitionIdData & PartitionInfoData, R extends PartitionInfoData>
            CompletableFuture<List<TopicData<R>>> forEach(
                    GroupTopicPartitionData<P> request, BiFunction<Optional<LogInfo>, P, R> action) {
        return CompletableFuture.supplyAsync(
                () -> request.topicsData().stream()
                        .map(topic -> new TopicData<>(
                                topic.topicId(),
                                topic.partitions().stream()
                                        .map(partition -> action.apply(
                                                log(topics.find(topic.topicId()), partition.partition()), partition))
                                        .toList()))
                        .toList(),
                service.environment()::startVirtual);
    }

    private Optional<LogInfo> log(Optional<Topic> topic, int partition) {
        return topic.filter(found -> partition >= 0 && partition < found.partitions())
                .flatMap(found -> service.catalog().find(found.logName(partition)));
    }

    @Override
    public Map<TopicPartition, CompletableFuture<OffsetResponse>> listLatestOffsets(Set<TopicPartition> partitions) {
        return Maps.toMap(
                partitions,
                partition ->
                        CompletableFuture.completedFuture(log(topics.find(partition.topic()), partition.partition())
                                .map(log -> new OffsetResponse(log.endOffset(), Errors.NONE))
                                .orElse(new OffsetResponse(-1, Errors.UNKNOWN_TOPIC_OR_PARTITION))));
    }

    @Override
    public CompletableFuture<ReadShareGroupStateResult> readState(ReadShareGroupStateParameters request) {
        throw new UnsupportedOperationException("only Kafka's brokers read the deliveries");
    }

    @Override
    public CompletableFuture<WriteShareGroupStateResult> writeState(WriteShareGroupStateParameters request) {
        throw new UnsupportedOperationException("only Kafka's brokers write the deliveries");
    }

    @Override
    public void stop() {}

    @Override
    public void close() {}

    private CallContext ownCall() {
        return new CallContext(
                "ShareGroupState", Caller.inProcess(address()), this, OptionalLong.empty(), service.environment());
    }

    @Override
    public String address() {
        return "group-coordinator";
    }

    @Override
    public @Nullable String clientId() {
        return null;
    }

    @Override
    public String refused(String call, AccessRefusedException reason) {
        return String.valueOf(reason.getMessage());
    }
}
