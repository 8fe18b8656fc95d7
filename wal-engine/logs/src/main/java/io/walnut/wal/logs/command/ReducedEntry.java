package io.walnut.wal.logs.command;

import io.walnut.wal.logs.Varint;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;

/**
 * What a cleaner leaves of an applied entry in which only some records are live. It serves reads, and can never be applied again. Big
 * endian; {@code v} is a variable-length integer. See ADR 46.
 *
 * <pre>
 *  127 u8 | LSN v | snapshot - LSN v | (skipped slots v | log id v | count v | length v | crc32c u32 | batch bytes) ...
 * </pre>
 *
 * <p>No Protobuf message begins with the byte 127, and a state machine that reads it as the version of a command stops.
 *
 * @param snapshotLsn a state that has applied this LSN needs nothing that was left out. An earlier state may need it
 * @param items indexed by their slots in the original command, with {@link #REMOVED} for each item that was left out
 */
public record ReducedEntry(long lsn, long snapshotLsn, List<AppendItem> items) {
    /** The placeholder for an item that was left out. Its log id, 0, belongs to no log. */
    public static final AppendItem REMOVED = batch(0, 1, 0, ByteBuffer.allocate(0));

    /** The number of bits that is enough for the slot of any item in a command. */
    public static final int SLOT_BITS = 24;

    private static final byte MARK = 127;

    public ReducedEntry {
        items = List.copyOf(items);
    }

    /** Returns an item with only the fields that a reduced entry stores. */
    public static AppendItem batch(long logId, int count, int crc32c, ByteBuffer bytes) {
        return new AppendItem(logId, 0, 0, 0, count, crc32c, bytes);
    }

    /** Tells a reduced entry from a Raft entry or a command. */
    public static boolean isIn(ByteBuffer bytes) {
        return bytes.hasRemaining() && bytes.get(bytes.position()) == MARK;
    }

    public ByteBuffer encode() {
        int headerBytes = 32; // upper bound for the header of the entry, and for that of each batch
        ByteBuffer out = ByteBuffer.allocate(headerBytes
                + items.stream()
                        .mapToInt(item -> headerBytes + item.bytes().remaining())
                        .sum());
        Varint.put(out.put(MARK), lsn);
        Varint.put(out, snapshotLsn - lsn);
        int skipped = 0;
        for (AppendItem item : items) {
            if (item.logId() == REMOVED.logId()) {
                skipped++;
                continue;
            }
            Varint.put(out, skipped);
            Varint.put(out, item.logId());
            Varint.put(out, item.count());
            Varint.put(out, item.bytes().remaining());
            out.putInt(item.crc32c()).put(item.bytes().duplicate());
            skipped = 0;
        }
        return out.flip();
    }

    /** The batches of the result are views of {@code bytes}. */
    public static ReducedEntry decode(ByteBuffer bytes) throws IOException {
        if (!isIn(bytes)) {
            throw new IOException("a reduced entry does not begin with " + MARK);
        }
        try {
            ByteBuffer in = bytes.slice().position(1);
            long lsn = Varint.get(in);
            long snapshotLsn = lsn + Varint.get(in);
            List<AppendItem> items = new ArrayList<>();
            while (in.hasRemaining()) {
                int skipped = (int) Objects.checkIndex(Varint.get(in), (1L << SLOT_BITS) - items.size());
                long logId = Varint.get(in);
                int count = Math.toIntExact(Varint.get(in));
                int length = Math.toIntExact(Varint.get(in));
                AppendItem item = batch(logId, count, in.getInt(), in.slice(in.position(), length));
                in.position(in.position() + length);
                items.addAll(Collections.nCopies(skipped, REMOVED));
                items.add(item);
            }
            return new ReducedEntry(lsn, snapshotLsn, items);
        } catch (BufferUnderflowException
                | IndexOutOfBoundsException
                | IllegalArgumentException
                | ArithmeticException e) {
            throw new IOException("a reduced entry is malformed: " + e, e);
        }
    }
}
