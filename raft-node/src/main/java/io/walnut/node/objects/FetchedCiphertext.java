package io.walnut.node.objects;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.SeekableByteChannel;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/** Presents the fetched parts of an encrypted stream to Tink, which reads only the header and the segments that it needs. */
final class FetchedCiphertext implements SeekableByteChannel {
    private final NavigableMap<Long, ByteBuffer> parts = new TreeMap<>();
    private final long size;
    private long position;

    FetchedCiphertext(long size, ByteBuffer header, long segmentsAt, ByteBuffer segments) {
        this.size = size;
        parts.put(0L, header.slice());
        parts.put(segmentsAt, segments.slice());
    }

    @Override
    public int read(ByteBuffer target) throws IOException {
        Map.Entry<Long, ByteBuffer> part = Objects.requireNonNull(parts.floorEntry(position));
        long at = position - part.getKey();
        if (at + target.remaining() > part.getValue().limit()) {
            throw new EOFException("the ciphertext ends early");
        }
        int length = target.remaining();
        target.put(part.getValue().slice((int) at, length));
        position += length;
        return length;
    }

    @Override
    public long position() {
        return position;
    }

    @Override
    public SeekableByteChannel position(long newPosition) {
        position = newPosition;
        return this;
    }

    @Override
    public long size() {
        return size;
    }

    @Override
    public int write(ByteBuffer source) {
        throw new NonWritableChannelException();
    }

    @Override
    public SeekableByteChannel truncate(long newSize) {
        throw new NonWritableChannelException();
    }

    @Override
    public boolean isOpen() {
        return true;
    }

    @Override
    public void close() {}
}
