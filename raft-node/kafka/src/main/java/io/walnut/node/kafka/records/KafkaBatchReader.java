package io.walnut.node.kafka.records;

import io.walnut.node.batch.KafkaBatchDecoder;
import io.walnut.node.batch.PlainBatch;
import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.zip.CRC32C;
import org.apache.kafka.common.errors.UnsupportedCompressionTypeException;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.ByteUtils;
import org.jspecify.annotations.Nullable;

/**
 * Checks one batch of Kafka, and converts it into Walnut's encoding. Kafka's classes and Snappy allocate whatever a batch announces, so this
 * class checks those lengths first. For one thread.
 */
public final class KafkaBatchReader implements NewBatch.KafkaRecords {
    /** A smaller batch without compression is translated, because Kafka's header would take too much of its space. */
    private static final int SMALLEST_KEPT_BYTES = 4 << 10;

    // How much longer a record and a header can be in Walnut's encoding.
    private static final int MAX_RECORD_GROWTH_BYTES = 16;
    private static final int MAX_HEADER_GROWTH_BYTES = 8;

    /** About how much longer a record is in Walnut's encoding, where it has its whole time. */
    private static final int RECORD_GROWTH_BYTES = 8;

    /** The buffer for decompressed records starts this much larger than the batch, and grows by the same factor. */
    private static final int USUAL_RATIO = 3;

    /** The check of a batch ends at this many malformed due times, because each costs several exceptions. */
    private static final int MAX_MALFORMED_DUE_TIMES = 100;

    private static final Duration WAIT_FOR_MEMORY = Duration.ofSeconds(5);

    private static final int ATTRIBUTES_AT = 21;
    private static final int MAGIC_AT = 16;
    private static final int CODEC_MASK = 7;
    private static final int TRANSACTIONAL_MASK = 16;
    private static final long SNAPPY_MAGIC = 0x82534E4150505900L;
    private static final int SNAPPY_HEADER_BYTES = 16;

    private final ByteBuffer bytes;
    private final DefaultRecordBatch batch;
    private final long baseTimeMs;
    private final Rules rules;
    private final IntConsumer onInvalid;
    private MemoryBudget.@Nullable Reservation memory;
    private @Nullable ByteBuffer uncompressed;

    /**
     * How to convert a batch.
     *
     * @param keepsTimes false if the records are to have the time of their append
     * @param checksDueTimes false if the records were stored before, here or in another cluster
     * @param maxBytes the limit for the decompressed records
     */
    public record Rules(boolean keepsTimes, boolean needsKeys, boolean checksDueTimes, int maxBytes) {}

    /** Translates stored batches for the readers that need Walnut's encoding. */
    public static final class Decoder implements KafkaBatchDecoder {
        public Decoder() {}

        @Override
        public PlainBatch decode(ByteBuffer kafkaBatch, int maxBytes) throws IOException {
            ByteBuffer copy = ByteBuffer.allocate(kafkaBatch.remaining())
                    .put(kafkaBatch.duplicate())
                    .flip();
            try {
                return new KafkaBatchReader(copy, new Rules(true, false, false, maxBytes), _ -> {}).transcode();
            } catch (ServiceException e) {
                throw new IOException(e.getMessage(), e);
            }
        }
    }

    /**
     * Creates a reader for the one batch in a buffer, which must have an accessible array.
     *
     * @param onInvalid gets the index of each record that lacks a required key or has a malformed due time, before {@link #transcode}
     *     refuses the batch
     */
    public KafkaBatchReader(ByteBuffer bytes, Rules rules, IntConsumer onInvalid) {
        this.bytes = bytes.slice();
        this.batch = header(bytes);
        this.baseTimeMs = batch.baseTimestamp();
        this.rules = rules;
        this.onInvalid = onInvalid;
    }

    /**
     * Makes decompression reserve its memory in {@code reservation}, waiting if necessary. The caller closes the reservation when it no
     * longer needs the decompressed records or their translation.
     */
    public KafkaBatchReader expandingInto(MemoryBudget.Reservation reservation) {
        memory = reservation;
        return this;
    }

    /** Returns a view of the first batch in a buffer, which must have the current format. */
    public static DefaultRecordBatch header(ByteBuffer bytes) {
        return (DefaultRecordBatch) MemoryRecords.readableRecords(bytes.slice()).firstBatch();
    }

    /** Checks the first batch in a buffer. Kafka's own method reads a read-only buffer on the heap one byte at a time. */
    static boolean hasItsChecksum(ByteBuffer bytes) {
        DefaultRecordBatch batch = header(bytes);
        if (batch.sizeInBytes() < DefaultRecordBatch.RECORD_BATCH_OVERHEAD) {
            return false;
        }
        var crc = new CRC32C();
        crc.update(bytes.slice(bytes.position() + ATTRIBUTES_AT, batch.sizeInBytes() - ATTRIBUTES_AT));
        return crc.getValue() == batch.checksum();
    }

    /** Returns whether a buffer begins with the header of a transactional batch. Accepts any bytes. */
    public static boolean isTransactional(ByteBuffer bytes) {
        return bytes.remaining() >= DefaultRecordBatch.RECORD_BATCH_OVERHEAD
                && bytes.get(bytes.position() + MAGIC_AT) == RecordBatch.MAGIC_VALUE_V2
                && (bytes.getShort(bytes.position() + ATTRIBUTES_AT) & TRANSACTIONAL_MASK) != 0;
    }

    /** Returns whether a batch names a codec. Unlike Kafka's method, this accepts an unknown one. */
    public static boolean hasCodec(ByteBuffer bytes) {
        return (bytes.getShort(bytes.position() + ATTRIBUTES_AT) & CODEC_MASK) != 0;
    }

    @Override
    public NewBatch.@Nullable Summary inspect() throws ServiceException {
        if (!rules.keepsTimes) {
            return null;
        }
        ByteBuffer body = uncompressed();
        // Compaction and the index of keys would translate each batch of a compacted log again.
        if (!batch.isCompressed() && (rules.needsKeys || bytes.remaining() < SMALLEST_KEPT_BYTES)) {
            return null;
        }
        requireChecksum();
        var record = new KafkaRecordParser(body, rules.checksDueTimes);
        long highestMs = Long.MIN_VALUE;
        boolean usesAppendTime = false;
        int largestBytes = 0;
        long growthBytes = 0;
        while (record.next()) {
            if (record.dueProblem() != null) {
                return null; // the translation refuses the batch, and names the records
            }
            long timeMs = timeMs(record);
            highestMs = Math.max(highestMs, timeMs);
            usesAppendTime |= timeMs == BatchWriter.BATCH_TIME;
            largestBytes = Math.max(largestBytes, record.contentBytes());
            growthBytes += MAX_RECORD_GROWTH_BYTES + MAX_HEADER_GROWTH_BYTES * record.headerCount();
        }
        checkCount(record.count());
        return new NewBatch.Summary(
                (int) batch.checksum(),
                batch.isCompressed(),
                new RecordTimes(highestMs, usesAppendTime),
                largestBytes,
                body.remaining() + growthBytes);
    }

    @Override
    public PlainBatch transcode() throws ServiceException {
        ByteBuffer body = uncompressed();
        ByteBuffer records;
        try {
            records = convert(body);
        } catch (ServiceException e) {
            requireChecksum();
            throw e;
        }
        CRC32C crc = new CRC32C();
        crc.update(records.duplicate());
        // Last, so that the new checksum cannot cover bytes that were altered after this check.
        requireChecksum();
        return new PlainBatch(records, (int) crc.getValue());
    }

    /** Returns the indexes of up to {@code limit} records whose times are outside a range. A record without a time passes. */
    public List<Integer> recordsOutside(long earliestMs, long latestMs, int limit) throws ServiceException {
        var record = new KafkaRecordParser(uncompressed(), false);
        requireChecksum();
        List<Integer> outside = new ArrayList<>();
        while (outside.size() < limit && record.next()) {
            long timeMs = timeMs(record);
            if (timeMs != BatchWriter.BATCH_TIME
                    && timeMs != RecordBatch.NO_TIMESTAMP
                    && (timeMs < earliestMs || timeMs > latestMs)) {
                outside.add(record.count() - 1);
            }
        }
        return outside;
    }

    private void requireChecksum() throws ServiceException {
        if (!hasItsChecksum(bytes)) {
            throw ServiceException.of(
                    ServiceException.Code.CHECKSUM_MISMATCH,
                    "the batch does not have the CRC32C that its producer computed");
        }
    }

    private ByteBuffer uncompressed() throws ServiceException {
        if (uncompressed == null) {
            ByteBuffer body = bytes.slice(
                    DefaultRecordBatch.RECORD_BATCH_OVERHEAD,
                    bytes.remaining() - DefaultRecordBatch.RECORD_BATCH_OVERHEAD);
            try {
                ByteBuffer records = batch.isCompressed() ? decompress(body, rules.maxBytes) : body;
                checkLength(records.remaining(), rules.maxBytes);
                uncompressed = records;
            } catch (ServiceException e) {
                requireChecksum();
                throw e;
            } catch (IOException | RuntimeException e) {
                requireChecksum();
                throw ServiceException.invalid("the batch is malformed: " + e);
            }
        }
        return uncompressed;
    }

    private ByteBuffer decompress(ByteBuffer body, int maxBytes) throws IOException, ServiceException {
        try {
            NativeCodecs.load(batch.compressionType());
        } catch (UnsupportedCompressionTypeException e) {
            throw ServiceException.refused(String.valueOf(e.getMessage()));
        }
        if (batch.compressionType() == CompressionType.SNAPPY) {
            checkSnappyBlocks(body, maxBytes);
        }
        // If the buffer cannot grow immediately, decompression starts over, so that it holds no memory while it waits.
        int capacity = Math.clamp((long) USUAL_RATIO * body.capacity(), 1, maxBytes + 1);
        while (true) {
            keep(0);
            if (!reserve(capacity, WAIT_FOR_MEMORY)) {
                throw ServiceException.of(
                        ServiceException.Code.OVERLOADED,
                        "other batches take all the memory for decompression; try again");
            }
            try (InputStream in = batch.recordInputStream(BufferSupplier.NO_CACHING)) {
                byte[] records = new byte[capacity];
                for (int length = 0; ; records = Arrays.copyOf(records, capacity)) {
                    length += in.readNBytes(records, length, capacity - length);
                    checkLength(length, maxBytes);
                    if (length < capacity) {
                        keep(capacity);
                        return ByteBuffer.wrap(records, 0, length);
                    }
                    capacity = (int) Math.min(maxBytes + 1L, (long) USUAL_RATIO * length);
                    if (!reserve(capacity - length, Duration.ZERO)) {
                        break;
                    }
                }
            }
        }
    }

    private boolean reserve(int moreBytes, Duration timeout) {
        return memory == null || memory.tryGrow(moreBytes, timeout);
    }

    private void keep(int reservedBytes) {
        if (memory != null) {
            memory.resize(reservedBytes);
        }
    }

    /** librdkafka sends one bare block, and the Java client a header and blocks with lengths. A block begins with its original length. */
    private static void checkSnappyBlocks(ByteBuffer body, int maxBytes) throws ServiceException {
        if (body.remaining() < SNAPPY_HEADER_BYTES || body.getLong(0) != SNAPPY_MAGIC) {
            checkLength(ByteUtils.readUnsignedVarint(body), maxBytes);
            return;
        }
        for (int at = SNAPPY_HEADER_BYTES; at < body.limit(); at += Integer.BYTES + body.getInt(at)) {
            checkLength(ByteUtils.readUnsignedVarint(body.slice(at + Integer.BYTES, body.getInt(at))), maxBytes);
        }
    }

    private static void checkLength(int length, int maxBytes) throws ServiceException {
        if (length < 0 || length > maxBytes) {
            throw ServiceException.tooLarge(
                    "the records of the batch exceed " + maxBytes
                            + " bytes without compression, which is the most that this cluster can store at once: send smaller batches");
        }
    }

    private ByteBuffer convert(ByteBuffer body) throws ServiceException {
        BatchWriter out = new BatchWriter(
                body.remaining() + Math.clamp((long) batch.countOrNull() * RECORD_GROWTH_BYTES, 0, body.remaining()));
        int keyless = 0;
        List<String> dueProblems = new ArrayList<>();
        var record = new KafkaRecordParser(body, rules.checksDueTimes);
        while (dueProblems.size() < MAX_MALFORMED_DUE_TIMES && record.next()) {
            ByteBuffer key = record.key();
            if (record.dueProblem() != null) {
                dueProblems.add("in record " + record.count() + " of the batch, " + record.dueProblem());
                onInvalid.accept(out.count());
            } else if (rules.needsKeys && key == null) {
                keyless++;
                onInvalid.accept(out.count());
            }
            out.add(key, record.value(), record.headers(), timeMs(record));
        }
        if (!dueProblems.isEmpty()) {
            throw ServiceException.invalid(dueProblems.getFirst());
        }
        if (keyless > 0) {
            throw ServiceException.invalid(
                    "found no key in " + keyless + " of the batch's records; a compacted topic needs one in each");
        }
        checkCount(out.count());
        return out.bytes();
    }

    private long timeMs(KafkaRecordParser record) {
        long timeMs = baseTimeMs + record.timeDeltaMs();
        return rules.keepsTimes && timeMs != RecordBatch.NO_TIMESTAMP ? timeMs : BatchWriter.BATCH_TIME;
    }

    private void checkCount(int found) throws ServiceException {
        int count = batch.countOrNull();
        long offsets = batch.nextOffset() - batch.baseOffset();
        if (found == 0 || found != count || offsets != count) {
            throw ServiceException.invalid("the batch has " + found + " records, and announces " + count + " with "
                    + offsets + " offsets; expected three equal numbers above 0");
        }
    }
}
