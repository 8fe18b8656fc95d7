package io.walnut.node.raft.entry;

import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Steps through the fields of a serialized Protobuf message without copying them. Throws {@link IllegalArgumentException} if the bytes
 * are not a valid message.
 */
public final class ProtoFieldScanner {
    private static final int WIRE_VARINT = 0;
    private static final int WIRE_64_BIT = 1;
    private static final int WIRE_BYTES = 2;
    private static final int WIRE_32_BIT = 5;

    private final ByteBuffer message;
    private int key;
    private int start;
    private int contentStart;
    private long value;

    public ProtoFieldScanner(ByteBuffer message) {
        this.message = message.slice();
    }

    /** Returns the content of the first field with this number that holds bytes or a message. */
    public static Optional<ByteBuffer> find(ByteBuffer message, int number) {
        for (ProtoFieldScanner field = new ProtoFieldScanner(message); field.next(); ) {
            if (field.holdsBytes() && field.number() == number) {
                return Optional.of(field.content());
            }
        }
        return Optional.empty();
    }

    /** Moves to the next field. Returns false at the end of the message. */
    public boolean next() {
        if (!message.hasRemaining()) {
            return false;
        }
        start = message.position();
        key = (int) varint();
        value = 0;
        long length = switch (key & 7) {
            case WIRE_VARINT -> {
                value = varint();
                yield 0;
            }
            case WIRE_BYTES -> varint();
            case WIRE_64_BIT -> Long.BYTES;
            case WIRE_32_BIT -> Integer.BYTES;
            default -> throw new IllegalArgumentException("field " + number() + " has wire type " + (key & 7));
        };
        if (length < 0 || length > message.remaining()) {
            throw new IllegalArgumentException("field " + number() + " is longer than its message");
        }
        contentStart = message.position();
        message.position(contentStart + (int) length);
        return true;
    }

    public int number() {
        return key >>> 3;
    }

    /** Whether the field holds bytes, a string or a message. */
    public boolean holdsBytes() {
        return (key & 7) == WIRE_BYTES;
    }

    /** Returns the value of a varint, or 0 for other fields. */
    public long value() {
        return value;
    }

    /** Returns a view of the field without its key and length. */
    public ByteBuffer content() {
        return message.slice(contentStart, message.position() - contentStart);
    }

    /** Returns a view of the field with its key and length. */
    public ByteBuffer whole() {
        return message.slice(start, message.position() - start);
    }

    private long varint() {
        long result = 0;
        for (int shift = 0; shift < Long.SIZE && message.hasRemaining(); shift += 7) {
            byte next = message.get();
            result |= (next & 0x7fL) << shift;
            if (next >= 0) {
                return result;
            }
        }
        throw new IllegalArgumentException("a varint has no end");
    }
}
