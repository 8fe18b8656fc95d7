package io.walnut.node.batch;

import io.walnut.wal.internal.compress.Codec;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.Varint;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The stored form of a batch from which dead records were erased. The others keep their bytes and their offsets.
 *
 * <pre>
 *  0 u8 | 77 u8 | ranges v | (distance from the previous range v | length v) ... | the other records, plain or compressed
 * </pre>
 *
 * <p>The ranges hold the positions of the erased records in the original batch.
 *
 * @param crc32c of the remaining records, without compression
 */
public record SparseBatch(ByteBuffer stored, int crc32c) {
    private static final byte CODEC = 77;
    private static final int MOST_INT_BYTES = 5;

    /** Verifies a stored batch of any form, and leaves out the records that are not live. */
    public static SparseBatch of(ByteBuffer stored, int crc32c, long baseOffset, LiveOffsets live) throws IOException {
        PlainBatch plain = BatchCompression.expand(stored, crc32c);
        ByteBuffer source = plain.records().slice();
        ByteBuffer kept = ByteBuffer.allocate(source.remaining());
        var erased = new OffsetRanges.Builder();
        BatchView record = new BatchView().over(source);
        int start = 0;
        try {
            for (long at = plain.erased().skip(0);
                    record.next();
                    at = plain.erased().skip(at + 1)) {
                if (live.next(baseOffset + at) == baseOffset + at) {
                    kept.put(source.slice(start, record.end() - start));
                } else {
                    erased.add(at, at + 1);
                }
                start = record.end();
            }
        } catch (MalformedRecordException e) {
            throw new IOException("the batch at offset " + baseOffset + " is malformed: " + e.getMessage(), e);
        }
        kept.put(source.slice(start, source.limit() - start)).flip();
        int keptCrc32c = checksum(kept);
        // Last, so that the new checksum cannot cover bytes that were altered after this check.
        if (checksum(source) != plain.crc32c()) {
            throw new IOException("the batch at offset " + baseOffset + " does not have the checksum of its writer");
        }
        boolean wasCompressed = stored.remaining() < source.remaining();
        return new SparseBatch(
                encode(
                        plain.erased().union(erased.build()),
                        BatchCompression.compress(kept, wasCompressed ? Codec.ZSTD : 0)),
                keptCrc32c);
    }

    private static ByteBuffer encode(OffsetRanges erased, ByteBuffer records) {
        ByteBuffer out = ByteBuffer.allocate(2 + (1 + 2 * erased.size()) * MOST_INT_BYTES + records.remaining());
        Varint.put(out.put((byte) 0).put(CODEC), erased.size());
        for (int i = 0; i < erased.size(); i++) {
            Varint.put(out, erased.from(i) - (i == 0 ? 0 : erased.to(i - 1)));
            Varint.put(out, erased.to(i) - erased.from(i));
        }
        return out.put(records).flip();
    }

    static boolean isIn(ByteBuffer stored) {
        int at = stored.position();
        return stored.remaining() > 2 && stored.get(at) == 0 && stored.get(at + 1) == CODEC;
    }

    PlainBatch expand() throws IOException {
        ByteBuffer in = stored.slice().position(2);
        var erased = new OffsetRanges.Builder();
        try {
            long to = 0;
            for (long left = Varint.get(in); left > 0; left--) {
                long from = to + Varint.get(in);
                to = from + Varint.get(in);
                erased.add(from, to);
            }
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            throw new IOException("a sparse batch is malformed: " + e, e);
        }
        return new PlainBatch(BatchCompression.decompress(in.slice()), crc32c, erased.build());
    }

    private static int checksum(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }
}
