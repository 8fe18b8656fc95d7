package io.walnut.node.kafka.records;

import com.google.protobuf.DiscardUnknownFieldsParser;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.PlainBatch;
import io.walnut.node.batch.RecordPage;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.ByteUtils;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a page of a log as Kafka's batches. It writes the fields of records itself, because Kafka's builder copies from mapped
 * segments one byte at a time. For one thread.
 */
public final class KafkaBatchWriter {
    private static final int NULL_LENGTH = -1;
    private static final int FIRST_VERSION_WITH_ZSTD = 10;

    /** About how much longer a record without a time is in Kafka's encoding. */
    private static final int RECORD_GROWTH_BYTES = 6;

    /** A smaller batch is copied, because a view keeps its whole segment open. */
    private static final int SMALLEST_VIEW_BYTES = 32 << 10;

    /** The fields in front of the version: base offset, length and leader epoch. The producer's checksum does not cover them. */
    private static final int PREFIX_BYTES = 8 + 4 + 4;

    /** Bytes of a mapped segment that belong at a position of {@link #out}. */
    private record View(int position, ByteBuffer bytes) {}

    private final BufferSupplier buffers;
    private final boolean acceptsZstd;
    private final BatchView record = new BatchView();

    /** The names and values of the current record's headers. */
    private final List<@Nullable ByteBuffer> headerFields = new ArrayList<>();

    private ByteBuffer out = ByteBuffer.allocate(0);
    private final List<View> views = new ArrayList<>();
    private int viewBytes;

    /** @param fetchVersion the version of the consumer's request, which shows what it can read */
    public KafkaBatchWriter(int fetchVersion, BufferSupplier buffers) {
        this.buffers = buffers;
        this.acceptsZstd = fetchVersion >= FIRST_VERSION_WITH_ZSTD;
    }

    /**
     * Writes a page that covers at least one offset. Stops before a batch that would exceed the limit, unless that is the page's first.
     * Call it only once.
     *
     * @return the offset at which to continue
     * @throws IOException if a batch does not have its checksum. The writer must then be discarded
     */
    public long write(RecordPage page, int maxBytes) throws IOException {
        long next = -1;
        makeRoom(page.runs().stream().mapToInt(KafkaBatchWriter::expectedBytes).sum());
        for (RecordPage.Run run : page.runs()) {
            int before = out.position();
            add(run);
            if (before > 0 && size() > maxBytes) {
                rollBack(before);
                return next;
            }
            next = run.baseOffset() + run.count();
        }
        return page.nextOffset();
    }

    private void rollBack(int position) {
        out.position(position);
        if (!views.isEmpty() && views.getLast().position > position) {
            viewBytes -= views.removeLast().bytes.remaining();
        }
    }

    private static int expectedBytes(RecordPage.Run run) {
        if (BatchCompression.isKafkaBatch(run.bytes())) {
            return isSentInPlace(run.bytes()) ? PREFIX_BYTES : run.bytes().remaining();
        }
        return run.bytes().remaining() + DefaultRecordBatch.RECORD_BATCH_OVERHEAD + run.count() * RECORD_GROWTH_BYTES;
    }

    private static boolean isSentInPlace(ByteBuffer kafkaBatch) {
        return kafkaBatch.isDirect() && kafkaBatch.remaining() >= SMALLEST_VIEW_BYTES;
    }

    /** Gives the buffer back, for records that will not be sent. */
    public void discard() {
        buffers.release(out);
    }

    public int size() {
        return out.position() + viewBytes;
    }

    /** Returns how many of the bytes are views of the page. If there are any, the page must stay valid until they have been sent. */
    public int viewBytes() {
        return viewBytes;
    }

    /** Returns the batches, in pieces. */
    public List<ByteBuffer> parts() {
        List<ByteBuffer> parts = new ArrayList<>();
        int from = 0;
        for (View view : views) {
            parts.add(out.slice(from, view.position - from));
            parts.add(view.bytes);
            from = view.position;
        }
        parts.add(out.slice(from, out.position() - from));
        return parts;
    }

    private void add(RecordPage.Run run) throws IOException {
        boolean asStored = BatchCompression.isKafkaBatch(run.bytes())
                && (acceptsZstd || KafkaBatchReader.header(run.bytes()).compressionType() != CompressionType.ZSTD);
        if (!(asStored ? addAsStored(run) : addTranslated(run))) {
            throw new IOException(
                    "the batch at offset " + run.baseOffset() + " does not have the checksum of its writer");
        }
    }

    /** Returns whether the batch is intact. The producer's checksum reaches the consumer. */
    private boolean addAsStored(RecordPage.Run run) {
        ByteBuffer batch = run.bytes().slice();
        ByteBuffer rest = batch.slice(PREFIX_BYTES, batch.remaining() - PREFIX_BYTES);
        makeRoom(PREFIX_BYTES);
        out.putLong(run.baseOffset())
                .putInt(batch.remaining() - Records.LOG_OVERHEAD)
                .putInt(RecordBatch.NO_PARTITION_LEADER_EPOCH);
        if (isSentInPlace(batch)) {
            views.add(new View(out.position(), rest));
            viewBytes += rest.remaining();
        } else {
            copy(rest);
        }
        return KafkaBatchReader.hasItsChecksum(batch);
    }

    /** Returns whether the batch is intact. */
    private boolean addTranslated(RecordPage.Run run) throws IOException {
        int start = out.position();
        PlainBatch plain = BatchCompression.expand(run.bytes(), run.crc32c());
        try {
            encode(run, plain.records());
        } catch (MalformedRecordException e) {
            out.position(start);
            encodeKnownFields(run, plain.records());
        }
        // Last, so that the new checksum cannot cover bytes that were altered after this check.
        CRC32C crc = new CRC32C();
        crc.update(plain.records().duplicate());
        return (int) crc.getValue() == plain.crc32c();
    }

    /** A gRPC client may have appended valid Protobuf that the record codec does not know, such as a group. */
    private void encodeKnownFields(RecordPage.Run run, ByteBuffer records) throws IOException {
        var known = DiscardUnknownFieldsParser.wrap(io.walnut.protocol.v1.RecordBatch.parser())
                .parseFrom(records.duplicate());
        try {
            encode(run, ByteBuffer.wrap(known.toByteArray()));
        } catch (MalformedRecordException e) {
            throw new IOException("the batch at offset " + run.baseOffset() + " is malformed", e);
        }
    }

    private void encode(RecordPage.Run run, ByteBuffer records) throws MalformedRecordException {
        int start = out.position();
        makeRoom(DefaultRecordBatch.RECORD_BATCH_OVERHEAD);
        out.position(start + DefaultRecordBatch.RECORD_BATCH_OVERHEAD);
        long firstMs = 0;
        long highestMs = RecordBatch.NO_TIMESTAMP;
        boolean hasOwnTimes = false;
        record.over(records);
        while (record.next()) {
            long timeMs = Math.max(
                    RecordBatch.NO_TIMESTAMP, record.timeMs(run.timestampMs())); // Kafka has no time before 1970
            firstMs = record.ordinal() == 0 ? timeMs : firstMs;
            highestMs = Math.max(highestMs, timeMs);
            hasOwnTimes |= record.timeMs(BatchWriter.BATCH_TIME) != BatchWriter.BATCH_TIME;
            encodeRecord(timeMs - firstMs);
        }
        DefaultRecordBatch.writeHeader(
                out.slice(start, out.position() - start),
                run.baseOffset(),
                run.count() - 1,
                out.position() - start,
                RecordBatch.MAGIC_VALUE_V2,
                CompressionType.NONE,
                hasOwnTimes ? TimestampType.CREATE_TIME : TimestampType.LOG_APPEND_TIME,
                firstMs,
                highestMs,
                RecordBatch.NO_PRODUCER_ID,
                RecordBatch.NO_PRODUCER_EPOCH,
                RecordBatch.NO_SEQUENCE,
                false,
                false,
                false,
                RecordBatch.NO_PARTITION_LEADER_EPOCH,
                run.count());
    }

    private void encodeRecord(long timeDeltaMs) {
        ByteBuffer key = record.key();
        ByteBuffer value = record.hasNullValue() ? null : record.value();
        headerFields.clear();
        record.eachHeader((name, headerValue) -> {
            headerFields.add(ByteBuffer.wrap(name.getBytes(StandardCharsets.UTF_8)));
            headerFields.add(record.hasNullHeaderValue() ? null : headerValue);
        });
        int length = 1
                + ByteUtils.sizeOfVarlong(timeDeltaMs)
                + ByteUtils.sizeOfVarint(record.ordinal())
                + fieldSize(key)
                + fieldSize(value)
                + ByteUtils.sizeOfVarint(record.headerCount());
        for (ByteBuffer field : headerFields) {
            length += fieldSize(field);
        }
        makeRoom(ByteUtils.sizeOfVarint(length) + length);
        ByteUtils.writeVarint(length, out);
        out.put((byte) 0); // attributes
        ByteUtils.writeVarlong(timeDeltaMs, out);
        ByteUtils.writeVarint(record.ordinal(), out);
        writeField(key);
        writeField(value);
        ByteUtils.writeVarint(record.headerCount(), out);
        headerFields.forEach(this::writeField);
    }

    private static int fieldSize(@Nullable ByteBuffer field) {
        return field == null
                ? ByteUtils.sizeOfVarint(NULL_LENGTH)
                : ByteUtils.sizeOfVarint(field.remaining()) + field.remaining();
    }

    private void writeField(@Nullable ByteBuffer field) {
        ByteUtils.writeVarint(field == null ? NULL_LENGTH : field.remaining(), out);
        if (field != null && field.hasRemaining()) {
            out.put(field);
        }
    }

    private void copy(ByteBuffer batch) {
        makeRoom(batch.remaining());
        out.put(batch);
    }

    private void makeRoom(int bytes) {
        if (out.remaining() < bytes) {
            ByteBuffer full = out;
            out = buffers.get(Math.max(full.position() + bytes, full.position() + full.position() / 2))
                    .put(full.flip());
            buffers.release(full);
        }
    }
}
