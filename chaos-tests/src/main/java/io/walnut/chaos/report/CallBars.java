package io.walnut.chaos.report;

import io.walnut.chaos.history.HistoryReader;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Mode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The calls in a window of time as bars, by process. Adjacent calls that would be too narrow to tell apart are merged into one
 * bar, which bounds the number of bars.
 */
final class CallBars {
    private static final double NARROW = 2;
    private static final int MOST_BARS_PER_PROCESS = 240;
    private static final int MOST_PROCESSES = 48;

    /**
     * One call, or several successful ones.
     *
     * @param kind {@code append}, {@code read}, {@code mixed} for both, {@code fail} or {@code info}
     * @param last the last call of the bar
     */
    record Bar(double from, double to, String kind, int calls, Operation last) {}

    private final TimeAxis axis;
    private final Map<Integer, List<Bar>> processes = new TreeMap<>();
    private long leftOut;

    CallBars(TimeAxis axis) {
        this.axis = axis;
    }

    /** Fills windows from a history, in one pass. */
    static void fill(Path history, Collection<CallBars> windows) throws IOException {
        if (windows.isEmpty()) {
            return;
        }
        try (HistoryReader reader = new HistoryReader(history)) {
            for (Operation next = reader.next(); next != null; next = reader.next()) {
                for (CallBars window : windows) {
                    window.add(next);
                }
            }
        }
    }

    private void add(Operation operation) {
        if (operation.call().returned() < axis.from()
                || operation.call().invoked() > axis.to()
                || operation instanceof Operation.Status
                || operation.is(Action.WRONG_CLOCK)
                || (operation instanceof Operation.Read read && read.mode() == Mode.FINAL)) {
            return;
        }
        int process = operation.call().process();
        if (!processes.containsKey(process) && processes.size() == MOST_PROCESSES) {
            leftOut++;
            return;
        }
        List<Bar> bars = processes.computeIfAbsent(process, any -> new ArrayList<>());
        double from = axis.x(operation.call().invoked());
        double to = axis.x(operation.call().returned());
        Bar bar = new Bar(from, to, kind(operation), 1, operation);
        Bar before = bars.isEmpty() ? null : bars.getLast();
        if (before != null && joins(before, bar)) {
            String kind = before.kind.equals(bar.kind) ? bar.kind : "mixed";
            bars.set(bars.size() - 1, new Bar(before.from, Math.max(before.to, to), kind, before.calls + 1, operation));
        } else if (bars.size() < MOST_BARS_PER_PROCESS) {
            bars.add(bar);
        } else {
            leftOut++;
        }
    }

    private static boolean joins(Bar before, Bar bar) {
        boolean narrow = bar.to - bar.from < NARROW && (before.calls > 1 || before.to - before.from < NARROW);
        boolean close = bar.from - before.to < NARROW && bar.from >= before.from;
        return narrow && close && bar.last.call().ok() && before.last.call().ok();
    }

    private static String kind(Operation operation) {
        return switch (operation.call().outcome()) {
            case OK -> operation instanceof Operation.Append ? "append" : "read";
            case FAIL -> "fail";
            case INFO -> "info";
        };
    }

    TimeAxis axis() {
        return axis;
    }

    Map<Integer, List<Bar>> processes() {
        return processes;
    }

    /** Returns how many calls were left out because there were too many. */
    long leftOut() {
        return leftOut;
    }
}
