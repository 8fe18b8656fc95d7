package io.walnut.node.service.raft;

import com.codahale.metrics.Counter;
import com.google.common.util.concurrent.RateLimiter;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.HeapUsage.Kind;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.machine.HeapLimit;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.machine.Queues;
import io.walnut.wal.logs.machine.TransactionalIdShares;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refuses, at the leader, the commands for which the heap of a member has no space. Every member holds the same state, so the
 * smallest limit counts. A member that is down still counts, because it must load the state when it returns. Thread-safe.
 *
 * <p>The leader applies the smallest limit of all members that it has heard from since it started, even if that member is now down.
 */
public final class HeapGuard {
    private static final Logger LOG = LoggerFactory.getLogger(HeapGuard.class);

    /** An empty node takes 20 MB. The rest is for requests and snapshots. */
    private static final long NODE_BYTES = 32 << 20;

    private final Environment environment;
    private final Supplier<LogStateMachine> state;
    private final MemberLimit own;
    private final Counter refusals;
    private final Map<String, Long> heard = new HashMap<>(); // guarded by this
    private final AtomicReference<@Nullable CountedShares> counted = new AtomicReference<>();

    // What the commands that are admitted, but not applied yet, may add.
    private final AtomicLong pendingBytes = new AtomicLong();
    private final AtomicLong pendingJobs = new AtomicLong();

    private final RateLimiter warnings = RateLimiter.create(1.0 / 60);

    private record CountedShares(TransactionalIdShares shares, long nanos) {}

    private volatile MemberLimit smallest;

    private record MemberLimit(String nodeId, HeapLimit limit) {}

    HeapGuard(
            Supplier<LogStateMachine> state,
            NodeConfig config,
            long heapBytes,
            Counter refusals,
            Environment environment) {
        this.environment = environment;

        this.refusals = refusals;
        this.state = state;

        this.own = new MemberLimit(
                config.nodeId(),
                new HeapLimit(limitBytes(heapBytes, config.heap().percent())));
        this.smallest = own;
    }

    /**
     * Returns the heap limit of the state. The state may exceed this limit by a fifth, so a small heap gets less than the usual percentage,
     * to leave enough for the node itself.
     */
    static long limitBytes(long heapBytes, int percent) {
        return Math.min(heapBytes / 100 * percent, Math.max(heapBytes / 8, (heapBytes - NODE_BYTES) / 6 * 5));
    }

    /**
     * Records the limits of other members.
     *
     * @param limitBytes by id, for those that have just reported one
     * @param members the ids of all members
     */
    public synchronized void heard(Map<String, Long> limitBytes, Collection<String> members) {
        heard.putAll(limitBytes);
        heard.keySet().retainAll(members);
        smallest = heard.entrySet().stream()
                .filter(member -> member.getValue() < own.limit.bytes())
                .min(Map.Entry.comparingByValue())
                .map(member -> new MemberLimit(member.getKey(), new HeapLimit(member.getValue())))
                .orElse(own);
    }

    /** Returns the limit of this node. */
    public HeapLimit ownLimit() {
        return own.limit;
    }

    /** Returns the smallest limit of any member. */
    public HeapLimit smallestLimit() {
        return smallest.limit;
    }

    /** Blocks while a snapshot is being loaded. */
    public HeapUsage usage() {
        return state.get().heapUsage();
    }

    /** Writes a command if there is space for it, and reserves that space until the command is applied. */
    <T> CompletableFuture<T> admit(Command command, Supplier<CompletableFuture<T>> write) throws ServiceException {
        long bytes = HeapLimit.growthBytes(state.get(), command);
        long jobs = HeapLimit.newJobs(state.get(), command);
        // Reserved before the check, so that at least one of two concurrent commands sees the other.
        HeapUsage expected = expected(pendingBytes.getAndAdd(bytes), pendingJobs.getAndAdd(jobs));
        CompletableFuture<T> applied = null;
        try {
            check(command, expected);
            applied = write.get();
            return applied;
        } finally {
            releaseAfter(applied, bytes, jobs);
        }
    }

    /**
     * Writes a take, reduced to the jobs for which there is space. Jobs that are due again are always delivered, because only that frees
     * their space.
     */
    CompletableFuture<List<JobRange>> admit(
            QueueRequest.Take take, long nowMs, Function<QueueRequest, CompletableFuture<List<JobRange>>> write) {
        var queues = state.get().queues();
        Queues.Supply supply =
                queues.supply(take.logId(), take.queue(), nowMs, take.count()).orElse(null);
        if (supply == null) {
            return write.apply(take); // the take fails with its usual error
        }
        // Reserve only for the jobs that exist. A larger reservation would withhold space from concurrent takes.
        int wanted = Math.clamp(supply.due() + supply.fresh(), 1, take.count());
        int reserved = reserveJobs(wanted, supply);
        if (reserved == 0 && supply.due() == 0 && !queues.hasRequest(take.logId(), take.queue(), take.requestId())) {
            warnOfJobs(take, supply);
            return CompletableFuture.completedFuture(List.of());
        }
        CompletableFuture<List<JobRange>> applied = null;
        try {
            applied = write.apply(reserved > 0 ? take.atMost(reserved) : take.withoutNewJobs());
            return applied;
        } finally {
            releaseAfter(applied, 0, reserved);
        }
    }

    /** Returns 0 if the take is to get only jobs that are due again. */
    private int reserveJobs(int wanted, Queues.Supply supply) {
        while (true) {
            long pending = pendingJobs.get();
            long room = smallest.limit.roomForJobs(expected(pendingBytes.get(), pending), supply.unfinished());
            int jobs = room > supply.due() ? (int) Math.min(wanted, room) : 0;
            if (pendingJobs.compareAndSet(pending, pending + jobs)) {
                return jobs;
            }
        }
    }

    private HeapUsage expected(long moreBytes, long moreJobs) {
        HeapUsage usage = usage();
        return usage.plusLogBytes(moreBytes)
                .withJobs(usage.jobs().count() + moreJobs, usage.jobs().bytes());
    }

    private void releaseAfter(@Nullable CompletableFuture<?> applied, long bytes, long jobs) {
        if (applied == null) {
            pendingBytes.addAndGet(-bytes);
            pendingJobs.addAndGet(-jobs);
        } else if (bytes + jobs > 0) {
            var _ = applied.whenComplete((_, _) -> releaseAfter(null, bytes, jobs));
        }
    }

    private void warnOfJobs(QueueRequest.Take take, Queues.Supply supply) {
        if (warnings.tryAcquire()) {
            LOG.warn(
                    "queue={} log={}: delivers no new jobs while it has {} unfinished ones, and all queues have {}, because the heap of node {} has no space for more; fix the consumers that fail, or raise WALNUT_HEAP on every node",
                    take.queue(),
                    state.get().logs().describe(take.logId()).map(LogInfo::name).orElse(""),
                    supply.unfinished(),
                    usage().jobs().count(),
                    smallest.nodeId);
        }
    }

    private void check(Command command, HeapUsage expected) throws ServiceException {
        MemberLimit member = smallest;
        Optional<Kind> refused = member.limit.refuses(state.get(), expected, command);
        if (refused.isPresent()) {
            // Reservations are upper bounds, so there may be space once their commands are applied.
            if (member.limit.refuses(state.get(), command).isEmpty()) {
                throw ServiceException.of(
                        Code.OVERLOADED, "other requests have reserved the free heap until they are done; try again");
            }
            throw refusal(member, refused.get(), HeapLimit.seriesBytes(state.get(), command));
        }
        if (command instanceof Command.InitTransactions init
                && state.get().transactions().find(init.id()).isEmpty()) {
            long count = usage().transactions().count();
            int capacity = TransactionalIdShares.capacity(member.limit.bytes());
            if (count > capacity && idShares().mustWait(init, count, capacity)) {
                throw ServiceException.of(
                        Code.OVERLOADED,
                        "there are " + count + " transactional ids, expected at most " + capacity
                                + "; reuse ids, or try again when older transactions have ended");
            }
        }
    }

    void check(AppendItem batch) throws ServiceException {
        MemberLimit member = smallest;
        Optional<Kind> refused = member.limit.refuses(state.get(), batch);
        if (refused.isPresent() && !(refused.get() == Kind.PRODUCERS && isOfCoordinator(batch))) {
            throw refusal(member, refused.get(), 0);
        }
    }

    /** Returns the shares of the transactional ids, which are recounted at most once every five seconds. */
    private TransactionalIdShares idShares() {
        synchronized (counted) {
            CountedShares known = counted.get();
            if (known == null || environment.nanoTime() - known.nanos > TimeUnit.SECONDS.toNanos(5)) {
                known = new CountedShares(
                        new TransactionalIdShares(state.get().transactions().all()), environment.nanoTime());
                counted.set(known);
            }
            return known.shares;
        }
    }

    /** A coordinator has one producer, without which all consumer groups stop. */
    private boolean isOfCoordinator(AppendItem batch) {
        return !batch.transactional()
                && batch.writerEpoch() != Command.NO_EPOCH
                && state.get()
                        .logs()
                        .describe(batch.logId())
                        .filter(log -> log.name().startsWith(ServiceOperation.INTERNAL_PREFIX))
                        .isPresent();
    }

    private ServiceException refusal(MemberLimit member, Kind kind, long neededBytes) {
        refusals.inc();
        HeapUsage usage = member.limit.withReserve(usage());
        String items = kind.toString().replace('-', ' ');
        String needed = neededBytes > 0
                ? "the partitions of this request need another " + mebibytes(neededBytes) + "; use fewer partitions, "
                : "";
        return ServiceException.of(
                Code.HEAP_FULL,
                "the heap of node " + member.nodeId + " has no space for more " + items + ": the state takes "
                        + mebibytes(usage.bytes()) + " ("
                        + mebibytes(usage.of(kind).bytes()) + " for "
                        + usage.of(kind).count() + " " + items + "), and its limit is "
                        + mebibytes(member.limit.bytes()) + " (limits.heap-percent); " + needed + advice(kind)
                        + ", or raise WALNUT_HEAP on every node");
    }

    private static String advice(Kind kind) {
        return switch (kind) {
            case LOGS -> "delete logs that are no longer used";
            case CURSORS -> "remove cursors that are no longer used";
            case PRODUCERS -> "reuse clients, appenders and transactional ids, lower producers.idle-time";
            case TRANSACTIONS -> "end open transactions, commit more often";
            case JOBS -> "finish jobs, remove queues whose consumers keep failing";
            case COMPACTED_RANGES -> "trim or delete compacted logs and those with many aborted transactions";
            case BATCHES -> "start and upgrade all nodes so that batches can leave the heap, trim logs";
        };
    }

    private static String mebibytes(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }
}
