package io.walnut.node.append;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The log that the batcher appends entries to, which is the Raft group.
 *
 * @param <R> the result of one batch when its entry has been applied
 */
@FunctionalInterface
public interface EntryLog<R> {
    /**
     * Appends the batches as one entry, behind all entries of earlier calls. Called by one thread at a time.
     *
     * @return a future that completes when the entry is durable on a majority of the nodes and applied, with one result for each
     *     batch, or fails for all of them. Functions that depend on it must not block
     */
    CompletableFuture<List<R>> append(List<AppendItem> batches, @Nullable AppendTrace trace);

    /** Makes the appended entries durable on this node. Blocks. Several threads may call it, also during an append. */
    default void sync() {}

    /** Whether the log has stopped making progress, so that no append should wait for its deadline. Must not block. */
    default boolean isStalled() {
        return false;
    }
}
