package io.walnut.wal.logs.image;

import java.io.IOException;
import java.io.OutputStream;

/** Buffers an image, which is mostly written byte by byte. {@link java.io.BufferedOutputStream} would take a lock for each. */
final class UnsynchronizedBuffer extends OutputStream {
    private final OutputStream target;
    private final byte[] buffer;
    private int size;

    UnsynchronizedBuffer(OutputStream target, int bytes) {
        this.target = target;
        this.buffer = new byte[bytes];
    }

    @Override
    public void write(int value) throws IOException {
        if (size == buffer.length) {
            drain();
        }
        buffer[size++] = (byte) value;
    }

    @Override
    public void write(byte[] bytes, int from, int length) throws IOException {
        if (length > buffer.length - size) {
            drain();
            target.write(bytes, from, length);
        } else {
            System.arraycopy(bytes, from, buffer, size, length);
            size += length;
        }
    }

    @Override
    public void flush() throws IOException {
        drain();
        target.flush();
    }

    private void drain() throws IOException {
        target.write(buffer, 0, size);
        size = 0;
    }
}
