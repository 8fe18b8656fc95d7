package io.walnut.wal.internal.engine;

import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.io.StorageFullException;
import io.walnut.wal.io.UnknownOutcomeException;
import java.io.IOException;

/** Runs changes of the segments one at a time, while nothing is in flight and the background is idle. */
final class ExclusiveChanges {
    private final EngineState state;
    private final SegmentFiles files;
    private final GroupWriter writer;
    private final DurableNotifier notifier;

    ExclusiveChanges(EngineState state, SegmentFiles files, GroupWriter writer, DurableNotifier notifier) {
        this.state = state;
        this.files = files;
        this.writer = writer;
        this.notifier = notifier;
    }

    /** Runs with the mutex held throughout. */
    @FunctionalInterface
    interface Change {
        /**
         * Makes the change.
         *
         * @throws UnknownOutcomeException if it is not known whether the change took effect; the log is poisoned then. After any
         *     other {@link IOException} nothing has changed, except that segments may have been sealed
         */
        void run() throws IOException;
    }

    /**
     * Waits for exclusive access and runs a change. Called without the mutex.
     *
     * @param what for messages, such as "a roll"
     */
    void run(String what, Change change) throws WalException {
        state.mutex.lock();
        boolean byListener = notifier.isNotifyingThread();
        state.access.beginChange(byListener);
        try {
            quiesce();
            state.access.takeExclusive();
            try {
                runNow(what, change);
            } finally {
                state.access.endExclusive();
                writer.handOver();
            }
        } finally {
            state.access.endChange(byListener);
            state.changed.signalAll();
            notifier.notifyListeners();
            state.mutex.unlock();
        }
    }

    /** Writes and waits until everything is durable and nothing is in progress. */
    private void quiesce() throws WalException {
        while (true) {
            state.lifecycle.checkOpen();
            boolean busy = state.access.isExclusive()
                    || writer.isWriting()
                    || files.isBusy()
                    || notifier.isAnotherThreadNotifying();
            if (!busy && state.tail.durableLsn() == state.tail.endLsn()) {
                return;
            }
            if (!busy && writer.mayWrite(true)) {
                writer.write(true);
            } else if (!writer.endOwnWrite()) {
                state.changed.awaitUninterruptibly();
            }
        }
    }

    private void runNow(String what, Change change) throws WalException {
        try {
            change.run();
        } catch (WalException e) {
            throw e;
        } catch (UnknownOutcomeException | RuntimeException | Error e) {
            // An Error may have come between the change on the disk and the one in memory.
            WalException error = new WalPoisonedException(
                    what + " in " + state.storage.describe() + " failed: " + e + "; close the log and open it again",
                    e);
            state.poison(error);
            if (e instanceof Error defect) {
                throw defect;
            }
            throw error;
        } catch (StorageFullException e) {
            throw new WalStorageFullException(
                    what + " in " + state.storage.describe() + " failed for lack of disk space; the log is as it was: "
                            + e.getMessage(),
                    e);
        } catch (IOException e) {
            throw new WalIoException(
                    what + " in " + state.storage.describe() + " failed; the log is as it was: " + e, e);
        }
    }
}
