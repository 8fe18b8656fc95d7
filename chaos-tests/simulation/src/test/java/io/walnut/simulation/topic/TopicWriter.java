package io.walnut.simulation.topic;

import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Reply;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/** A way to use a topic by its name. */
interface TopicWriter {
    /**
     * An append with its conditions.
     *
     * @param id the idempotency key, or null
     * @param anyRecords whether a repeat may have other records, as the delivery of a web hook may
     * @param conditionKey null for none
     * @param keyOffset -1 if the key must be absent
     */
    record Append(
            List<WrittenRecord> records,
            long epoch,
            String id,
            boolean anyRecords,
            String conditionKey,
            long keyOffset,
            OptionalLong endsAt,
            String keyLog) {
        static Append of(List<WrittenRecord> records, long epoch) {
            return new Append(records, epoch, null, false, null, -1, OptionalLong.empty(), null);
        }

        Append with(List<WrittenRecord> otherRecords, long otherEpoch) {
            return new Append(otherRecords, otherEpoch, id, anyRecords, conditionKey, keyOffset, endsAt, keyLog);
        }

        Append withId(String newId, boolean ignoresRecords) {
            return new Append(records, epoch, newId, ignoresRecords, conditionKey, keyOffset, endsAt, keyLog);
        }

        Append ifKeyAt(String key, String log, long offset) {
            return new Append(records, epoch, id, anyRecords, key, offset, endsAt, log);
        }

        Append ifEndsAt(long offset) {
            return new Append(records, epoch, id, anyRecords, conditionKey, keyOffset, OptionalLong.of(offset), keyLog);
        }

        @Override
        public String toString() {
            return records
                    + (epoch == 0 ? "" : " in epoch " + epoch)
                    + (id == null ? "" : " with the idempotency key " + id)
                    + (conditionKey == null
                            ? ""
                            : " if " + conditionKey
                                    + (keyOffset < 0
                                            ? " is absent"
                                            : " is at offset " + keyOffset + (keyLog == null ? "" : " of " + keyLog)))
                    + (endsAt.isEmpty() ? "" : " at offset " + endsAt.getAsLong());
        }
    }

    /** The offsets of a batch. The log is null if the answer does not name it. */
    record Stored(String log, long from, long to, boolean duplicate) {
        boolean holds(ModelRecord record) {
            return (log == null || record.log.hasHadName(log, record.appendedIndex))
                    && record.offset >= from
                    && record.offset < to;
        }
    }

    Reply<List<Stored>> append(RandomGenerator random, Append append) throws InterruptedException;

    Reply<Optional<KeyMap.Found>> get(RandomGenerator random, String key) throws InterruptedException;

    /** Returns the oldest index at which the next call may have looked up the number of partitions. */
    long knowsIndex();

    /** Returns whether it routes as the client of release 0.4.0 does, so that keys and epochs apply to each partition alone. */
    boolean splitsByItself();
}
