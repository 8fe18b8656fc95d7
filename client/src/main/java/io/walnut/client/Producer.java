package io.walnut.client;

import io.walnut.protocol.v1.ProducerStamp;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The identity under which a log recognises the batches of an appender. Once the log has accepted a batch of one epoch, it
 * refuses every batch of an older epoch of the same id, however late it arrives.
 *
 * @param id random, not 0
 * @param epoch an unsigned number
 */
record Producer(long id, int epoch) {
    /** Creates a producer that no log knows. */
    static Producer create() {
        long id = ThreadLocalRandom.current().nextLong();
        return new Producer(id == 0 ? 1 : id, 1);
    }

    /** Returns the id of a producer with a name, which is the same in every run of a program. */
    static long idOf(String name) {
        if (name.isEmpty()) {
            throw Errors.invalid("the producer name is empty; expected a name that is the same in every run");
        }
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(name.getBytes(StandardCharsets.UTF_8));
            long id = ByteBuffer.wrap(hash).getLong();
            return id == 0 ? 1 : id;
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    Producer nextEpoch() {
        return new Producer(id, epoch + 1);
    }

    /** @param beganAt an end offset that the log had before the first batch of this epoch was sent */
    ProducerStamp stamp(long sequence, long beganAt) {
        return ProducerStamp.newBuilder()
                .setProducerId(id)
                .setEpoch(epoch)
                .setSequence(sequence)
                .setBeganAt(beganAt)
                .build();
    }
}
