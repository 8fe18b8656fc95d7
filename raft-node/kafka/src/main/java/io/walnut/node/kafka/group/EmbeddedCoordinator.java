package io.walnut.node.kafka.group;

import com.yammer.metrics.core.MetricsRegistry;
import io.walnut.node.kafka.admin.DynamicConfigs;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.lag.ExternalCursor;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.record.MalformedRecordException;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.JoinGroupResponseData;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseGroup;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitResponseData;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.JoinGroupRequest;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.SyncGroupRequest;
import org.apache.kafka.common.requests.TransactionResult;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.coordinator.group.GroupConfigManager;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.coordinator.group.GroupCoordinatorConfig;
import org.apache.kafka.coordinator.group.GroupCoordinatorService;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorMetrics;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorRuntimeMetrics;
import org.apache.kafka.server.util.timer.SystemTimer;
import org.apache.kafka.server.util.timer.SystemTimerReaper;

/**
 * One instance of Kafka's group coordinator, from loading the group log until its lifetime ends. It is never loaded twice, so no state
 * survives a failure. One thread loads, maintains and closes it, and any thread may serve requests with it.
 */
final class EmbeddedCoordinator implements AutoCloseable {
    private static final long COPY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Refreshing the topics rests this many times as long as it has worked, because it may have to list all logs. */
    private static final int REST = 9;

    private static final long LONGEST_REST_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The estimated heap for the objects of one protocol in a JoinGroup, or of one assignment in a SyncGroup. */
    private static final int ELEMENT_BYTES = 150;

    private final NodeService service;
    private final CoordinatorLog log;
    private final CoordinatorLifetime lifetime;
    private final GroupHeap heap;
    private final PendingOffsets pending;
    private final JoinedMetadata joined;
    private final TopicImages images;
    private final CursorCopy cursors;
    private final UnsetOffsets unset;
    private final OffsetLogs offsetLogs;
    private final GroupLogLoader loader;
    private final GroupLogWriter writer;
    private final Metrics metrics = new Metrics();
    private final DynamicConfigs settings;
    private final Map<String, String> startedWith;
    private final GroupCoordinatorConfig config;
    private final GroupCoordinator kafka;

    EmbeddedCoordinator(
            NodeService service, Topics topics, CoordinatorLog log, CoordinatorLifetime lifetime, GroupHeap heap) {
        this.service = service;
        this.log = log;
        this.lifetime = lifetime;
        this.heap = heap;
        this.joined = new JoinedMetadata(heap);
        this.pending = new PendingOffsets(log, heap);
        this.unset = new UnsetOffsets(heap);
        this.offsetLogs = new OffsetLogs(service, heap);
        this.cursors = new CursorCopy(service, topics, lifetime, heap, log.maxBatchBytes());
        this.loader = new GroupLogLoader(log, topics, pending, this::loaded);
        this.writer = new GroupLogWriter(log, heap, pending, offsetLogs, this::committed, lifetime::end);
        this.settings = new DynamicConfigs(service);
        this.startedWith = settings.ofCoordinators().ofGroups();
        this.config = configure(startedWith);
        this.kafka = start(loader, writer, config, settings, new ShareState(service, topics, settings), metrics);
        this.images = new TopicImages(
                topics, service.coordinators(), heap, pending, log.writerEpoch(), kafka::onMetadataUpdate);
    }

    private static GroupCoordinatorConfig configure(Map<String, String> changed) {
        Map<String, Object> all = new HashMap<>(changed);
        all.put(GroupCoordinatorConfig.GROUP_COORDINATOR_NUM_THREADS_CONFIG, 1);
        all.put(GroupCoordinatorConfig.GROUP_COORDINATOR_NUM_BACKGROUND_THREADS_CONFIG, 1);
        return GroupCoordinatorConfig.fromProps(all);
    }

    private static GroupCoordinator start(
            GroupLogLoader loader,
            GroupLogWriter writer,
            GroupCoordinatorConfig config,
            DynamicConfigs settings,
            ShareState shares,
            Metrics metrics) {
        GroupCoordinator coordinator = new GroupCoordinatorService.Builder(0, config)
                .withLoader(loader)
                .withWriter(writer)
                .withTime(Time.SYSTEM)
                .withTimer(new SystemTimerReaper("group-coordinator-reaper", new SystemTimer("group-coordinator")))
                .withCoordinatorRuntimeMetrics(new GroupCoordinatorRuntimeMetrics(metrics))
                .withGroupCoordinatorMetrics(new GroupCoordinatorMetrics(new MetricsRegistry(), metrics))
                .withGroupConfigManager(
                        new GroupConfigManager(config, settings.ofCoordinators().ofShareGroups()) {
                            @Override
                            public Optional<GroupConfig> groupConfig(String group) {
                                return Optional.of(settings.ofGroup(group))
                                        .filter(changed -> !changed.isEmpty())
                                        .map(GroupConfig::new);
                            }
                        })
                .withAuthorizerPlugin(Optional.of(Plugin.wrapInstance(new RegexAuthorizer(), metrics, "authorizer")))
                .withPersister(shares)
                .withPartitionMetadataClient(shares)
                .build();
        coordinator.startup(() -> 1);
        return coordinator;
    }

    void load() throws ServiceException, MalformedRecordException {
        kafka.onElection(GroupLogWriter.PARTITION.partition(), 0);
        Object _ = lifetime.await(loader.requested());
        loader.replay(lifetime::check);
        images.initialize();
        loader.finish();
        Object _ = lifetime.await(writer.activation());
    }

    private void loaded(GroupRecord record) {
        heap.stored(record);
        images.committed(record);
        cursors.loaded(record);
        unset.committed(record);
        offsetLogs.committed(record);
    }

    private void committed(GroupRecord record) {
        images.committed(record);
        cursors.committed(record);
        unset.committed(record);
        offsetLogs.committed(record);
    }

    /** Does the periodic work, and throws when the lifetime ends. */
    void maintain() throws ServiceException, InterruptedException {
        long nextRefreshNanos = System.nanoTime();
        long nextCopyNanos = nextRefreshNanos;
        long copiedCatalog = -1;
        while (true) {
            requireCurrent();
            settleTransactions();
            long nowNanos = System.nanoTime();
            heap.expireJoiningMembers(nowNanos);
            if (nowNanos - nextRefreshNanos >= 0) {
                images.refresh();
                long endNanos = System.nanoTime();
                nextRefreshNanos = endNanos + Math.min(LONGEST_REST_NANOS, REST * (endNanos - nowNanos));
            }
            if (nowNanos - nextCopyNanos >= 0) {
                long catalog = service.coordinators().catalogVersion();
                if (catalog != copiedCatalog) {
                    copiedCatalog = catalog;
                    cursors.replaced(offsetLogs.inReplacedLogs());
                }
                cursors.copy(request -> fetchOffsets(Groups.OWN_REQUEST, request, false));
                joined.forgetGone(groups -> lifetime.await(kafka.describeGroups(Groups.OWN_REQUEST, groups)));
                nextCopyNanos = nowNanos + COPY_NANOS;
            }
            lifetime.pause();
        }
    }

    /** Returns when this coordinator reflects everything that any node had acknowledged before the call. */
    void barrier(CallContext call) throws ServiceException {
        service.catalog().barrier(call);
        // A barrier also succeeds on a deposed leader, as soon as it follows the new one.
        requireCurrent();
        settleTransactions();
    }

    void requireCurrent() {
        if (log.isFenced()) {
            lifetime.end("its log has another writer or was deleted");
        }
        if (!settings.ofCoordinators().ofGroups().equals(startedWith)) {
            lifetime.end("its settings have changed");
        }
        lifetime.check();
    }

    private void settleTransactions() throws ServiceException {
        Object _ = lifetime.await(pending.settle(this::completeTransaction).whenComplete((_, failure) -> {
            if (failure != null) {
                lifetime.end("it cannot complete a transaction: "
                        + ServiceException.unwrap(failure).getMessage());
            }
        }));
    }

    private CompletableFuture<?> completeTransaction(ProducerEpoch producer, TransactionResult result) {
        return kafka.completeTransaction(
                GroupLogWriter.PARTITION, producer.producerId(), (short) producer.epoch(), 0, result, (short) 1);
    }

    /** Adds offsets to an open transaction that the group log has joined. */
    TxnOffsetCommitResponseData commitInTransaction(RequestContext context, TxnOffsetCommitRequestData request)
            throws ServiceException {
        settleTransactions();
        Set<String> names = request.topics().stream().map(topic -> topic.name()).collect(Collectors.toSet());
        PendingOffsets.CommitAttempt attempt = pending.beginAttempt(request.producerId(), names);
        TxnOffsetCommitResponseData response =
                lifetime.await(kafka.commitTransactionalOffsets(context, request, BufferSupplier.NO_CACHING)
                        .whenComplete((_, _) -> pending.endAttempt(request.producerId())));
        ServiceException rejection = attempt.rejection;
        if (rejection != null) {
            throw rejection;
        }
        return response;
    }

    /** Passes a request to the coordinator, and waits for its answer. */
    <T> T ask(Function<GroupCoordinator, CompletableFuture<T>> request) throws ServiceException {
        return lifetime.await(request.apply(kafka));
    }

    /** Fetches the offsets of a group. Those of the partitions that the request names are valid in the present logs of these partitions. */
    CompletableFuture<OffsetFetchResponseGroup> fetchOffsets(
            RequestContext context, OffsetFetchRequestGroup request, boolean requireStable) {
        Map<TopicPartition, OffsetLogs.Limit> limits;
        synchronized (pending) { // the writer holds this lock from the report of a commit until its log is noted
            limits = offsetLogs.limits(request);
        }
        return kafka.fetchOffsets(context, request, requireStable)
                .thenApply(answer -> OffsetLogs.limit(answer, limits));
    }

    /** Passes a JoinGroup to the coordinator, and waits for the other members. */
    JoinGroupResponseData join(KafkaRequest<JoinGroupRequest> request) throws ServiceException {
        JoinGroupRequestData data = request.body().data();
        long bytes = heapBytes(request.body());
        return askDuringRebalance(
                request,
                _ -> kafka.joinGroup(request.context(), data, BufferSupplier.NO_CACHING)
                        .thenApply(response -> {
                            if (response.errorCode() == Errors.NONE.code()) {
                                joined.joined(data.groupId(), response.memberId(), bytes);
                            }
                            return response;
                        }));
    }

    /** Like {@link #ask}, for a request that waits for other members. The group's rebalance timeout limits the wait. */
    <T> T askDuringRebalance(KafkaRequest<?> source, Function<GroupCoordinator, CompletableFuture<T>> request)
            throws ServiceException {
        // The coordinator keeps the request until it answers, even if the connection is closed.
        long bytes = heapBytes(source.body());
        heap.admitGrowth(bytes);
        heap.add(bytes);
        source.objectMemory().close(); // the other members' requests may need this memory
        return lifetime.await(request.apply(kafka).whenComplete((_, _) -> heap.add(-bytes)), source.cancelled());
    }

    private static long heapBytes(AbstractRequest request) {
        int elements = switch (request) {
            case JoinGroupRequest join -> join.data().protocols().size();
            case SyncGroupRequest sync -> sync.data().assignments().size();
            default -> 0;
        };
        return request.data().size(new ObjectSerializationCache(), request.version()) + (long) ELEMENT_BYTES * elements;
    }

    Collection<ExternalCursor> offsetsWithoutCursor() {
        return cursors.withoutCursor();
    }

    int maxMetadataChars() {
        return config.offsetMetadataMaxSize();
    }

    int maxBatchBytes() {
        return log.maxBatchBytes();
    }

    GroupHeap heap() {
        return heap;
    }

    UnsetOffsets unsetOffsets() {
        return unset;
    }

    TopicImages images() {
        return images;
    }

    @Override
    public void close() {
        lifetime.end("it has failed");
        kafka.shutdown();
        metrics.close();
    }
}
