package io.walnut.wal.logs.archive;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.List;

/** Adjacent archived offsets of a log, as the heap knows them. Encoded as {@code 0 u8 | Extent} or {@code 1 u8 | PagedExtents}. */
public sealed interface ArchivedRange permits Extent, PagedExtents {
    /** The length of {@link #encodeWithKind}. */
    int BYTES_WITH_KIND = 1 + Extent.BYTES;

    long logId();

    BatchSummary batches();

    /** Returns the number of extents. */
    int count();

    /** Encodes the range. An extent and paged extents have the same encoded length. */
    byte[] encode();

    default long fromOffset() {
        return batches().fromOffset();
    }

    default long toOffset() {
        return batches().toOffset();
    }

    default byte[] encodeWithKind() {
        return ByteBuffer.allocate(BYTES_WITH_KIND)
                .put((byte) (this instanceof Extent ? 0 : 1))
                .put(encode())
                .array();
    }

    /** Throws {@link IllegalArgumentException} if a field is out of range. */
    static ArchivedRange decodeWithKind(byte[] bytes) {
        byte[] fields = Arrays.copyOfRange(bytes, 1, bytes.length);
        return switch (bytes[0]) {
            case 0 -> Extent.decode(fields);
            case 1 -> PagedExtents.decode(fields);
            default ->
                throw new IllegalArgumentException("an archived range of kind " + bytes[0] + ", expected 0 or 1");
        };
    }

    /** Returns the first 64 bits of a SHA-256, by which a command names the ranges that its creator has seen. */
    static long fingerprint(List<? extends ArchivedRange> ranges) {
        try {
            MessageDigest sha = MessageDigest.getInstance("SHA-256");
            ranges.forEach(range -> sha.update(range.encodeWithKind()));
            return ByteBuffer.wrap(sha.digest()).getLong();
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
