package io.walnut.wal.logs;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Says that a group has begun to read from an offset, because it was moved back. A creation, an undelete or a restore counts as a move to 0. It may since
 * have processed the record of any earlier dead letter from that offset on.
 *
 * @param timeMs the stored time of the logs when that happened
 * @param assumed true if no move is known, but none can be ruled out either, as after the switch to a version with rereads
 */
public record Reread(long offset, long timeMs, boolean assumed) {
    private static final int MAX_KEPT = 8;

    public Reread(long offset, long timeMs) {
        this(offset, timeMs, false);
    }

    /** Returns this one with the time that readers see. */
    public Reread visible(Rewinds rewinds) {
        return new Reread(offset, rewinds.visible(timeMs), assumed);
    }

    /**
     * Returns this one with those earlier ones that it does not cover, the assumed ones first. It covers only those of its own kind. If they
     * are too many, the nearest two become one that covers both.
     */
    public List<Reread> after(List<Reread> earlier) {
        var byKind = earlier.stream().collect(Collectors.partitioningBy(each -> each.assumed == assumed));
        List<Reread> all = new ArrayList<>(byKind.getOrDefault(true, List.of()));
        all.removeIf(each -> each.offset >= offset);
        all.add(this);
        if (all.size() > MAX_KEPT) {
            int lower = IntStream.range(0, MAX_KEPT)
                    .boxed()
                    .min(Comparator.comparingLong(i -> all.get(i + 1).offset - all.get(i).offset))
                    .orElseThrow();
            all.set(lower, new Reread(all.get(lower).offset, all.remove(lower + 1).timeMs, assumed));
        }
        all.addAll(assumed ? all.size() : 0, byKind.getOrDefault(false, List.of()));
        return List.copyOf(all);
    }
}
