package io.walnut.client;

import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.ProducerStamp;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Sends the batches of one producer to one log, in order and many at a time, and completes the future of each exactly once. It
 * accepts batches from any thread, and limits how many are in flight.
 *
 * <pre>
 * add -> unsent -> (stream) -> in flight -> answer -> future
 *          ^                       |
 *          +---- stream broken ----+      all of them again, in order, with the same sequence numbers
 * </pre>
 *
 * <p>The log recognises a batch that it already has by producer id, epoch and sequence, so sending a batch again never duplicates
 * it. After a batch that is refused for good, the log can never accept the sequence numbers that follow. The batches behind it
 * therefore continue in a new epoch, unless they may have been applied ({@link #refused}).
 *
 * <p>Thread-safe. One lock guards all state. Futures are queued in {@link Completions} and completed after the lock is released.
 */
final class AppendPipeline implements AppendCall.Listener {
    /** What happens to the batches behind one that failed for good. */
    enum AfterFailure {
        /** They fail too, so that the acknowledged batches are a prefix of those given. */
        STOP,
        /** They are still sent: each batch succeeds or fails by itself. */
        CONTINUE
    }

    private final String log;
    private final ClusterAccess cluster;
    private final AppenderOptions options;
    private final ScheduledExecutorService timer;
    private final AfterFailure afterFailure;
    private final AbandonedProducers abandoned;
    private final AtomicReference<@Nullable Runnable> alarm = new AtomicReference<>();
    private final ReentrantLock lock = new ReentrantLock();

    // Guarded by the lock.
    private final PendingBatches pending;
    private final WaitQueue waiters = new WaitQueue(lock);
    private final Completions completions = new Completions(lock);
    private final NodeFailures failures;
    private final RetrySchedule retries;
    /** Invariant: not null while batches are in flight. */
    private @Nullable AppendCall stream;
    /** True from a broken stream until the pause before the next one is over. */
    private boolean pausing;

    private @Nullable ScheduledFuture<?> pause;

    private boolean producerAbandoned;

    // Written under the lock, but read without it for every record.
    private volatile boolean closed;
    private volatile @Nullable WalnutException failure;

    AppendPipeline(
            String log,
            ClusterAccess cluster,
            ScheduledExecutorService timer,
            AppenderOptions options,
            AfterFailure afterFailure,
            AbandonedProducers abandoned,
            PendingBatches pending) {
        this.log = log;
        this.cluster = cluster;
        this.options = options;
        this.timer = timer;
        this.pending = pending;
        this.afterFailure = afterFailure;
        this.abandoned = abandoned;
        this.failures = new NodeFailures(new WaitNotice(cluster));
        this.retries = new RetrySchedule(cluster, this::pauseEnded);
    }

    /**
     * Takes a batch. Blocks until there is capacity for it.
     *
     * @param batch its deadline includes the wait for capacity, and may be earlier than that of a batch before it
     * @return false if the pipeline has been closed
     * @throws WalnutException the failure that has stopped this pipeline; Overloaded if there was no capacity by the deadline;
     *     Interrupted if the thread was interrupted while it waited
     */
    boolean submit(PendingBatch batch) {
        lock.lock();
        try {
            int bytes = batch.bytes();
            if (!waiters.isEmpty() || !needsNoWait(bytes)) {
                awaitCapacity(waiters, () -> needsNoWait(bytes), batch.deadline);
            }
            if (closed) {
                return false;
            }
            WalnutException failed = failure;
            if (failed != null) {
                throw failed;
            }
            add(batch);
            return true;
        } finally {
            if (needsNoWait(0)) {
                waiters.changed();
            }
            lock.unlock();
            completions.run();
        }
    }

    private boolean needsNoWait(int bytes) {
        return failure != null || closed || hasCapacity(bytes);
    }

    /**
     * Takes a batch if there is capacity for it now. Neither blocks nor completes any future, so the caller may hold a lock. After
     * releasing it, the caller must call {@link #runCompletions}.
     *
     * @return false if there is no capacity, or if this pipeline takes no more batches
     */
    boolean offer(PendingBatch batch) {
        lock.lock();
        try {
            if (!takes(batch.bytes())) {
                return false;
            }
            batch.trace(cluster.tracer(), log, true);
            add(batch);
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Returns whether {@link #offer} would take a batch of this size now. */
    boolean takes(int bytes) {
        lock.lock();
        try {
            return failure == null && !closed && hasCapacity(bytes);
        } finally {
            lock.unlock();
        }
    }

    /** Completes the futures of the batches that have ended. */
    void runCompletions() {
        completions.run();
    }

    private boolean hasCapacity(int bytes) {
        int size = pending.size();
        return size == 0
                || (size < options.maxBatchesInFlight() && pending.bytes() + bytes <= options.maxBytesInFlight());
    }

    /**
     * Waits in a queue until it is this thread's turn and {@code ready} returns true. The caller must hold the lock of the queue.
     *
     * @throws WalnutException Overloaded at the deadline; Interrupted if the thread is interrupted
     */
    void awaitCapacity(WaitQueue queue, BooleanSupplier ready, Deadline end) {
        try {
            if (!queue.await(ready, end)) {
                throw overloaded();
            }
        } catch (InterruptedException e) {
            throw ClientErrors.interrupted("log '" + log + "': waiting for appends in flight to complete", false, e);
        }
    }

    private WalnutException overloaded() {
        lock.lock();
        try {
            return ClientErrors.overloaded("log '" + log + "': " + pending.size() + " batches with " + pending.bytes()
                    + " bytes are in flight; no capacity within the deadline");
        } finally {
            lock.unlock();
        }
    }

    ClientClock clock() {
        return cluster.clock();
    }

    /** Returns the deadline of a batch that is added now. */
    Deadline newDeadline() {
        return cluster.newDeadline();
    }

    /** Returns the number of records that the producer appended before it was opened. */
    long resumedAt() {
        return pending.resumedAt();
    }

    /** Returns how many records of an appender were appended. The caller has closed this pipeline, so it no longer changes. */
    long resolve() {
        ProducerStamp failed = pending.firstFailed();
        if (failed == null || !pending.isUnsettled()) {
            return pending.acknowledgedRecords();
        }
        return pending.acknowledgedRecords() + new AppendAttempts(log, failed).resolve(cluster, newDeadline());
    }

    String log() {
        return log;
    }

    /** Returns whether nothing is in flight. Futures of batches that have ended may not be complete yet. */
    boolean isIdle() {
        return pending.isEmpty();
    }

    /** Returns the batches whose outcome is still open. */
    List<PendingBatch> pending() {
        lock.lock();
        try {
            return pending.all();
        } finally {
            lock.unlock();
        }
    }

    /** Returns the failure that has stopped this pipeline, or null. */
    @Nullable
    WalnutException failure() {
        return failure;
    }

    /** Returns whether this pipeline was closed, by its appender or together with the client. */
    boolean isClosed() {
        return closed;
    }

    /** Waits until the batch has ended. Does not throw its failure; see {@link #failure}. */
    void await(CompletableFuture<Appended> batch) {
        try {
            clock().get(batch);
        } catch (InterruptedException e) {
            throw ClientErrors.interrupted("log '" + log + "': waiting for what is in flight", true, e);
        } catch (ExecutionException e) {
            // The batch has ended, which is all that matters here.
        }
    }

    /** Closes this pipeline without waiting for what is in flight: batches that were sent have an unknown outcome. */
    void close() {
        locked(() -> {
            closed = true;
            failPendingOnClose();
            waiters.changed();
        });
        runAlarm();
    }

    /** Runs an action after a time, or when this pipeline is closed. Has no effect while an earlier alarm is set. */
    void setAlarm(long nanos, Runnable action) {
        if (!closed && alarm.compareAndSet(null, action)) {
            try {
                ScheduledFuture<?> unused = timer.schedule(this::runAlarm, nanos, TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException e) {
                // The client is being closed, and this pipeline with it.
            }
        }
    }

    boolean hasAlarm() {
        return alarm.get() != null;
    }

    private void runAlarm() {
        Runnable action = alarm.getAndSet(null);
        if (action != null) {
            action.run();
        }
    }

    /**
     * Closes this pipeline if it has been idle for the given time, and returns whether it did. A pipeline with an unknown outcome
     * stays open, because the next append of the same producer settles it.
     *
     * @param onClosed runs before any other thread can find this pipeline closed
     */
    boolean closeIfIdle(long idleNanos, Consumer<PendingBatches> onClosed) {
        lock.lock();
        try {
            if (pending.isUnsettled() || pending.emptyForNanos() < idleNanos || !waiters.isEmpty()) {
                return false;
            }
            onClosed.accept(pending);
            closed = true;
            cancelStream();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Enforces the deadlines of the batches and the time limit of a silent stream. Returns whether a batch is unsent, or older than this. */
    boolean tick(long lateNanos) {
        lock.lock();
        try {
            checkTimeouts();
            return pending.isDelayed(lateNanos);
        } finally {
            lock.unlock();
            completions.run();
        }
    }

    /** Fails everything in flight, as the end of a stream for good does. */
    void fail(WalnutException cause) {
        locked(() -> failAll(cause));
    }

    /** Continues after the pause that follows a broken stream. */
    private void pauseEnded() {
        locked(this::resumeAfterPause);
    }

    @Override
    public void answered(AppendCall from, AppendStreamResponse response) {
        locked(() -> handleAnswer(from, response));
    }

    @Override
    public void ended(AppendCall from, WalnutException failed, String leaderAddress) {
        locked(() -> handleStreamEnd(from, failed, leaderAddress));
    }

    /** Runs the action with the lock held, and then, without it, completes the futures of the batches that have ended. */
    private void locked(Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
            completions.run();
        }
    }

    // ---- The producer protocol. All methods below require the lock.

    /** Takes a batch and sends it, or keeps it for the next stream if this one has just broken. */
    private void add(PendingBatch batch) {
        if (pending.isEmpty()) {
            retries.forgetRefusals();
        }
        pending.add(batch);
        sendUnsent();
    }

    private void sendUnsent() {
        if (pausing || !pending.hasSendable()) {
            return;
        }
        String target = stream == null ? retries.target() : stream.endpoint();
        try {
            sendUnsentTo(target);
        } catch (RuntimeException | Error e) {
            // If it were thrown on, it would end the timer task that enforces the deadlines.
            sendAgain(target, ClientErrors.unavailable(target + ": " + e.getMessage(), e), "");
        }
    }

    private void sendUnsentTo(String target) {
        AppendCall open = stream;
        if (open == null) {
            open = new AppendCall(target, cluster, this);
            stream = open;
        }
        for (PendingBatch batch = pending.nextToSend(); batch != null; batch = pending.nextToSend()) {
            var request = batch.condition
                    .request(log, batch.batch)
                    .setProducer(pending.stamp(batch))
                    .setTraceparent(batch.traceparent);
            open.send((batch.route == null ? request : request.mergeFrom(batch.route)).build());
        }
    }

    /** Handles the answer to the oldest batch in flight. */
    private void handleAnswer(AppendCall from, AppendStreamResponse response) {
        if (from != stream) {
            return;
        }
        PendingBatch head = pending.head();
        if (head == null) {
            sendAgain(
                    from.endpoint(),
                    ClientErrors.internal(from.endpoint() + ": sent an answer that belongs to no request", null),
                    "");
            return;
        }
        if (response.hasOk()) {
            acknowledged(from, head, response.getOk());
        } else {
            refused(from, head, response.getError());
        }
        sendUnsent();
    }

    private void acknowledged(AppendCall from, PendingBatch head, AppendResponse ok) {
        if (ok.getNextOffset() - ok.getFirstOffset() != head.batch.getCount()) {
            String message = from.endpoint() + ": acknowledged offsets " + ok.getFirstOffset() + " to "
                    + ok.getNextOffset() + " for a batch of " + head.batch.getCount() + " records";
            sendAgain(from.endpoint(), ClientErrors.unknown(message, null), "");
            return;
        }
        cluster.router().leads(from.endpoint());
        retries.reset();
        failures.clear();
        if (ok.getOutdatedRoute()) {
            cluster.router().outdatedRoutes.incrementAndGet();
        }
        Appended appended = Appended.of(ok);
        pending.appendedTo(ok.getLogId(), ok.getNextOffset());
        pending.acknowledgeHead();
        completions.add(() -> head.future.complete(appended));
        waiters.changed();
    }

    /**
     * Handles the refusal of the oldest batch in flight, the head. A node accepts a batch only if it has accepted the one before
     * it in the same epoch, so the refusal also decides what happens to the batches behind the head:
     *
     * <ul>
     *   <li>The refusal is temporary: all batches are sent again, in order, with the same sequence numbers.
     *   <li>The refusal is final, and the head was certainly not applied, neither by this attempt nor by an earlier one: its
     *       place in the epoch stays empty for ever. No batch behind it was or will be accepted in this epoch, not even by an
     *       attempt whose answer was lost, and the log refuses attempts of this epoch once it has accepted one of the next. So
     *       all of them continue in a new epoch.
     *   <li>The refusal is final, but the head may have been applied: the refusal itself leaves that open, or an earlier attempt
     *       had an unknown outcome and the log has since forgotten this producer. Then every batch behind the head that was ever
     *       sent may have been applied too. With a new sequence number it would be appended a second time, so its outcome is
     *       reported as unknown. Batches that were never sent continue in a new epoch.
     * </ul>
     */
    private void refused(AppendCall from, PendingBatch head, ErrorDetail detail) {
        WalnutException refusal = ClientErrors.of(detail);
        boolean mayBeApplied = head.ambiguous || refusal.mayHaveBeenApplied();
        if (refusal.retryable()) {
            cancelStream();
            // Breaking the stream made all batches in flight ambiguous, but this one has been answered.
            head.ambiguous = mayBeApplied;
            sendAgain(from.endpoint(), refusal, detail.getLeaderAddress());
            return;
        }
        boolean replaced = detail.getLogId() != 0;
        if (replaced || refusal instanceof WalnutException.LogNotFound) {
            pending.sawLog(detail.getLogId(), detail.getEndOffset());
        }
        if (refusal instanceof WalnutException.LogNotFound && head.route != null) {
            cluster.router().outdatedRoutes.incrementAndGet();
        }
        // The offsets that an appender expects follow from its earlier batches, which are in the other log.
        boolean expectsOldLog =
                replaced && afterFailure == AfterFailure.STOP && head.condition.endOffset() != AppendCondition.ANYWHERE;
        if (refusal instanceof WalnutException.OutOfSequence
                && !mayBeApplied
                && !expectsOldLog
                && (replaced
                        || head.sequence > 0
                        || detail.getEndOffset() > pending.stamp(head).getBeganAt())
                && !pending.isNamed()) {
            // The log has forgotten this producer, because it was idle, or the log was created anew or had too many
            // other producers since. Or it cannot tell whether it has. No batch can be a duplicate.
            pending.sawEnd(detail.getEndOffset());
            failures.add(from.endpoint(), refusal, "");
            restartInNewEpoch();
            return;
        }
        WalnutException failed = mayBeApplied ? ClientErrors.afterUnknown(refusal) : refusal;
        pending.refuseHead(mayBeApplied);
        if (afterFailure == AfterFailure.STOP) {
            completions.add(() -> head.fail(failed));
            stop(failed);
            return;
        }
        if (!head.givenUp) {
            completions.add(() -> head.fail(failed));
        }
        if (mayBeApplied) {
            giveUpAmbiguous(failed);
        } else {
            restartInNewEpoch();
        }
        waiters.changed();
    }

    private void giveUpAmbiguous(WalnutException cause) {
        cancelStream();
        for (PendingBatch batch : pending.startAnewWithoutAmbiguous()) {
            if (!batch.givenUp) {
                WalnutException own = ClientErrors.behind(log, cause, true);
                completions.add(() -> batch.fail(own));
            }
        }
    }

    private void restartInNewEpoch() {
        cancelStream();
        pending.restartInNewEpoch();
    }

    /** Handles the end of a stream that this client did not end. */
    private void handleStreamEnd(AppendCall from, WalnutException failed, String leaderAddress) {
        if (from != stream) {
            return;
        }
        if (!pending.hasInFlight()) {
            stream = null;
            cluster.transport().failed(from.endpoint());
            cluster.router().failed(from.endpoint(), leaderAddress, failed);
        } else if (failed.retryable() || ClientErrors.isRefusal(failed)) {
            sendAgain(from.endpoint(), failed, leaderAddress);
        } else {
            stream = null;
            pending.takeBack(from.sent());
            failAll(failed);
        }
        sendUnsent();
    }

    /** Ends the stream, and sends all unanswered batches again, after a pause if need be, to the node that leads then. */
    private void sendAgain(String endpoint, WalnutException cause, String leaderAddress) {
        cancelStream();
        failures.add(endpoint, cause, leaderAddress);
        WalnutException refusal = retries.finalRefusal(endpoint, cause, leaderAddress);
        if (refusal != null) {
            failAll(pending.isFirstAmbiguous() ? ClientErrors.afterUnknown(refusal) : refusal);
            return;
        }
        long pauseMillis = retries.pauseMillisAfter(endpoint, cause, leaderAddress);
        if (pauseMillis == 0) {
            return;
        }
        pausing = true;
        try {
            pause = timer.schedule(this::pauseEnded, pauseMillis, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            stop(ClientErrors.unavailable("log '" + log + "': the client was closed", e));
        }
    }

    private void resumeAfterPause() {
        if (!pausing || pause == null) {
            return; // a search has found the leader, but so has this pipeline
        }
        pause.cancel(false);
        pausing = false;
        expire(deadline -> !deadline.leavesAnAttemptAfter(0));
        sendUnsent();
    }

    /** Ends the stream. Its batches become unsent; only after the cancel is it certain whether they had left this client. */
    private void cancelStream() {
        AppendCall open = stream;
        stream = null;
        if (open != null) {
            open.cancel();
            pending.takeBack(open.sent());
        }
    }

    /** Breaks a stream that no longer answers, and fails batches whose deadline has passed. */
    private void checkTimeouts() {
        PendingBatch oldest = pending.head();
        if (oldest != null
                && cluster.clock().nanoTime() - oldest.sentAtNanos
                        > cluster.attemptTimeout().toNanos()) {
            AppendCall open = stream;
            String endpoint = open == null ? "?" : open.endpoint();
            sendAgain(endpoint, ClientErrors.noAnswer(endpoint, true, cluster.attemptTimeout()), "");
        }
        expire(Deadline::passed);
        sendUnsent();
    }

    private void expire(Predicate<Deadline> isOver) {
        if (stream != null
                && !stream.sent()
                && pending.all().stream().anyMatch(batch -> !batch.givenUp && isOver.test(batch.deadline))) {
            // A batch that is about to be reported as certainly not applied must not be sent later.
            cancelStream();
        }
        boolean awaited = false;
        boolean removed = false;
        boolean mayBeApplied = false;
        for (PendingBatch batch : pending.all()) {
            // A batch behind one of unknown outcome keeps its place and is sent again with it, so it may still be
            // applied. Removing it would renumber the earlier batch, which the log would then not recognise as a
            // duplicate.
            mayBeApplied |= batch.givenUp || batch.ambiguous || pending.isInFlight(batch);
            if (!batch.givenUp && isOver.test(batch.deadline)) {
                WalnutException expired = ClientErrors.deadline(
                        mayBeApplied, failures, batch.deadline.of(), "append to log '" + log + "'");
                if (afterFailure == AfterFailure.STOP) {
                    stop(expired);
                    return;
                }
                completions.add(() -> batch.fail(expired));
                if (!mayBeApplied) {
                    pending.remove(batch);
                    removed = true;
                    continue;
                }
                batch.givenUp = true;
            }
            awaited |= !batch.givenUp;
        }
        if (removed) {
            restartInNewEpoch();
            waiters.changed();
        }
        if (!awaited && pending.size() > 0) {
            // No caller waits for any of them: forget them, so that no later batch depends on them.
            cancelStream();
            pending.startAnew();
            waiters.changed();
        }
    }

    /** Fails all batches. Afterwards the pipeline takes new ones only if it continues after failures. */
    private void failAll(WalnutException cause) {
        stop(cause);
        if (afterFailure == AfterFailure.CONTINUE) {
            failure = null;
        }
    }

    /** Fails the first batch with the cause and those behind it as a consequence; afterwards the pipeline takes no more. */
    private void stop(WalnutException cause) {
        failure = cause;
        cancelStream();
        boolean first = true;
        for (PendingBatch batch : pending.all()) {
            WalnutException own = first && (cause.mayHaveBeenApplied() || !batch.ambiguous)
                    ? cause
                    : ClientErrors.behind(log, cause, batch.ambiguous);
            first = false;
            if (!batch.givenUp) {
                completions.add(() -> batch.fail(own));
            }
        }
        pending.startAnew();
        abandonProducer();
        waiters.changed();
    }

    /** Ends the stream and fails all batches. Those that were sent have an unknown outcome. */
    private void failPendingOnClose() {
        cancelStream();
        if (pending.size() > 0) {
            boolean ambiguous = pending.all().stream().anyMatch(batch -> batch.ambiguous);
            String message = "log '" + log + "': the client was closed";
            stop(ambiguous ? ClientErrors.unknown(message, null) : ClientErrors.unavailable(message, null));
        }
        abandonProducer();
    }

    /** Leaves the producer to the next appender of this log, which thereby settles the appends that may still arrive. */
    private void abandonProducer() {
        if (afterFailure == AfterFailure.STOP && !producerAbandoned && pending.isUnsettled() && !pending.isNamed()) {
            producerAbandoned = true;
            abandoned.add(log, pending.producer());
        }
    }
}
