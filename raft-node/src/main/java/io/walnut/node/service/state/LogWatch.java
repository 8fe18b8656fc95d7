package io.walnut.node.service.state;

import io.walnut.node.service.call.ServiceException;
import java.time.Duration;
import java.util.List;

/** Waits for changes of some logs. One thread at a time may use it. */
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

    /** Watches a further log. The caller should then look at that log once more before it waits. */
    void add(long logId);

    void remove(long logId);

    /** Returns the logs that may have changed since the last call, in time that depends only on their number. */
    List<Long> takeChanged();
}
