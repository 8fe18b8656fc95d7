package io.walnut.node.kafka.records;

import io.walnut.node.batch.KafkaBatchDecoder;
import io.walnut.node.service.NewBatch;
import io.walnut.node.service.ServiceException;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.zip.CRC32C;
import org.apache.kafka.common.errors.UnsupportedCompressionTypeException;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.DefaultRecord;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.ByteUtils;

/**
 * Converts Kafka's batches into Walnut's. Kafka's classes and Snappy allocate whatever a batch announces, so this class checks those
 * lengths first.
 */
public final class KafkaBatchReader implements KafkaBatchDecoder {
    private static final int MAX_HEADERS = io.walnut.client.Record.MAX_HEADERS;

    /** About how much longer a record is in Walnut's encoding, where it has its whole time. */
    private static final int RECORD_GROWTH_BYTES = 8;

    /** The buffer for decompressed records starts this much larger than the batch, and grows by the same factor. */
    private static final int USUAL_RATIO = 3;

    private static final long SNAPPY_MAGIC = 0x82534E4150505900L;
    private static final int SNAPPY_HEADER_BYTES = 16;
    private static final char REPLACEMENT_CHARACTER = 0xFFFD;

    /**
     * How to convert a batch.
     *
     * @param keepsTimes false if the records are to have the time of their append
     * @param maxBytes the limit for the decompressed records
     */
    public record Rules(boolean keepsTimes, boolean needsKeys, int maxBytes) {}

    @Override
    public ByteBuffer decode(ByteBuffer kafkaBatch, int maxBytes) throws IOException {
        try {
            return transcode(kafkaBatch, new Rules(true, false, maxBytes)).records();
        } catch (ServiceException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Returns a view of the first batch in a buffer, which must have the current format. */
    public static DefaultRecordBatch header(ByteBuffer bytes) {
        return (DefaultRecordBatch) MemoryRecords.readableRecords(bytes.slice()).firstBatch();
    }

    /** Checks and converts the one batch in a buffer. */
    public static NewBatch.Transcoded transcode(ByteBuffer bytes, Rules rules) throws ServiceException {
        return transcode(bytes, rules, _ -> {});
    }

    /** Also reports the index of each record that lacks a required key, before it refuses the batch. */
    public static NewBatch.Transcoded transcode(ByteBuffer bytes, Rules rules, IntConsumer onMissingKey)
            throws ServiceException {
        DefaultRecordBatch batch = header(bytes);
        try {
            ByteBuffer body = bytes.slice()
                    .position(DefaultRecordBatch.RECORD_BATCH_OVERHEAD)
                    .slice();
            ByteBuffer records = convert(
                    batch, batch.isCompressed() ? decompress(batch, body, rules.maxBytes) : body, rules, onMissingKey);
            CRC32C crc = new CRC32C();
            crc.update(records.duplicate());
            // Last, so that the new checksum cannot cover bytes that were altered after this check.
            requireChecksum(batch);
            return new NewBatch.Transcoded(records, (int) crc.getValue(), batch.isCompressed() && rules.keepsTimes);
        } catch (ServiceException e) {
            requireChecksum(batch);
            throw e;
        } catch (IOException | RuntimeException e) {
            requireChecksum(batch);
            throw ServiceException.invalid("the batch is malformed: " + e);
        }
    }

    private static void requireChecksum(DefaultRecordBatch batch) throws ServiceException {
        if (!batch.isValid()) {
            throw ServiceException.of(
                    ServiceException.Code.CHECKSUM_MISMATCH,
                    "the batch does not have the CRC32C that its producer computed");
        }
    }

    private static ByteBuffer decompress(DefaultRecordBatch batch, ByteBuffer body, int maxBytes)
            throws IOException, ServiceException {
        try {
            NativeCodecs.load(batch.compressionType());
        } catch (UnsupportedCompressionTypeException e) {
            throw ServiceException.refused(String.valueOf(e.getMessage()));
        }
        if (batch.compressionType() == CompressionType.SNAPPY) {
            checkSnappyBlocks(body, maxBytes);
        }
        try (InputStream in = batch.recordInputStream(BufferSupplier.NO_CACHING)) {
            byte[] records = new byte[Math.clamp((long) USUAL_RATIO * body.capacity(), 1, maxBytes + 1)];
            int length = 0;
            while (true) {
                length += in.readNBytes(records, length, records.length - length);
                checkLength(length, maxBytes);
                if (length < records.length) {
                    return ByteBuffer.wrap(records, 0, length);
                }
                records = Arrays.copyOf(records, (int) Math.min(maxBytes + 1L, (long) USUAL_RATIO * length));
            }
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
                            + " bytes without compression (limits.batch-size): send smaller batches, or raise the limit on all nodes");
        }
    }

    private static ByteBuffer convert(DefaultRecordBatch batch, ByteBuffer body, Rules rules, IntConsumer onMissingKey)
            throws ServiceException {
        checkLength(body.remaining(), rules.maxBytes);
        int count = batch.countOrNull();
        BatchWriter out =
                new BatchWriter(body.remaining() + Math.clamp((long) count * RECORD_GROWTH_BYTES, 0, body.remaining()));
        int keyless = 0;
        while (body.hasRemaining()) {
            checkHeaderCount(body.duplicate());
            DefaultRecord record =
                    DefaultRecord.readFrom(body, 0, batch.baseTimestamp(), RecordBatch.NO_SEQUENCE, null);
            if (record.offset() != out.count()) {
                throw ServiceException.invalid(
                        "a record has the relative offset " + record.offset() + "; expected " + out.count());
            }
            if (rules.needsKeys && !record.hasKey()) {
                keyless++;
                onMissingKey.accept(out.count());
            }
            boolean hasTime = rules.keepsTimes && record.timestamp() != RecordBatch.NO_TIMESTAMP;
            out.add(
                    record.key(),
                    record.value(),
                    headers(record),
                    hasTime ? record.timestamp() : BatchWriter.BATCH_TIME);
        }
        if (keyless > 0) {
            throw ServiceException.invalid(
                    "found no key in " + keyless + " of the batch's records; a compacted topic needs one in each");
        }
        long offsets = batch.nextOffset() - batch.baseOffset();
        if (out.count() != count || offsets != count) {
            throw ServiceException.invalid("the batch has " + out.count() + " records, but announces " + count
                    + " with " + offsets + " offsets");
        }
        return out.bytes();
    }

    /** An empty header takes two bytes in a record, and over a hundred once Kafka's parser has read it. */
    private static void checkHeaderCount(ByteBuffer record) throws ServiceException {
        if (ByteUtils.readVarint(record) <= 2 * MAX_HEADERS) {
            return;
        }
        record.get(); // attributes
        ByteUtils.readVarlong(record); // time
        ByteUtils.readVarint(record); // offset
        for (int field = 0; field < 2; field++) { // key and value
            int length = ByteUtils.readVarint(record);
            record.position(record.position() + Math.max(0, length));
        }
        int headers = ByteUtils.readVarint(record);
        if (headers > MAX_HEADERS) {
            throw ServiceException.tooLarge("a record has " + headers + " headers; the limit is " + MAX_HEADERS
                    + ": move some of them into its value");
        }
    }

    private static List<Header> headers(DefaultRecord record) throws ServiceException {
        List<Header> headers = new ArrayList<>(record.headers().length);
        for (var header : record.headers()) {
            if (header.key().indexOf(REPLACEMENT_CHARACTER) >= 0) { // Kafka's parser has altered the name
                throw ServiceException.invalid("the name of a header is not UTF-8, or contains U+FFFD");
            }
            headers.add(
                    header.value() == null
                            ? Header.withNullValue(header.key())
                            : new Header(header.key(), header.value()));
        }
        return headers;
    }
}
