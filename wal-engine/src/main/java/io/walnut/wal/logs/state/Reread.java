package io.walnut.wal.logs.state;

import java.util.ArrayList;
import java.util.List;

/**
 * Says that a group has begun to read from an offset, because it was created there or moved back. It may since have processed the record
 * of any earlier dead letter from that offset on.
 *
 * @param timeMs the time of the logs when that happened
 */
public record Reread(long offset, long timeMs) {
    private static final int MAX_KEPT = 8;

    /** Returns this one behind those earlier ones that it does not cover. If they are too many, the oldest two become one that covers both. */
    List<Reread> after(List<Reread> earlier) {
        List<Reread> all = new ArrayList<>(earlier);
        all.removeIf(each -> each.offset >= offset);
        all.add(this);
        if (all.size() > MAX_KEPT) {
            Reread oldest = all.removeFirst();
            all.set(0, new Reread(oldest.offset, all.getFirst().timeMs));
        }
        return List.copyOf(all);
    }
}
