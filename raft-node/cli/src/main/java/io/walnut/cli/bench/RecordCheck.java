package io.walnut.cli.bench;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Makes the records of one writer, and checks in constant memory that each comes back once, in order, unchanged and at the offset
 * that was acknowledged. A value is the writer's id, the record's number, and bytes that follow from both. Thread-safe.
 */
final class RecordCheck {
    private final long writer;
    private final int size;
    private long acknowledged;
    private long next;
    /** Invariant: the sum of a hash of each acknowledged (number, offset), minus the same for each one that was read. */
    private long balance;

    private @Nullable String violation;

    RecordCheck(long writer, int size) {
        this.writer = writer;
        this.size = size;
    }

    byte[] value(long number) {
        byte[] value = new byte[size];
        new SplittableRandom(writer ^ number).nextBytes(value);
        ByteBuffer.wrap(value).putLong(writer).putLong(number);
        return value;
    }

    static long writerOf(byte[] value) {
        return ByteBuffer.wrap(value).getLong(0);
    }

    static long numberOf(byte[] value) {
        return ByteBuffer.wrap(value).getLong(Long.BYTES);
    }

    /** Notes the offset of the next record, and returns its number. */
    synchronized long acknowledged(long offset) {
        balance += hash(acknowledged, offset);
        return acknowledged++;
    }

    synchronized void read(long offset, byte[] value) {
        long number = numberOf(value);
        if (violation == null && number != next) {
            violation = "offset " + offset + " holds record " + number + " of its writer; expected record " + next;
        }
        if (violation == null && !Arrays.equals(value, value(number))) {
            violation = "the record at offset " + offset + " differs from what was appended";
        }
        balance -= hash(number, offset);
        next++;
    }

    private static long hash(long number, long offset) {
        return new SplittableRandom(Long.rotateLeft(number, 32) ^ offset).nextLong();
    }

    synchronized long checked() {
        return next;
    }

    /** Returns the first thing that was wrong. To be called when everything is acknowledged and the log is read to its end. */
    synchronized Optional<String> violation() {
        if (violation != null) {
            return Optional.of(violation);
        }
        if (next != acknowledged) {
            return Optional.of(acknowledged + " records of a writer were acknowledged, but " + next + " were read");
        }
        return balance == 0
                ? Optional.empty()
                : Optional.of("records were read at other offsets than were acknowledged");
    }
}
