package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.END;

import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Describe;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Operation.Status;
import io.walnut.chaos.history.Operation.Trim;
import io.walnut.chaos.history.Outcome;

/**
 * Recognises a witness of a violation. The check does not keep operations in memory, so the ones that it refers to are found by
 * matchers in a second pass over the history.
 */
interface WitnessMatcher {
    boolean matches(Operation operation);

    static WitnessMatcher itself(Operation known) {
        return new Known(known);
    }

    /** A witness that need not be searched for. */
    record Known(Operation witness) implements WitnessMatcher {
        @Override
        public boolean matches(Operation operation) {
            return witness.equals(operation);
        }
    }

    /** Matches answers that have this record at this offset. */
    static WitnessMatcher saw(long offset, long id) {
        return operation -> switch (operation) {
            case Append append ->
                append.call().ok()
                        && covers(append.firstOffset(), append.count(), offset)
                        && append.firstId() + offset - append.firstOffset() == id;
            case Read read -> read.records().stream().anyMatch(run -> saw(run, offset, id));
            case Describe _, Trim _, Status _ -> false;
        };
    }

    private static boolean saw(Run run, long offset, long id) {
        return covers(run.offset(), run.count(), offset)
                && (id == Ids.ALTERED ? run.firstId() == id : run.firstId() + offset - run.offset() == id);
    }

    /** Matches the append of this record, whatever its outcome. */
    static WitnessMatcher appends(long id) {
        return operation -> operation instanceof Append append && covers(append.firstId(), append.count(), id);
    }

    private static boolean covers(long first, int count, long wanted) {
        return wanted >= first && wanted < first + count;
    }

    /** Matches appends that began at this time and may have taken effect. */
    static WitnessMatcher appendsSince(long invoked) {
        return operation -> operation instanceof Append append
                && append.call().invoked() == invoked
                && append.call().outcome() != Outcome.FAIL;
    }

    /** Matches answers that prove that the log reached this end. */
    static WitnessMatcher knewEnd(long end) {
        return operation -> end(operation) >= end;
    }

    /** Matches answers that prove that the log had reached this end when they returned at this time. */
    static WitnessMatcher knewEnd(long end, long returned) {
        return operation -> operation.call().returned() == returned && end(operation) >= end;
    }

    /** Matches linearizable calls that began at this time and reported a lower end of the log. */
    static WitnessMatcher missed(long end, long invoked) {
        return operation -> operation.call().invoked() == invoked
                && current(operation)
                && reportedEnd(operation) != Operation.UNKNOWN
                && reportedEnd(operation) < end;
    }

    /** Matches answers that name exactly this end of the log. */
    static WitnessMatcher sawEnd(long end) {
        return operation -> reportedEnd(operation) == end;
    }

    /** Matches answers that returned at this time and prove that the log no longer had any record below this offset. */
    static WitnessMatcher knewStart(long start, long returned) {
        return operation -> operation.call().returned() == returned && start(operation) >= start;
    }

    /** Matches calls that began at this time and returned a record below this offset, or a lower start of the log. */
    static WitnessMatcher sawBelow(long start, long invoked) {
        return operation -> operation.call().invoked() == invoked
                && ((reportedStart(operation) != Operation.UNKNOWN && reportedStart(operation) < start)
                        || (operation instanceof Read read && !read.records().isEmpty() && read.from() < start));
    }

    /** Matches trims that began at this time. */
    static WitnessMatcher trimsSince(long invoked) {
        return operation -> operation instanceof Trim trim && trim.call().invoked() == invoked;
    }

    /** Matches the call that this process began at this time. */
    static WitnessMatcher call(int process, long invoked) {
        return operation ->
                operation.call().process() == process && operation.call().invoked() == invoked;
    }

    /** Matches final reads of this node that ended at this offset. */
    static WitnessMatcher lastRead(String node, long to) {
        return operation -> operation instanceof Read read
                && read.mode() == Mode.FINAL
                && read.node().equals(node)
                && read.to() == to;
    }

    /** Matches final reads of this node that began at this offset. */
    static WitnessMatcher firstRead(String node, long from) {
        return operation -> firstRead(from).matches(operation)
                && operation instanceof Read read
                && read.node().equals(node);
    }

    /** Matches final reads of any node that began at this offset. */
    static WitnessMatcher firstRead(long from) {
        return operation -> operation instanceof Read read && read.mode() == Mode.FINAL && read.from() == from;
    }

    private static boolean current(Operation operation) {
        return switch (operation) {
            case Read read -> read.mode() == Mode.LINEARIZABLE;
            case Describe describe -> describe.mode() == Mode.LINEARIZABLE;
            case Append _, Trim _, Status _ -> operation.has(END);
        };
    }

    private static long end(Operation operation) {
        return switch (operation) {
            case Append append -> append.call().ok() ? append.firstOffset() + append.count() : append.get(END);
            case Read read -> read.records().isEmpty() ? read.end() : Math.max(read.to(), read.end());
            case Describe describe -> describe.end();
            case Trim trim -> trim.call().ok() ? trim.before() : Operation.UNKNOWN;
            case Status _ -> Operation.UNKNOWN;
        };
    }

    private static long reportedEnd(Operation operation) {
        return switch (operation) {
            case Read read -> read.end();
            case Describe describe -> describe.end();
            case Append _, Trim _, Status _ -> operation.get(END);
        };
    }

    private static long start(Operation operation) {
        return operation instanceof Trim trim && trim.call().ok()
                ? Math.max(trim.before(), trim.start())
                : reportedStart(operation);
    }

    private static long reportedStart(Operation operation) {
        return switch (operation) {
            case Read read -> read.start();
            case Describe describe -> describe.start();
            case Trim trim -> trim.start();
            case Append _, Status _ -> Operation.UNKNOWN;
        };
    }
}
