package io.walnut.wal.logs.state;

import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The producers that a log remembers, sorted by their last use. Not thread-safe.
 *
 * <p>A log forgets producers when it has too many, and when they have been idle. Further batches of a forgotten producer are
 * refused as out of sequence, so they are never appended twice. Only the first batch of an epoch looks like that of a new
 * producer. It is refused if it says where its producer began and {@link #mayHaveForgotten} holds. No clock takes part in that
 * decision, so forgetting a producer too early cannot cause a duplicate. Kafka's producers give up this protection with
 * {@code Command.ANY_SEQUENCE}.
 *
 * <p>A batch that a resolve has reported as not appended is still refused after its producer is forgotten. That works only if the log has
 * grown since the resolve, so until then, the log rather forgets a newer producer. Once a log has had more than 10,000 producers, it may also refuse the retry of a new producer's first batch.
 */
public final class Producers {
    /** Maximum number of producers that a log remembers. Beyond that, it forgets the one that was used least recently. */
    public static final int MAX = 10_000;

    /** Maximum number of producers that were opened by name and are never forgotten. */
    public static final int MAX_OPENED = 1_000;

    /** The heap that this object and its empty map take. */
    private static final int EMPTY_BYTES = 128;

    private final SequencedMap<Long, ProducerState> byId = new LinkedHashMap<>(2);
    private int opened;

    /** Invariant: includes the present size of each producer. */
    private long heapBytes = EMPTY_BYTES;

    /** No producer that was forgotten because there were too many has appended at this offset or later. */
    long forgottenBelow;

    /** No producer that was forgotten because it was idle has appended at this offset or later. 0 if there was none. */
    long idleBelow;

    /** No producer that was forgotten because it was idle had a higher epoch. Unsigned. */
    int idleEpoch;

    public @Nullable ProducerState get(long id) {
        return byId.get(id);
    }

    /** Adds a producer from an image. */
    void restore(ProducerState producer) {
        put(producer);
        opened += producer.isOpened() ? 1 : 0;
    }

    private @Nullable ProducerState take(long id) {
        ProducerState producer = byId.remove(id);
        heapBytes -= producer == null ? 0 : producer.heapBytes();
        return producer;
    }

    private void put(ProducerState producer) {
        byId.put(producer.id, producer);
        heapBytes += producer.heapBytes();
    }

    /**
     * Returns whether an unknown producer may have been forgotten after it used this epoch.
     *
     * @param beganAt an end offset that the log had before the first batch of the epoch was sent
     */
    boolean mayHaveForgotten(int epoch, long beganAt) {
        return beganAt < forgottenBelow || (beganAt < idleBelow && Integer.compareUnsigned(epoch, idleEpoch) <= 0);
    }

    public void remember(AppendItem item, long offset, long timestampMs) {
        ProducerState known = take(item.producerId());
        ProducerState producer = known != null ? known : create(item.producerId(), item.producerEpoch());
        if (Integer.compareUnsigned(item.producerEpoch(), producer.epoch) > 0) {
            producer.startEpoch(item.producerEpoch());
        }
        producer.accept(new ProducerState.Accepted(item.sequence(), item.count(), offset, timestampMs));
        put(producer);
        forgetOldest(offset + item.count());
    }

    /** Drops the batches of a finished transaction, which cannot be retried. Keeps the last, which shows when the producer became idle. */
    void keepLastBatch(long id) {
        ProducerState producer = byId.get(id);
        if (producer != null) {
            heapBytes -= producer.heapBytes();
            producer.keepLastBatch();
            heapBytes += producer.heapBytes();
        }
    }

    /** Creates a producer that may have been here before. */
    private ProducerState create(long id, int epoch) {
        ProducerState producer = new ProducerState(id, epoch);
        if (forgottenBelow > 0) {
            producer.forgetEpochsBelow(epoch);
        } else if (idleBelow > 0) {
            producer.forgetEpochsBelow(Integer.compareUnsigned(epoch, idleEpoch) <= 0 ? epoch : idleEpoch + 1);
        }
        return producer;
    }

    /** Ends an epoch unless it is over, and returns the number of its records, or {@link ProducerState#FORGOTTEN}. */
    public long resolve(long id, int epoch, long beganAt, long endOffset, int version) {
        ProducerState known = take(id);
        if (known == null && (mayHaveForgotten(epoch, beganAt) || !hasRoom(endOffset, version))) {
            return ProducerState.FORGOTTEN;
        }
        ProducerState producer = known != null ? known : create(id, epoch);
        if (Integer.compareUnsigned(producer.epoch, epoch) <= 0) {
            producer.startEpoch(epoch + 1);
        }
        put(producer);
        forgetOldest(endOffset);
        return producer.recordsOf(epoch);
    }

    /** Returns whether the log can remember one more unnamed producer without an append. */
    private boolean hasRoom(long endOffset, int version) {
        if (version < StateVersion.KEPT_RESOLVES || byId.size() - opened < Threshold.PRODUCERS.or(MAX)) {
            return true;
        }
        ProducerState oldest = oldestUnnamed();
        return !oldest.lacksTime() && oldest.lastOffset() < endOffset;
    }

    private ProducerState oldestUnnamed() {
        return byId.values().stream()
                .filter(producer -> !producer.isOpened())
                .findFirst()
                .orElseThrow();
    }

    private void forgetOldest(long endOffset) {
        if (byId.size() - opened > Threshold.PRODUCERS.or(MAX)) {
            forget(oldestUnnamed(), endOffset);
        }
    }

    private void forget(ProducerState producer, long endOffset) {
        ProducerState _ = take(producer.id);
        ProducerState.Accepted last = producer.window.peekLast();
        forgottenBelow = Math.max(forgottenBelow, last == null ? endOffset : last.offset() + 1);
    }

    /**
     * Forgets the producers that were last used before a time, except those that were opened by name or are {@code kept}.
     * A producer whose epoch was ended has no batch with a time, so it counts as used when this method first sees it.
     */
    public void forgetIdle(long beforeMs, long nowMs, long endOffset, Predicate<ProducerState> kept) {
        for (ProducerState producer : List.copyOf(byId.values())) {
            if (producer.isIdle(beforeMs, endOffset) && !kept.test(producer)) {
                ProducerState _ = take(producer.id);
                idleBelow = Math.max(idleBelow, producer.lastOffset() + 1);
                if (Integer.compareUnsigned(producer.epoch, idleEpoch) > 0) {
                    idleEpoch = producer.epoch;
                }
            } else if (producer.lacksTime()) {
                producer.seenMs = nowMs;
                producer.seenEndOffset = endOffset;
            }
        }
    }

    /** Makes unnamed producers begin at sequence 0, in their epoch or in the next one, and forgets what they have appended. */
    void restart(Predicate<ProducerState> which, Predicate<ProducerState> endsEpoch) {
        for (ProducerState producer : byId.values()) {
            if (!producer.isOpened() && which.test(producer)) {
                heapBytes -= producer.heapBytes();
                producer.restart(endsEpoch.test(producer) ? producer.epoch + 1 : producer.epoch);
                heapBytes += producer.heapBytes();
            }
        }
    }

    /** Begins an epoch (0: the next) of a producer, which is kept from now on. Returns null if there are too many of these. */
    public @Nullable ProducerState open(long id, int epoch) {
        ProducerState known = byId.get(id);
        if (opened >= Threshold.NAMED_PRODUCERS.or(MAX_OPENED) && (known == null || !known.isOpened())) {
            return null;
        }
        ProducerState _ = take(id);
        ProducerState producer = known == null ? create(id, 0) : known;
        if (!producer.isOpened()) {
            producer.appended = producer.nextSequence;
            opened++;
        }
        producer.startEpoch(epoch == 0 ? producer.epoch + 1 : epoch);
        put(producer);
        return producer;
    }

    /** Ends the epoch of a producer that was opened. It stays fenced until it is forgotten like any other. */
    public void remove(long id, long endOffset, int version) {
        ProducerState known = byId.get(id);
        if (known != null && known.isOpened()) {
            boolean stays = hasRoom(endOffset, version);
            ProducerState _ = take(id);
            known.appended = ProducerState.NOT_OPENED;
            known.startEpoch(known.epoch + 1);
            put(known);
            opened--;
            if (stays) {
                forgetOldest(endOffset);
            } else {
                forget(known, endOffset);
            }
        }
    }

    /** Images of the state in version 1 do not say what was forgotten, so all replicas begin version 2 with the same safe values. */
    void upgrade(long endOffset) {
        forgottenBelow = byId.size() < Threshold.PRODUCERS.or(MAX) ? 0 : endOffset;
        for (ProducerState producer : List.copyOf(byId.values())) {
            ProducerState _ = take(producer.id);
            producer.forgetEpochsBelow(producer.epoch);
            put(producer);
        }
    }

    public Collection<ProducerState> all() {
        return Collections.unmodifiableCollection(byId.values());
    }

    /** Returns whether there is nothing to remember, not even that producers were forgotten. */
    boolean isBlank() {
        return byId.isEmpty() && idleBelow == 0;
    }

    /** Returns an estimate of the heap that the producers take while they are not packed. */
    public long heapBytes() {
        return heapBytes;
    }

    void checkInvariants(Violations violations, long endOffset) {
        long bytes = EMPTY_BYTES;
        int named = 0;
        for (ProducerState producer : byId.values()) {
            producer.checkInvariants(violations, endOffset);
            bytes += producer.heapBytes();
            named += producer.isOpened() ? 1 : 0;
        }
        violations.checkEqual(opened, named, "the named producers are counted");
        violations.checkEqual(heapBytes, bytes, "the heap of producers is counted");
        violations.check(named <= MAX_OPENED && byId.size() - named <= MAX, "a log keeps its limits of producers");
        violations.check(idleBelow <= endOffset && forgottenBelow <= endOffset, "a new producer can begin at the end");
    }
}
