package io.walnut.node.raft.entry;

import java.nio.ByteBuffer;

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
    private int position;
    private int limit;
    private int key;
    private int start;
    private int contentStart;
    private long value;

    /** Leaves the position of the buffer as it is. */
    public ProtoFieldScanner(ByteBuffer message) {
        this.message = message;
        this.position = message.position();
        this.limit = message.limit();
    }

    /** Moves to the next field with this number that holds bytes or a message. Returns false if there is none. */
    public boolean find(int number) {
        while (next()) {
            if (holdsBytes() && number() == number) {
                return true;
            }
        }
        return false;
    }

    /** Like {@link #find}, and then continues with the fields of that message. */
    public boolean enter(int number) {
        boolean found = find(number);
        if (found) {
            limit = position;
            position = contentStart;
        }
        return found;
    }

    /** Moves to the next field. Returns false at the end of the message. */
    public boolean next() {
        if (position == limit) {
            return false;
        }
        start = position;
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
        if (length < 0 || length > limit - position) {
            throw new IllegalArgumentException("field " + number() + " is longer than its message");
        }
        contentStart = position;
        position += (int) length;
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
        return message.slice(contentStart, position - contentStart);
    }

    /** Returns the position of the field's key in the buffer. */
    public int start() {
        return start;
    }

    /** Returns the position after the field. */
    public int end() {
        return position;
    }

    private long varint() {
        long result = 0;
        for (int shift = 0; shift < Long.SIZE && position < limit; shift += 7) {
            byte next = message.get(position++);
            result |= (next & 0x7fL) << shift;
            if (next >= 0) {
                return result;
            }
        }
        throw new IllegalArgumentException("a varint has no end");
    }
}
