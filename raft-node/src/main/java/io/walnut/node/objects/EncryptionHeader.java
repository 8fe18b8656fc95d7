package io.walnut.node.objects;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.primitives.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The beginning of an encrypted object, and the layout of the rest. Numbers are big-endian.
 *
 * <pre>
 *   0          7         8        12                 20       24
 *   | "WALNENC" | version | key id | plaintext length | CRC32C | Tink's stream ...
 * </pre>
 *
 * <p>The stream is AES256_GCM_HKDF_4KB: segments of 4,096 bytes that each end with a tag of 16 bytes. The first segment begins with
 * Tink's header of 40 bytes. The checksum distinguishes damage from an unknown key.
 */
record EncryptionHeader(int keyId, long plaintextBytes) {
    static final int BYTES = 24;
    static final int STREAM_HEADER_BYTES = 40;

    private static final byte[] MAGIC = "WALNENC".getBytes(UTF_8);
    private static final byte VERSION = 1;
    private static final int CHECKSUM_AT = 20;
    private static final int SEGMENT_BYTES = 4096;
    private static final int TAG_BYTES = 16;

    /** Parses the first bytes of an object. Returns empty if the object is not encrypted. */
    static Optional<EncryptionHeader> parse(String name, byte[] bytes) throws IOException {
        if (bytes.length < MAGIC.length || !Arrays.equals(bytes, 0, MAGIC.length, MAGIC, 0, MAGIC.length)) {
            return Optional.empty();
        }
        ByteBuffer in = ByteBuffer.wrap(bytes).position(MAGIC.length);
        if (bytes.length < BYTES + STREAM_HEADER_BYTES || in.getInt(CHECKSUM_AT) != checksum(bytes)) {
            throw new CorruptObjectException(name + " has a damaged encryption header");
        }
        byte version = in.get();
        if (version != VERSION) {
            throw new IOException(name + " has encryption format " + version + ", but this program reads " + VERSION
                    + "; use a newer Walnut");
        }
        EncryptionHeader header = new EncryptionHeader(in.getInt(), in.getLong());
        if (header.plaintextBytes < 0 || header.plaintextBytes > Integer.MAX_VALUE) {
            throw new CorruptObjectException(name + " claims a length of " + header.plaintextBytes + " bytes");
        }
        return Optional.of(header);
    }

    byte[] encode() {
        byte[] bytes = new byte[BYTES];
        ByteBuffer out =
                ByteBuffer.wrap(bytes).put(MAGIC).put(VERSION).putInt(keyId).putLong(plaintextBytes);
        out.putInt(checksum(bytes));
        return bytes;
    }

    private static int checksum(byte[] header) {
        CRC32C crc = new CRC32C();
        crc.update(header, 0, CHECKSUM_AT);
        return (int) crc.getValue();
    }

    /** Binds the ciphertext to this header and to the object's name. The folder is left out, so that objects can be moved. */
    byte[] associatedData(String name) {
        return Bytes.concat(encode(), name.substring(name.lastIndexOf('/') + 1).getBytes(UTF_8));
    }

    long streamBytes() {
        return STREAM_HEADER_BYTES + plaintextBytes + TAG_BYTES * (segment(plaintextBytes - 1) + 1);
    }

    /** Returns where in the stream the segment with this byte of the plaintext begins. */
    long segmentStart(long offset) {
        return segment(offset) * SEGMENT_BYTES;
    }

    long segmentEnd(long offset) {
        return Math.min(streamBytes(), segmentStart(offset) + SEGMENT_BYTES);
    }

    private static long segment(long offset) {
        return (STREAM_HEADER_BYTES + offset) / (SEGMENT_BYTES - TAG_BYTES);
    }
}
