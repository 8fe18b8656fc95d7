package io.walnut.node.service;

import java.time.Duration;

/** Waits for changes of some logs. Only the thread that has opened it may use it. */
public interface LogWatch extends AutoCloseable {
    /**
     * Returns true as soon as one of the logs may have changed since the watch was opened or last returned true, or if this node's
     * view has become stale. May return false before the timeout.
     *
     * @throws ServiceException if the node is stopping
     */
    boolean awaitChange(Duration timeout) throws ServiceException;

    @Override
    void close();
}
