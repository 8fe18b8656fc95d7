package io.walnut.chaos.check;

import io.walnut.chaos.history.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Checks a number that never decreases, such as an epoch. The answers fit one sequence of its values if and only if no call saw
 * less than another one had seen before it began.
 */
final class MonotonicCheck {
    private record Point(Operation operation, long least, long most, long until) {}

    private final List<Point> points = new ArrayList<>();

    /** Adds that the number had this value at some moment of a call. */
    void saw(Operation operation, long value) {
        points.add(new Point(operation, value, value, operation.call().returned()));
    }

    /** Adds that the number was within these bounds at some moment of a call. */
    void sawBetween(Operation operation, long least, long most) {
        points.add(new Point(operation, least, most, operation.call().returned()));
    }

    /** Adds that the number had reached this value when a call returned. */
    void reached(Operation operation, long value) {
        points.add(new Point(operation, value, Long.MAX_VALUE, operation.call().returned()));
    }

    /** Adds that a call took effect at this value. If its outcome is unknown, that can be any time after it began. */
    void applied(Operation operation, long value) {
        points.add(new Point(
                operation,
                value,
                value,
                operation.call().ok() ? operation.call().returned() : Long.MAX_VALUE));
    }

    /** Passes on each contradiction: the earlier call with the higher value, and the later one. */
    void check(BiConsumer<Operation, Operation> contradiction) {
        List<Point> ended =
                points.stream().sorted(Comparator.comparingLong(Point::until)).toList();
        points.sort(Comparator.comparingLong(point -> point.operation.call().invoked()));
        Point highest = null;
        int next = 0;
        for (Point point : points) {
            while (ended.get(next).until < point.operation.call().invoked()) {
                Point before = ended.get(next++);
                highest = highest == null || before.least > highest.least ? before : highest;
            }
            if (highest != null && point.most < highest.least) {
                contradiction.accept(highest.operation, point.operation);
            }
        }
    }
}
