package io.walnut.node.kafka.group;

import com.google.common.util.concurrent.RateLimiter;
import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.transaction.DelayedRequestGuard;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.lag.ExternalCursor;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.record.MalformedRecordException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.errors.CoordinatorNotAvailableException;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a group coordinator while this node leads. The first request of a term starts it, so a cluster without consumer groups has
 * neither its log nor its threads. If the log exists, it also starts without a request: otherwise, the cursors of groups whose consumers
 * are dead could stay out of date, and would never expire. Thread-safe.
 */
public final class Groups implements AutoCloseable {
    /** The log that holds groups and offsets. */
    public static final String LOG_NAME = "_kafka/groups";

    /** The context of the requests that the node itself makes to the coordinator. */
    static final RequestContext OWN_REQUEST = new RequestContext(
            new RequestHeader(ApiKeys.OFFSET_FETCH, (short) 9, "", 0),
            "",
            InetAddress.getLoopbackAddress(),
            KafkaPrincipal.ANONYMOUS,
            new ListenerName(""),
            SecurityProtocol.PLAINTEXT,
            ClientInformation.EMPTY,
            false);

    private static final Logger LOG = LoggerFactory.getLogger(Groups.class);
    private static final Duration WAIT_FOR_LOAD = Duration.ofSeconds(5);
    private static final Duration RESUME_CHECK = Duration.ofSeconds(2);

    /** After a failure, the coordinator is started without a request only once in this many checks. */
    private static final int CHECKS_PER_RESUME = 30;

    private static final long RESTART_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Groups may take this fraction of {@code limits.heap-percent}, in addition to it. */
    private static final int HEAP_DIVISOR = 6;

    private final NodeService service;
    private final ClusterOperations cluster;
    private final Topics topics;
    private final NodeMetrics metrics;
    private final long heapLimitBytes;
    private final RateLimiter warnings = RateLimiter.create(1.0 / 60);

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofVirtual().name("group-resume").factory());

    // Used only by the timer.
    private long checkedTerm;
    private long checksInTerm;

    // Guarded by this.
    private @Nullable CoordinatorRun current;
    private long nextStartNanos = System.nanoTime();
    private boolean closed;

    public Groups(
            NodeService service, ClusterOperations cluster, Topics topics, NodeConfig config, NodeMetrics metrics) {
        this.service = service;
        this.cluster = cluster;
        this.topics = topics;
        this.metrics = metrics;
        this.heapLimitBytes =
                Runtime.getRuntime().maxMemory() / 100 * config.heap().percent() / HEAP_DIVISOR;
        metrics.kafkaGroupsHeapBytes.set(this::heapBytes);
        metrics.kafkaGroupsHeapLimitBytes.set(heapLimitBytes);
        service.lag().monitor().include(this::offsetsWithoutCursor);
        new PeriodicTask("start the group coordinator", this::resume).schedule(timer, RESUME_CHECK, RESUME_CHECK);
    }

    /** Skips the first checks of a term, so that loading the groups does not compete with the clients that return after an election. */
    private void resume() {
        ClusterOperations.TermStatus status = cluster.termStatus();
        checksInTerm = status.leading() && status.term() == checkedTerm ? checksInTerm + 1 : 0;
        checkedTerm = status.term();
        if (checksInTerm % CHECKS_PER_RESUME == 2
                && service.catalog().find(LOG_NAME).isPresent()) {
            try {
                CoordinatorRun _ = currentRun();
            } catch (NotCoordinatorException | CoordinatorNotAvailableException e) {
                LOG.debug("the group coordinator does not start now: {}", e.getMessage());
            }
        }
    }

    private synchronized Collection<ExternalCursor> offsetsWithoutCursor() {
        return current != null && current.loaded.isDone()
                ? current.loaded.join().offsetsWithoutCursor()
                : List.of();
    }

    public void addTo(Apis apis, Brokers brokers, DelayedRequestGuard guard) {
        GroupAccess access = new GroupAccess(service.catalog(), topics);
        new FindCoordinatorApi(brokers, access, service.transactions()).addTo(apis);
        new MembershipApi(this, access).addTo(apis);
        new OffsetApi(this, access, topics, service.catalog()).addTo(apis);
        new TransactionalOffsetApi(this, access, service.transactions(), guard).addTo(apis);
        new GroupAdminApi(this, access, service.catalog()).addTo(apis);
        new ShareGroupApi(this, access, service.catalog()).addTo(apis);
        new ShareFetchApi(service, topics, access, new ShareTakes(service, cluster.leadership())).addTo(apis);
        service.groups().include(new ManagedGroups(this, access, topics, service.catalog()));
    }

    /** Returns the coordinator, and waits a while if it is being loaded. */
    EmbeddedCoordinator coordinator() throws ServiceException {
        CoordinatorRun run = currentRun();
        run.lifetime.check();
        return run.lifetime.await(run.loaded, WAIT_FOR_LOAD);
    }

    /** Returns the coordinator for a request that must see everything that was acknowledged before it. */
    EmbeddedCoordinator coordinatorAfterBarrier(CallContext call) throws ServiceException {
        EmbeddedCoordinator coordinator = coordinator();
        coordinator.barrier(call);
        return coordinator;
    }

    boolean isLeader() {
        return cluster.termStatus().leading();
    }

    private synchronized CoordinatorRun currentRun() {
        if (current == null) {
            ClusterOperations.TermStatus status = cluster.termStatus();
            if (closed || !status.leading()) {
                throw new NotCoordinatorException("this node is not the leader");
            }
            if (System.nanoTime() - nextStartNanos < 0) {
                throw new CoordinatorNotAvailableException("the group coordinator has just stopped; try again");
            }
            nextStartNanos = System.nanoTime() + RESTART_PAUSE_NANOS;
            CoordinatorRun run = new CoordinatorRun(status.term());
            run.thread.start();
            current = run;
        }
        return current;
    }

    private synchronized long heapBytes() {
        return current == null ? 0 : current.heap.usedBytes();
    }

    /** Stops the coordinator, and waits for its threads. */
    @Override
    public void close() {
        timer.shutdown();
        CoordinatorRun run;
        synchronized (this) {
            closed = true;
            run = current;
        }
        if (run != null) {
            run.lifetime.end("this node is stopping");
            Uninterruptibles.joinUninterruptibly(run.thread, Duration.ofSeconds(30));
        }
    }

    /** The thread of one coordinator. The next one starts only after it has ended, so that the heap holds the groups once. */
    private final class CoordinatorRun {
        final CoordinatorLifetime lifetime;
        final GroupHeap heap = new GroupHeap(heapLimitBytes, metrics.heapRefused::inc);
        final CompletableFuture<EmbeddedCoordinator> loaded = new CompletableFuture<>();
        final Thread thread =
                Thread.ofPlatform().daemon().name("group-coordinator").unstarted(this::run);

        CoordinatorRun(long term) {
            lifetime = new CoordinatorLifetime(() -> {
                ClusterOperations.TermStatus status = cluster.termStatus();
                return status.leading() && status.term() == term;
            });
        }

        private void run() {
            try {
                CoordinatorLog log = lifetime.await(service.coordinators().takeOver(LOG_NAME));
                lifetime.check();
                try (var coordinator = new EmbeddedCoordinator(service, topics, log, lifetime, heap)) {
                    coordinator.load();
                    LOG.info(
                            "the group coordinator has started: epoch={} heapBytes={}",
                            log.writerEpoch(),
                            heap.usedBytes());
                    loaded.complete(coordinator);
                    coordinator.maintain();
                }
            } catch (NotCoordinatorException e) {
                LOG.info("{}", e.getMessage());
            } catch (ServiceException e) {
                if (warnings.tryAcquire()) {
                    LOG.warn(
                            "the group coordinator has stopped, and the next request starts it again: {}",
                            e.getMessage());
                }
            } catch (MalformedRecordException | RuntimeException e) {
                if (warnings.tryAcquire()) {
                    LOG.error("the group coordinator has failed, and the next request starts it again", e);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                lifetime.end("it has failed");
                heap.release();
                synchronized (Groups.this) {
                    current = null;
                }
            }
        }
    }
}
