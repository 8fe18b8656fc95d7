package io.walnut.client;

import io.walnut.client.AppendPipeline.AfterFailure;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.EncodedBatch;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The open append pipelines of a client: one for each log with recent single appends, and one for each open {@link Appender}.
 * Thread-safe.
 */
final class OpenPipelines {
    private static final Logger LOG = LoggerFactory.getLogger(Walnut.class);
    private static final long MAX_IDLE_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final long QUICK_TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final int TICKS_PER_ATTEMPT = 10;

    /** Beyond this number, pipelines of single appends are closed as soon as they are idle. */
    static final int MAX_KEPT = 512;

    private final ClusterAccess cluster;
    private final ScheduledExecutorService timer;
    private final AbandonedProducers abandoned = new AbandonedProducers();
    private final StateVersionCheck versions;

    /** The pipelines of single appends, by log, so that the calls of all threads share one stream and one producer. */
    private final ConcurrentMap<String, AppendPipeline> shared = new ConcurrentHashMap<>();

    /** A batch that they hold back is sent with the next {@link #tick}. */
    final PartitionSwitches switches = new PartitionSwitches(topic -> shared.values().stream()
            .filter(pipeline -> LogNames.parent(pipeline.log()).equals(topic))
            .flatMap(pipeline -> pipeline.pending().stream())
            .toList());

    private final Set<AppendPipeline> ofAppenders = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean quickTickDue = new AtomicBoolean();

    /**
     * The producer of the next pipeline of single appends. With a new id each time, a client that goes round many logs would fill
     * them with producers. Written only by {@link #tick}. Invariant: no closed pipeline has used this epoch or a later one.
     */
    private volatile Producer nextShared;

    OpenPipelines(ClusterAccess cluster, StateVersionCheck versions, ScheduledExecutorService timer) {
        this.cluster = cluster;
        this.timer = timer;
        this.versions = versions;
        this.nextShared = Producer.create(cluster.clock());
    }

    /** Appends a batch that succeeds or fails by itself. Blocks while there is too much in flight for the log. */
    PendingBatch append(String log, EncodedBatch records, AppendCondition condition) {
        return append(log, records, condition, null);
    }

    /** Like the overload above. The request gets the fields of {@code route}. */
    PendingBatch append(String log, EncodedBatch records, AppendCondition condition, @Nullable AppendRequest route) {
        PendingBatch batch = new PendingBatch(records, condition, cluster.newDeadline());
        int routedBy = route == null ? 0 : route.getRoutedBy();
        batch.route = route;
        batch.earlier = switches.before(log, routedBy);
        boolean heldBack = !batch.earlier.isDone();
        batch.resolver = AppendAttempts.resolver(cluster, log, batch.left);
        batch.trace(cluster.tracer(), log, false);
        try {
            submit(log, batch);
            switches.submitted(log, routedBy, batch);
            if (heldBack || shared.size() > MAX_KEPT) {
                tickSoon();
            }
            return batch;
        } catch (RuntimeException | Error e) {
            batch.future.completeExceptionally(e); // ends its span
            throw e;
        }
    }

    private void submit(String log, PendingBatch batch) {
        while (true) {
            cluster.transport().checkOpen();
            AppendPipeline pipeline = shared.computeIfAbsent(
                    log,
                    name -> open(
                            name,
                            AppenderOptions.defaults(),
                            AfterFailure.CONTINUE,
                            new PendingBatches(nextShared.current(cluster.clock()), cluster.clock())));
            if (pipeline.submit(batch)) {
                return;
            }
            // It has just been closed because it was idle; the next round opens another one.
            shared.remove(log, pipeline);
        }
    }

    Appender openAppender(String log, AppenderOptions options, Consumer<Appended> onAcknowledged) {
        return openAppender(log, options, onAcknowledged, abandoned.take(log, cluster.clock()));
    }

    Appender openAppender(
            String log, AppenderOptions options, Consumer<Appended> onAcknowledged, PendingBatches pending) {
        cluster.transport().checkOpen();
        AppendPipeline pipeline = open(log, options, AfterFailure.STOP, pending);
        ofAppenders.add(pipeline);
        return new Appender(pipeline, versions, options, onAcknowledged, () -> ofAppenders.remove(pipeline));
    }

    private AppendPipeline open(
            String log, AppenderOptions options, AfterFailure afterFailure, PendingBatches pending) {
        return new AppendPipeline(log, cluster, timer, options, afterFailure, abandoned, pending);
    }

    /** Ticks are rare while answers come promptly, because each wakes a thread. They become quick long before any time limit ends. */
    void startTicks() {
        long nanos = Math.max(QUICK_TICK_NANOS, cluster.attemptTimeout().toNanos() / TICKS_PER_ATTEMPT);
        ScheduledFuture<?> unused = timer.scheduleWithFixedDelay(this::tick, nanos, nanos, TimeUnit.NANOSECONDS);
    }

    private void tickSoon() {
        if (quickTickDue.compareAndSet(false, true)) {
            try {
                ScheduledFuture<?> unused = timer.schedule(
                        () -> {
                            quickTickDue.set(false);
                            tick();
                        },
                        QUICK_TICK_NANOS,
                        TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException e) {
                // The client is being closed, and its pipelines with it.
            }
        }
    }

    /** Enforces deadlines, and closes idle pipelines. */
    private void tick() {
        try {
            ofAppenders.forEach(this::tick);
            shared.forEach((log, pipeline) -> {
                if (pipeline.closeIfIdle(shared.size() > MAX_KEPT ? 1 : MAX_IDLE_NANOS, this::retire)) {
                    shared.remove(log, pipeline);
                } else {
                    tick(pipeline);
                }
            });
            if (shared.size() > MAX_KEPT) {
                tickSoon();
            }
        } catch (RuntimeException | Error e) { // the executor would never call this method again
            LOG.error("cannot check the deadlines of appends; trying again", e);
        }
    }

    private void retire(PendingBatches closed) {
        Producer used = closed.producer();
        if (closed.wasEverUnsettled() || used.epoch() < 0) {
            // Further epochs would make the log forget the one that may still be resolved, or run out.
            nextShared = Producer.create(cluster.clock());
        } else if (used.id() == nextShared.id() && Integer.compareUnsigned(used.epoch(), nextShared.epoch()) >= 0) {
            nextShared = used.nextEpoch(cluster.clock());
        }
    }

    int sharedCount() {
        return shared.size();
    }

    /** A defect in one pipeline fails only its own appends: it must not end the timer task that enforces all deadlines. */
    private void tick(AppendPipeline pipeline) {
        try {
            if (pipeline.tick(QUICK_TICK_NANOS)) {
                tickSoon();
            }
        } catch (RuntimeException | Error e) {
            pipeline.fail(ClientErrors.internal("the client failed to send: " + e, e));
        }
    }

    /** Closes all pipelines, and warns of appenders that the program has not closed and whose last records may be lost. */
    void close() {
        shared.values().forEach(AppendPipeline::close);
        for (AppendPipeline pipeline : ofAppenders) {
            if (!pipeline.isIdle() || pipeline.hasAlarm()) {
                LOG.warn(
                        "log={}: the client was closed before its appender; records not yet acknowledged may be lost",
                        pipeline.log());
            }
            pipeline.close();
        }
    }
}
