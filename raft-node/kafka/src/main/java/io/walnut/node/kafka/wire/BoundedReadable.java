package io.walnut.node.kafka.wire;

import java.nio.ByteBuffer;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.protocol.ByteBufferAccessor;

/**
 * The bytes of a request, with a limit on the number of fields. Kafka's parser checks each length against the remaining bytes, but it
 * can still make a hundred bytes of objects from every two bytes.
 */
final class BoundedReadable extends ByteBufferAccessor {
    /** Enough for a Fetch of 100,000 partitions. */
    private static final int MAX_FIELDS = 600_000;

    private static final int HEAP_BYTES_PER_FIELD = 24;

    private int fields;

    BoundedReadable(ByteBuffer bytes) {
        super(bytes);
    }

    /** Estimates the size of the objects that were parsed. */
    int parsedBytes() {
        return fields * HEAP_BYTES_PER_FIELD;
    }

    @Override
    public short readShort() {
        count();
        return super.readShort();
    }

    @Override
    public int readInt() {
        count();
        return super.readInt();
    }

    @Override
    public int readUnsignedVarint() {
        count();
        return super.readUnsignedVarint();
    }

    private void count() {
        if (++fields > MAX_FIELDS) {
            throw new InvalidRequestException(
                    "it has more than " + MAX_FIELDS + " fields; name fewer partitions at once");
        }
    }
}
