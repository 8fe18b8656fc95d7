package io.walnut.wal.logs;

import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Variable-length integers in byte arrays, encoded as in Protocol Buffers: base 128, low group first. */
public final class Varint {
    private Varint() {}

    /** Returns the encoded length of a value, 1 to 10 bytes. */
    public static int size(long value) {
        return Math.max(1, (70 - Long.numberOfLeadingZeros(value)) / 7);
    }

    /** Maps 0, -1, 1, -2, ... to 0, 1, 2, 3, ..., so that small negative values are short, too. */
    public static long zigzag(long value) {
        return (value << 1) ^ (value >> 63);
    }

    public static long unzigzag(long encoded) {
        return (encoded >>> 1) ^ -(encoded & 1);
    }

    /** Writes a value at {@code at} and returns the position after it. The array must have room. */
    public static int put(byte[] target, int at, long value) {
        int next = at;
        long rest = value;
        while ((rest & ~0x7FL) != 0) {
            target[next++] = (byte) (rest | 0x80);
            rest >>>= 7;
        }
        target[next++] = (byte) rest;
        return next;
    }

    /** Reads the values of an array in order. The caller must know how many there are. */
    public static final class Reader {
        private final byte[] bytes;
        private final int end;
        private int at;

        public Reader(byte[] bytes, int from, int end) {
            this.bytes = bytes;
            this.at = from;
            this.end = end;
        }

        public int position() {
            return at;
        }

        public boolean hasNext() {
            return at < end;
        }

        public long next() {
            long value = 0;
            for (int shift = 0; ; shift += 7) {
                byte group = bytes[at++];
                value |= (long) (group & 0x7F) << shift;
                if (group >= 0) {
                    return value;
                }
            }
        }
    }

    public static void putVarint(DataOutputStream out, long value) throws IOException {
        long rest = value;
        while ((rest & ~0x7FL) != 0) {
            out.writeByte((int) (rest | 0x80));
            rest >>>= 7;
        }
        out.writeByte((int) rest);
    }

    public static void put(ByteBuffer target, long value) {
        long rest = value;
        for (; (rest & ~0x7FL) != 0; rest >>>= 7) {
            target.put((byte) (rest | 0x80));
        }
        target.put((byte) rest);
    }

    public static long get(ByteBuffer source) {
        long value = 0;
        for (int shift = 0; ; shift += 7) {
            byte group = source.get();
            value |= (long) (group & 0x7F) << shift;
            if (group >= 0) {
                return value;
            }
        }
    }
}
