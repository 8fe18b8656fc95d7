package io.walnut.node.raft.transport;

import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/** Finds the index that a member must have applied before a read is linearizable. Thread-safe. */
public final class ReadIndex {
    /** With more questions on their way, the reads of a follower share the next one. */
    private static final int MAX_QUESTIONS = 4;

    private final RaftServer.Division division;
    private final @Nullable PeerTransport transport;
    private final ReadConfirmations confirmations;

    // Guarded by this.
    private @Nullable RaftPeerId asked;
    private final Set<Object> questions = new HashSet<>();
    private @Nullable CompletableFuture<Long> next;

    public ReadIndex(RaftServer.Division division) {
        this.division = division;
        this.transport = division.getRaftServer().getServerRpc() instanceof PeerTransport peers ? peers : null;
        this.confirmations = transport == null ? new ReadConfirmations() : transport.reads;
    }

    /** Completes with an index up to which every entry lies that any member acknowledged before this call. */
    public CompletableFuture<Long> find() {
        CompletableFuture<Long> answer;
        synchronized (this) {
            answer = next == null ? new CompletableFuture<>() : next;
            next = answer;
        }
        askNext();
        return answer;
    }

    private void askNext() {
        RaftPeerId leader = division.getInfo().getLeaderId();
        Object question = new Object();
        CompletableFuture<Long> answer;
        synchronized (this) {
            if (!Objects.equals(leader, asked)) { // a silent leader must not hold up questions to its successor
                asked = leader;
                questions.clear();
            }
            answer = next;
            if (answer == null || questions.size() >= MAX_QUESTIONS) {
                return;
            }
            next = null;
            questions.add(question);
        }
        var _ = ask(leader).whenComplete((index, failure) -> {
            synchronized (this) {
                questions.remove(question);
            }
            boolean _ = failure == null ? answer.complete(index) : answer.completeExceptionally(failure);
            askNext();
        });
    }

    private CompletableFuture<Long> ask(@Nullable RaftPeerId leader) {
        return transport == null || leader == null || leader.equals(division.getId())
                ? confirmations.confirm(division)
                : transport.readIndex(division, leader);
    }
}
