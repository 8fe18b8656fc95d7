package io.walnut.node.service.batch;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * Checks a batch before it is appended: the checksum must match, every reader must be able to decode the records, and they must
 * be within the limits. The size of a record is that of its key, value and headers without the encoding, which is the size that
 * its writer knows. One instance checks one batch at a time.
 */
public final class BatchCheck {
    /** The number of headers that describe a dead letter. They do not count towards the limit. */
    public static final int LETTER_HEADERS = 6;

    /** Empty headers add nothing to the size of a record, but each costs its readers an object. Readers apply no such limit. */
    private static final int MAX_HEADERS = io.walnut.client.Record.MAX_HEADERS;

    // The field numbers of RecordBatch, Record and Header in the protocol, which are also the stored format.
    private static final int BATCH_RECORDS = 1;
    private static final int RECORD_KEY = 1;
    private static final int RECORD_VALUE = 2;
    private static final int RECORD_HEADERS = 3;
    private static final int RECORD_TIME_MS = 4;
    private static final int RECORD_DELETE = 5;
    private static final int RECORD_TIME_TO_LIVE_MS = 6;
    private static final int RECORD_REDUNDANT = 8;
    private static final int HEADER_NAME = 1;
    private static final int HEADER_VALUE = 2;

    private final int maxBatchBytes;
    private final int maxRecordBytes;
    private final LogPolicy policy;

    /**
     * Whether the limits are those of the configuration, which an operator can raise. Only then are due times checked: the Kafka port checks
     * those of its batches itself, and a record that was stored before must remain copyable.
     */
    private final boolean configured;

    // The times of the current batch.
    private long highestMs;
    private boolean usesAppendTime;

    public BatchCheck(NodeConfig.Limits limits, LogPolicy policy) {
        this(limits.batchBytes(), limits.recordBytes(), policy, true);
    }

    /**
     * Creates a check for a batch that has already passed the size limit of its topic, or was stored before. A single record may fill the
     * whole batch, and may be a dead letter.
     */
    public BatchCheck(int largestBytes, LogPolicy policy) {
        this(largestBytes, largestBytes, policy, false);
    }

    private BatchCheck(int maxBatchBytes, int maxRecordBytes, LogPolicy policy, boolean configured) {
        this.maxBatchBytes = maxBatchBytes;
        this.maxRecordBytes = maxRecordBytes;
        this.policy = policy;
        this.configured = configured;
    }

    /** Returns the times of the records, for the index. */
    public RecordTimes check(ByteBuffer bytes, int sentCount, int sentCrc) throws ServiceException {
        highestMs = Long.MIN_VALUE;
        usesAppendTime = false;
        if (bytes.remaining() > maxBatchBytes) {
            try {
                int _ = records(bytes);
            } catch (ServiceException e) {
                if (e.code() == Code.RECORD_TOO_LARGE) {
                    throw e; // it names the record
                }
            }
            throw ServiceException.of(
                    Code.RECORD_TOO_LARGE,
                    "the batch has " + bytes.remaining() + " encoded bytes; the limit of this cluster is "
                            + maxBatchBytes
                            + (configured
                                    ? " (limits.batch-size): send smaller batches, or raise the limit on all nodes"
                                    : ": send smaller batches"));
        }
        int crc = crc32c(bytes);
        if (crc != sentCrc) {
            throw ServiceException.of(
                    Code.CHECKSUM_MISMATCH,
                    String.format(
                            "the CRC32C of the batch is %08x, but the client sent %08x; nothing was appended",
                            crc, sentCrc));
        }
        int count = records(bytes);
        if (count != sentCount || count == 0) {
            throw ServiceException.invalid("the batch has " + count + " records, but its count is "
                    + Integer.toUnsignedString(sentCount) + "; it must have at least one record");
        }
        return new RecordTimes(highestMs, usesAppendTime);
    }

    /** Returns true only if the translation of a Kafka batch would pass {@link #check}. */
    public boolean isWithinLimits(NewBatch.Summary batch) {
        return batch.plainBytes() <= maxBatchBytes
                && batch.largestRecordBytes() <= maxRecordBytes
                && (policy.maxRecordBytes() <= 0 || batch.largestRecordBytes() <= policy.maxRecordBytes());
    }

    /**
     * Checks a producer stamp as strictly as the index of the named logs does. If one stamp in an entry is malformed, the index
     * rejects the whole entry, including the batches of other clients.
     */
    public static void check(NewBatch.Stamp producer, int count) throws ServiceException {
        if (producer.producerId() == 0) {
            throw ServiceException.invalid("producer_id must not be 0; choose a random one, or omit the producer");
        }
        long sequence = producer.sequence();
        if (sequence < 0 || sequence > Long.MAX_VALUE - count) {
            throw ServiceException.invalid("sequence " + Long.toUnsignedString(sequence) + " with " + count
                    + " records exceeds the largest sequence, " + Long.MAX_VALUE);
        }
    }

    public static int crc32c(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        if (bytes.hasArray()) {
            crc.update(bytes.array(), bytes.arrayOffset() + bytes.position(), bytes.remaining());
        } else {
            crc.update(bytes.duplicate());
        }
        return (int) crc.getValue();
    }

    private int records(ByteBuffer bytes) throws ServiceException {
        int count = 0;
        try {
            ByteBuffer batch = bytes.slice(); // its indexes are the stream's counts of bytes
            CodedInputStream in = CodedInputStream.newInstance(batch);
            var due = new DueCheck(batch);
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                if (WireFormat.getTagFieldNumber(tag) == BATCH_RECORDS) {
                    record(in, tag, count++, batch, due);
                } else {
                    int _ = skip(in, tag);
                }
            }
        } catch (IOException e) {
            throw ServiceException.invalid("the batch's bytes are not a RecordBatch: " + e.getMessage());
        }
        return count;
    }

    private void record(CodedInputStream in, int tag, int ordinal, ByteBuffer batch, DueCheck due)
            throws IOException, ServiceException {
        int outer = in.pushLimit(lengthOf(in, tag));
        boolean hasKey = false;
        boolean deletes = false;
        int valueBytes = 0;
        int headers = 0;
        long timeMs = BatchWriter.BATCH_TIME;
        long size = 0;
        for (int field = in.readTag(); field != 0; field = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(field)) {
                case RECORD_KEY -> {
                    hasKey = true;
                    size += skipBytes(in, field);
                }
                case RECORD_VALUE -> {
                    valueBytes = skipBytes(in, field);
                    size += valueBytes;
                }
                case RECORD_HEADERS -> {
                    headers++;
                    size += header(in, lengthOf(in, field), batch, due);
                }
                case RECORD_TIME_MS -> timeMs = number(in, field);
                case RECORD_DELETE -> deletes = number(in, field) != 0;
                case RECORD_TIME_TO_LIVE_MS -> checkTimeToLive(number(in, field), ordinal);
                case RECORD_REDUNDANT -> {
                    long _ = number(in, field);
                }
                default -> size += skip(in, field);
            }
        }
        in.popLimit(outer);
        if (timeMs == BatchWriter.BATCH_TIME) {
            usesAppendTime = true;
        } else {
            highestMs = Math.max(highestMs, timeMs);
        }
        if (deletes && (!hasKey || valueBytes > 0)) {
            throw ServiceException.invalid(named(ordinal) + " is a delete "
                    + (hasKey ? "with a value" : "without a key") + "; a delete must have a key and no value");
        }
        String dueProblem = due.endRecord();
        if (dueProblem != null) {
            throw ServiceException.invalid("in " + named(ordinal) + ", " + dueProblem);
        }
        if (headers > MAX_HEADERS + (configured ? 0 : LETTER_HEADERS)) {
            throw tooLarge(
                    ordinal,
                    headers + " headers; the limit for the headers of a record is " + MAX_HEADERS
                            + ": move some of them into its value");
        }
        String counted = headers > 0 ? ". The size includes the headers" : "";
        if (size > maxRecordBytes) {
            throw tooLarge(
                    ordinal,
                    size + " bytes; the limit of this cluster is " + maxRecordBytes
                            + (configured
                                    ? " (limits.record-size): split it, or raise the limit on all nodes"
                                    : ": split it")
                            + counted);
        }
        if (policy.maxRecordBytes() > 0 && size > policy.maxRecordBytes()) {
            throw tooLarge(
                            ordinal,
                            size + " bytes; the limit of this log is " + policy.maxRecordBytes()
                                    + " (--max-record-bytes): split it, or change the settings of the log" + counted)
                    .dueToState();
        }
    }

    private void checkTimeToLive(long ms, int ordinal) throws ServiceException {
        if (ms < 0) {
            throw ServiceException.invalid(named(ordinal) + " has a time to live of " + Long.toUnsignedString(ms)
                    + " ms; expected at most " + Long.MAX_VALUE);
        }
        if (ms > 0 && !policy.compactByKey()) {
            throw ServiceException.invalid(
                            named(ordinal)
                                    + " has a time to live, which needs a log that is compacted by key; turn that setting on, or give the log a maximum age instead")
                    .dueToState();
        }
    }

    private static String named(int ordinal) {
        return "record " + (ordinal + 1) + " of the batch";
    }

    private static ServiceException tooLarge(int ordinal, String excess) {
        return new ServiceException.RecordTooLarge(named(ordinal) + " has " + excess, ordinal + 1);
    }

    private static long number(CodedInputStream in, int tag) throws IOException {
        if (WireFormat.getTagWireType(tag) != WireFormat.WIRETYPE_VARINT) {
            throw new IOException("field " + WireFormat.getTagFieldNumber(tag) + " has the wrong type");
        }
        return in.readRawVarint64();
    }

    private long header(CodedInputStream in, int length, ByteBuffer batch, DueCheck due) throws IOException {
        int outer = in.pushLimit(length);
        long size = 0;
        int nameAt = 0;
        int nameLength = 0;
        int valueAt = 0;
        int valueLength = 0;
        for (int field = in.readTag(); field != 0; field = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(field)) {
                case HEADER_NAME -> {
                    nameLength = skipBytes(in, field);
                    nameAt = in.getTotalBytesRead() - nameLength;
                    requireUtf8(batch, nameAt, nameLength);
                    size += nameLength;
                }
                case HEADER_VALUE -> {
                    valueLength = skipBytes(in, field);
                    valueAt = in.getTotalBytesRead() - valueLength;
                    size += valueLength;
                }
                default -> size += skip(in, field);
            }
        }
        in.popLimit(outer);
        if (configured) {
            due.header(nameAt, nameLength, valueAt, valueLength);
        }
        return size;
    }

    private static void requireUtf8(ByteBuffer batch, int at, int length) throws IOException {
        int highBits = 0;
        for (int i = at; i < at + length; i++) {
            highBits |= batch.get(i);
        }
        if (highBits < 0 && !ByteString.copyFrom(batch.slice(at, length)).isValidUtf8()) {
            throw new IOException("the name of a header is not UTF-8");
        }
    }

    private static int skipBytes(CodedInputStream in, int tag) throws IOException {
        int length = lengthOf(in, tag);
        in.skipRawBytes(length);
        return length;
    }

    private static int lengthOf(CodedInputStream in, int tag) throws IOException {
        requireLengthDelimited(tag);
        int length = in.readRawVarint32();
        if (length < 0) {
            throw new IOException("a field has a negative length");
        }
        return length;
    }

    private static void requireLengthDelimited(int tag) throws IOException {
        if (WireFormat.getTagWireType(tag) != WireFormat.WIRETYPE_LENGTH_DELIMITED) {
            throw new IOException("field " + WireFormat.getTagFieldNumber(tag) + " has the wrong type");
        }
    }

    /** Skips a field that this version does not know, and returns its encoded size, which counts towards the record's size. */
    private static int skip(CodedInputStream in, int tag) throws IOException {
        int from = in.getTotalBytesRead();
        if (!in.skipField(tag)) {
            throw new IOException("there is an end-group tag without a start-group tag");
        }
        return in.getTotalBytesRead() - from;
    }
}
