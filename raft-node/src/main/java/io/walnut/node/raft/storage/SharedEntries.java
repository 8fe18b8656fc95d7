package io.walnut.node.raft.storage;

import io.walnut.wal.Wal;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Remembers where the batches lie in large entries that many logs share. Otherwise the readers of a thousand logs would each read and
 * verify every entry in full. A batch is verified with a checksum that was computed from the verified entry. Thread-safe.
 */
public final class SharedEntries {
    private static final int MIN_ENTRY_BYTES = 16 << 10;
    private static final int MIN_LOGS = 4;
    private static final int LAYOUT_OVERHEAD_BYTES = 160;

    /** Reads a part of an entry, like {@link Wal#readUnverified}. */
    public interface Parts {
        Optional<ByteBuffer> readUnverified(long lsn, int position, int length) throws IOException;
    }

    /** Each array has one element per batch. */
    @SuppressWarnings("ArrayRecordComponent")
    private record Layout(int entryBytes, int[] positions, int[] lengths, int[] writerChecksums, int[] checksums) {
        static Layout notShared(int entryBytes) {
            int[] none = {};
            return new Layout(entryBytes, none, none, none, none);
        }

        long heapBytes() {
            return LAYOUT_OVERHEAD_BYTES + 4L * Integer.BYTES * positions.length;
        }
    }

    private final long maxBytes;

    // Guarded by this.
    private final SequencedMap<Long, Layout> layouts = new LinkedHashMap<>(16, 0.75f, true);
    private long bytes;

    /** @param maxBytes the limit for the heap */
    public SharedEntries(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** Takes note of a committed and verified entry, of which {@code command} is a slice. */
    public void learn(long lsn, ByteBuffer entry, ByteBuffer command) {
        if (entry.remaining() < MIN_ENTRY_BYTES) {
            return;
        }
        Layout known = get(lsn);
        if (known != null && known.entryBytes == entry.remaining()) { // otherwise the cleaner has reduced it
            return;
        }
        List<AppendItem> items = BatchReader.itemsIfAny(command);
        if (items.size() < MIN_LOGS
                || items.stream()
                                .map(AppendItem::logId)
                                .distinct()
                                .limit(MIN_LOGS)
                                .count()
                        < MIN_LOGS) {
            put(lsn, Layout.notShared(entry.remaining()));
            return;
        }
        long start = MemorySegment.ofBuffer(entry).address();
        put(
                lsn,
                new Layout(
                        entry.remaining(),
                        items.stream()
                                .mapToInt(item -> (int)
                                        (MemorySegment.ofBuffer(item.bytes()).address() - start))
                                .toArray(),
                        items.stream()
                                .mapToInt(item -> item.bytes().remaining())
                                .toArray(),
                        items.stream().mapToInt(AppendItem::crc32c).toArray(),
                        items.stream()
                                .mapToInt(item -> checksum(item.logId(), item.count(), item.bytes()))
                                .toArray()));
    }

    /** Returns a batch without its producer and conditions, or null if its entry is unknown or its bytes are wrong. */
    public @Nullable AppendItem read(Parts parts, long logId, BatchLocation batch) throws IOException {
        Layout layout = get(batch.lsn());
        int slot = batch.slot();
        if (layout == null || slot >= layout.positions.length || layout.lengths[slot] == 0) {
            return null;
        }
        return parts.readUnverified(batch.lsn(), layout.positions[slot], layout.lengths[slot])
                .filter(found -> checksum(logId, batch.count(), found) == layout.checksums[slot])
                .map(found -> new AppendItem(logId, 0, 0, 0, batch.count(), layout.writerChecksums[slot], found))
                .orElse(null);
    }

    private static int checksum(long logId, int count, ByteBuffer batch) {
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(Long.BYTES + Integer.BYTES)
                .putLong(logId)
                .putInt(count)
                .flip());
        crc.update(batch.duplicate());
        return (int) crc.getValue();
    }

    private synchronized @Nullable Layout get(long lsn) {
        return layouts.get(lsn);
    }

    private synchronized void put(long lsn, Layout layout) {
        Layout old = layouts.put(lsn, layout);
        bytes += layout.heapBytes() - (old == null ? 0 : old.heapBytes());
        while (bytes > maxBytes) {
            bytes -= layouts.pollFirstEntry().getValue().heapBytes();
        }
    }
}
