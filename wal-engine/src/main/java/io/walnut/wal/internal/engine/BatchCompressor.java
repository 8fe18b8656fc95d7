package io.walnut.wal.internal.engine;

import io.walnut.wal.Compression;
import io.walnut.wal.WalOptions;
import io.walnut.wal.internal.compress.Compressor;
import io.walnut.wal.internal.format.BatchRecords;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Compresses batches, in the appending thread and without the log's mutex. A batch that does not become smaller by an eighth is
 * stored as it is, and after a few of those in a row only one in many is tried. Thread-safe.
 */
final class BatchCompressor {
    private static final int SMALLEST_BYTES = 128;
    private static final int FAILURES = 4;
    private static final int RETRY_ONE_IN = 64;

    private final Compression compression;
    private final int maxBatchBytes;
    private final BlockingQueue<Work> idle =
            new ArrayBlockingQueue<>(Runtime.getRuntime().availableProcessors());
    private final AtomicInteger failures = new AtomicInteger();
    private final AtomicInteger left = new AtomicInteger(); // batches that are not tried
    private volatile boolean closed;

    BatchCompressor(WalOptions options) {
        this.compression = options.compression();
        this.maxBatchBytes = options.maxBatchBytes();
    }

    /** The compressor and buffers of one append. Reused. */
    static final class Work {
        private final Compressor compressor;
        private byte[] records = {};
        private byte[] stored = {};

        private Work(Compressor compressor) {
            this.compressor = compressor;
        }
    }

    /**
     * Compresses a batch if that helps.
     *
     * @return to be given to {@link #end}; null if the batch is left as it is
     */
    @Nullable
    Work begin(BatchRecords batch) {
        long length = batch.encodedBytes();
        if (compression instanceof Compression.None || length < SMALLEST_BYTES || length > maxBatchBytes) {
            return null;
        }
        if (failures.get() >= FAILURES && left.getAndDecrement() > 0) {
            return null;
        }
        Work work = idle.poll();
        if (work == null) {
            work = new Work(
                    switch (compression) {
                        case Compression.Lz4() -> Compressor.lz4();
                        case Compression.Zstd(int level) -> Compressor.zstd(level);
                        case Compression.None() -> throw new IllegalStateException("nothing to do");
                    });
        }
        try {
            if (compress(batch, work)) {
                failures.set(0);
            } else {
                failures.incrementAndGet();
                left.set(RETRY_ONE_IN - 1);
            }
            return work;
        } catch (RuntimeException | Error e) { // thrown by an encoder
            end(batch, work);
            throw e;
        }
    }

    /** The stored bytes begin with the original length. The records are encoded once, whether they become smaller or not. */
    private static boolean compress(BatchRecords batch, Work work) {
        int length = (int) batch.encodedBytes();
        int largest = Integer.BYTES + work.compressor.largest(length);
        if (work.records.length < length) {
            work.records = new byte[length];
        }
        if (work.stored.length < largest) {
            work.stored = new byte[largest];
        }
        batch.encode(ByteBuffer.wrap(work.records).order(ByteOrder.LITTLE_ENDIAN), MemorySegment.ofArray(work.records));
        ByteBuffer.wrap(work.stored).order(ByteOrder.LITTLE_ENDIAN).putInt(length);
        int bytes = Integer.BYTES + work.compressor.compress(work.records, length, work.stored, Integer.BYTES);
        boolean smaller = bytes <= length - length / 8;
        if (smaller) {
            batch.store(work.compressor.codec(), work.stored, bytes);
        } else {
            batch.store(0, work.records, length);
        }
        return smaller;
    }

    /** The log has taken the batch, or refused it. */
    void end(BatchRecords batch, Work work) {
        batch.store(0, null, 0);
        if (closed || !idle.offer(work)) {
            work.compressor.close();
        }
    }

    /** Appends in progress release their compressors themselves. */
    void close() {
        closed = true;
        for (Work work = idle.poll(); work != null; work = idle.poll()) {
            work.compressor.close();
        }
    }
}
