package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.Loop;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.ratis.protocol.RaftPeerId;

/** The threads in which a leader sends entries, reads the answers, commits and applies. A follower keeps its thread. Thread-safe. */
final class SendingLoops implements AutoCloseable {
    /**
     * Sending an entry to two followers takes about as long as building and writing it. With more followers, this thread would limit the
     * leader. With fewer, each append in a cluster of three would wake another thread.
     */
    private static final int FOLLOWERS_PER_LOOP = 2;
    /** Enough for the followers of the largest cluster. */
    private static final int MAX_LOOPS = 7;

    private final List<Loop> loops = new ArrayList<>(List.of(newLoop()));
    private final Map<RaftPeerId, Loop> assigned = new HashMap<>();
    private boolean closed;

    private static Loop newLoop() {
        return new Loop("peer-send");
    }

    synchronized Loop of(RaftPeerId follower) {
        return assigned.computeIfAbsent(follower, _ -> next());
    }

    private Loop next() {
        int index = closed ? 0 : (assigned.size() / FOLLOWERS_PER_LOOP) % MAX_LOOPS;
        if (index == loops.size()) {
            loops.add(newLoop());
        }
        return loops.get(index);
    }

    @Override
    public void close() {
        List<Loop> all;
        synchronized (this) {
            closed = true;
            all = List.copyOf(loops);
        }
        all.forEach(Loop::close);
    }
}
