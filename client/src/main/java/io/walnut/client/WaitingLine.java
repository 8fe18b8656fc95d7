package io.walnut.client;

import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * A queue of threads that wait for room, served in the order of their arrival. A change wakes only the first thread, which wakes
 * the next one if there is room left. So an answer from the cluster costs one or two wake-ups, however many threads wait. If
 * every answer woke all of them, thousands of threads would keep the processor busy, and some would miss their deadline.
 *
 * <p>Every method must be called with the lock held that was passed to the constructor.
 */
final class WaitingLine {
    private final ReentrantLock lock;
    private final ArrayDeque<Condition> line = new ArrayDeque<>();

    WaitingLine(ReentrantLock lock) {
        this.lock = lock;
    }

    boolean isEmpty() {
        return line.isEmpty();
    }

    /**
     * Waits until it is this thread's turn and {@code ready} returns true. Releases the lock meanwhile. An exception of {@code
     * ready} ends the wait.
     *
     * @return true if it is the thread's turn. The caller takes the room, and then calls {@link #changed} unless it knows that
     *     there is none left. False if the deadline has passed
     */
    boolean await(BooleanSupplier ready, Deadline end) throws InterruptedException {
        Condition turn = lock.newCondition();
        line.add(turn);
        boolean served = false;
        try {
            while (!turn.equals(line.peek()) || !ready.getAsBoolean()) {
                long remaining = end.remainingNanos();
                if (remaining <= 0) {
                    return false;
                }
                end.clock().awaitSignal(turn, remaining);
            }
            served = true;
            return true;
        } finally {
            line.remove(turn);
            if (!served) {
                changed();
            }
        }
    }

    /** Wakes the first thread, because there may be room for it now. */
    void changed() {
        Condition first = line.peek();
        if (first != null) {
            first.signal();
        }
    }
}
