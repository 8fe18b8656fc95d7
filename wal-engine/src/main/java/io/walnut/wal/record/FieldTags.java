package io.walnut.wal.record;

/**
 * The tags of the fields: {@code number << 3 | wire type}. Wire type 0 is an integer, and 2 is bytes preceded by their
 * length.
 */
final class FieldTags {
    static final byte RECORD = 0x0A;
    static final byte KEY = 0x0A;
    static final byte NAME = 0x0A;
    static final byte VALUE = 0x12;
    static final byte HEADER = 0x1A;
    static final byte TIME = 0x20;
    static final byte DELETES = 0x28;
    static final byte TIME_TO_LIVE = 0x30;
    static final byte NULL_VALUE = 0x38;
    static final byte REDUNDANT = 0x40;
    static final byte NULL_HEADER_VALUE = 0x18;

    private FieldTags() {}
}
