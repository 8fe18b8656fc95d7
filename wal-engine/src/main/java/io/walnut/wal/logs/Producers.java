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
        opened += producer.opened ? 1 : 0;
    }

    void remember(AppendItem item, long offset, long timestampMs) {
        Producer known = byId.remove(item.producerId());
        Producer producer = known != null ? known : new Producer(item.producerId(), item.producerEpoch());
        if (Integer.compareUnsigned(item.producerEpoch(), producer.epoch) > 0) {
            producer.startEpoch(item.producerEpoch());
        }
        producer.accept(new Producer.Accepted(item.sequence(), item.count(), offset, timestampMs));
        byId.put(item.producerId(), producer);
        forgetOldest(offset + item.count());
    }

    private void forgetOldest(long endOffset) {
        if (byId.size() - opened > MAX) {
            for (Producer oldest : byId.values()) {
                if (!oldest.opened) {
                    byId.remove(oldest.id);
                    Producer.Accepted last = oldest.window.peekLast();
                    forgottenBelow = Math.max(forgottenBelow, last == null ? endOffset : last.offset() + 1);
                    return;
                }
            }
        }
    }

    /** Begins the next epoch of a producer, which is kept from now on. Returns null if there are too many of these. */
    @Nullable
    Producer open(long id) {
        Producer known = byId.get(id);
        if (opened == MAX_OPENED && (known == null || !known.opened)) {
            return null;
        }
        Producer producer = known == null ? new Producer(id, 0) : known;
        byId.remove(id);
        if (!producer.opened) {
            producer.opened = true;
            producer.appended = producer.nextSequence;
            opened++;
        }
        producer.startEpoch(producer.epoch + 1);
        byId.put(id, producer);
        return producer;
    }

    /** Ends the epoch of a producer that was opened. It stays fenced until it is forgotten like any other. */
    void remove(long id, long endOffset) {
        Producer known = byId.get(id);
        if (known != null && known.opened) {
            known.opened = false;
            known.appended = 0;
            known.startEpoch(known.epoch + 1);
            byId.putLast(id, known);
            opened--;
            forgetOldest(endOffset);
        }
    }

    /** Images of the state in version 1 lack {@link #forgottenBelow}, so all replicas begin version 2 with the same safe value. */
    void upgrade(long endOffset) {
        forgottenBelow = byId.size() < MAX ? 0 : endOffset;
    }

    Collection<Producer> all() {
        return Collections.unmodifiableCollection(byId.values());
    }
}
