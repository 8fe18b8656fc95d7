package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.TWO_LEADERS;
import static io.walnut.chaos.check.Anomaly.WENT_BACK;

import io.walnut.chaos.history.Operation.Status;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToLongFunction;

/**
 * Checks what nodes report about themselves: a term has at most one leader, and the term and the commit index of a running node
 * never decrease. The commit index may be lower after a restart, because a node learns it anew. Not thread-safe.
 */
final class StatusChecker {
    private record Life(String node, long started) {}

    private final ViolationCollector findings = new ViolationCollector();
    private final Map<Long, Status> leaders = new HashMap<>(); // by term
    private final Map<Life, List<Status>> lives = new HashMap<>();

    /** Adds a status. The order does not matter. */
    void add(Status status) {
        if (!status.call().ok()) {
            return;
        }
        lives.computeIfAbsent(new Life(status.node(), status.started()), life -> new ArrayList<>())
                .add(status);
        if (status.leads()) {
            Status other = Objects.requireNonNullElse(leaders.putIfAbsent(status.term(), status), status);
            if (!other.node().equals(status.node())) {
                findings.add(
                        TWO_LEADERS,
                        status.term(),
                        "node " + other.node() + " and node " + status.node() + " both led in term " + status.term(),
                        WitnessMatcher.itself(other),
                        WitnessMatcher.itself(status));
            }
        }
    }

    /** Checks everything. Must be called once, after the last status. */
    ViolationCollector judge() {
        lives.values().forEach(this::judge);
        return findings;
    }

    private void judge(List<Status> life) {
        neverDecreases("the term", life, Status::term);
        neverDecreases("the commit index", life, Status::commitIndex);
    }

    private void neverDecreases(String what, List<Status> life, ToLongFunction<Status> number) {
        MonotonicCheck timeline = new MonotonicCheck();
        life.forEach(status -> timeline.saw(status, number.applyAsLong(status)));
        timeline.check((before, after) -> {
            long to = number.applyAsLong((Status) after);
            findings.add(
                    WENT_BACK,
                    to,
                    what + " of node " + life.getFirst().node() + " went back from "
                            + number.applyAsLong((Status) before) + " to " + to + " without a restart",
                    WitnessMatcher.itself(before),
                    WitnessMatcher.itself(after));
        });
    }
}
