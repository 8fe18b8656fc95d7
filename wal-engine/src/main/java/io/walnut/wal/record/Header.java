package io.walnut.wal.record;

import java.nio.charset.StandardCharsets;

/**
 * A header of a record: a name and a value. The name is encoded only once, so use the same object for many records. The value
 * is not copied.
 */
public final class Header {
    final byte[] nameBytes;
    final byte[] value;
    final boolean nullValue;
    private final String name;

    public Header(String name, byte[] value) {
        this(name, value, false);
    }

    /** Returns a header whose value is null for Kafka's clients, and empty for all other readers. */
    public static Header withNullValue(String name) {
        return new Header(name, new byte[0], true);
    }

    private Header(String name, byte[] value, boolean nullValue) {
        this.nullValue = nullValue;
        this.name = name;
        this.nameBytes = name.getBytes(StandardCharsets.UTF_8);
        this.value = value;
    }

    public String name() {
        return name;
    }

    public byte[] value() {
        return value;
    }
}
