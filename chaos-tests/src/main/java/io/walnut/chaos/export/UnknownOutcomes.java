package io.walnut.chaos.export;

import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Outcome;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Resolves appends with an unknown outcome by what becomes known later. A checker that searches for an order tries each of them
 * at every place, and does not finish if there are more than a few. But most of them can be resolved: a read that returns a
 * record proves that its append took effect, at which offset, and not later than the read; and an append that is missing from the
 * whole log at the end never took effect.
 */
final class UnknownOutcomes {
    /** An append that took effect after all. */
    record Seen(Append append, long offset) {}

    private final Map<String, TreeMap<Long, Append>> unseen = new HashMap<>();
    private final WholeReads reads = new WholeReads();
    private final Set<String> readCompletely = new HashSet<>();

    void invoked(Operation operation) {
        if (operation instanceof Append append && append.call().outcome() == Outcome.INFO) {
            unseen.computeIfAbsent(append.call().log(), _ -> new TreeMap<>()).put(append.firstId(), append);
        } else if (operation instanceof Read read) {
            reads.begins(read);
        }
    }

    /** Returns the appends whose records this read is the first to return. */
    List<Seen> returned(Read read) {
        List<Seen> seen = new ArrayList<>();
        TreeMap<Long, Append> appends = unseen.getOrDefault(read.call().log(), new TreeMap<>());
        for (Run run : read.records()) {
            if (run.firstId() == Ids.ALTERED) {
                continue;
            }
            // A read can begin or end within a batch.
            Map.Entry<Long, Append> last = appends.floorEntry(run.firstId() + run.count() - 1);
            while (last != null && last.getKey() + last.getValue().count() > run.firstId()) {
                appends.remove(last.getKey());
                seen.add(new Seen(last.getValue(), run.offset() + last.getKey() - run.firstId()));
                last = appends.lowerEntry(last.getKey());
            }
        }
        if (reads.ended(read) != null && read.mode() == Operation.Mode.FINAL) {
            readCompletely.add(read.call().log());
        }
        return seen;
    }

    /** Returns whether it is already certain that an append whose records nobody has seen never took effect. */
    boolean isAbsent(Append append) {
        return readCompletely.contains(append.call().log());
    }
}
