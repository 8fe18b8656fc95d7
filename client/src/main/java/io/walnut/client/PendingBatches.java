package io.walnut.client;

import io.walnut.protocol.v1.ProducerStamp;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The batches of one producer whose outcome is still open, in order: first those in flight, then the unsent ones. Assigns their
 * sequence numbers. Except for {@link #isEmpty}, guarded by the pipeline's lock.
 */
final class PendingBatches {
    private static final long STALE_NANOS = TimeUnit.SECONDS.toNanos(Producer.STALE_SECONDS);

    private final ArrayDeque<PendingBatch> unsent = new ArrayDeque<>();
    private final ArrayDeque<PendingBatch> inFlight = new ArrayDeque<>();
    private final ClientClock clock;
    private long bytes;

    /** Written under the lock, but read without it. */
    private volatile boolean empty = true;

    private long emptySinceNanos;

    /** When the last batch was added. */
    private long addedNanos;

    private Producer producer;
    private long nextSequence;
    private boolean named;
    private long resumedAt; // never changes

    /** True while a batch that is no longer here may still be applied, that is, until one of this epoch is acknowledged. */
    private boolean unsettled;

    /** True once the log may be asked about an earlier epoch of this producer. */
    private boolean askedLater;

    private boolean everUnsettled;

    /** The end of the log as it was last seen, and as it had been seen when this epoch began. */
    private long seenEnd;

    private long beganAt;

    /** The id of the log that was last seen, and of the log to which this epoch belongs; 0 if it is not known. */
    private long seenLogId;

    private long logId;
    private long acknowledgedRecords;

    /** The stamp of the first batch that left without an acknowledgement. */
    private @Nullable ProducerStamp firstFailed;

    /** Creates an empty list for a new producer. */
    PendingBatches(ClientClock clock) {
        this(Producer.create(clock), clock);
    }

    /** Creates an empty list for a producer in an epoch that it has not used on this log. */
    PendingBatches(Producer producer, ClientClock clock) {
        this.clock = clock;
        this.emptySinceNanos = clock.nanoTime();
        this.producer = producer;
    }

    /** Creates an empty list for a producer that has left batches of unknown outcome behind, in its next epoch. */
    static PendingBatches after(Producer abandoned, ClientClock clock) {
        PendingBatches next = new PendingBatches(abandoned.nextEpoch(clock), clock);
        next.unsettled = true;
        next.askedLater = true;
        return next;
    }

    /** Creates an empty list for a producer that was opened by name. */
    static PendingBatches resume(AdminCalls.OpenedProducer opened, ClientClock clock) {
        PendingBatches next = new PendingBatches(opened.producer(), clock);
        next.seenLogId = opened.logId();
        next.logId = opened.logId();
        next.named = true;
        next.resumedAt = opened.appended();
        return next;
    }

    long resumedAt() {
        return resumedAt;
    }

    /** Returns whether the cluster assigns the epochs of this producer, so that no other program can have the same one. */
    boolean isNamed() {
        return named;
    }

    Producer producer() {
        return producer;
    }

    boolean wasEverUnsettled() {
        return everUnsettled;
    }

    boolean isUnsettled() {
        return unsettled;
    }

    void sawEnd(long endOffset) {
        seenEnd = endOffset;
    }

    /** Notes which log has the name, for the next epoch. An id of 0 forgets the log. */
    void sawLog(long id, long endOffset) {
        seenLogId = id;
        seenEnd = endOffset;
    }

    /** Notes the log that has accepted a batch of this epoch. */
    void appendedTo(long id, long endOffset) {
        sawLog(id, endOffset);
        logId = id;
    }

    long acknowledgedRecords() {
        return acknowledgedRecords;
    }

    @Nullable
    ProducerStamp firstFailed() {
        return firstFailed;
    }

    int size() {
        return unsent.size() + inFlight.size();
    }

    /** May be called without the lock. */
    boolean isEmpty() {
        return empty;
    }

    /** Returns how long there has been no batch, or 0 if there is one. */
    long emptyForNanos() {
        return empty ? clock.nanoTime() - emptySinceNanos : 0;
    }

    long bytes() {
        return bytes;
    }

    /** Returns a copy of the list, in order. */
    List<PendingBatch> all() {
        List<PendingBatch> all = new ArrayList<>(inFlight);
        all.addAll(unsent);
        return all;
    }

    void add(PendingBatch batch) {
        long nowNanos = batch.deadline.clock().nanoTime();
        if (empty
                && !named
                && !unsettled
                && (nextSequence == 0 ? producer.isStale(clock) : nowNanos - addedNanos >= STALE_NANOS)) {
            restartInNewEpoch(); // the log may have forgotten this producer, or others with later epochs
        }
        addedNanos = nowNanos;
        number(batch);
        bytes += batch.bytes();
        unsent.add(batch);
        empty = false;
    }

    private void number(PendingBatch batch) {
        batch.sequence = nextSequence;
        nextSequence += batch.batch.getCount();
    }

    /** If this is false, no batch was applied, because a log accepts them only in order. No batch may be in flight. */
    boolean isFirstAmbiguous() {
        return !unsent.isEmpty() && unsent.element().ambiguous;
    }

    /** Returns whether a batch is unsent, or the first one was given to the client more than this time ago. */
    boolean isDelayed(long nanos) {
        PendingBatch first = inFlight.peek();
        return !unsent.isEmpty()
                || (first != null && first.deadline.of().toNanos() - first.deadline.remainingNanos() > nanos);
    }

    /** Returns whether there is an unsent batch that need not wait for other logs. */
    boolean hasSendable() {
        return !unsent.isEmpty() && unsent.element().earlier.isDone();
    }

    boolean hasInFlight() {
        return !inFlight.isEmpty();
    }

    boolean isInFlight(PendingBatch batch) {
        return inFlight.contains(batch);
    }

    /** Returns the next unsent batch, which is in flight from now on, or null if there is none. */
    @Nullable
    PendingBatch nextToSend() {
        PendingBatch next = hasSendable() ? unsent.remove() : null;
        if (next != null) {
            next.sentAtNanos = next.deadline.clock().nanoTime();
            inFlight.add(next);
        }
        return next;
    }

    /** Returns the oldest batch in flight, to which the next answer belongs, or null if there is none. */
    @Nullable
    PendingBatch head() {
        return inFlight.peek();
    }

    /** Removes the head, which has been acknowledged. From now on the log accepts nothing of an earlier epoch. */
    void acknowledgeHead() {
        unsettled = false;
        acknowledgedRecords += inFlight.element().batch.getCount();
        inFlight.element().left.complete(null);
        removeHead();
    }

    /**
     * Removes the head, which has been refused for good.
     *
     * @param mayBeApplied whether an attempt of it may have been applied, or may still be
     */
    void refuseHead(boolean mayBeApplied) {
        unsettled |= mayBeApplied;
        removeHead();
    }

    private void removeHead() {
        removed(inFlight.remove());
        PendingBatch next = inFlight.peek();
        if (next != null) {
            // Answers come one after the other, so the wait for this one only begins now.
            next.sentAtNanos = next.deadline.clock().nanoTime();
        }
    }

    void remove(PendingBatch batch) {
        if (inFlight.remove(batch) || unsent.remove(batch)) {
            removed(batch);
        }
    }

    private void removed(PendingBatch batch) {
        leave(batch);
        bytes -= batch.bytes();
        if (size() == 0) {
            setEmpty();
        }
    }

    private void leave(PendingBatch batch) {
        if (!batch.left.isDone()) {
            batch.left.complete(stamp(batch));
            if (firstFailed == null) {
                firstFailed = stamp(batch);
            }
        }
    }

    private void setEmpty() {
        empty = true;
        emptySinceNanos = clock.nanoTime();
    }

    /**
     * Makes all batches in flight unsent again, with the same sequence numbers, because their stream has ended.
     *
     * @param sent whether anything on that stream may have reached a node
     */
    void takeBack(boolean sent) {
        for (Iterator<PendingBatch> each = inFlight.descendingIterator(); each.hasNext(); ) {
            PendingBatch batch = each.next();
            batch.ambiguous |= sent;
            unsent.addFirst(batch);
        }
        inFlight.clear();
    }

    /**
     * Begins the next epoch and renumbers all batches, so that the log can accept them although one before them is missing. The
     * missing batch must certainly not have been applied, now or later; then no attempt of the batches behind it can have been
     * either. No batch may be in flight.
     */
    void restartInNewEpoch() {
        nextEpoch();
        renumber();
    }

    /** A log remembers only the last epochs of a producer. So one with an unknown outcome is left behind once that is settled. */
    private void nextEpoch() {
        producer = askedLater && !unsettled ? Producer.create(clock) : producer.nextEpoch(clock);
        askedLater = unsettled;
        everUnsettled |= unsettled;
        beganAt = seenEnd;
        logId = seenLogId;
    }

    private void renumber() {
        nextSequence = 0;
        for (PendingBatch batch : unsent) {
            number(batch);
            batch.ambiguous = false;
        }
    }

    /**
     * Removes all batches and begins the next epoch, which does not depend on which of them were applied. Those that were not are
     * refused once the log has accepted a batch of the new epoch. No batch may be in flight.
     */
    void startAnew() {
        unsettled |= unsent.stream().anyMatch(batch -> batch.ambiguous);
        unsent.forEach(this::leave);
        unsent.clear();
        bytes = 0;
        setEmpty();
        nextEpoch();
        nextSequence = 0;
    }

    /**
     * Removes the batches that may have been applied and returns them in order. The others continue in the next epoch. No batch
     * may be in flight.
     */
    List<PendingBatch> startAnewWithoutAmbiguous() {
        List<PendingBatch> ambiguous =
                unsent.stream().filter(batch -> batch.ambiguous).toList();
        unsettled |= !ambiguous.isEmpty();
        ambiguous.forEach(this::remove);
        nextEpoch();
        renumber();
        return ambiguous;
    }

    ProducerStamp stamp(PendingBatch batch) {
        return producer.stamp(logId, batch.sequence, beganAt);
    }
}
