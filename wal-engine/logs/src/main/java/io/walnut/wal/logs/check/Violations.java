package io.walnut.wal.logs.check;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Collects the invariants that are broken, each with the first place where it was found. It never throws: all members have the same state,
 * so a check that stopped one of them would stop all. One thread checks, and any thread may read the {@link #list}.
 */
public final class Violations {
    private static final String NOWHERE = "the state";

    private final List<Violation> found = new CopyOnWriteArrayList<>();
    private final Consumer<Violation> report;
    private Object place = NOWHERE;

    /** A broken invariant. The details contain names and numbers, but no record and no secret. */
    public record Violation(String invariant, String details) {}

    /** Creates an empty list, which calls {@code report} once for each broken invariant. */
    public Violations(Consumer<Violation> report) {
        this.report = report;
    }

    /** Runs the checks of one part of the state. If they throw an exception, that counts as a violation. */
    public <T> void in(T part, Consumer<? super T> checks) {
        Object outer = place;
        place = part;
        try {
            checks.accept(part);
        } catch (RuntimeException e) {
            add("the state can be read", ": " + e);
        } finally {
            place = outer;
        }
    }

    public void check(boolean holds, String invariant) {
        if (!holds) {
            add(invariant, "");
        }
    }

    public void checkEqual(long value, long expected, String invariant) {
        if (value != expected) {
            add(invariant, ": found " + value + ", expected " + expected);
        }
    }

    /** Records a violation unless the value lies between the bounds, both inclusive. */
    public void checkWithin(long value, long lowest, long highest, String invariant) {
        if (value < lowest || value > highest) {
            add(invariant, ": found " + value + ", expected " + lowest + " to " + highest);
        }
    }

    private void add(String invariant, String details) {
        if (found.stream().noneMatch(known -> known.invariant.equals(invariant))) {
            var violation = new Violation(invariant, place + details);
            found.add(violation);
            report.accept(violation);
        }
    }

    public List<Violation> list() {
        return List.copyOf(found);
    }
}
