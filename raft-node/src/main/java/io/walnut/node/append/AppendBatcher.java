package io.walnut.node.append;

import io.walnut.node.append.AppendRefusedException.Reason;
import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.metrics.TracedAppend;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import io.walnut.node.task.SharedSync;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Gathers the batches that clients append into Raft entries. Thread-safe.
 *
 * <p>Batches enter the log in the order of their {@link #append} calls. A thread of the batcher passes entries to the log and then
 * syncs them, so callers never wait for the disk. Meanwhile another thread passes the next entries. Batches that arrive while the most
 * entries are in flight share the next one.
 *
 * @param <R> the result per batch
 */
public final class AppendBatcher<R> implements AutoCloseable {
    private static final Duration SWEEP_INTERVAL = Duration.ofMillis(20);
    private static final int MAX_BATCHES_PER_ENTRY = 4096;
    /** Entries grow beyond this size only if more is waiting than those in flight could hold. Smaller ones overlap better. */
    private static final int GOOD_ENTRY_BYTES = 512 << 10;
    /** Below this load, the {@link EntryWindow} limits the entries in flight, so that more batches share the cost of each. */
    private static final int LIGHT_LOAD_BYTES = 64 << 10;

    private final EntryLog<R> log;
    private final Bounds bounds;
    private final LongSupplier nanoClock;
    private final NodeMetrics metrics;
    private final ExecutorService sender;
    private final SharedSync sync;

    /** Held by the thread that passes entries to the log. Taken before {@link #lock}. */
    private final ReentrantLock passing = new ReentrantLock();

    private final ScheduledExecutorService timer;
    private final PeriodicTask sweep = new PeriodicTask("enforce the deadlines of appends", this::expire);

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition idle = lock.newCondition();
    // Guarded by the lock. Invariant: if `waiting` is not empty, its head does not fit into the budget.
    private final ArrayDeque<PendingAppend<R>> waiting = new ArrayDeque<>();
    private final ArrayDeque<PendingAppend<R>> gathered = new ArrayDeque<>();
    private final ArrayDeque<Entry<R>> inFlight = new ArrayDeque<>();

    private final EntryWindow window = new EntryWindow();
    private long waitingBytes;
    private long admittedBytes;
    private boolean stopping;
    private boolean sweepDue;

    /** Whether the sender has a task that has not begun. */
    private final AtomicBoolean sendAsked = new AtomicBoolean();

    /**
     * The limits of a batcher.
     *
     * @param inFlightEntries most entries passed to the log and not yet applied
     * @param entryBytes largest entry. A single batch must not be larger
     * @param inFlightBytes most bytes admitted and not yet applied. As many again may wait
     */
    public record Bounds(int inFlightEntries, int entryBytes, long inFlightBytes) {}

    /** @param alone whether no other entry was in flight when it was passed to the log */
    private record Entry<R>(List<PendingAppend<R>> batches, long bytes, long passedNanos, boolean alone) {}

    public AppendBatcher(EntryLog<R> log, Bounds bounds, NodeMetrics metrics, Environment environment) {
        this(
                log,
                bounds,
                metrics,
                environment::nanoTime,
                Executors.newFixedThreadPool(SharedSync.THREADS, environment.threads("append-sender")),
                environment.newTimer("append-timer"));
    }

    AppendBatcher(
            EntryLog<R> log,
            Bounds bounds,
            NodeMetrics metrics,
            LongSupplier nanoClock,
            ExecutorService sender,
            ScheduledExecutorService timer) {
        this.log = log;
        this.bounds = bounds;
        this.metrics = metrics;
        this.nanoClock = nanoClock;
        this.sender = sender;
        this.sync = new SharedSync(log::sync);
        this.timer = timer;
    }

    /**
     * Appends a batch. Does not block.
     *
     * @param deadlineNanos deadline in the time of {@link System#nanoTime}. The future completes shortly after it at the latest
     * @param admitted called once the batch is within the budget, so that its stream can accept the next batch; never called if
     *     the batch is refused before that
     * @return a future that completes when the entry with the batch has been applied. It fails with an {@link
     *     AppendRefusedException}, or like the future of the log. Functions that depend on it run in the thread that applies
     *     entries and must not block
     */
    public CompletableFuture<R> append(AppendItem batch, long deadlineNanos, Runnable admitted) {
        PendingAppend<R> pending = new PendingAppend<>(batch, deadlineNanos, admitted, nanoClock.getAsLong());
        AppendRefusedException refusal = null;
        boolean due = false;
        lock.lock();
        try {
            sweepLater();
            if (stopping) {
                refusal = new AppendRefusedException(Reason.STOPPING, "this node is stopping");
            } else if (waiting.isEmpty() && fits(pending)) {
                admit(pending);
                due = isEntryDue();
            } else if (waitingBytes + pending.sizeBytes() <= bounds.inFlightBytes()) {
                waitingBytes += pending.sizeBytes();
                waiting.add(pending);
                return pending.answer;
            } else {
                refusal = new AppendRefusedException(
                        Reason.OVERLOADED,
                        "too many appends at once: " + admittedBytes + " bytes in flight and " + waitingBytes
                                + " waiting; try again later");
            }
        } finally {
            lock.unlock();
        }
        if (refusal != null) {
            metrics.appendsRefused.inc();
            pending.answer.completeExceptionally(refusal);
            return pending.answer;
        }
        admitted.run();
        if (due) {
            sendLater();
        }
        return pending.answer;
    }

    /** Returns the number of bytes admitted and not yet applied, without those that wait. */
    public long inFlightBytes() {
        lock.lock();
        try {
            return admittedBytes;
        } finally {
            lock.unlock();
        }
    }

    private boolean fits(PendingAppend<R> pending) {
        return admittedBytes == 0 || admittedBytes + pending.sizeBytes() <= bounds.inFlightBytes();
    }

    private void admit(PendingAppend<R> pending) {
        admittedBytes += pending.sizeBytes();
        gathered.add(pending);
    }

    private void send() {
        passing.lock();
        try {
            sendAsked.set(false);
            for (Entry<R> entry = nextEntry(); entry != null; entry = nextEntry()) {
                pass(entry);
            }
        } finally {
            passing.unlock();
        }
        sync.run();
    }

    /** Called with the lock held. An idle batcher has no timer. */
    private void sweepLater() {
        if (!sweepDue && !timer.isShutdown()) {
            sweepDue = true;
            ScheduledFuture<?> _ = timer.schedule(sweep, SWEEP_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    /** Called with the lock held. */
    private boolean isEntryDue() {
        return !gathered.isEmpty()
                && inFlight.size() < bounds.inFlightEntries()
                && (inFlight.size() < window.entries() || admittedBytes >= LIGHT_LOAD_BYTES);
    }

    private @Nullable Entry<R> nextEntry() {
        lock.lock();
        try {
            if (!isEntryDue()) {
                return null;
            }
            long limit =
                    Math.min(bounds.entryBytes(), Math.max(GOOD_ENTRY_BYTES, admittedBytes / bounds.inFlightEntries()));
            List<PendingAppend<R>> batches = new ArrayList<>();
            long bytes = 0;
            while (!gathered.isEmpty()
                    && batches.size() < MAX_BATCHES_PER_ENTRY
                    && (batches.isEmpty() || bytes + gathered.peek().sizeBytes() <= limit)) {
                PendingAppend<R> next = gathered.remove();
                bytes += next.sizeBytes();
                batches.add(next);
            }
            Entry<R> entry = new Entry<>(batches, bytes, nanoClock.getAsLong(), inFlight.isEmpty());
            inFlight.add(entry);
            return entry;
        } finally {
            lock.unlock();
        }
    }

    private void pass(Entry<R> entry) {
        metrics.entryBatches.update(entry.batches().size());
        metrics.entryBytes.update(entry.bytes());
        AppendTrace trace = AppendTrace.begin(
                entry.batches().getFirst().arrivedNanos, entry.batches().size(), entry.bytes(), traced(entry));
        CompletableFuture<List<R>> applied;
        try {
            List<AppendItem> batches = new ArrayList<>(entry.batches().size());
            for (PendingAppend<R> pending : entry.batches()) {
                batches.add(pending.batch);
            }
            applied = log.append(batches, trace);
        } catch (RuntimeException | Error e) { // after one that is not caught, nothing would be sent any more
            applied = CompletableFuture.failedFuture(e);
        }
        CompletableFuture<?> _ = applied.whenComplete((results, failure) -> {
            if (trace != null) {
                trace.reached(AppendTrace.Step.APPLY);
            }
            end(entry, results, failure);
            if (trace != null && failure == null) {
                trace.answered();
            }
        });
    }

    private List<TracedAppend> traced(Entry<R> entry) {
        return metrics.tracing.isOn()
                ? entry.batches().stream()
                        .map(pending -> pending.traced)
                        .filter(Objects::nonNull)
                        .toList()
                : List.of();
    }

    @SuppressWarnings("ReferenceEquality") // equals would compare the batches
    private void end(Entry<R> entry, @Nullable List<R> results, @Nullable Throwable failure) {
        List<PendingAppend<R>> admitted = new ArrayList<>();
        boolean more;
        lock.lock();
        try {
            inFlight.removeIf(each -> each == entry);
            if (failure == null) {
                window.applied(nanoClock.getAsLong() - entry.passedNanos(), entry.alone());
            }
            admittedBytes -= entry.bytes();
            admitWaiting(admitted);
            more = isEntryDue();
            signalIfIdle();
        } finally {
            lock.unlock();
        }
        if (more) {
            sendLater();
        }
        for (int i = 0; i < entry.batches().size(); i++) {
            CompletableFuture<R> answer = entry.batches().get(i).answer;
            if (results != null) {
                answer.complete(results.get(i));
            } else if (failure != null) {
                answer.completeExceptionally(failure);
            }
        }
        admitted.forEach(pending -> pending.admitted.run());
    }

    private boolean isIdle() {
        return inFlight.isEmpty() && gathered.isEmpty() && waiting.isEmpty();
    }

    private void signalIfIdle() {
        if (isIdle()) {
            idle.signalAll();
        }
    }

    private void sendLater() {
        try {
            if (sendAsked.compareAndSet(false, true)) {
                sender.execute(this::send);
            }
        } catch (RejectedExecutionException e) {
            // The batcher has been closed, which has refused everything that was gathered.
        }
    }

    private void admitWaiting(List<PendingAppend<R>> admitted) {
        while (!waiting.isEmpty() && fits(waiting.peek())) {
            PendingAppend<R> next = waiting.remove();
            waitingBytes -= next.sizeBytes();
            admit(next);
            admitted.add(next);
        }
    }

    /** Fails appends whose deadline has passed, and all if the log has stalled. An entry in flight still counts against the limits until it ends. */
    private void expire() {
        List<Runnable> answers = new ArrayList<>();
        List<PendingAppend<R>> admitted = new ArrayList<>();
        lock.lock();
        try {
            if (log.isStalled()) {
                abandon(answers);
            }
            long now = nanoClock.getAsLong();
            for (Iterator<PendingAppend<R>> each = waiting.iterator(); each.hasNext(); ) {
                PendingAppend<R> pending = each.next();
                if (pending.expired(now)) {
                    each.remove();
                    waitingBytes -= pending.sizeBytes();
                    answers.add(() -> refuse(
                            pending,
                            Reason.OVERLOADED,
                            "too many appends at once; there was no capacity for this one before its deadline"));
                }
            }
            for (Iterator<PendingAppend<R>> each = gathered.iterator(); each.hasNext(); ) {
                PendingAppend<R> pending = each.next();
                if (pending.expired(now)) {
                    each.remove();
                    admittedBytes -= pending.sizeBytes();
                    answers.add(() -> refuse(
                            pending,
                            Reason.NOT_SENT_IN_TIME,
                            "the deadline passed before the append was sent to the log"));
                }
            }
            admitWaiting(admitted);
            for (Entry<R> entry : inFlight) {
                for (PendingAppend<R> pending : entry.batches()) {
                    if (pending.expired(now) && !pending.answer.isDone()) {
                        answers.add(() -> refuse(
                                pending,
                                Reason.OUTCOME_UNKNOWN,
                                "not answered in time by a majority; the append may have been applied, or still be"));
                    }
                }
            }
            signalIfIdle();
        } finally {
            try { // also after a failure, or deadlines would never be enforced again
                sweepDue = false;
                if (!isIdle()) {
                    sweepLater();
                }
            } finally {
                lock.unlock();
            }
        }
        answers.forEach(Runnable::run);
        admitted.forEach(pending -> pending.admitted.run());
        if (!admitted.isEmpty()) {
            sendLater();
        }
    }

    /** Called with the lock held. */
    private void abandon(List<Runnable> answers) {
        String why = "this node makes no progress; ask another node. The append ";
        for (Entry<R> entry : inFlight) {
            for (PendingAppend<R> pending : entry.batches()) {
                if (!pending.answer.isDone()) {
                    answers.add(
                            () -> refuse(pending, Reason.OUTCOME_UNKNOWN, why + "may have been applied, or still be"));
                }
            }
        }
        for (PendingAppend<R> pending : removeUnsent()) {
            answers.add(() -> refuse(pending, Reason.NOT_SENT_IN_TIME, why + "was not sent to the log"));
        }
    }

    /** Called with the lock held. */
    private List<PendingAppend<R>> removeUnsent() {
        List<PendingAppend<R>> unsent = new ArrayList<>(gathered);
        unsent.addAll(waiting);
        gathered.forEach(pending -> admittedBytes -= pending.sizeBytes());
        gathered.clear();
        waiting.clear();
        waitingBytes = 0;
        return unsent;
    }

    private void refuse(PendingAppend<R> pending, Reason reason, String message) {
        if (pending.answer.completeExceptionally(new AppendRefusedException(reason, message))) {
            metrics.appendsRefused.inc();
        }
    }

    /** Refuses new appends and waits for those accepted. Returns whether all of them ended within the time. */
    public boolean drain(Duration timeout) throws InterruptedException {
        long left = timeout.toNanos();
        lock.lock();
        try {
            stopping = true;
            while (!isIdle()) {
                if (left <= 0) {
                    return false;
                }
                left = idle.awaitNanos(left);
            }
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Refuses new appends and those not yet passed to the log. The others are answered when their entries end. */
    @Override
    public void close() {
        List<PendingAppend<R>> left;
        lock.lock();
        try {
            stopping = true;
            timer.shutdownNow();
            left = removeUnsent();
            signalIfIdle();
        } finally {
            lock.unlock();
        }
        left.forEach(pending -> refuse(pending, Reason.STOPPING, "this node is stopping"));

        sender.shutdown();
    }
}
