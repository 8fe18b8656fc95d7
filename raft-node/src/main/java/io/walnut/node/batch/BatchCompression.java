package io.walnut.node.batch;

import com.google.common.base.Suppliers;
import io.walnut.wal.internal.compress.Codec;
import io.walnut.wal.internal.compress.Compressor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.function.Supplier;

/**
 * Compresses a batch before it enters the Raft log, so that it takes less space on all disks and between the nodes. No batch of
 * records begins with a zero byte, which therefore marks a compressed one:
 *
 * <pre>
 *  0 u8 | codec u8 | original length u32, little endian | compressed bytes
 * </pre>
 *
 * <p>With the codec 76, all the stored bytes are a record batch of Kafka, as its producer sent it, compressed or not. The header replaces
 * the first bytes of the batch's base offset, which has no meaning before the append, and has the length 0.
 */
public final class BatchCompression {
    private static final int HEADER_BYTES = 1 + 1 + 4;
    private static final int SMALLEST_BYTES = 64;
    private static final int LARGEST_BYTES = 16 << 20;
    private static final int ZSTD_LEVEL = 3;

    private static final byte KAFKA = 76;

    private static final Supplier<Optional<KafkaBatchDecoder>> KAFKA_DECODER = Suppliers.memoize(
            () -> ServiceLoader.load(KafkaBatchDecoder.class, KafkaBatchDecoder.class.getClassLoader())
                    .findFirst());

    private BatchCompression() {}

    /** Returns whether a log may have this codec, where 0 means no compression. */
    public static boolean isKnown(long codec) {
        return codec == 0 || codec == Codec.LZ4 || codec == Codec.ZSTD;
    }

    /** Returns the batch itself if the codec is 0, or would not make it smaller. */
    public static ByteBuffer compress(ByteBuffer batch, long codec) {
        if (codec == 0 || batch.remaining() < SMALLEST_BYTES) {
            return batch;
        }
        byte[] source = copy(batch.duplicate());
        try (Compressor compressor = codec == Codec.LZ4 ? Compressor.lz4() : Compressor.zstd(ZSTD_LEVEL)) {
            byte[] target = new byte[HEADER_BYTES + compressor.largest(source.length)];
            ByteBuffer.wrap(target)
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .put((byte) 0)
                    .put((byte) compressor.codec())
                    .putInt(source.length);
            int length = HEADER_BYTES + compressor.compress(source, source.length, target, HEADER_BYTES);
            // A copy, because the limits of appends in flight count only these bytes.
            return length < source.length ? ByteBuffer.wrap(Arrays.copyOf(target, length)) : batch;
        }
    }

    /** Turns a Kafka batch into its stored form, in place. */
    public static ByteBuffer markKafkaBatch(ByteBuffer kafkaBatch) {
        kafkaBatch.slice().put((byte) 0).put(KAFKA).putInt(0);
        return kafkaBatch.asReadOnlyBuffer();
    }

    /** Returns whether a stored batch is a Kafka batch. Its base offset is then not valid. */
    public static boolean isKafkaBatch(ByteBuffer stored) {
        int at = stored.position();
        return stored.remaining() > HEADER_BYTES && stored.get(at) == 0 && stored.get(at + 1) == KAFKA;
    }

    /**
     * Returns the records of a stored batch. A Kafka batch is verified and gets a new checksum. Any other keeps {@code storedCrc32c}, which
     * the reader must verify.
     */
    public static PlainBatch expand(ByteBuffer stored, int storedCrc32c) throws IOException {
        if (SparseBatch.isIn(stored)) {
            return new SparseBatch(stored, storedCrc32c).expand();
        }
        if (!isKafkaBatch(stored)) {
            return new PlainBatch(decompress(stored), storedCrc32c);
        }
        return KAFKA_DECODER
                .get()
                .orElseThrow(
                        () -> new IOException(
                                "this batch is stored as a Kafka producer sent it; add io.walnut:walnut-kafka to the class path"))
                .decode(stored, LARGEST_BYTES);
    }

    static ByteBuffer decompress(ByteBuffer stored) throws IOException {
        if (stored.remaining() < HEADER_BYTES || stored.get(stored.position()) != 0) {
            return stored;
        }
        ByteBuffer in = stored.slice().order(ByteOrder.LITTLE_ENDIAN).position(1);
        int codec = in.get();
        int length = in.getInt();
        if (length < 0 || length > LARGEST_BYTES) {
            throw new IOException(
                    "a compressed batch has the length " + length + "; expected at most " + LARGEST_BYTES);
        }
        byte[] source = copy(in);
        byte[] batch = new byte[length];
        if (!Codec.decompress(codec, source, source.length, batch, length)) {
            throw new IOException("a batch cannot be decompressed with codec " + codec);
        }
        return ByteBuffer.wrap(batch);
    }

    private static byte[] copy(ByteBuffer source) {
        byte[] bytes = new byte[source.remaining()];
        source.get(bytes);
        return bytes;
    }
}
