package io.walnut.wal.logs.state;

import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The logs sorted by the bytes of their names. They are stored in sorted blocks of up to 128 logs, which are replaced and
 * never changed. One thread makes changes, while any thread can read without a lock. Takes about six bytes per log.
 *
 * <pre>
 *  lowest name (bound) --&gt; block     a log is in the block with the highest bound that is not above its name
 * </pre>
 */
public final class LogsByName {
    private static final int MAX_BLOCK = 128;
    private static final byte[] LOWEST = {};

    /** Invariant: there always is a block with the bound {@link #LOWEST}. */
    private final ConcurrentSkipListMap<byte[], LogState[]> blocks =
            new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

    /** The maximum number of logs in a block. A block that shrinks to a quarter of this is merged with its neighbour if both are small. */
    private final int maxBlock = Threshold.NAME_BLOCK_LOGS.or(MAX_BLOCK);

    private final AtomicInteger renames = new AtomicInteger();

    public LogsByName() {
        blocks.put(LOWEST, new LogState[0]);
    }

    public static byte[] bytes(String name) {
        return name.getBytes(StandardCharsets.UTF_8);
    }

    public @Nullable LogState get(String name) {
        while (true) {
            int before = renames.get();
            LogState found = search(name);
            if (before == renames.get()) {
                return found;
            }
        }
    }

    /** Renames a log that has been removed. A reader may still be searching a block that has it, and then begins again. */
    public void rename(LogState log, String name) {
        renames.incrementAndGet();
        log.rename(name);
    }

    private @Nullable LogState search(String name) {
        byte[] bytes = bytes(name);
        LogState[] block = Objects.requireNonNull(blocks.floorEntry(bytes)).getValue();
        int at = find(block, bytes);
        return at < 0 ? null : block[at];
    }

    /** Adds a log. Its name must not exist yet. */
    public void put(LogState log) {
        Map.Entry<byte[], LogState[]> place = Objects.requireNonNull(blocks.floorEntry(log.nameBytes));
        LogState[] old = place.getValue();
        int at = -find(old, log.nameBytes) - 1;
        LogState[] grown = new LogState[old.length + 1];
        System.arraycopy(old, 0, grown, 0, at);
        grown[at] = log;
        System.arraycopy(old, at, grown, at + 1, old.length - at);
        if (grown.length <= maxBlock) {
            blocks.put(place.getKey(), grown);
            return;
        }
        // If the new name is the highest one, it starts a new block, so that names added in order fill their blocks.
        // The upper block is added before the lower one shrinks, so that readers always find every log.
        int middle = at == old.length ? old.length : grown.length / 2;
        blocks.put(grown[middle].nameBytes, Arrays.copyOfRange(grown, middle, grown.length));
        blocks.put(place.getKey(), Arrays.copyOf(grown, middle));
    }

    public void remove(LogState log) {
        Map.Entry<byte[], LogState[]> place = Objects.requireNonNull(blocks.floorEntry(log.nameBytes));
        LogState[] old = place.getValue();
        int at = find(old, log.nameBytes);
        LogState[] left = new LogState[old.length - 1];
        System.arraycopy(old, 0, left, 0, at);
        System.arraycopy(old, at + 1, left, at, left.length - at);
        Map.Entry<byte[], LogState[]> before = blocks.lowerEntry(place.getKey());
        if (before == null || left.length > maxBlock / 4 || before.getValue().length + left.length > maxBlock / 2) {
            blocks.put(place.getKey(), left);
            return;
        }
        LogState[] merged = Arrays.copyOf(before.getValue(), before.getValue().length + left.length);
        System.arraycopy(left, 0, merged, before.getValue().length, left.length);
        blocks.put(before.getKey(), merged);
        blocks.remove(place.getKey());
    }

    /**
     * Returns up to {@code limit} logs, in order, whose names start with {@code prefix} and sort strictly after
     * {@code after}.
     */
    public List<LogState> list(String prefix, String after, int limit) {
        while (true) {
            int before = renames.get();
            List<LogState> found = page(prefix, after, limit);
            if (before == renames.get()) {
                return found;
            }
        }
    }

    private List<LogState> page(String prefix, String after, int limit) {
        byte[] start = bytes(prefix);
        byte[] next = bytes(after);
        boolean inclusive = Arrays.compareUnsigned(start, next) > 0;
        if (inclusive) {
            next = start;
        }
        var found = new ArrayList<LogState>();
        while (true) {
            Map.Entry<byte[], LogState[]> place = Objects.requireNonNull(blocks.floorEntry(next));
            LogState[] block = place.getValue();
            int at = find(block, next);
            for (int i = at < 0 ? -at - 1 : inclusive ? at : at + 1; i < block.length; i++) {
                if (found.size() >= limit || !beginsWith(block[i].nameBytes, start)) {
                    return found;
                }
                found.add(block[i]);
                next = block[i].nameBytes;
                inclusive = false;
            }
            byte[] bound = blocks.higherKey(place.getKey());
            if (!Arrays.equals(blocks.get(place.getKey()), block)) {
                continue; // the block has changed, and may have been merged with the next one
            }
            if (bound == null) {
                return found;
            }
            next = bound;
            inclusive = true;
        }
    }

    /** Checks that the blocks are sorted, and hold this many existing logs. */
    public void checkInvariants(Violations violations, LogsById byId, int namedLogs) {
        byte[] last = LOWEST;
        long count = 0;
        for (Map.Entry<byte[], LogState[]> block : blocks.entrySet()) {
            byte[] bound = block.getKey();
            violations.check(count == 0 || Arrays.compareUnsigned(last, bound) < 0, "the names of logs are sorted");
            for (LogState log : block.getValue()) {
                violations.check(
                        Arrays.compareUnsigned(last, log.nameBytes) < 0
                                && Arrays.compareUnsigned(bound, log.nameBytes) <= 0,
                        "the names of logs are sorted");
                violations.check(log.equals(byId.get(log.id)), "the logs with a name are those that exist");
                last = log.nameBytes;
                count++;
            }
        }
        violations.checkEqual(count, namedLogs, "the logs with a name are those that exist");
    }

    private static boolean beginsWith(byte[] name, byte[] prefix) {
        return name.length >= prefix.length && Arrays.equals(name, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** Returns the position of a name in a block, or {@code -(insertion point) - 1} if it is not there. */
    private static int find(LogState[] block, byte[] name) {
        int low = 0;
        int high = block.length - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            int order = Arrays.compareUnsigned(block[middle].nameBytes, name);
            if (order == 0) {
                return middle;
            }
            if (order < 0) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return -low - 1;
    }
}
