package io.walnut.node.raft;

import io.walnut.node.raft.health.MemberWatch;
import io.walnut.node.raft.health.WaitingCalls;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.ReadIndex;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongConsumer;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.util.JavaUtils;

/** Tells readers how recent this member's state is, and lets them wait until it is up to date. Works on any member. Thread-safe. */
public final class RaftReads {
    private final RaftServer.Division division;
    private final ReadIndex readIndex;
    private final AppliedSignal applied;
    private final MemberWatch watch;
    private final RaftGroupStorage storage;
    private final RequestFailures failures;
    private final WaitingCalls calls;

    RaftReads(
            RaftServer.Division division,
            AppliedSignal applied,
            MemberWatch watch,
            RaftGroupStorage storage,
            RequestFailures failures,
            WaitingCalls calls) {
        this.division = division;
        this.readIndex = new ReadIndex(division);
        this.applied = applied;
        this.watch = watch;
        this.storage = storage;
        this.failures = failures;
        this.calls = calls;
    }

    /**
     * Completes when this member has applied everything that any member acknowledged before the call. A read after that is
     * linearizable. A follower asks the leader, which confirms with a majority that it still leads. The future completes in a shared
     * thread, so code that depends on it must not block.
     *
     * @return the index applied on this member; fails with a {@link SubmitException}
     */
    public CompletableFuture<Long> readBarrier() {
        return readIndex
                .find()
                .thenCompose(index ->
                        calls.watch(Applier.whenApplied(division, index).copy(), false))
                .handle((_, failure) -> {
                    if (failure != null) {
                        throw new CompletionException(
                                failures.translate(JavaUtils.unwrapCompletionException(failure), false));
                    }
                    return applied.index();
                });
    }

    /**
     * Says why this member may be behind its Raft group, as the predicate of a sentence about this node. Empty while it keeps up. A member
     * that is behind should not answer requests for recent data.
     */
    public Optional<String> stale() {
        return watch.stale();
    }

    /** Returns the index of the last entry applied on this member, or -1. */
    public long appliedIndex() {
        return applied.index();
    }

    /** Calls {@code listener} with the applied index after each entry, in the applying thread. It must return at once. */
    void addAppliedListener(LongConsumer listener) {
        applied.add(listener);
    }

    /** Reads the command of an applied entry, whatever the state is. For tests; readers of named logs use {@link LogView#pages}. */
    ByteBuffer readCommand(long lsn) throws IOException {
        return storage.readCommand(lsn, null);
    }
}
