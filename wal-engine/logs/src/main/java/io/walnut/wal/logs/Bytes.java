package io.walnut.wal.logs;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Reads the little-endian fields of commands and results. Checks every length before it allocates memory for it. */
public final class Bytes {
    private static final int MAX_TEXT_BYTES = 0xFFFF;

    private final ByteBuffer source;

    Bytes(ByteBuffer source) {
        this.source = source.slice().order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Decodes a value from its fields. */
    public interface Decoder<T> {
        T decode(Bytes bytes) throws MalformedException;
    }

    /** Decodes all of {@code source}. Missing or extra bytes make it malformed. */
    public static <T> T decode(String what, ByteBuffer source, Decoder<T> decoder) throws MalformedException {
        Bytes bytes = new Bytes(source);
        T value;
        try {
            value = decoder.decode(bytes);
        } catch (BufferUnderflowException e) {
            throw new MalformedException(what + ": truncated at byte " + bytes.source.position());
        }
        if (bytes.source.hasRemaining()) {
            throw new MalformedException(what + ": " + bytes.source.remaining() + " extra bytes at the end");
        }
        return value;
    }

    public int u8() {
        return Byte.toUnsignedInt(source.get());
    }

    public int i32() {
        return source.getInt();
    }

    public long i64() {
        return source.getLong();
    }

    public byte[] array(int length) {
        byte[] bytes = new byte[length];
        source.get(bytes);
        return bytes;
    }

    public String string() throws MalformedException {
        int length = Short.toUnsignedInt(source.getShort());
        if (length > source.remaining()) {
            throw new MalformedException("text of " + length + " bytes, " + source.remaining() + " left");
        }
        byte[] text = new byte[length];
        source.get(text);
        return new String(text, StandardCharsets.UTF_8);
    }

    /** Returns a view of the next bytes, which are preceded by their length. */
    public ByteBuffer view() throws MalformedException {
        int length = source.getInt();
        if (length < 0 || length > source.remaining()) {
            throw new MalformedException("bytes: length " + length + ", " + source.remaining() + " left");
        }
        ByteBuffer view = source.slice(source.position(), length).asReadOnlyBuffer();
        source.position(source.position() + length);
        return view;
    }

    public int remaining() {
        return source.remaining();
    }

    /** Encodes a text whose length must fit into the u16 in front of it. */
    public static byte[] text(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        if (bytes.length > MAX_TEXT_BYTES) {
            throw new IllegalArgumentException(
                    "text of " + bytes.length + " bytes; it may have at most " + MAX_TEXT_BYTES);
        }
        return bytes;
    }

    public static void putString(ByteBuffer target, byte[] text) {
        target.putShort((short) text.length).put(text);
    }
}
