package io.walnut.client;

import java.util.ArrayDeque;
import java.util.Iterator;

/**
 * The producers of appenders that ended with an unknown outcome. The next appender of the same log takes over one of them in a
 * newer epoch. Once a batch of that epoch is acknowledged, the log refuses everything that may still arrive from the old
 * appender. Thread-safe.
 */
final class AbandonedProducers {
    /** How many producers are kept for all logs together; the oldest are dropped first. One log remembers as many. */
    private static final int MAX = 10_000;

    private record Abandoned(String log, Producer producer) {}

    private final ArrayDeque<Abandoned> abandoned = new ArrayDeque<>();

    synchronized void add(String log, Producer producer) {
        if (abandoned.size() == MAX) {
            abandoned.removeFirst();
        }
        abandoned.addLast(new Abandoned(log, producer));
    }

    /** Takes over the producer that was last abandoned on this log, or creates one if there is none. */
    synchronized PendingBatches take(String log, ClientClock clock) {
        for (Iterator<Abandoned> each = abandoned.descendingIterator(); each.hasNext(); ) {
            Abandoned last = each.next();
            if (last.log.equals(log)) {
                each.remove();
                return PendingBatches.after(last.producer, clock);
            }
        }
        return new PendingBatches(clock);
    }
}
