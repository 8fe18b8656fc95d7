package io.walnut.node.kafka.group;

import com.google.common.collect.Iterables;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.kafka.group.ShareSession.Partition;
import io.walnut.node.kafka.records.KafkaBatchWriter;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.kafka.wire.ResponseRecords;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.JobQueue;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.message.ShareFetchResponseData;
import org.apache.kafka.common.message.ShareFetchResponseData.AcquiredRecords;
import org.apache.kafka.common.message.ShareFetchResponseData.PartitionData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.ShareFetchRequest;
import org.apache.kafka.common.requests.ShareFetchResponse;
import org.apache.kafka.common.requests.ShareRequestMetadata;

/** Takes the jobs for one ShareFetch request, and builds its response. For one thread. */
final class PendingShareFetch {
    private static final int MAX_RESPONSE_BYTES = 4 << 20;

    /** Each partition with jobs costs a round of replication. */
    private static final int MAX_SERVED_PARTITIONS = 8;

    /** Batches are encoded as for this version of Fetch, which every share consumer can read. */
    private static final int FETCH_VERSION = 12;

    private final KafkaRequest<ShareFetchRequest> request;
    private final ShareSession session;
    private final ShareSettings settings;
    private final NodeService service;
    private final Topics topics;
    private final ShareTakes takes;
    private final Map<Partition, PartitionData> parts = new LinkedHashMap<>();
    private final Map<Partition, Delivery> deliveries = new LinkedHashMap<>();
    private boolean failed;

    PendingShareFetch(
            KafkaRequest<ShareFetchRequest> request,
            ShareSession session,
            ShareSettings settings,
            NodeService service,
            Topics topics,
            ShareTakes takes) {
        this.takes = takes;
        this.request = request;
        this.session = session;
        this.settings = settings;
        this.service = service;
        this.topics = topics;
    }

    /** Returns the log of a partition that the caller may consume. Throws one of Kafka's exceptions if there is none. */
    static LogInfo find(NodeService service, Topics topics, CallContext call, Partition partition)
            throws ServiceException {
        Topic topic = topics.find(partition.topicId()).orElseThrow(Errors.UNKNOWN_TOPIC_ID::exception);
        String name = topics.logName(call, ServiceOperation.MOVE_CURSOR, topic.name(), partition.index());
        return service.catalog().find(name).orElseThrow(Errors.UNKNOWN_TOPIC_OR_PARTITION::exception);
    }

    static ApiError errorOf(Exception failure) {
        if (!(failure instanceof ServiceException refusal)) {
            return ApiError.fromThrowable(failure);
        }
        // The client gives up after an unexpected error, so report transient failures as NOT_LEADER_OR_FOLLOWER.
        Errors error = KafkaErrors.of(refusal);
        boolean passing = error == Errors.REQUEST_TIMED_OUT || refusal.code() == ServiceException.Code.HEAP_FULL;
        return new ApiError(passing ? Errors.NOT_LEADER_OR_FOLLOWER : error, refusal.getMessage());
    }

    /** Waits until there are jobs or an error, or the time of the request is up. */
    void collect() {
        ShareFetchRequestData data = request.body().data();
        Map<Partition, LogInfo> logs = new LinkedHashMap<>();
        for (Partition partition : session.partitions) {
            try {
                logs.put(partition, open(partition));
                if (data.shareSessionEpoch() == ShareRequestMetadata.INITIAL_EPOCH) {
                    PartitionData _ = part(partition);
                }
            } catch (ServiceException | ApiException e) {
                fail(partition, e);
            }
        }
        try {
            service.catalog().admit(request.call());
            if (take(logs).isEmpty() && !logs.isEmpty()) {
                Optional<Boolean> _ = service.jobs()
                        .await(
                                request.call(),
                                List.copyOf(logs.values()),
                                session.queue,
                                data.maxRecords(),
                                Duration.ofMillis(Math.clamp(data.maxWaitMs(), 0, JobOperations.MAX_WAIT.toMillis())),
                                () -> request.cancelled().getAsBoolean() || request.blocksOthers(),
                                () -> take(logs));
            }
        } catch (ServiceException e) {
            logs.keySet().forEach(partition -> fail(partition, e));
        }
    }

    /** Returns the log of a partition, after its queue has been created or has got the group's settings. */
    private LogInfo open(Partition partition) throws ServiceException {
        LogInfo log = find(service, topics, request.call(), partition);
        Optional<QueueSettings> known = service.queues().settings(log, session.queue);
        QueueSettings wanted = settings.applyTo(known);
        if (!known.equals(Optional.of(wanted))) {
            long start = service.topics()
                    .offsets(
                            request.call(),
                            ServiceOperation.READ,
                            new LogSeries(log.name(), log.id(), 0),
                            settings.start(),
                            Consistency.LOCAL)
                    .getFirst()
                    .offset();
            service.queues().ensure(request.call(), log, session.queue, settings::applyTo, start);
        }

        long term = takes.term();
        if (!Objects.equals(session.cleanedInTerm.get(partition), term)) {
            takes.undoEarlierTerms(request.call(), log, session.queue, term);
            session.cleanedInTerm.put(partition, term);
        }
        return log;
    }

    /** Takes jobs from the partitions. Returns a non-empty result if the response now has jobs or an error. */
    private Optional<Boolean> take(Map<Partition, LogInfo> logs) {
        List<Map.Entry<Partition, LogInfo>> order = new ArrayList<>(logs.entrySet());
        int first = Iterables.indexOf(logs.keySet(), partition -> partition.equals(session.first));
        Collections.rotate(
                order, first >= 0 ? -first : service.environment().random().nextInt(Math.max(1, order.size())));
        session.first = null;
        long records = Math.min(request.body().data().maxRecords(), JobQueue.MAX_LOCKED);
        while (records > 0 && !session.reserve(records)) {
            records /= 2;
        }
        long bytes = Math.min(request.body().maxBytes(), MAX_RESPONSE_BYTES);
        for (Map.Entry<Partition, LogInfo> each : order) {
            int pageBytes = Math.clamp(bytes, 1, JobOperations.MAX_BYTES);
            if (records <= 0
                    || bytes <= 0
                    || deliveries.size() == MAX_SERVED_PARTITIONS
                    || request.cancelled().getAsBoolean()
                    || !request.responseMemory().tryGrow(pageBytes, Duration.ZERO)) {
                break;
            }
            try {
                var demand =
                        new JobOperations.Demand((int) records, pageBytes, settings.lockMs(), takes.nextRequestId());
                Delivery delivery = service.jobs()
                        .take(request.call(), each.getValue(), session.queue, demand)
                        .orElse(null);
                if (delivery == null) {
                    continue;
                }
                if (isLastAttempt(delivery)) {
                    addAlone(each.getKey(), delivery);
                    break;
                }
                add(each.getKey(), delivery);
                records -= delivery.ranges().stream().mapToLong(JobRange::size).sum();
                bytes -= delivery.bytes();
            } catch (ServiceException e) {
                // If an operator has deleted the queue, make the client retry: its next request creates the queue
                // again.
                fail(
                        each.getKey(),
                        e.code() == ServiceException.Code.QUEUE_NOT_FOUND
                                ? Errors.NOT_LEADER_OR_FOLLOWER.exception()
                                : e);
            } catch (IOException e) {
                fail(each.getKey(), Errors.KAFKA_STORAGE_ERROR.exception(e.getMessage()));
            } finally {
                request.responseMemory().resize(request.responseBuffers().heldBytes());
            }
        }
        if (deliveries.isEmpty()) {
            boolean _ = session.reserve(0); // a waiting fetch needs no memory for jobs
        }
        return Optional.of(true).filter(_ -> failed || !deliveries.isEmpty());
    }

    private static boolean isLastAttempt(Delivery delivery) {
        return delivery.ranges().stream().anyMatch(range -> range.attempts() >= delivery.maxAttempts());
    }

    /**
     * Adds a job on its last attempt, which must be delivered alone. If the response already has jobs of other partitions, puts the job
     * back, and makes the next fetch start at its partition.
     */
    private void addAlone(Partition partition, Delivery delivery) throws IOException, ServiceException {
        if (deliveries.isEmpty()) {
            add(partition, delivery);
        } else {
            session.first = partition;
            undo(delivery);
        }
    }

    private void undo(Delivery delivery) throws ServiceException {
        takes.undo(request.call(), delivery.log(), session.queue, delivery.ranges());
    }

    /** Lets the session hold the jobs of the response, unless the member has gone and cannot get them. */
    void handOver() {
        if (!request.cancelled().getAsBoolean()) {
            deliveries.forEach(session::hold);
            return;
        }
        deliveries.forEach((partition, delivery) -> {
            try {
                undo(delivery);
            } catch (ServiceException e) {
                fail(partition, e); // the next leader takes the locks back, or they expire
            }
        });
    }

    private void add(Partition partition, Delivery delivery) throws IOException, ServiceException {
        var writer = new KafkaBatchWriter(FETCH_VERSION, request.responseBuffers());
        try {
            long _ = writer.write(
                    new RecordPage(
                            delivery.runs(),
                            OffsetRanges.NONE,
                            delivery.ranges().getLast().to()),
                    Integer.MAX_VALUE);
        } catch (IOException e) {
            undo(delivery);
            throw e;
        }
        deliveries.put(partition, delivery);
        var records = new ResponseRecords();
        writer.parts().forEach(records::add);
        part(partition)
                .setRecords(records)
                .setAcquiredRecords(delivery.ranges().stream()
                        .map(range -> new AcquiredRecords()
                                .setFirstOffset(range.from())
                                .setLastOffset(range.to() - 1)
                                .setDeliveryCount((short) Math.min(range.attempts(), Short.MAX_VALUE)))
                        .toList());
    }

    private void fail(Partition partition, Exception failure) {
        ApiError error = errorOf(failure);
        part(partition).setErrorCode(error.error().code()).setErrorMessage(error.message());
        failed = true;
    }

    void acknowledged(Partition partition, ApiError outcome) {
        part(partition).setAcknowledgeErrorCode(outcome.error().code()).setAcknowledgeErrorMessage(outcome.message());
    }

    private PartitionData part(Partition partition) {
        return parts.computeIfAbsent(
                partition,
                _ -> new PartitionData()
                        .setPartitionIndex(partition.index())
                        .setRecords(MemoryRecords.EMPTY)
                        .setCurrentLeader(new ShareFetchResponseData.LeaderIdAndEpoch()
                                .setLeaderId(-1)
                                .setLeaderEpoch(-1)));
    }

    ShareFetchResponse response() {
        var all = new LinkedHashMap<TopicIdPartition, PartitionData>();
        parts.forEach(
                (partition, part) -> all.put(new TopicIdPartition(partition.topicId(), partition.index(), null), part));
        return ShareFetchResponse.of(Errors.NONE, 0, all, List.of(), settings.lockMs());
    }
}
