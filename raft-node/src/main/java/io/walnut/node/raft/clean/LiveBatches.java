package io.walnut.node.raft.clean;

import io.walnut.node.batch.SparseBatch;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.ReducedEntry;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The live records of some entries at one moment, from which it makes {@link ReducedEntry reduced entries}. Unlike {@link LiveEntries}, it
 * does not follow later commands. It takes a few bytes for each batch. For one thread.
 */
public final class LiveBatches {
    private static final Logger LOG = LoggerFactory.getLogger(LiveBatches.class);

    /** About this many batches are sorted at a time. */
    static final int WINDOW = 500_000;

    private final long baseLsn;
    private final List<LiveCount> counts = new ArrayList<>();
    private final Map<Long, PartlyLive> partlyLive = new HashMap<>();

    /** The {@link #place} of each batch. */
    private final OffsetRanges places;

    private long undecodable;

    /** The batches of one log that also have dead records, in order. */
    private static final class PartlyLive {
        /** The log's live offsets as last seen. If they have changed, a count may be too high, which only causes another rewrite. */
        LiveOffsets offsets;

        long[] places = new long[1];
        long[] baseOffsets = new long[1];
        int size;

        PartlyLive(LiveOffsets offsets) {
            this.offsets = offsets;
        }

        void add(long place, long baseOffset) {
            if (size == places.length) {
                places = Arrays.copyOf(places, 2 * size);
                baseOffsets = Arrays.copyOf(baseOffsets, 2 * size);
            }
            places[size] = place;
            baseOffsets[size++] = baseOffset;
        }
    }

    /**
     * Collects the live batches from the index.
     *
     * @param ranges ranges of applied entries, in order
     * @param batches the approximate number of batches in these ranges
     */
    public LiveBatches(LogStateMachine state, List<LsnRange> ranges, long batches) {
        this.baseLsn = ranges.getFirst().from();
        var found = new OffsetRanges.Builder();
        if (batches <= WINDOW) {
            counts.addAll(read(state, ranges, found));
        } else {
            for (LsnRange range : ranges) {
                counts.add(new LiveCount());
                long step = Math.max(1, (range.to() - range.from()) / Math.ceilDiv(batches, WINDOW));
                for (long from = range.from(); from < range.to(); from += step) {
                    read(state, List.of(new LsnRange(from, Math.min(from + step, range.to()))), found)
                            .forEach(counts.getLast()::add);
                }
            }
        }
        this.places = found.build();
    }

    private List<LiveCount> read(LogStateMachine state, List<LsnRange> window, OffsetRanges.Builder found) {
        LongStream.Builder unsorted = LongStream.builder();

        List<LiveCount> counted = LiveCount.of(state, window, (log, live, batch) -> {
            long place = place(batch.lsn(), batch.slot());
            unsorted.add(place);
            if (live.count(batch) < batch.count()) {
                PartlyLive known = partlyLive.computeIfAbsent(log.id(), _ -> new PartlyLive(live));
                known.offsets = live;
                known.add(place, batch.baseOffset());
            }
        });
        unsorted.build().sorted().forEach(place -> found.add(place, place + 1));
        return counted;
    }

    private long place(long lsn, int slot) {
        return Math.multiplyExact(lsn - baseLsn, 1L << ReducedEntry.SLOT_BITS) + slot;
    }

    /** Returns how many batches have kept their dead records so far, as when this node lacks their codec. */
    long undecodable() {
        return undecodable;
    }

    /** Returns a count for each of the ranges. */
    List<LiveCount> counts() {
        return counts;
    }

    /** Returns the first entry with a live batch from {@code lsn} on, or a value beyond all ranges. */
    public long nextEntry(long lsn) {
        return baseLsn + (places.next(place(lsn, 0)) >> ReducedEntry.SLOT_BITS);
    }

    /**
     * Reduces an entry to its live records. Returns the entry itself if it has nothing else or is one of Raft's own entries, and null if it
     * has no live records.
     *
     * @param snapshot the index of a snapshot that was taken after this object was created
     */
    @Nullable
    WalRecord reduce(WalRecord entry, long snapshot) throws IOException {
        ByteBuffer command = EntryBytes.command(entry.payload()).orElse(null);
        if (command == null) {
            return entry;
        }
        if (nextEntry(entry.lsn()) != entry.lsn()) {
            return null;
        }
        return reduce(entry.lsn(), command, snapshot)
                .map(bytes -> new WalRecord(entry.lsn(), EntryTag.reduced(entry.tag()), bytes))
                .orElse(entry);
    }

    /**
     * Reduces a command, or an already reduced entry, to its live records, of which it must have some. Empty if there is nothing to remove.
     */
    public Optional<ByteBuffer> reduce(long lsn, ByteBuffer command, long snapshot) throws IOException {
        List<AppendItem> items = new ArrayList<>(BatchReader.items(command, lsn));
        boolean changed = hasText(command);
        for (int slot = 0; slot < items.size(); slot++) {
            AppendItem smaller = reduce(items.get(slot), place(lsn, slot));
            if (smaller != null) {
                items.set(slot, smaller);
                changed = true;
            }
        }
        // A snapshot may have been installed meanwhile, whose entries a later state has reduced.
        long earlier = ReducedEntry.isIn(command) ? ReducedEntry.decode(command).snapshotLsn() : 0;
        return changed
                ? Optional.of(new ReducedEntry(lsn, Math.max(earlier, snapshot), items).encode())
                : Optional.empty();
    }

    /** The errors of jobs and the names of cursors can share an entry with live records. */
    private static boolean hasText(ByteBuffer command) {
        try {
            return !ReducedEntry.isIn(command)
                    && Command.decode(command.duplicate()) instanceof Command.AtomicAppend atomic
                    && !(atomic.moves().isEmpty() && atomic.settlements().isEmpty());
        } catch (MalformedException e) {
            return false; // not expected: the command's batches have just been decoded
        }
    }

    /** Returns null if the slot stays as it is. */
    private @Nullable AppendItem reduce(AppendItem item, long place) {
        if (places.next(place) != place) {
            return item.logId() == ReducedEntry.REMOVED.logId() ? null : ReducedEntry.REMOVED;
        }
        PartlyLive log = partlyLive.get(item.logId());
        int at = log == null ? -1 : Arrays.binarySearch(log.places, 0, log.size, place);
        if (log == null || at < 0) {
            return null;
        }
        try {
            SparseBatch sparse = SparseBatch.of(item.bytes(), item.crc32c(), log.baseOffsets[at], log.offsets);
            return ReducedEntry.batch(item.logId(), item.count(), sparse.crc32c(), sparse.stored());
        } catch (IOException e) {
            if (undecodable++ == 0) {
                LOG.warn(
                        "log-id={} offset={}: keeping the removed records of a batch that cannot be decoded: {}",
                        item.logId(),
                        log.baseOffsets[at],
                        e.getMessage());
            }
            return null;
        }
    }
}
