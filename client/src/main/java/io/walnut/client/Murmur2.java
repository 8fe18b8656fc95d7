package io.walnut.client;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The 32-bit MurmurHash2, with the seed that Kafka's Java producer uses for keys. */
final class Murmur2 {
    private static final int SEED = 0x9747b28c;
    private static final int MULTIPLIER = 0x5bd1e995;

    private Murmur2() {}

    static int hash(byte[] bytes) {
        ByteBuffer rest = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        int hash = SEED ^ bytes.length;
        while (rest.remaining() >= Integer.BYTES) {
            hash = (hash * MULTIPLIER) ^ (fold(rest.getInt() * MULTIPLIER, 24) * MULTIPLIER);
        }
        if (rest.hasRemaining()) {
            for (int shift = 0; rest.hasRemaining(); shift += Byte.SIZE) {
                hash ^= Byte.toUnsignedInt(rest.get()) << shift;
            }
            hash *= MULTIPLIER;
        }
        return fold(fold(hash, 13) * MULTIPLIER, 15);
    }

    private static int fold(int value, int bits) {
        return value ^ (value >>> bits);
    }
}
