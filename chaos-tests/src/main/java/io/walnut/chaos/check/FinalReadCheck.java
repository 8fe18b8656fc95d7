package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.HOLE;
import static io.walnut.chaos.check.Anomaly.REPLICAS_DIFFER;

import io.walnut.chaos.history.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Joins the final reads of one log, which come in pieces and in any order, to the whole log of each node, and compares the nodes.
 * A node that was not read to its end, or of which a piece failed or is missing, counts as not read.
 */
final class FinalReadCheck {
    private record Piece(long from, long to, long returned) {}

    private static final class Pieces {
        private final List<Piece> pieces = new ArrayList<>();
        private boolean failed;
        private long end = Operation.UNKNOWN;

        /** Returns null if the node was not read completely. */
        private @Nullable Extent joined() {
            pieces.sort(Comparator.comparingLong(Piece::from));
            if (failed || pieces.isEmpty() || end == Operation.UNKNOWN) {
                return null;
            }
            Piece first = pieces.getFirst();
            long to = first.from;
            for (Piece piece : pieces) {
                if (piece.from > to) {
                    return null;
                }
                to = Math.max(to, piece.to);
            }
            return to < end ? null : new Extent(first.from, to, end, first.returned);
        }
    }

    /**
     * The extent of a node's log.
     *
     * @param to offset after the last record that was read
     * @param end end of the log according to the node
     * @param known when the log was known to begin at its start
     */
    private record Extent(long start, long to, long end, long known) {}

    private final ViolationCollector findings;
    private final Map<String, Pieces> read = new TreeMap<>();
    private final Map<String, Extent> whole = new TreeMap<>();

    FinalReadCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    void add(Operation.Read piece) {
        Pieces pieces = read.computeIfAbsent(piece.node(), node -> new Pieces());
        if (piece.call().ok()) {
            pieces.pieces.add(new Piece(piece.from(), piece.to(), piece.call().returned()));
            pieces.end = Math.max(pieces.end, piece.end());
        } else {
            pieces.failed = true;
        }
    }

    /** Joins the pieces. Must be called after the last {@link #add} and before all other methods. */
    void join(StartTimes starts) {
        read.forEach((node, pieces) -> {
            Extent extent = pieces.joined();
            if (extent != null) {
                whole.put(node, extent);
                starts.reached(extent.start, extent.known);
            }
        });
    }

    /** Returns whether at least one node was read completely. */
    boolean complete() {
        return !whole.isEmpty();
    }

    /** Returns whether all of these nodes, and all others that were read at all, were read completely. */
    boolean complete(Set<String> nodes) {
        return complete() && whole.keySet().containsAll(nodes) && whole.keySet().containsAll(read.keySet());
    }

    /** Returns the first offset that all nodes still have. */
    long start() {
        return whole.values().stream().mapToLong(Extent::start).max().orElse(0);
    }

    /** Returns the highest end of all nodes. */
    long end() {
        return whole.values().stream().mapToLong(Extent::to).max().orElse(0);
    }

    /** Matches the final read that reached {@link #end()}. */
    WitnessMatcher longest() {
        long end = end();
        return whole.entrySet().stream()
                .filter(node -> node.getValue().to == end)
                .findFirst()
                .map(node -> WitnessMatcher.lastRead(node.getKey(), end))
                .orElse(operation -> false);
    }

    void check() {
        long start = start();
        long end = end();
        WitnessMatcher longest = longest();
        whole.forEach((node, extent) -> {
            if (extent.to != end) {
                findings.add(
                        REPLICAS_DIFFER,
                        extent.to,
                        "after all faults were healed, the log of node " + node
                                + " ends here, and that of another node at " + end,
                        WitnessMatcher.lastRead(node, extent.to),
                        longest);
            } else if (extent.end != extent.to) {
                findings.add(
                        HOLE,
                        extent.to,
                        "node " + node + " has no more records, but reports that its log ends at " + extent.end,
                        WitnessMatcher.lastRead(node, extent.to));
            }
            if (extent.start != start) {
                findings.add(
                        REPLICAS_DIFFER,
                        extent.start,
                        "after all faults were healed, the log of node " + node
                                + " begins here, and that of another node at " + start,
                        WitnessMatcher.firstRead(node, extent.start),
                        WitnessMatcher.firstRead(start));
            }
        });
    }
}
