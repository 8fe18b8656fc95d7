package io.walnut.chaos.history;

import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;

/**
 * Who made a call, when, and how it ended.
 *
 * @param process number of the process that called; calls of one process do not overlap
 * @param log name of the log; empty if the call is not about a log
 * @param invoked nanoseconds on a monotonic clock that all processes share
 * @param returned the same; for a call without an answer, when the client gave up
 * @param error the error that the caller got; empty if there was none
 * @param facts further numbers of the request and the answer
 */
public record Call(
        int process, String log, long invoked, long returned, Outcome outcome, String error, Map<Fact, Long> facts) {
    public Call(int process, String log, long invoked, long returned, Outcome outcome, String error) {
        this(process, log, invoked, returned, outcome, error, Map.of());
    }

    public Call {
        facts = facts.isEmpty() ? Map.of() : Collections.unmodifiableMap(new EnumMap<>(facts));
        if (returned < invoked) {
            throw new IllegalArgumentException("returned at " + returned + ", before it was invoked at " + invoked);
        }
    }

    public static Call ok(int process, String log, long invoked, long returned) {
        return new Call(process, log, invoked, returned, Outcome.OK, "");
    }

    public boolean ok() {
        return outcome == Outcome.OK;
    }

    /** Returns the same call with these facts. */
    public Call with(Map<Fact, Long> newFacts) {
        return new Call(process, log, invoked, returned, outcome, error, newFacts);
    }
}
