package io.walnut.client;

import io.walnut.protocol.v1.ProducerStamp;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * The identity under which a log recognises the batches of an appender. Once the log has accepted a batch of one epoch, it
 * refuses every batch of an older epoch of the same id, however late it arrives.
 *
 * <p>Epochs begin at the current time in seconds. A log that forgets idle producers remembers their highest epoch, and so knows
 * that the first batch of a higher one cannot be a retry of theirs. Otherwise it would have to refuse that batch, and its outcome
 * would be unknown if the leader changed at that moment. A wrong clock brings back that refusal, but cannot cause a duplicate.
 *
 * @param id random, not 0
 * @param epoch an unsigned number
 */
record Producer(long id, int epoch) {
    /** The beginning of 2025, in seconds since 1970. */
    private static final long FIRST_SECOND = 1_735_689_600L;

    /** Leaves space for further epochs below the sign bit. */
    private static final long LAST_CURRENT_EPOCH = Integer.MAX_VALUE - (1 << 28);

    /** A producer that continues after this time should begin a {@linkplain #current current} epoch. */
    static final int STALE_SECONDS = 60;

    /** Creates a producer that no log knows. */
    static Producer create(ClientClock clock) {
        long id = clock.random().nextLong();
        return new Producer(id == 0 ? 1 : id, currentEpoch(clock));
    }

    private static int currentEpoch(ClientClock clock) {
        return (int) Math.max(1, Math.min(LAST_CURRENT_EPOCH, clock.millis() / 1000 - FIRST_SECOND));
    }

    /** Returns this producer in the epoch of the current time, unless its own is higher. */
    Producer current(ClientClock clock) {
        int now = currentEpoch(clock);
        return Integer.compareUnsigned(now, epoch) > 0 ? new Producer(id, now) : this;
    }

    boolean isStale(ClientClock clock) {
        return currentEpoch(clock) - Integer.toUnsignedLong(epoch) >= STALE_SECONDS;
    }

    /** Returns the id of a producer with a name, which is the same in every run of a program. */
    static long idOf(String name) {
        if (name.isEmpty()) {
            throw ClientErrors.invalid("the producer name is empty; expected a name that is the same in every run");
        }
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(name.getBytes(StandardCharsets.UTF_8));
            long id = ByteBuffer.wrap(hash).getLong();
            return id == 0 ? 1 : id;
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    Producer nextEpoch(ClientClock clock) {
        return new Producer(id, epoch + 1).current(clock);
    }

    /**
     * @param logId the log to which the other two refer, or 0 if that is not known
     * @param beganAt an end offset that the log had before the first batch of this epoch was sent
     */
    ProducerStamp stamp(long logId, long sequence, long beganAt) {
        return ProducerStamp.newBuilder()
                .setProducerId(id)
                .setEpoch(epoch)
                .setLogId(logId)
                .setSequence(sequence)
                .setBeganAt(beganAt)
                .build();
    }
}
