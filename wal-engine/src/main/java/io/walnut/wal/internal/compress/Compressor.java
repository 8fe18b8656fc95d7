package io.walnut.wal.internal.compress;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdCompressCtx;
import net.jpountz.lz4.LZ4Compressor;

/** A compressor for the records of a batch. May be used by one thread at a time only. */
public sealed interface Compressor extends AutoCloseable {

    /** Returns the number of the codec on disk, from {@link Codec}. */
    int codec();

    /** Returns the maximum compressed length of {@code length} bytes. */
    int largest(int length);

    /**
     * Compresses the first {@code length} bytes of {@code source} into {@code target} from {@code at} on, and returns the
     * compressed length. The target must have room for {@link #largest} bytes there.
     */
    int compress(byte[] source, int length, byte[] target, int at);

    @Override
    void close();

    static Compressor lz4() {
        return new Lz4(Codec.lz4().fastCompressor());
    }

    /**
     * Returns a compressor for Zstandard.
     *
     * @param level compression level from 1 to 22
     * @throws IllegalStateException if Zstandard does not work on this machine
     */
    static Compressor zstd(int level) {
        ZstdLibrary.load();
        return new Zstandard(new ZstdCompressCtx().setLevel(level));
    }

    record Lz4(LZ4Compressor lz4) implements Compressor {
        @Override
        public int codec() {
            return Codec.LZ4;
        }

        @Override
        public int largest(int length) {
            return lz4.maxCompressedLength(length);
        }

        @Override
        public int compress(byte[] source, int length, byte[] target, int at) {
            return lz4.compress(source, 0, length, target, at);
        }

        @Override
        public void close() {}
    }

    record Zstandard(ZstdCompressCtx context) implements Compressor {
        @Override
        public int codec() {
            return Codec.ZSTD;
        }

        @Override
        public int largest(int length) {
            return Math.toIntExact(Zstd.compressBound(length));
        }

        @Override
        public int compress(byte[] source, int length, byte[] target, int at) {
            return context.compressByteArray(target, at, target.length - at, source, 0, length);
        }

        @Override
        public void close() {
            context.close();
        }
    }
}
