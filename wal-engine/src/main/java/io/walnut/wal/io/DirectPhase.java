package io.walnut.wal.io;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;

/**
 * The time at the start of a new file during which its writes bypass the page cache. The phase ends for good when the writes become small,
 * when it is no longer wanted, or when the file is used in any other way. The page cache is used only after the last direct write has
 * returned, because file systems do not keep the two coherent when they overlap. Thread-safe.
 */
final class DirectPhase {
    private final BooleanSupplier wanted;

    /** Shared by direct writes, and exclusive for ending the phase. */
    private final ReadWriteLock lock = new ReentrantReadWriteLock();

    /** Starts so that a file whose first write is small has no direct writes at all. */
    private final AtomicInteger smallInARow = new AtomicInteger(ZerosAhead.SMALL_IN_A_ROW - 1);

    private volatile boolean ended;

    interface DirectWrite {
        /** Returns false, without having written, if direct I/O is not possible. */
        boolean run() throws IOException;
    }

    DirectPhase(BooleanSupplier wanted) {
        this.wanted = wanted;
    }

    /** Returns true if it has made the write. Otherwise the phase has ended, and the caller writes through the page cache. */
    boolean tryWrite(int bytes, DirectWrite write) throws IOException {
        if (ended) {
            return false;
        }
        int small = smallInARow.updateAndGet(count -> bytes <= ZerosAhead.SMALL_BYTES ? count + 1 : 0);
        if (small < ZerosAhead.SMALL_IN_A_ROW && wanted.getAsBoolean()) {
            lock.readLock().lock();
            try {
                if (!ended && write.run()) {
                    return true;
                }
            } finally {
                lock.readLock().unlock();
            }
        }
        end();
        return false;
    }

    /** Waits for the direct writes in flight. Must be called before anything that uses the page cache. */
    void end() {
        if (!ended) {
            lock.writeLock().lock();
            try {
                ended = true;
            } finally {
                lock.writeLock().unlock();
            }
        }
    }
}
