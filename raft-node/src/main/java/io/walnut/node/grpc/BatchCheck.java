package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import io.walnut.bytes.Checksums;
import io.walnut.node.config.NodeConfig;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.Header;
import io.walnut.protocol.v1.ProducerStamp;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.LogPolicy;
import java.io.IOException;

/**
 * Checks a batch before it is appended: the checksum must match, every reader must be able to decode the records, and they must
 * be within the limits. The size of a record is that of its key, value and headers without the encoding, which is the size that
 * its writer knows. Copies only the names of headers.
 */
final class BatchCheck {
    /** Empty headers add nothing to the size of a record, but each costs its readers an object. Readers apply no such limit. */
    private static final int MAX_HEADERS = io.walnut.client.Record.MAX_HEADERS;

    private final int maxBatchBytes;
    private final int maxRecordBytes;
    private final LogPolicy policy;

    BatchCheck(NodeConfig.Limits limits, LogPolicy policy) {
        this.policy = policy;
        this.maxBatchBytes = limits.batchBytes();
        this.maxRecordBytes = limits.recordBytes();
    }

    void check(EncodedBatch batch) throws RequestException {
        ByteString bytes = batch.getRecords();
        if (bytes.size() > maxBatchBytes) {
            try {
                int _ = records(bytes);
            } catch (RequestException e) {
                if (e.detail().getCode() == ErrorCode.ERROR_CODE_RECORD_TOO_LARGE) {
                    throw e; // it names the record
                }
            }
            throw RequestException.of(
                    ErrorCode.ERROR_CODE_RECORD_TOO_LARGE,
                    "the batch has " + bytes.size() + " encoded bytes; the limit of this cluster is " + maxBatchBytes
                            + " (limits.batch-size): send smaller batches, or raise the limit on all nodes");
        }
        int crc = crc32c(bytes);
        if (crc != batch.getCrc32C()) {
            throw RequestException.of(
                    ErrorCode.ERROR_CODE_CHECKSUM_MISMATCH,
                    String.format(
                            "the CRC32C of the batch is %08x, but the client sent %08x; nothing was appended",
                            crc, batch.getCrc32C()));
        }
        int count = records(bytes);
        if (count != batch.getCount() || count == 0) {
            throw RequestException.invalid("the batch has " + count + " records, but its count is "
                    + Integer.toUnsignedString(batch.getCount()) + "; it must have at least one record");
        }
    }

    /**
     * Checks a producer stamp as strictly as the index of the named logs does. If one stamp in an entry is malformed, the index
     * rejects the whole entry, including the batches of other clients.
     */
    static void check(ProducerStamp producer, int count) throws RequestException {
        if (producer.getProducerId() == 0) {
            throw RequestException.invalid("producer_id must not be 0; choose a random one, or omit the producer");
        }
        long sequence = producer.getSequence();
        if (sequence < 0 || sequence > Long.MAX_VALUE - count) {
            throw RequestException.invalid("sequence " + Long.toUnsignedString(sequence) + " with " + count
                    + " records exceeds the largest sequence, " + Long.MAX_VALUE);
        }
    }

    static int crc32c(ByteString bytes) {
        return Checksums.crc32c(bytes);
    }

    private int records(ByteString bytes) throws RequestException {
        int count = 0;
        try {
            CodedInputStream in = bytes.newCodedInput();
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                if (WireFormat.getTagFieldNumber(tag) == RecordBatch.RECORDS_FIELD_NUMBER) {
                    record(in, tag, count++);
                } else {
                    int _ = skip(in, tag);
                }
            }
        } catch (IOException e) {
            throw RequestException.invalid("the batch's bytes are not a RecordBatch: " + e.getMessage());
        }
        return count;
    }

    private void record(CodedInputStream in, int tag, int ordinal) throws IOException, RequestException {
        int outer = in.pushLimit(lengthOf(in, tag));
        boolean hasKey = false;
        boolean deletes = false;
        int valueBytes = 0;
        int headers = 0;
        long size = 0;
        for (int field = in.readTag(); field != 0; field = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(field)) {
                case Record.KEY_FIELD_NUMBER -> {
                    hasKey = true;
                    size += skipBytes(in, field);
                }
                case Record.VALUE_FIELD_NUMBER -> {
                    valueBytes = skipBytes(in, field);
                    size += valueBytes;
                }
                case Record.HEADERS_FIELD_NUMBER -> {
                    headers++;
                    size += header(in, lengthOf(in, field));
                }
                case Record.TIME_MS_FIELD_NUMBER -> {
                    long _ = number(in, field);
                }
                case Record.DELETE_FIELD_NUMBER -> deletes = number(in, field) != 0;
                case Record.TIME_TO_LIVE_MS_FIELD_NUMBER -> checkTimeToLive(number(in, field), ordinal);
                default -> size += skip(in, field);
            }
        }
        in.popLimit(outer);
        if (deletes && (!hasKey || valueBytes > 0)) {
            throw RequestException.invalid(named(ordinal) + " is a delete "
                    + (hasKey ? "with a value" : "without a key") + "; a delete must have a key and no value");
        }
        if (headers > MAX_HEADERS) {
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
                            + " (limits.record-size): split it, or raise the limit on all nodes" + counted);
        }
        if (policy.maxRecordBytes() > 0 && size > policy.maxRecordBytes()) {
            throw tooLarge(
                    ordinal,
                    size + " bytes; the limit of this log is " + policy.maxRecordBytes()
                            + " (--max-record-size): split it, or change the settings of the log" + counted);
        }
    }

    private void checkTimeToLive(long ms, int ordinal) throws RequestException {
        if (ms < 0) {
            throw RequestException.invalid(named(ordinal) + " has a time to live of " + Long.toUnsignedString(ms)
                    + " ms; expected at most " + Long.MAX_VALUE);
        }
        if (ms > 0 && !policy.compactByKey()) {
            throw RequestException.invalid(
                    named(ordinal)
                            + " has a time to live, which needs a log that is compacted by key; turn that setting on, or give the log a maximum age instead");
        }
    }

    private static String named(int ordinal) {
        return "record " + (ordinal + 1) + " of the batch";
    }

    private static RequestException tooLarge(int ordinal, String excess) {
        return new RequestException(ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_RECORD_TOO_LARGE)
                .setRecordInBatch(ordinal + 1)
                .setMessage(named(ordinal) + " has " + excess)
                .build());
    }

    private static long number(CodedInputStream in, int tag) throws IOException {
        if (WireFormat.getTagWireType(tag) != WireFormat.WIRETYPE_VARINT) {
            throw new IOException("field " + WireFormat.getTagFieldNumber(tag) + " has the wrong type");
        }
        return in.readRawVarint64();
    }

    private static long header(CodedInputStream in, int length) throws IOException {
        int outer = in.pushLimit(length);
        long size = 0;
        for (int field = in.readTag(); field != 0; field = in.readTag()) {
            size += switch (WireFormat.getTagFieldNumber(field)) {
                case Header.NAME_FIELD_NUMBER -> name(in, field);
                case Header.VALUE_FIELD_NUMBER -> skipBytes(in, field);
                default -> skip(in, field);
            };
        }
        in.popLimit(outer);
        return size;
    }

    private static int name(CodedInputStream in, int tag) throws IOException {
        requireLengthDelimited(tag);
        ByteString name = in.readBytes();
        if (!name.isValidUtf8()) {
            throw new IOException("the name of a header is not UTF-8");
        }
        return name.size();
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
