package io.walnut.client;

import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * A queue of threads that wait for capacity, served in the order of their arrival. A change wakes only the first thread, which wakes
 * the next one if there is capacity left. So an answer from the cluster costs one or two wake-ups, however many threads wait. If
 * every answer woke all of them, thousands of threads would keep the processor busy, and some would miss their deadline.
 *
 * <p>Every method must be called with the lock held that was passed to the constructor.
 */
final class WaitQueue {
    private final ReentrantLock lock;
    private final ArrayDeque<Condition> waiting = new ArrayDeque<>();

    WaitQueue(ReentrantLock lock) {
        this.lock = lock;
    }

    boolean isEmpty() {
        return waiting.isEmpty();
    }

    /**
     * Waits until it is this thread's turn and {@code ready} returns true. Releases the lock meanwhile. An exception of {@code
     * ready} ends the wait.
     *
     * @return true if it is the thread's turn. The caller takes the capacity, and then calls {@link #changed} unless it knows that
     *     there is none left. False if the deadline has passed
     */
    boolean await(BooleanSupplier ready, Deadline end) throws InterruptedException {
        if (waiting.isEmpty() && ready.getAsBoolean()) {
            return true;
        }
        Condition turn = lock.newCondition();
        waiting.add(turn);
        boolean served = false;
        try {
            while (!turn.equals(waiting.peek()) || !ready.getAsBoolean()) {
                long remaining = end.remainingNanos();
                if (remaining <= 0) {
                    return false;
                }
                end.clock().awaitSignal(turn, remaining);
            }
            served = true;
            return true;
        } finally {
            waiting.remove(turn);
            if (!served) {
                changed();
            }
        }
    }

    /** Wakes the first thread, because there may be capacity for it now. */
    void changed() {
        Condition first = waiting.peek();
        if (first != null) {
            first.signal();
        }
    }
}
