package io.walnut.wal.internal.compress;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import net.jpountz.lz4.LZ4SafeDecompressor;

/** The codecs for compressed records, identified by their numbers on disk. */
public final class Codec {
    /** LZ4, as one block without an LZ4 frame. */
    public static final int LZ4 = 1;

    /** Zstandard, as one Zstandard frame. */
    public static final int ZSTD = 2;

    private Codec() {}

    /**
     * Returns the LZ4 implementation: the native one, or the one in Java if native code is not permitted or cannot be loaded.
     */
    static LZ4Factory lz4() {
        return Lz4Holder.FACTORY;
    }

    private static final class Lz4Holder {
        private static final LZ4Factory FACTORY = LZ4Factory.class.getModule().isNativeAccessEnabled()
                ? LZ4Factory.fastestInstance()
                : LZ4Factory.safeInstance();
        private static final LZ4SafeDecompressor DECOMPRESSOR = FACTORY.safeDecompressor();
    }

    /**
     * Decompresses the first {@code length} bytes of {@code source} into {@code target}.
     *
     * @return false if the result is not exactly {@code expected} bytes long, or the input is invalid for this codec
     * @throws IllegalStateException if the codec does not work on this machine
     */
    public static boolean decompress(int codec, byte[] source, int length, byte[] target, int expected) {
        if (codec == ZSTD) {
            ZstdLibrary.load();
        }
        try {
            return switch (codec) {
                case LZ4 -> Lz4Holder.DECOMPRESSOR.decompress(source, 0, length, target, 0, expected) == expected;
                case ZSTD -> Zstd.decompressByteArray(target, 0, expected, source, 0, length) == expected;
                default -> false;
            };
        } catch (LZ4Exception | ZstdException e) {
            return false;
        }
    }
}
