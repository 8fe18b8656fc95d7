package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.EntryId;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/**
 * The leader's request whose entries the current thread is appending.
 *
 * <p>Ratis checks a request under the division's lock, releases the lock, and then passes only the entries to the log. If
 * the thread is held up in between, for example by a stalled disk, the leader may be deposed meanwhile. The log would then
 * acknowledge entries to the old leader that the new one does not have, or truncate entries that it has acknowledged to the
 * new one. {@link LeaderEntries} therefore checks the request again, and gets it from here.
 */
public final class LeaderRequest {
    private static final ThreadLocal<@Nullable LeaderRequest> RUNNING = new ThreadLocal<>();

    final long term;
    /** The entry before the first one in the leader's log, or null if the request names none. */
    final @Nullable TermIndex previous;

    LeaderRequest(long term, @Nullable TermIndex previous) {
        this.term = term;
        this.previous = previous;
    }

    public static LeaderRequest of(AppendEntriesRequestProto request) {
        // Before the very first entry, Ratis names none or one of term 0.
        TermIndex previous = EntryId.of(request.getPreviousLog());
        return new LeaderRequest(request.getLeaderTerm(), previous.getTerm() > 0 ? previous : null);
    }

    /** Returns the current thread's request, or null if it has none. */
    static @Nullable LeaderRequest running() {
        return RUNNING.get();
    }

    /** Runs a task that appends the entries. The caller must then call {@link WalRaftLog#sync}. */
    public <T> T run(Supplier<T> task) {
        RUNNING.set(this);
        try {
            return task.get();
        } finally {
            RUNNING.set(null);
        }
    }

    @Override
    public String toString() {
        return "term " + term;
    }
}
