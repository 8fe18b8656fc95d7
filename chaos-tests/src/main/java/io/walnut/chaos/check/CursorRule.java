package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.CURSOR_BROKEN;
import static io.walnut.chaos.check.Anomaly.LEASE_BROKEN;
import static io.walnut.chaos.history.Fact.CURRENT;
import static io.walnut.chaos.history.Fact.DURATION_MS;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.LEASE;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.TO;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Checks the cursor of a log and its leases. Moves must go forward, from a position that an answer has shown; the history then has
 * every position that the cursor has left. All leases must be taken for the same duration. A request for one has no stamp, so
 * any attempt of it may take effect at any later time: epochs that no answer shows are no violation.
 *
 * @param log operations in the order in which they began
 */
record CursorRule(Rules rules, List<Operation> log) {
    void check() {
        List<Operation> held = log.stream()
                .filter(call -> call.has(LEASE) && call.call().ok() && !call.is(Action.RELEASE))
                .sorted(Comparator.<Operation>comparingLong(call -> call.get(LEASE))
                        .thenComparingLong(CursorRule::place))
                .toList();
        NavigableMap<Long, Operation> releases = new TreeMap<>();
        Rules.where(log, call -> call.is(Action.RELEASE) && call.call().outcome() != Outcome.FAIL)
                .forEach(release -> releases.putIfAbsent(release.get(LEASE), release));
        checkPositions(held);
        checkEpochs(held, releases);
        checkOwners(held, releases);
    }

    /** Returns twice the position of the cursor, plus one while it moves from there. */
    private static long place(Operation call) {
        return call.is(Action.MOVE) ? 2 * call.get(FROM) + 1 : 2 * call.get(POSITION);
    }

    private void checkPositions(List<Operation> held) {
        MonotonicCheck timeline = new MonotonicCheck();
        NavigableMap<Long, Operation> shown = new TreeMap<>();
        Map<Long, List<Operation>> movesTo = new HashMap<>();
        for (Operation call : log) {
            if (call.has(POSITION)) {
                shown.putIfAbsent(call.get(POSITION), call);
                timeline.saw(call, 2 * call.get(POSITION));
            }
            if (Rules.refused(call, "CURSOR_MOVED") && call.has(FROM) && call.get(POSITION) == call.get(FROM)) {
                rules.report(
                        CURSOR_BROKEN,
                        call.get(FROM),
                        "a move was refused although the cursor was where it expected",
                        call);
            }
            if (call.is(Action.MOVE) && call.call().outcome() != Outcome.FAIL) {
                movesTo.computeIfAbsent(call.get(TO), _ -> new ArrayList<>()).add(call);
                if (call.call().ok()) {
                    shown.putIfAbsent(call.get(TO), call);
                }
            }
        }
        NavigableMap<Long, Long> latestLease = new TreeMap<>(Map.of(Long.MIN_VALUE, 0L)); // by place
        held.forEach(call -> latestLease.put(place(call), call.get(LEASE)));
        shown.tailMap(0L, false).forEach((to, answer) -> {
            long from = Objects.requireNonNullElse(shown.lowerKey(to), 0L);
            long lease = latestLease.floorEntry(2 * from).getValue();
            List<Operation> moves = movesTo.getOrDefault(to, List.of());
            List<Operation> acknowledged =
                    Rules.where(moves, move -> move.call().ok());
            List<Operation> causes = acknowledged.isEmpty()
                    ? Rules.where(
                            moves, move -> move.get(FROM) == from && (!move.has(LEASE) || move.get(LEASE) >= lease))
                    : acknowledged;
            if (causes.isEmpty()) {
                rules.report(CURSOR_BROKEN, to, "no valid move leads here from " + from, answer);
            } else if (acknowledged.size() > 1 || causes.getFirst().get(FROM) != from) {
                rules.report(
                        CURSOR_BROKEN,
                        to,
                        "a move was accepted although the cursor was not where it expected",
                        causes.getFirst(),
                        causes.getLast());
            } else {
                timeline.applied(causes.getFirst(), 2 * from + 1);
            }
        });
        rules.report(CURSOR_BROKEN, "the cursor", timeline);
    }

    /** A lease has three moments on the timeline: it is granted, held, and over. */
    private void checkEpochs(List<Operation> held, Map<Long, Operation> releases) {
        MonotonicCheck timeline = new MonotonicCheck();
        Map<Long, Operation> grants = new HashMap<>();
        Operation before = null;
        for (Operation call : held) {
            timeline.saw(call, 3 * call.get(LEASE) + (call.is(Action.LEASE) ? 0 : 1));
            Operation duplicate = call.is(Action.LEASE) ? grants.put(call.get(LEASE), call) : null;
            if (duplicate != null) {
                rules.report(LEASE_BROKEN, call.get(POSITION), "two leases have the same epoch", duplicate, call);
            }
            if (before != null && place(call) < place(before)) {
                rules.report(
                        LEASE_BROKEN,
                        place(call) / 2,
                        "the cursor went on from here under a lease that had been replaced",
                        call,
                        before);
            }
            before = call;
        }
        for (Operation call : Rules.where(log, each -> each.has(LEASE))) {
            long lease = call.get(LEASE);
            if (call.is(Action.RELEASE) && call.call().ok()) {
                timeline.reached(call, 3 * lease + 2);
            } else if (call.has(CURRENT)) {
                timeline.reached(call, Math.max(3 * lease + 2, 3 * call.get(CURRENT) + 1));
                Operation release = releases.get(lease);
                if (call.get(CURRENT) <= lease && (release == null || !Rules.mayPrecede(release, call))) {
                    rules.report(
                            LEASE_BROKEN,
                            call.get(FROM),
                            "a lease was refused that was neither replaced nor released",
                            call);
                }
            }
        }
        rules.report(LEASE_BROKEN, "the lease", timeline);
    }

    /** Checks that no owner got the cursor while the lease of another lasted, and that none was refused without a rival. */
    private void checkOwners(List<Operation> held, NavigableMap<Long, Operation> releases) {
        NavigableMap<Long, Operation> renewals = new TreeMap<>(); // the last one of each lease
        Rules.where(log, call -> call.has(DURATION_MS) && call.call().ok())
                .forEach(call -> renewals.put(call.get(LEASE), call));
        for (Operation grant : Rules.where(held, call -> call.is(Action.LEASE))) {
            Map.Entry<Long, Operation> last = renewals.lowerEntry(grant.get(LEASE));
            if (last == null || last.getValue().call().process() == grant.call().process()) {
                continue;
            }
            Operation release = releases.get(last.getKey());
            if ((release == null || !Rules.mayPrecede(release, grant))
                    && rules.within(last.getValue().get(DURATION_MS), last.getValue(), grant)) {
                rules.report(
                        LEASE_BROKEN,
                        grant.get(POSITION),
                        "a lease was granted while that of another owner lasted",
                        last.getValue(),
                        grant);
            }
        }
        for (Operation call : Rules.where(log, each -> each.is(Action.LEASE) && Rules.refused(each, "CURSOR_LEASED"))) {
            if (log.stream()
                    .noneMatch(rival -> rival.is(Action.LEASE)
                            && rival.call().process() != call.call().process()
                            && Rules.mayPrecede(rival, call))) {
                rules.report(LEASE_BROKEN, 0, "a lease was refused although no other owner can have had one", call);
            }
        }
    }
}
