package io.walnut.node.net;

import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/** Limits the memory that the requests or the responses of all connections hold. Waiting threads are served in order. Thread-safe. */
public final class MemoryBudget {
    private final int limitBytes;
    private final Permits free;
    private final LongAdder heldBytes;

    private static final class Permits extends Semaphore {
        private static final long serialVersionUID = 1L;

        Permits(int permits) {
            super(permits, true);
        }

        void overdraw(int permits) {
            reducePermits(permits);
        }
    }

    /** Creates a budget that keeps the gauge {@code heldBytes} up to date. */
    public MemoryBudget(long limitBytes, LongAdder heldBytes) {
        this.limitBytes = Math.clamp(limitBytes, 1, 1 << 30);
        this.free = new Permits(this.limitBytes);
        this.heldBytes = heldBytes;
    }

    public Reservation newReservation() {
        return new Reservation();
    }

    /** The memory of one request or response. One thread at a time may change it. */
    public final class Reservation implements AutoCloseable {
        private volatile int bytes;

        /** Reserves more memory, and returns false if it does not become free in time. */
        public boolean tryGrow(int moreBytes, Duration timeout) {
            int permits = Math.min(moreBytes, limitBytes);
            try {
                if (!free.tryAcquire(permits, timeout.toNanos(), TimeUnit.NANOSECONDS)) {
                    return false;
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
            int before = bytes;
            bytes = before + permits;
            heldBytes.add(permits);
            return true;
        }

        /** Corrects the reservation to the memory that is actually in use, even if that exceeds the budget. */
        public void resize(int actualBytes) {
            if (actualBytes > bytes) {
                free.overdraw(actualBytes - bytes);
            } else if (actualBytes < bytes) {
                free.release(bytes - actualBytes);
            }
            heldBytes.add((long) actualBytes - bytes);
            bytes = actualBytes;
        }

        /** Returns whether this reservation holds memory that other connections need. */
        public boolean blocksOthers() {
            return bytes > 0 && (free.hasQueuedThreads() || free.availablePermits() < 0);
        }

        @Override
        public void close() {
            resize(0);
        }
    }
}
