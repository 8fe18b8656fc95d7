package io.walnut.wal.internal.engine;

import io.walnut.wal.WalClosedException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.io.Storage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Whether the log accepts writes: it is open, closing, closed, or poisoned by a failure. Guarded by the log's mutex. */
final class Lifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(Lifecycle.class);

    private final Storage storage;
    private volatile @Nullable WalException failure; // also read without the mutex
    private boolean closing;
    private boolean closed;
    private boolean released;

    Lifecycle(Storage storage) {
        this.storage = storage;
    }

    void checkOpen() throws WalException {
        WalException cause = failure;
        if (cause != null) {
            throw new WalPoisonedException(
                    "the log in " + storage.describe() + " accepts no more writes: " + cause.getMessage(), cause);
        }
        if (closed) {
            throw new WalClosedException("the log in " + storage.describe() + " is closed");
        }
    }

    /** Returns whether this is the first failure. */
    boolean fail(WalException error) {
        if (failure != null) {
            return false;
        }
        failure = error;
        LOG.error("log poisoned: {}", error.getMessage());
        return true;
    }

    /** What poisoned the log, or null. Also called without the mutex. */
    @Nullable
    WalException failure() {
        return failure;
    }

    boolean isClosing() {
        return closing;
    }

    void beginClosing() {
        closing = true;
    }

    boolean isClosed() {
        return closed;
    }

    void close() {
        closed = true;
    }

    boolean isReleased() {
        return released;
    }

    void release() {
        released = true;
    }
}
