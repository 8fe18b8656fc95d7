package io.walnut.node.service.raft;

import io.walnut.node.append.AppendBatcher;
import io.walnut.node.append.CommandLog;
import io.walnut.node.append.CommandRefusedException;
import io.walnut.node.append.QueueBatcher;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.CreatedLog;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Changes the named logs through this node's member of the Raft group, if the disks and the heaps have space for the change. */
public final class RaftLeader implements LogLeader, AutoCloseable {
    private static final String APPEND = Command.Append.class.getSimpleName();

    private final RaftMember raft;
    private final LogReplica replica;
    private final String nodeId;
    private final Set<String> refusedCommands;
    private final boolean hasTier;
    private final CommandLog commands;
    private final AppendBatcher<Result.AppendOutcome> batcher;
    private final QueueBatcher queues;
    private final FreeSpaceGuard freeSpace;
    private final HeapGuard heap;
    private final LockRenewal locks;
    private final DeletedLogExpiry deleted;
    private final StateUpgrade upgrade;
    private final UpgradeFinalizer finalizer;

    public RaftLeader(RaftMember raft, LogReplica replica, NodeConfig config, long heapBytes, NodeMetrics metrics) {
        this.raft = raft;
        this.replica = replica;
        this.nodeId = config.nodeId();
        this.refusedCommands = config.refusedCommands();
        this.hasTier = config.tierStore().isPresent();
        this.commands = new CommandLog(raft, metrics);
        this.batcher = new AppendBatcher<>(
                commands,
                new AppendBatcher.Bounds(
                        config.append().inFlightEntries(),
                        config.limits().entryBytes(),
                        config.limits().inFlightBytes()),
                metrics,
                raft.environment());
        this.queues = new QueueBatcher(
                this::applyGathered, raft::term, config.limits().entryBytes(), raft.environment());
        this.freeSpace = new FreeSpaceGuard(raft::storageFull, config.segmentBytes());
        this.heap =
                new HeapGuard(raft.logs().pages()::state, config, heapBytes, metrics.heapRefused, raft.environment());
        this.locks =
                new LockRenewal(raft, this, replica, freeSpace, config.append().timeout());
        this.deleted = new DeletedLogExpiry(raft, freeSpace, heap, config);
        this.upgrade = new StateUpgrade(raft, this, nodeId);
        this.finalizer = new UpgradeFinalizer(raft, this, upgrade, config);
    }

    public UpgradeFinalizer finalizer() {
        return finalizer;
    }

    public DeletedLogExpiry deleted() {
        return deleted;
    }

    @Override
    public long keepDeletedMs(boolean hasArchived) {
        return deleted.keepMs(hasArchived);
    }

    @Override
    public boolean purgesEarly() {
        return deleted.isNearlyFull();
    }

    @Override
    public boolean isFull() {
        return deleted.isFull();
    }

    public LockRenewal locks() {
        return locks;
    }

    public AppendBatcher<?> batcher() {
        return batcher;
    }

    public FreeSpaceGuard freeSpace() {
        return freeSpace;
    }

    public HeapGuard heap() {
        return heap;
    }

    @Override
    public void requireLeader() throws ServiceException {
        if (!raft.isReadyLeader()) {
            Optional<String> leader = raft.leader();
            if (leader.filter(nodeId::equals).isPresent()) {
                throw ServiceException.unavailable("node " + nodeId + " is the new leader, but not ready yet");
            }
            throw ServiceException.notLeader(nodeId, leader);
        }
        Optional<String> stale = raft.stale();
        if (stale.isPresent()) {
            throw ServiceException.askAnotherNode(nodeId, stale.get());
        }
    }

    @Override
    public void requireStateVersion(int version) throws ServiceException {
        upgrade.require(version);
    }

    @Override
    public void checkConfigured(Map<Setting, Long> settings) throws ServiceException {
        if (!hasTier
                && (settings.getOrDefault(Setting.KEEP_LOCAL_MS, 0L) != 0
                        || settings.getOrDefault(Setting.KEEP_LOCAL_BYTES, 0L) != 0)) {
            throw ServiceException.refused("keep-local needs a store for the older records, but node " + nodeId
                    + " has none; set tier.location on every member");
        }
    }

    /** Begins the switch to this version of the state if all members support it. A new cluster takes the newest possible one. */
    public void proposeStateVersion(int version) {
        upgrade.poll(version);
    }

    @Override
    public CompletableFuture<AppendReceipt> append(AppendItem batch, long deadlineNanos, Runnable admitted) {
        try {
            if (refusedCommands.contains(APPEND)) {
                throw ServiceException.refused(refusal(APPEND));
            }
            checkSpace(batch);
            heap.check(batch);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        return batcher.append(batch, deadlineNanos, admitted).handle((outcome, failure) -> {
            if (failure != null) {
                throw explained(failure);
            }
            if (outcome instanceof Result.NotAppended(Result.Rejection why)
                    && why.reason() == Result.Reason.OUT_OF_SEQUENCE
                    && why.expected() == 0
                    && replica.producers()
                            .position(batch.logId(), batch.producerId())
                            .isEmpty()) {
                throw new CompletionException(ServiceException.unknownProducer(why));
            }
            try {
                return AppendReceipt.of(outcome, batch, replica);
            } catch (ServiceException e) {
                throw new CompletionException(e);
            }
        });
    }

    /** Internal logs hold the progress of Kafka's consumers, so they share the reserve with cursors. */
    private void checkSpace(AppendItem batch) throws ServiceException {
        try {
            freeSpace.check();
        } catch (ServiceException full) {
            boolean internal = replica.find(batch.logId())
                    .filter(log -> log.name().startsWith(ServiceOperation.INTERNAL_PREFIX))
                    .isPresent();
            if (!internal || !freeSpace.takeFromReserve(batch.bytes().remaining())) {
                throw full;
            }
        }
    }

    @Override
    public CompletableFuture<CreatedLog> create(
            String name, Map<Setting, Long> settings, boolean ifAbsent, long requestId) {
        try {
            freeSpace.check();
        } catch (ServiceException full) {
            return createWhileFull(name, ifAbsent, full);
        }
        long nowMs;
        try {
            upgrade.awaitFirstVersion();
            nowMs = nowMs();
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        boolean hasId = requestId != 0 && replica.supports(StateVersion.SETTINGS);
        Command create = !hasId && settings.values().stream().allMatch(value -> value == 0)
                ? new Command.Create(nowMs, name)
                : new Command.Configure(nowMs, name, requestId, true, settings);
        return change(create).thenApply(log -> new CreatedLog(log, true)).exceptionally(failure -> {
            if (ifAbsent
                    && failure.getCause() instanceof ServiceException refused
                    && refused.code() == Code.LOG_EXISTS) {
                return new CreatedLog(
                        replica.find(name).orElseThrow(() -> new CompletionException(ServiceException.notFound(name))),
                        false);
            }
            throw new CompletionException(failure);
        });
    }

    /** Answers for a log that exists without writing an entry. The barrier keeps a deposed leader from answering wrongly. */
    private CompletableFuture<CreatedLog> createWhileFull(String name, boolean ifAbsent, ServiceException full) {
        if (replica.find(name).isEmpty()) {
            return CompletableFuture.failedFuture(full);
        }
        return replica.readBarrier().handle((_, failure) -> {
            // A failed barrier has changed nothing, so it must not look like an unknown outcome.
            LogInfo log =
                    replica.find(name).filter(_ -> failure == null).orElseThrow(() -> new CompletionException(full));
            if (!ifAbsent) {
                throw new CompletionException(
                        ServiceException.of(Code.LOG_EXISTS, "log '" + name + "' already exists"));
            }
            return new CreatedLog(log, false);
        });
    }

    @Override
    public CompletableFuture<LogInfo> change(Command command) {
        return submit(command).thenApply(result -> ((Result.Done) result).log());
    }

    @Override
    public CompletableFuture<Result> apply(Command command) throws ServiceException {
        freeSpace.check(command);
        if (command instanceof Command.AtomicAppend atomic
                && atomic.settlements().stream().anyMatch(each -> each.outcome() == Settlement.Outcome.DEAD_LETTER)) {
            locks.awaitRenewal();
        }
        return submit(command);
    }

    @Override
    public CompletableFuture<List<JobRange>> useQueue(QueueRequest request) throws ServiceException {
        long term = raft.term();
        if (request instanceof QueueRequest.Take take) {
            locks.awaitRenewal();
            long nowMs = nowMs();
            return heap.admit(take, nowMs, reduced -> gather(reduced, nowMs, term));
        }
        long nowMs = nowMs();
        return heap.admit(new Command.UseQueues(nowMs, List.of(request)), () -> gather(request, nowMs, term));
    }

    private CompletableFuture<List<JobRange>> gather(QueueRequest request, long nowMs, long term) {
        return queues.add(request, nowMs, term).thenApply(outcome -> {
            Result.Rejection rejection = outcome.rejection();
            if (rejection != null) {
                throw new CompletionException(ServiceException.rejected(rejection));
            }
            return outcome.taken();
        });
    }

    private CompletableFuture<Result> applyGathered(Command command) {
        try {
            freeSpace.check(command);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        return write(command);
    }

    /**
     * Applies a command even if the disks are full. The future fails if a heap has no space for the command, if some nodes may not know
     * it, or if it is rejected as a whole.
     */
    public CompletableFuture<Result> submit(Command command) {
        try {
            return heap.admit(command, () -> write(command));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private String refusal(String kind) {
        return "node " + nodeId + " writes no command " + kind
                + "; remove it from raft.refuse-commands when it can be applied again";
    }

    /** Says why this node writes no {@link Command.Upgrade}, if it does not. */
    Optional<String> upgradeRefusal() {
        return Optional.of(Command.Upgrade.class.getSimpleName())
                .filter(refusedCommands::contains)
                .map(this::refusal);
    }

    private CompletableFuture<Result> write(Command command) {
        if (refusedCommands.contains(command.kind())) {
            return CompletableFuture.failedFuture(ServiceException.refused(refusal(command.kind())));
        }
        return commands.submit(command).handle((result, failure) -> {
            if (failure != null) {
                throw explained(failure);
            }
            if (result instanceof Result.Rejected(Result.Rejection rejection)) {
                throw new CompletionException(ServiceException.rejected(rejection));
            }
            return result;
        });
    }

    /** Replaces a refusal of the command log with an error for the client, and passes other failures on. */
    private CompletionException explained(Throwable failure) {
        Throwable cause = ServiceException.unwrap(failure);
        if (!(cause instanceof CommandRefusedException refused)) {
            return new CompletionException(cause);
        }
        return new CompletionException(
                switch (refused.reason()) {
                    case UNSUPPORTED ->
                        ServiceException.unavailable(
                                "not every node is known to support this: start all nodes, and upgrade those with an older version");
                    case NO_CLUSTER_TIME -> whyNoTime();
                });
    }

    @Override
    public long nowMs() throws ServiceException {
        return time().millis();
    }

    /** Returns the time of the cluster. Blocks and fails like {@link #nowMs}. */
    public ClusterClock.Time time() throws ServiceException {
        return raft.clock().await().orElseThrow(this::whyNoTime);
    }

    private ServiceException whyNoTime() {
        try {
            requireLeader();
        } catch (ServiceException e) {
            return e;
        }
        return ServiceException.askAnotherNode(nodeId, "has not heard the clocks of a majority");
    }

    @Override
    public void close() {
        batcher.close();
        queues.close();
    }
}
