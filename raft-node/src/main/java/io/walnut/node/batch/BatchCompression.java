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
import org.jspecify.annotations.Nullable;

/**
 * Compresses a batch before it enters the Raft log, so that it takes less space on all disks and between the nodes. No batch of
 * records begins with a zero byte, which therefore marks a compressed one:
 *
 * <pre>
 *  0 u8 | codec u8 | original length u32, little endian | compressed bytes
 * </pre>
 *
 * <p>With the codec 75, the compressed bytes are a record batch of Kafka, as its producer sent it.
 */
public final class BatchCompression {
    private static final int HEADER_BYTES = 1 + 1 + 4;
    private static final int SMALLEST_BYTES = 64;
    private static final int LARGEST_BYTES = 16 << 20;
    private static final int ZSTD_LEVEL = 3;

    private static final byte KAFKA = 75;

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

    /** Returns the stored form of a Kafka batch whose records take {@code originalLength} bytes as a {@code RecordBatch}. */
    public static ByteBuffer wrapKafkaBatch(ByteBuffer kafkaBatch, int originalLength) {
        return ByteBuffer.allocate(HEADER_BYTES + kafkaBatch.remaining())
                .order(ByteOrder.LITTLE_ENDIAN)
                .put((byte) 0)
                .put(KAFKA)
                .putInt(originalLength)
                .put(kafkaBatch.duplicate())
                .flip();
    }

    /** Returns a view of the Kafka batch in a stored batch, or null if it has another form. */
    public static @Nullable ByteBuffer kafkaBatch(ByteBuffer stored) {
        int at = stored.position();
        return stored.remaining() > HEADER_BYTES && stored.get(at) == 0 && stored.get(at + 1) == KAFKA
                ? stored.slice(at + HEADER_BYTES, stored.remaining() - HEADER_BYTES)
                : null;
    }

    /** Returns the encoded {@code RecordBatch} that the checksum of a stored batch covers. */
    public static ByteBuffer expand(ByteBuffer stored) throws IOException {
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
        if (codec == KAFKA) {
            return KAFKA_DECODER
                    .get()
                    .orElseThrow(() -> new IOException(
                            "a Kafka producer has compressed this batch; add io.walnut:walnut-kafka to the class path"))
                    .decode(ByteBuffer.wrap(source), LARGEST_BYTES);
        }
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
