package io.walnut.node.service.queue;

import com.google.common.collect.Lists;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.append.AppendOperations;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.state.TailWaiters;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Takes jobs from queues, and settles them. Only the leader does either, but any node can wait for jobs. Thread-safe; the methods block. */
public final class JobOperations {
    public static final int MAX_JOBS = 1_000;
    public static final Duration MAX_WAIT = Duration.ofMinutes(1);

    /** The records of a take stop at this size, unless the first one is larger. */
    public static final int MAX_BYTES = 1 << 20;

    /** The delay before a job whose record could not be read is delivered again. */
    private static final long UNREADABLE_DELAY_MS = 1_000;

    private static final String LOST_ERROR = "the record is lost, and an operator has accepted that";

    private static final long LONGEST_PAUSE_MS = 128;

    /** A take gives up after this many rounds that have found only jobs that are not due. Each round looks at more of them. */
    private static final int MAX_ROUNDS = 16;

    private static final int SETTLEMENTS_PER_REQUEST = 100;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final ShareQueues shares;
    private final BoundedWait wait;
    private final Quotas quotas;
    private final QueueOperations queues;
    private final AppendOperations appends;
    private final JobWaiters waiters;
    private final NodeMetrics metrics;
    private final Environment environment;

    /**
     * What a consumer asks for.
     *
     * @param lockMs {@link Settlement#DEFAULT_DURATION} for that of the queue
     * @param requestId unless it is 0, a repeat gets the same jobs while they are locked
     */
    public record Demand(int count, long maxBytes, long lockMs, long requestId) {}

    /** What a consumer says about one job. {@code durationMs} and {@code error} are as in {@link Settlement}; a long error is shortened. */
    public record Answer(String receipt, Settlement.Outcome outcome, long durationMs, String error) {}

    /** One take, at this node or at the leader. */
    public interface Attempt<T> {
        Optional<T> run() throws ServiceException;
    }

    public JobOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            ShareQueues shares,
            BoundedWait wait,
            Quotas quotas,
            QueueOperations queues,
            AppendOperations appends,
            TailWaiters tails,
            NodeMetrics metrics) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.shares = shares;
        this.wait = wait;
        this.quotas = quotas;
        this.queues = queues;
        this.appends = appends;
        this.waiters = new JobWaiters(replica, tails);
        this.metrics = metrics;
        this.environment = replica.environment();
    }

    /** Takes jobs from a log, or from one partition of a topic. Waits up to {@code timeout} for the first one. */
    public Optional<Delivery> take(
            CallContext call, String name, String queue, Demand demand, Duration timeout, BooleanSupplier cancelled)
            throws ServiceException {
        return poll(call, name, queue, demand.count, timeout, cancelled, () -> take(call, name, queue, demand));
    }

    /** Takes jobs from a log, or from one partition of a topic, without waiting. Writes nothing if there is no job. */
    public Optional<Delivery> take(CallContext call, String name, String queue, Demand demand) throws ServiceException {
        call.authorize(ServiceOperation.MOVE_CURSOR, name);
        if (demand.count < 1 || demand.count > MAX_JOBS) {
            throw ServiceException.invalid("cannot take " + Integer.toUnsignedString(demand.count)
                    + " jobs at once; expected 1 to " + MAX_JOBS);
        }
        if (demand.lockMs != Settlement.DEFAULT_DURATION) {
            ArgumentChecks.checkDuration("lock", demand.lockMs, 1);
        }
        quotas.admit(call, List.of());
        List<LogInfo> logs = new ArrayList<>(queues.open(call, name, queue));
        Collections.rotate(logs, environment.random().nextInt(logs.size()));
        logs.sort(Comparator.comparing(log -> !replica.queues().hasRequest(log.id(), queue, demand.requestId)));
        for (LogInfo log : logs) {
            Optional<Delivery> delivery = take(call, log, queue, demand);
            if (delivery.isPresent()) {
                return delivery;
            }
        }
        return Optional.empty();
    }

    /** Takes jobs from one log, without waiting. Does not count as a request. */
    public Optional<Delivery> take(CallContext call, LogInfo log, String queue, Demand demand) throws ServiceException {
        call.authorize(ServiceOperation.READ, log.name());
        call.authorize(ServiceOperation.MOVE_CURSOR, log.name());
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        int count = demand.count;
        for (int round = 0; round == 0 || (round < MAX_ROUNDS && environment.nanoTime() - deadlineNanos < 0); round++) {
            Delivery locked = lock(call, log, queue, demand, count).orElse(null);
            if (locked == null) {
                break;
            }
            Delivery delivery = dueJobs(call, queue, locked, demand.count);
            if (!delivery.runs().isEmpty()) {
                quotas.chargeRead(call, delivery.bytes(), false);
                metrics.readBytes.inc(delivery.bytes());
                long records = delivery.runs().stream()
                        .mapToLong(RecordPage.Run::count)
                        .sum();
                metrics.readRecords.inc(records);
                call.countRead(metrics.load, log.name(), records, delivery.bytes());
                return Optional.of(delivery);
            }
            count = Math.max(count, Math.min(MAX_JOBS, 4 * count));
        }
        return Optional.empty();
    }

    /** Returns up to {@code count} of the locked jobs, and gives back the others. */
    private Delivery dueJobs(CallContext call, String queue, Delivery locked, int count) throws ServiceException {
        var times = new DueTimes(
                locked,
                queue,
                leader.nowMs(),
                replica.supports(StateVersion.QUEUE_CONTROLS) ? Settlement.Outcome.DEFER : Settlement.Outcome.UNDO,
                queues.settings(locked.log(), queue)
                        .filter(settings -> !settings.deadLetterLog().isEmpty())
                        .isPresent());
        Delivery due = times.select(count);
        try {
            queues.apply(
                    call,
                    Lists.partition(times.settlements(), SETTLEMENTS_PER_REQUEST).stream()
                            .<QueueRequest>map(QueueRequest.Settle::new)
                            .toList());
        } catch (ServiceException e) {
            if (e.code() != ServiceException.Code.LOCK_LOST) { // otherwise another take has those jobs already
                throw e;
            }
        }
        return due;
    }

    /** Locks up to {@code count} jobs, and reads their records. */
    private Optional<Delivery> lock(CallContext call, LogInfo log, String queue, Demand demand, int count)
            throws ServiceException {
        leader.requireLeader();
        JobWaiters.Offer offer = waiters.offer(log, queue, leader.nowMs(), 1)
                .orElseThrow(() -> QueueOperations.notFound(log.name(), queue));
        if (offer.jobs() == 0 && !replica.queues().hasRequest(log.id(), queue, demand.requestId)) {
            return Optional.empty();
        }
        if (!quotas.awaitRead(call)) {
            throw quotas.refuseRead();
        }
        long lockMs =
                demand.lockMs == Settlement.DEFAULT_DURATION ? offer.settings().lockMs() : demand.lockMs;
        List<JobRange> taken = wait.forChange(
                call,
                leader.useQueue(new QueueRequest.Take(
                        log.id(),
                        queue,
                        demand.requestId,
                        environment.random().nextLong(),
                        offer.settings().maxAttempts() == 1 ? 1 : count, // a job on its last attempt is taken alone
                        lockMs,
                        offer.belowOffset())));
        var reader = new JobReader(replica, log, demand.maxBytes);
        List<JobRange> read;
        try {
            read = read(log, queue, taken, reader);
        } catch (ServiceException.Damaged e) {
            if (!e.accepted) {
                throw e;
            }
            // A consumer that takes one job at a time would otherwise need a take for each lost record.
            var rest = new QueueRequest.Take(
                    log.id(),
                    queue,
                    0,
                    environment.random().nextLong(),
                    MAX_JOBS,
                    lockMs,
                    Math.min(e.endOffset, offer.belowOffset()));
            List<Settlement> passed =
                    passOver(log, queue, wait.forChange(call, leader.useQueue(rest)), e.startOffset, e.endOffset, 0);
            if (!passed.isEmpty()) {
                queues.apply(call, List.of(new QueueRequest.Settle(passed)));
            }
            return Optional.empty();
        }
        var delivery =
                new Delivery(log, read, reader.runs(), lockMs, offer.settings().maxAttempts());
        return delivery.runs().isEmpty() ? Optional.empty() : Optional.of(delivery);
    }

    /** Returns the jobs that were read. The others get their attempt back, unless their records are lost for good. */
    private List<JobRange> read(LogInfo log, String queue, List<JobRange> taken, JobReader reader)
            throws ServiceException {
        ServiceException failure = null;
        try {
            reader.read(taken);
        } catch (ServiceException e) {
            failure = e.code() == ServiceException.Code.OFFSET_TRIMMED ? null : e;
        }
        long end = reader.nextOffset();
        long lostEnd =
                failure instanceof ServiceException.Damaged damaged && damaged.accepted ? damaged.endOffset : end;
        List<Settlement> unread = passOver(
                log,
                queue,
                within(taken, end, Long.MAX_VALUE),
                end,
                lostEnd,
                failure == null || lostEnd > end ? 0 : UNREADABLE_DELAY_MS);
        if (!unread.isEmpty()) {
            CompletableFuture<?> _ = leader.useQueue(new QueueRequest.Settle(unread)); // if it fails, the locks expire
        }
        if (failure != null && reader.runs().isEmpty()) {
            throw failure;
        }
        return within(taken, 0, end);
    }

    /** Rejects the jobs between two offsets, whose records are lost, and gives the others their attempt back. */
    private static List<Settlement> passOver(
            LogInfo log, String queue, List<JobRange> jobs, long lostFrom, long lostTo, long delayMs) {
        List<Settlement> settlements = new ArrayList<>();
        for (JobRange lost : within(jobs, lostFrom, lostTo)) {
            settlements.add(new Settlement(
                    log.id(),
                    queue,
                    lost.from(),
                    lost.to(),
                    lost.receipt(),
                    Settlement.Outcome.REJECT,
                    Settlement.DEFAULT_DURATION,
                    LOST_ERROR));
        }
        Stream.concat(within(jobs, 0, lostFrom).stream(), within(jobs, lostTo, Long.MAX_VALUE).stream())
                .forEach(range ->
                        settlements.add(Settlement.of(log.id(), queue, range, Settlement.Outcome.UNDO, delayMs)));
        return settlements;
    }

    static List<JobRange> within(List<JobRange> jobs, long from, long to) {
        return jobs.stream()
                .filter(range -> Math.max(from, range.from()) < Math.min(to, range.to()))
                .map(range -> range.between(Math.max(from, range.from()), Math.min(to, range.to())))
                .toList();
    }

    /** Makes an attempt at once, and again whenever this node sees jobs, until one has a result or the time is up. */
    public <T> Optional<T> poll(
            CallContext call,
            String name,
            String queue,
            int count,
            Duration timeout,
            BooleanSupplier cancelled,
            Attempt<T> attempt)
            throws ServiceException {
        if (timeout.isNegative() || timeout.compareTo(MAX_WAIT) > 0) {
            throw ServiceException.invalid(
                    "cannot wait " + timeout.toMillis() + " ms for a job; expected at most " + MAX_WAIT.toMillis());
        }
        Optional<T> result = attempt.run();
        if (result.isPresent() || timeout.isZero()) {
            return result;
        }
        long endNanos = environment.nanoTime() + Math.min(timeout.toNanos(), call.remainingNanos() / 4 * 3);
        for (int watched = 0; ; ) {
            LogSeries series = lookup.resolve(call, TopicName.of(name), Consistency.COMMITTED);
            List<LogInfo> logs = lookup.logs(call, ServiceOperation.MOVE_CURSOR, series);
            call.reserveForWaiting(Math.max(0, logs.size() - watched));
            watched = logs.size();
            BooleanSupplier resized =
                    () -> series.count() > 0 && replica.topics().partitions(name) != series.count();
            result = await(
                    call,
                    logs,
                    queue,
                    count,
                    Duration.ofNanos(endNanos - environment.nanoTime()),
                    () -> cancelled.getAsBoolean() || resized.getAsBoolean(),
                    attempt);
            if (result.isPresent() || !resized.getAsBoolean() || cancelled.getAsBoolean()) {
                return result;
            }
        }
    }

    /** Makes an attempt whenever this node sees jobs in one of the logs, until one has a result or the time is up. */
    public <T> Optional<T> await(
            CallContext call,
            List<LogInfo> logs,
            String queue,
            int count,
            Duration timeout,
            BooleanSupplier cancelled,
            Attempt<T> attempt)
            throws ServiceException {
        long endNanos = environment.nanoTime() + Math.min(timeout.toNanos(), call.remainingNanos() / 4 * 3);
        try {
            // A take can find nothing if another consumer was quicker, if this node is behind the leader, or if their
            // clocks differ.
            for (long pauseMs = 1; ; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
                Optional<T> result = waiters.await(queue, logs, count, endNanos, cancelled, attempt::run);
                if (result == null || result.isPresent()) {
                    return Objects.requireNonNullElse(result, Optional.empty());
                }
                environment.sleep(Duration.ofMillis(pauseMs));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ServiceException.unavailable("this node is stopping");
        }
    }

    /** Settles jobs of a log or topic and appends their results, all or nothing. Returns a receipt for each batch. */
    public List<AppendReceipt> settle(
            CallContext call, String name, String queue, List<Answer> answers, List<NewBatch> results)
            throws ServiceException {
        call.authorize(ServiceOperation.MOVE_CURSOR, name);
        if (answers.isEmpty() || answers.size() > MAX_JOBS) {
            throw ServiceException.invalid(
                    "the request has " + answers.size() + " receipts; expected 1 to " + MAX_JOBS);
        }
        ArgumentChecks.checkCursorName(queue);
        shares.authorize(call, ServiceOperation.MOVE_CURSOR, queue);
        LogSeries series = lookup.resolveAtLeader(call, TopicName.of(name));
        List<Settlement> settlements = new ArrayList<>();
        for (Answer answer : answers) {
            if (!results.isEmpty() && answer.outcome != Settlement.Outcome.ACK) {
                throw ServiceException.invalid(
                        "results go only with jobs that are acknowledged; settle the other jobs in a request of their own");
            }
            settlements.add(settlement(call, series, queue, answer));
        }
        if (!replica.supports(StateVersion.QUEUES)) {
            throw QueueOperations.notFound(name, queue);
        }
        if (!results.isEmpty()) {
            return appends.appendAndSettle(call, results, settlements);
        }
        quotas.admit(call, List.of());
        queues.apply(call, List.of(new QueueRequest.Settle(settlements)));
        return List.of();
    }

    private Settlement settlement(CallContext call, LogSeries series, String queue, Answer answer)
            throws ServiceException {
        JobReceipt receipt = JobReceipt.parse(answer.receipt);
        Predicate<LogInfo> belongs = log -> series.count() == 0
                ? log.id() == series.firstLogId()
                : LogName.partitionNumber(log.name()) >= 0
                        && LogName.parent(log.name()).equals(series.name());
        if (replica.find(receipt.logId()).filter(belongs).isEmpty()) {
            lookup.catchUp(call, "does not know the log of the receipt"); // it may have been deposed
            leader.requireLeader();
        }
        LogInfo log = replica.find(receipt.logId())
                .filter(belongs)
                .orElseThrow(() -> ServiceException.of(
                        ServiceException.Code.LOCK_LOST,
                        "the receipt " + receipt + " does not belong to '" + series.name()
                                + "', but to another log or to a deleted one; nothing was changed"));
        call.authorize(ServiceOperation.MOVE_CURSOR, log.name());
        String error = answer.error.substring(0, Math.min(answer.error.length(), JobRange.MAX_ERROR_LENGTH));
        try {
            return new Settlement(
                    log.id(),
                    queue,
                    receipt.offset(),
                    receipt.offset() + 1,
                    receipt.delivery(),
                    answer.outcome,
                    answer.durationMs,
                    error);
        } catch (IllegalArgumentException e) {
            throw ServiceException.invalid(String.valueOf(e.getMessage()));
        }
    }

    /** A change that has been proposed. */
    public interface Proposal {
        void await() throws ServiceException;
    }

    /**
     * Proposes settlements, all or none, for a protocol that has given these jobs to the caller and keeps their receipts. Checks no permission,
     * and does not count as a request.
     */
    public Proposal propose(CallContext call, List<Settlement> settlements) throws ServiceException {
        CompletableFuture<?> applied = queues.propose(new QueueRequest.Settle(settlements));
        return () -> wait.forChange(call, applied);
    }
}
