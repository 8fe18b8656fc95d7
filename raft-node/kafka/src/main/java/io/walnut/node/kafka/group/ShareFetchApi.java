package io.walnut.node.kafka.group;

import io.walnut.node.kafka.admin.DynamicConfigs;
import io.walnut.node.kafka.group.ShareSession.Acknowledgement;
import io.walnut.node.kafka.group.ShareSession.Partition;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.wal.logs.LogInfo;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.ShareAcknowledgeRequestData;
import org.apache.kafka.common.message.ShareAcknowledgeResponseData;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.ShareAcknowledgeRequest;
import org.apache.kafka.common.requests.ShareAcknowledgeResponse;
import org.apache.kafka.common.requests.ShareFetchRequest;
import org.apache.kafka.common.requests.ShareFetchResponse;
import org.apache.kafka.common.requests.ShareRequestMetadata;
import org.jspecify.annotations.Nullable;

/** Answers ShareFetch and ShareAcknowledge. Each connection can have one {@link ShareSession}, while all of them fit into 1/32 of the heap. */
final class ShareFetchApi {
    private final NodeService service;
    private final Topics topics;
    private final GroupAccess access;
    private final DynamicConfigs configs;
    private final ShareTakes takes;
    private final MemoryBudget sessionMemory =
            new MemoryBudget(Runtime.getRuntime().maxMemory() / 32, new LongAdder());

    ShareFetchApi(NodeService service, Topics topics, GroupAccess access, ShareTakes takes) {
        this.takes = takes;
        this.service = service;
        this.topics = topics;
        this.access = access;
        this.configs = new DynamicConfigs(service);
    }

    void addTo(Apis apis) {
        apis.add(ApiKeys.SHARE_FETCH, 1, 2, ShareFetchRequest.class, this::fetch);
        apis.add(ApiKeys.SHARE_ACKNOWLEDGE, 1, 2, ShareAcknowledgeRequest.class, this::acknowledge);
    }

    private ShareFetchResponse fetch(KafkaRequest<ShareFetchRequest> request) throws ServiceException {
        ShareFetchRequestData data = request.body().data();
        Map<Partition, List<Acknowledgement>> acknowledged = new LinkedHashMap<>();
        data.topics()
                .forEach(topic -> topic.partitions()
                        .forEach(partition -> partition
                                .acknowledgementBatches()
                                .forEach(batch -> acknowledged
                                        .computeIfAbsent(
                                                new Partition(topic.topicId(), partition.partitionIndex()),
                                                _ -> new ArrayList<>())
                                        .add(new Acknowledgement(
                                                batch.firstOffset(), batch.lastOffset(), batch.acknowledgeTypes())))));
        authorize(request, data.groupId(), data.memberId());
        if (data.isRenewAck() && (data.maxBytes() | data.minBytes() | data.maxRecords() | data.maxWaitMs()) != 0) {
            throw Errors.INVALID_REQUEST.exception("a request that renews locks must not ask for records");
        }
        if (data.shareSessionEpoch() == ShareRequestMetadata.INITIAL_EPOCH && !acknowledged.isEmpty()) {
            throw Errors.INVALID_REQUEST.exception("the first request of a session must not have acknowledgements");
        }
        ShareSession session = session(request, data.groupId(), data.memberId(), data.shareSessionEpoch());
        data.topics()
                .forEach(topic -> topic.partitions()
                        .forEach(partition ->
                                session.partitions.add(new Partition(topic.topicId(), partition.partitionIndex()))));
        data.forgottenTopicsData()
                .forEach(topic -> topic.partitions()
                        .forEach(index -> session.partitions.remove(new Partition(topic.topicId(), index))));

        try {
            session.checkLimits();
        } catch (ApiException e) {
            request.attachment().close();
            throw e;
        }

        ShareSettings settings = ShareSettings.of(configs, session.group);
        var fetch = new PendingShareFetch(request, session, settings, service, topics, takes);
        // Only propose the acknowledgements here, so that they are replicated concurrently with the take of new jobs.
        Map<Partition, Supplier<ApiError>> outcomes =
                propose(request, session, acknowledged, data.isRenewAck(), settings);
        if (data.shareSessionEpoch() != ShareRequestMetadata.FINAL_EPOCH
                && data.maxRecords() > 0
                && data.maxBytes() > 0) {
            fetch.collect();
        }
        outcomes.forEach((partition, outcome) -> fetch.acknowledged(partition, outcome.get()));
        fetch.handOver();
        boolean _ = session.reserve(0); // releases the memory that was reserved but not used
        endIfFinal(request, session, data.shareSessionEpoch());
        return fetch.response();
    }

    private ShareAcknowledgeResponse acknowledge(KafkaRequest<ShareAcknowledgeRequest> request)
            throws ServiceException {
        ShareAcknowledgeRequestData data = request.body().data();
        Map<Partition, List<Acknowledgement>> acknowledged = new LinkedHashMap<>();
        data.topics()
                .forEach(topic -> topic.partitions()
                        .forEach(partition -> acknowledged.put(
                                new Partition(topic.topicId(), partition.partitionIndex()),
                                partition.acknowledgementBatches().stream()
                                        .map(batch -> new Acknowledgement(
                                                batch.firstOffset(), batch.lastOffset(), batch.acknowledgeTypes()))
                                        .toList())));
        authorize(request, data.groupId(), data.memberId());
        if (data.shareSessionEpoch() == ShareRequestMetadata.INITIAL_EPOCH) {
            throw Errors.INVALID_SHARE_SESSION_EPOCH.exception("only ShareFetch can open a session");
        }
        ShareSession session = session(request, data.groupId(), data.memberId(), data.shareSessionEpoch());
        ShareSettings settings = ShareSettings.of(configs, session.group);
        var partitions = new LinkedHashMap<TopicIdPartition, ShareAcknowledgeResponseData.PartitionData>();
        propose(request, session, acknowledged, data.isRenewAck(), settings).forEach((partition, outcome) -> {
            ApiError error = outcome.get();
            partitions.put(
                    new TopicIdPartition(partition.topicId(), partition.index(), null),
                    new ShareAcknowledgeResponseData.PartitionData()
                            .setPartitionIndex(partition.index())
                            .setErrorCode(error.error().code())
                            .setErrorMessage(error.message())
                            .setCurrentLeader(new ShareAcknowledgeResponseData.LeaderIdAndEpoch()
                                    .setLeaderId(-1)
                                    .setLeaderEpoch(-1)));
        });
        endIfFinal(request, session, data.shareSessionEpoch());
        return ShareAcknowledgeResponse.of(
                Errors.NONE, 0, partitions, List.of(), request.body().version() >= 2 ? settings.lockMs() : 0);
    }

    private void authorize(KafkaRequest<?> request, @Nullable String group, @Nullable String member) {
        if (group == null || group.isEmpty()) {
            throw Errors.INVALID_REQUEST.exception("expected the id of a group");
        }
        Errors error = access.checkGroup(request.call(), ServiceOperation.MOVE_CURSOR, group);
        // After any other error of the whole request, the client would not open a new session.
        (error == Errors.NONE || error == Errors.GROUP_AUTHORIZATION_FAILED ? error : Errors.SHARE_SESSION_NOT_FOUND)
                .maybeThrow();
        ShareSession.checkMember(member);
    }

    private ShareSession session(KafkaRequest<?> request, String group, String member, int epoch) {
        ShareSession session = request.attachment().get() instanceof ShareSession known
                        && known.group.equals(group)
                        && known.member.equals(member)
                ? known
                : null;
        if (epoch == ShareRequestMetadata.INITIAL_EPOCH) {
            if (session == null) { // otherwise the member keeps its jobs
                session = new ShareSession(service, request.call(), group, member, sessionMemory.newReservation());
                request.attachment().replace(session);
            }
            session.partitions.clear();
        } else if (session == null) {
            throw Errors.SHARE_SESSION_NOT_FOUND.exception();
        } else if (epoch != session.epoch && epoch != ShareRequestMetadata.FINAL_EPOCH) {
            throw Errors.INVALID_SHARE_SESSION_EPOCH.exception();
        }
        session.epoch = ShareRequestMetadata.nextEpoch(epoch);
        session.forgetExpired();
        return session;
    }

    private static void endIfFinal(KafkaRequest<?> request, ShareSession session, int epoch) {
        if (epoch == ShareRequestMetadata.FINAL_EPOCH) {
            session.release();
            request.attachment().close();
        }
    }

    /** Proposes the acknowledgements. Returns, for each partition, a supplier that waits for the outcome. */
    private Map<Partition, Supplier<ApiError>> propose(
            KafkaRequest<?> request,
            ShareSession session,
            Map<Partition, List<Acknowledgement>> acknowledged,
            boolean mayRenew,
            ShareSettings settings) {
        Map<Partition, Supplier<ApiError>> outcomes = new LinkedHashMap<>();
        acknowledged.forEach((partition, batches) -> {
            try {
                LogInfo log = PendingShareFetch.find(service, topics, request.call(), partition);
                JobOperations.Proposal proposal =
                        session.acknowledge(partition, log, batches, mayRenew, settings.lockMs());
                outcomes.put(partition, () -> {
                    try {
                        proposal.await();
                        return ApiError.NONE;
                    } catch (ServiceException e) {
                        return PendingShareFetch.errorOf(e);
                    }
                });
            } catch (ServiceException | ApiException e) {
                outcomes.put(partition, () -> PendingShareFetch.errorOf(e));
            }
        });
        return outcomes;
    }
}
