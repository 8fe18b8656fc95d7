package io.walnut.node.raft.state;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/**
 * The commands that this member has appended as the leader, and whose callers wait for their results. Thread-safe; futures complete
 * outside the monitor.
 */
public final class PendingCommands {
    private static final int MAX_COMMANDS = 16_384;

    private record Waiting(long term, long index, int bytes, CompletableFuture<Applied> result) {}

    // Guarded by this. Invariant: the commands are of one term, and in the order of the log.
    private final Queue<Waiting> waiting = new ArrayDeque<>();
    private long bytes;
    private boolean closed;

    /** Returns whether another command of this size may wait, if all of them together may have {@code maxBytes}. */
    public synchronized boolean hasRoom(int commandBytes, long maxBytes) {
        return waiting.size() < MAX_COMMANDS && bytes + commandBytes <= maxBytes;
    }

    /**
     * Returns the future result of a command that has just been appended. The caller must still hold the division's lock, so that the
     * leader can neither commit the entry nor step down before this call.
     */
    public synchronized CompletableFuture<Applied> add(long term, long index, int commandBytes) {
        if (closed) {
            return CompletableFuture.failedFuture(new SubmitException.OutcomeUnknown("this node has stopped", null));
        }
        var command = new Waiting(term, index, commandBytes, new CompletableFuture<>());
        waiting.add(command);
        bytes += commandBytes;
        return command.result;
    }

    synchronized boolean isNext(long index) {
        return !waiting.isEmpty() && waiting.element().index == index;
    }

    /** Answers the caller of an entry, if there is one. */
    void applied(long term, long index, ByteBuffer result) {
        Waiting command;
        synchronized (this) {
            if (!isNext(index) || waiting.element().term != term) {
                return;
            }
            command = waiting.remove();
            bytes -= command.bytes;
        }
        command.result.complete(new Applied(index, result.asReadOnlyBuffer()));
    }

    /** Fails all commands. Their outcome is unknown, because the next leader may still commit them. */
    void abandon(String reason) {
        List<Waiting> abandoned;
        synchronized (this) {
            abandoned = List.copyOf(waiting);
            waiting.clear();
            bytes = 0;
        }
        for (Waiting command : abandoned) {
            command.result.completeExceptionally(new SubmitException.OutcomeUnknown(reason, null));
        }
    }

    /** Also fails later commands, because Ratis closes a leader without the division's lock. */
    void close() {
        synchronized (this) {
            closed = true;
        }
        abandon("this node has stopped");
    }
}
