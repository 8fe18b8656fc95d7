package io.walnut.wal.logs.command;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/** The first 128 bits of the SHA-256 of a key. Equal hashes are taken for equal keys. */
public record KeyHash(long high, long low) implements Comparable<KeyHash> {
    public static final int BYTES = 16;

    /** Returns the hash of the remaining bytes, without consuming them. */
    public static KeyHash of(ByteBuffer key) {
        MessageDigest digest = newDigest();
        digest.update(key.duplicate());
        return of(digest);
    }

    /** Returns what the state keeps in place of a name that it must be able to erase. */
    public static long ofName(String name) {
        return of(StandardCharsets.UTF_8.encode(name)).high;
    }

    /** Completes a digest from {@link #newDigest}, which can then be used again. */
    public static KeyHash of(MessageDigest digest) {
        return read(ByteBuffer.wrap(digest.digest()));
    }

    public static MessageDigest newDigest() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }

    public static KeyHash read(ByteBuffer source) {
        return new KeyHash(source.getLong(), source.getLong());
    }

    public ByteBuffer writeTo(ByteBuffer target) {
        return target.putLong(high).putLong(low);
    }

    @Override
    public int compareTo(KeyHash other) {
        return high != other.high ? Long.compare(high, other.high) : Long.compare(low, other.low);
    }

    /** Returns the id that an idempotency key with this id has in the logs of a restore, whose first log has the id {@code scope}. */
    public KeyHash restoredInto(long scope) {
        return of(
                writeTo(ByteBuffer.allocate(Long.BYTES + BYTES).putLong(scope)).flip());
    }
}
