package io.walnut.bytes;

import com.google.protobuf.ByteOutput;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/** Computes checksums in place. Protobuf's views are read-only buffers, which {@link CRC32C} would copy first. */
public final class Checksums {
    private Checksums() {}

    public static int crc32c(ByteString bytes) {
        Sum sum = new Sum();
        try {
            UnsafeByteOperations.unsafeWriteTo(bytes, sum);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return (int) sum.crc.getValue();
    }

    private static final class Sum extends ByteOutput {
        final CRC32C crc = new CRC32C();

        @Override
        public void write(byte value) {
            crc.update(value);
        }

        @Override
        public void write(byte[] value, int offset, int length) {
            crc.update(value, offset, length);
        }

        @Override
        public void write(ByteBuffer value) {
            crc.update(value);
        }

        @Override
        public void writeLazy(byte[] value, int offset, int length) {
            write(value, offset, length);
        }

        @Override
        public void writeLazy(ByteBuffer value) {
            write(value);
        }
    }
}
