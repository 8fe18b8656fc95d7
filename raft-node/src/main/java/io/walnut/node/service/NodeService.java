package io.walnut.node.service;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.Metric;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.append.AppendMeter;
import io.walnut.node.service.append.AppendOperations;
import io.walnut.node.service.append.ImportOperations;
import io.walnut.node.service.append.LetterLogs;
import io.walnut.node.service.append.RestoreOperations;
import io.walnut.node.service.append.TopicRouter;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.RequestMemory;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.change.AlterOperations;
import io.walnut.node.service.change.DeleteOperations;
import io.walnut.node.service.change.FenceOperations;
import io.walnut.node.service.change.SupersedingMarks;
import io.walnut.node.service.change.TrimOperations;
import io.walnut.node.service.cluster.NodeStatus;
import io.walnut.node.service.coordinator.CoordinatorOperations;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.cursor.CursorOperations;
import io.walnut.node.service.cursor.LagOperations;
import io.walnut.node.service.cursor.RedeliveryOperations;
import io.walnut.node.service.cursor.WorkerFailures;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.key.HistoryOperations;
import io.walnut.node.service.log.DeletedLogOperations;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.PartitionGuard;
import io.walnut.node.service.log.TopicNames;
import io.walnut.node.service.producer.ProducerOperations;
import io.walnut.node.service.producer.TransactionOperations;
import io.walnut.node.service.queue.DeadLetters;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.queue.RecordCopies;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.state.TailWaiters;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.node.task.Environment;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/**
 * The service layer of a node. All protocols share one instance, and therefore its quotas and metrics. Thread-safe.
 *
 * <p>To add a protocol, authenticate each request, describe it in a {@link CallContext}, call one of the operations, and translate
 * the result or the {@link ServiceException}.
 */
public final class NodeService implements AutoCloseable {
    private final Environment environment;
    private final AppendOperations appends;
    private final ReadOperations reads;
    private final GetOperations gets;
    private final HistoryOperations histories;
    private final LogOperations logs;
    private final LogCatalog catalog;
    private final TrimOperations trims;
    private final DeleteOperations deletes;
    private final AlterOperations alters;
    private final FenceOperations fences;
    private final LetterLogs letterLogs;
    private final TopicOperations topics;
    private final TopicRouter router;
    private final GroupOperations groups;
    private final CoordinatorOperations coordinators;
    private final CursorOperations cursors;
    private final QueueOperations queues;
    private final JobOperations jobs;
    private final DeadLetters deadLetters;
    private final RecordCopies copies;
    private final WorkerFailures failures;
    private final RedeliveryOperations redeliveries;
    private final LagOperations lag;
    private final ProducerOperations producers;
    private final TransactionOperations transactions;
    private final ImportOperations imports;
    private final RestoreOperations restores;
    private final DeletedLogOperations deletedLogs;
    private final AccessOperations access;
    private final TailWaiters tails;
    private final RequestMemory memory;
    private final Supplier<NodeStatus> status;

    /**
     * Starts the threads that wake tails and write dead letters.
     *
     * @param compaction compacts the log with an id by key, up to its current end
     */
    public NodeService(
            LogReplica replica,
            LogLeader leader,
            LongFunction<CompletableFuture<?>> compaction,
            Supplier<NodeStatus> status,
            NodeConfig config,
            NodeMetrics metrics) {
        BoundedWait wait = new BoundedWait(config.append().timeout(), replica.environment());
        TopicNames names = new TopicNames(replica);
        LogLookup lookup = new LogLookup(replica, leader, wait, names);
        Quotas quotas = new Quotas(config.quota(), config.catchUpBytes(), metrics, replica.environment());
        CallRunner calls = new CallRunner(quotas);
        ShareQueues shares = new ShareQueues(leader);
        PartitionGuard guard = new PartitionGuard(replica, names);
        this.environment = replica.environment();
        this.status = status;
        this.memory = new RequestMemory(Runtime.getRuntime().maxMemory(), environment);
        this.tails = new TailWaiters(replica);
        this.catalog = new LogCatalog(replica, leader, wait, quotas, guard, names);
        this.logs = new LogOperations(replica, leader, compaction, lookup, wait, calls, guard);

        this.topics = new TopicOperations(replica, catalog, logs, lookup, calls);
        var marks = new SupersedingMarks(replica, leader, wait);
        this.trims = new TrimOperations(replica, leader, lookup, catalog, topics, marks, wait, calls);
        this.deletes = new DeleteOperations(replica, leader, lookup, catalog, topics, guard, marks, wait, calls);
        this.alters = new AlterOperations(replica, leader, catalog, logs, topics, calls);
        this.fences = new FenceOperations(replica, leader, lookup, catalog, logs, topics, calls);
        this.letterLogs = new LetterLogs(replica, catalog, alters);
        metrics.load.useTopics(names::topicOrLog);
        this.appends = new AppendOperations(replica, leader, lookup, shares, wait, quotas, letterLogs, config, metrics);
        this.router = new TopicRouter(replica, lookup, wait, appends);
        this.reads = new ReadOperations(replica, lookup, calls, quotas, tails, metrics);
        this.gets = new GetOperations(replica, lookup, appends.keys.versions, wait, calls, quotas, metrics);
        this.histories = new HistoryOperations(replica, lookup, topics, appends.keys, wait, quotas, tails, metrics);
        this.coordinators = new CoordinatorOperations(replica, leader, config);
        this.imports = new ImportOperations(replica, leader, lookup, wait, quotas, config, metrics);
        this.restores = new RestoreOperations(replica, leader, wait, guard, imports, config, metrics);
        this.deletedLogs = new DeletedLogOperations(replica, leader, lookup, wait, calls, guard, names, shares);
        this.cursors = new CursorOperations(
                replica,
                leader,
                lookup,
                shares,
                wait,
                calls,
                topics,
                names,
                config.limits().entryBytes());
        this.queues = new QueueOperations(
                replica,
                leader,
                lookup,
                shares,
                wait,
                calls,
                logs,
                topics,
                cursors,
                names,
                config.limits().entryBytes());
        this.jobs = new JobOperations(replica, leader, lookup, shares, wait, quotas, queues, appends, tails, metrics);
        this.deadLetters = new DeadLetters(replica, leader, names, config, new AppendMeter(metrics));
        this.groups = new GroupOperations(replica, leader, lookup, shares, catalog, topics, cursors, queues, deletes);
        this.lag = new LagOperations(replica, calls, environment, config.cursorsInMetrics());
        this.failures = new WorkerFailures(replica, leader, shares, calls);
        metrics.seriesOfLogs(
                Metric.WALNUT_WORKER_FAILING_OFFSET, visible -> failures.series(visible, config.cursorsInMetrics()));
        this.redeliveries = new RedeliveryOperations(replica, leader, lookup, shares, wait, calls);
        this.copies = new RecordCopies(replica, lookup, appends);
        this.producers = new ProducerOperations(replica, leader, lookup, wait, calls);
        this.access = new AccessOperations(
                replica, leader, lookup, wait, calls, config.limits().entryBytes());
        this.transactions = new TransactionOperations(
                replica, leader, lookup, wait, calls, config.limits().entryBytes());
    }

    /** Returns the clocks and threads that a protocol must use for its calls. */
    public Environment environment() {
        return environment;
    }

    public RequestMemory memory() {
        return memory;
    }

    public AppendOperations appends() {
        return appends;
    }

    public ReadOperations reads() {
        return reads;
    }

    public GetOperations gets() {
        return gets;
    }

    public HistoryOperations histories() {
        return histories;
    }

    public LogOperations logs() {
        return logs;
    }

    public CoordinatorOperations coordinators() {
        return coordinators;
    }

    public LogCatalog catalog() {
        return catalog;
    }

    public TrimOperations trims() {
        return trims;
    }

    public DeleteOperations deletes() {
        return deletes;
    }

    public AlterOperations alters() {
        return alters;
    }

    public FenceOperations fences() {
        return fences;
    }

    public LetterLogs letterLogs() {
        return letterLogs;
    }

    public ImportOperations imports() {
        return imports;
    }

    public RestoreOperations restores() {
        return restores;
    }

    public DeletedLogOperations deletedLogs() {
        return deletedLogs;
    }

    public AccessOperations access() {
        return access;
    }

    public TopicOperations topics() {
        return topics;
    }

    public TopicRouter router() {
        return router;
    }

    public GroupOperations groups() {
        return groups;
    }

    public CursorOperations cursors() {
        return cursors;
    }

    public QueueOperations queues() {
        return queues;
    }

    public JobOperations jobs() {
        return jobs;
    }

    public WorkerFailures failures() {
        return failures;
    }

    public RedeliveryOperations redeliveries() {
        return redeliveries;
    }

    public RecordCopies copies() {
        return copies;
    }

    public LagOperations lag() {
        return lag;
    }

    public ProducerOperations producers() {
        return producers;
    }

    public TransactionOperations transactions() {
        return transactions;
    }

    /** Returns the status of this node. It names a log only if the caller may describe it. Does not count towards quotas. */
    public NodeStatus status(CallContext call) throws ServiceException {
        call.authorize(ServiceOperation.STATUS, "");
        return status.get().showingOnly(log -> call.may(ServiceOperation.DESCRIBE, log));
    }

    /** Ends all tails, now and in the future, because the node is stopping. Other operations continue to work. Idempotent. */
    @Override
    public void close() {
        tails.close();
        deadLetters.close();
    }
}
