package io.walnut.wal.logs;

import io.walnut.wal.logs.Command.AppendItem;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/** The producers that a log remembers, sorted by their last appends. Not thread-safe. */
final class Producers {
    /**
     * Maximum number of producers that a log remembers. Beyond that, it forgets the one whose last append is the oldest.
     * Further batches of a forgotten producer are refused as out of sequence, so they are never appended twice. The exception
     * is a retry of its very first batch, which looks like that of a new producer unless it says where the producer began.
     */
    static final int MAX = 10_000;

    /** Maximum number of producers that were opened by name and are never forgotten. */
    static final int MAX_OPENED = 1_000;

    private final SequencedMap<Long, Producer> byId = new LinkedHashMap<>(2);
    private int opened;

    /** No producer that was forgotten has appended at this offset or later. */
    long forgottenBelow;

    @Nullable
    Producer get(long id) {
        return byId.get(id);
    }

    /** Adds a producer from an image. */
    void restore(Producer producer) {
        byId.put(producer.id, producer);
        opened += producer.isOpened() ? 1 : 0;
    }

    void remember(AppendItem item, long offset, long timestampMs) {
        Producer known = byId.remove(item.producerId());
        Producer producer = known != null ? known : create(item.producerId(), item.producerEpoch());
        if (Integer.compareUnsigned(item.producerEpoch(), producer.epoch) > 0) {
            producer.startEpoch(item.producerEpoch());
        }
        producer.accept(new Producer.Accepted(item.sequence(), item.count(), offset, timestampMs));
        byId.put(item.producerId(), producer);
        forgetOldest(offset + item.count());
    }

    private Producer create(long id, int epoch) {
        Producer producer = new Producer(id, epoch);
        if (forgottenBelow > 0) {
            producer.forgetEarlierEpochs(); // it may have been here before
        }
        return producer;
    }

    /** Ends an epoch unless it is over, and returns the number of its records, or {@link Producer#FORGOTTEN}. */
    long resolve(long id, int epoch, long beganAt, long endOffset) {
        Producer known = byId.get(id);
        if (known == null && beganAt < forgottenBelow) {
            return Producer.FORGOTTEN;
        }
        Producer producer = known != null ? known : create(id, epoch);
        if (Integer.compareUnsigned(producer.epoch, epoch) <= 0) {
            producer.startEpoch(epoch + 1);
        }
        byId.putLast(id, producer);
        forgetOldest(endOffset);
        return producer.recordsOf(epoch);
    }

    private void forgetOldest(long endOffset) {
        if (byId.size() - opened > MAX) {
            for (Producer oldest : byId.values()) {
                if (!oldest.isOpened()) {
                    byId.remove(oldest.id);
                    Producer.Accepted last = oldest.window.peekLast();
                    forgottenBelow = Math.max(forgottenBelow, last == null ? endOffset : last.offset() + 1);
                    return;
                }
            }
        }
    }

    /** Begins an epoch (0: the next) of a producer, which is kept from now on. Returns null if there are too many of these. */
    @Nullable
    Producer open(long id, int epoch) {
        Producer known = byId.get(id);
        if (opened == MAX_OPENED && (known == null || !known.isOpened())) {
            return null;
        }
        Producer producer = known == null ? create(id, 0) : known;
        byId.remove(id);
        if (!producer.isOpened()) {

            producer.appended = producer.nextSequence;
            opened++;
        }
        producer.startEpoch(epoch == 0 ? producer.epoch + 1 : epoch);
        byId.put(id, producer);
        return producer;
    }

    /** Ends the epoch of a producer that was opened. It stays fenced until it is forgotten like any other. */
    void remove(long id, long endOffset) {
        Producer known = byId.get(id);
        if (known != null && known.isOpened()) {
            known.appended = Producer.NOT_OPENED;
            known.startEpoch(known.epoch + 1);
            byId.putLast(id, known);
            opened--;
            forgetOldest(endOffset);
        }
    }

    /** Images of the state in version 1 do not say what was forgotten, so all replicas begin version 2 with the same safe values. */
    void upgrade(long endOffset) {
        forgottenBelow = byId.size() < MAX ? 0 : endOffset;
        byId.values().forEach(Producer::forgetEarlierEpochs);
    }

    Collection<Producer> all() {
        return Collections.unmodifiableCollection(byId.values());
    }
}
