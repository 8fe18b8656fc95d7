package io.walnut.chaos.history;

import io.walnut.chaos.history.Operation.Action;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/**
 * Plays back a history as calls and returns in the order of time. The file has the operations roughly in the order in which they
 * ended, so it is read twice: first to find the earliest call of each part of the file and everything after it, and then to play
 * the operations. Only the calls in progress and one part of the file are kept in memory.
 */
public final class Events {
    private static final int PART = 4096;

    /** Receives the calls and returns. */
    public interface Listener {
        /** Called before all returns of the same time, so that calls overlap if one ends when the other begins. */
        void invoked(Operation operation) throws IOException;

        /** Called when a call returns, and when its client gives up. */
        void returned(Operation operation) throws IOException;
    }

    private record Event(long time, boolean isReturn, long number, Operation operation) {
        static final Comparator<Event> BY_TIME = Comparator.comparingLong(Event::time)
                .thenComparing(Event::isReturn)
                .thenComparingLong(Event::number);
    }

    private final Path file;
    private final List<Long> firstCalls = new ArrayList<>(); // earliest call of each part and all later ones

    private Events(Path file) {
        this.file = file;
    }

    /**
     * Plays a history to a listener. Status calls and wrong clocks are left out.
     *
     * @return number of operations played
     * @throws HistoryFormatException if the file is not a history
     */
    public static long play(Path file, Listener listener) throws IOException {
        Events events = new Events(file);
        events.findFirstCalls();
        return events.playTo(listener);
    }

    private void findFirstCalls() throws IOException {
        try (HistoryReader history = new HistoryReader(file)) {
            long read = 0;
            for (Operation next = history.next(); next != null; next = history.next()) {
                long invoked = next.call().invoked();
                if (next instanceof Operation.Status || next.is(Action.WRONG_CLOCK)) {
                    continue;
                }
                int part = (int) (read++ / PART);
                if (part == firstCalls.size()) {
                    firstCalls.add(invoked);
                } else if (invoked < firstCalls.get(part)) {
                    firstCalls.set(part, invoked);
                }
            }
        }
        for (int part = firstCalls.size() - 2; part >= 0; part--) {
            firstCalls.set(part, Math.min(firstCalls.get(part), firstCalls.get(part + 1)));
        }
    }

    private long playTo(Listener listener) throws IOException {
        PriorityQueue<Event> waiting = new PriorityQueue<>(Event.BY_TIME);
        long read = 0;
        try (HistoryReader history = new HistoryReader(file)) {
            for (Operation next = history.next(); next != null; next = history.next()) {
                if (next instanceof Operation.Status || next.is(Action.WRONG_CLOCK)) {
                    continue; // not a call to a log
                }
                waiting.add(new Event(next.call().invoked(), false, read, next));
                waiting.add(new Event(next.call().returned(), true, read, next));
                int part = (int) (++read / PART);
                if (read % PART == 0 && part < firstCalls.size()) {
                    playBefore(firstCalls.get(part), waiting, listener);
                }
            }
        }
        playBefore(Long.MAX_VALUE, waiting, listener);
        return read;
    }

    private static void playBefore(long time, PriorityQueue<Event> waiting, Listener listener) throws IOException {
        for (Event next = waiting.peek(); next != null && next.time < time; next = waiting.peek()) {
            waiting.remove();
            if (next.isReturn) {
                listener.returned(next.operation);
            } else {
                listener.invoked(next.operation);
            }
        }
    }
}
