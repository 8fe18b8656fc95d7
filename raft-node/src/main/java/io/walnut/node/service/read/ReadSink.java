package io.walnut.node.service.read;

import io.walnut.node.batch.RecordPage;
import io.walnut.wal.logs.LogInfo;

/**
 * Receives the pages of a read or a tail. The reading thread parks while the sink is not ready or the log has nothing new, so the
 * protocol must {@linkplain LockSupport#unpark unpark} it when the sink becomes ready or is cancelled.
 */
public interface ReadSink {
    /** Returns whether the client can take another page. */
    boolean isReady();

    boolean isCancelled();

    /**
     * Sends a page, which may be empty. Direct buffers in it are views of mapped segments, and are valid only until this method
     * returns.
     *
     * @param atEnd whether the read is complete, or the tail has reached the end of the log
     */
    void send(LogInfo log, RecordPage page, boolean atEnd);
}
