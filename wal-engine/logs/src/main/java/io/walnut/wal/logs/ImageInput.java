package io.walnut.wal.logs;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.CRC32C;

/** Reads the big-endian fields of an image and computes the checksum of everything read. */
public final class ImageInput {
    private static final int BUFFER_BYTES = 1 << 16;

    private final InputStream source;
    private final CRC32C crc = new CRC32C();
    private final byte[] buffer;
    private int at;
    private int counted; // end of the bytes in the buffer that the checksum already includes
    private int end;

    public ImageInput(InputStream source) {
        this.source = source;
        this.buffer = new byte[BUFFER_BYTES];
    }

    public ImageInput(byte[] bytes) {
        this.source = InputStream.nullInputStream();
        this.buffer = bytes;
        this.end = bytes.length;
    }

    /** Reads the next bytes into the buffer. Returns false at the end of the stream. */
    private boolean fill() throws IOException {
        crc.update(buffer, counted, at - counted);
        at = 0;
        counted = 0;
        end = Math.max(0, source.read(buffer));
        return end > 0;
    }

    public int u8() throws IOException {
        if (at == end && !fill()) {
            throw new EOFException();
        }
        return Byte.toUnsignedInt(buffer[at++]);
    }

    int u16() throws IOException {
        return u8() << 8 | u8();
    }

    public int i32() throws IOException {
        return u16() << 16 | u16();
    }

    public long i64() throws IOException {
        return (long) i32() << 32 | Integer.toUnsignedLong(i32());
    }

    public long varint() throws IOException, MalformedException {
        long value = 0;
        for (int shift = 0; shift < Long.SIZE; shift += 7) {
            int group = u8();
            value |= (long) (group & 0x7F) << shift;
            if (group < 0x80) {
                return value;
            }
        }
        throw new MalformedException("image: a number has more than 64 bits");
    }

    /** Reads a text, which is preceded by its length as a u16. */
    public byte[] text() throws IOException {
        return array(u16());
    }

    public byte[] array(int length) throws IOException {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++) {
            bytes[i] = (byte) u8();
        }
        return bytes;
    }

    /** Returns the checksum of everything read so far. */
    public int checksum() {
        crc.update(buffer, counted, at - counted);
        counted = at;
        return (int) crc.getValue();
    }

    /** Reads the rest of the stream. Returns whether its last four bytes are the checksum of everything before them. */
    public boolean endsWithChecksum() throws IOException {
        int _ = checksum();
        int last = 0; // the last four bytes, which are not in the checksum yet
        long bytes = 0;
        while (!atEnd()) {
            int next = u8();
            counted = at;
            if (bytes++ >= Integer.BYTES) {
                crc.update(last >>> 24);
            }
            last = last << 8 | next;
        }
        return bytes >= Integer.BYTES && (int) crc.getValue() == last;
    }

    public boolean atEnd() throws IOException {
        return at == end && !fill();
    }
}
