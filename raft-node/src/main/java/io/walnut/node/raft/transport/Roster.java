package io.walnut.node.raft.transport;

import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** Connects the transport with the membership: addresses, and the checks on elections. Thread-safe. */
public interface Roster {
    /** Leaves everything to Ratis. */
    Roster NONE = new Roster() {};

    /** Returns the peer address of a node; if it is empty, the transport uses the first address that Ratis gave it. */
    default Optional<String> address(String id) {
        return Optional.empty();
    }

    /** Adds what a leader or a candidate says about its Raft group. Must not block. */
    default MessageLite withSenderFields(MessageLite request) {
        return request;
    }

    /** Throws if this member must not ask for votes. May block. */
    default void requireCandidacy() throws IOException {}

    /** Returns another member's vote in the form in which Ratis is to count it. */
    default RequestVoteReplyProto forCounting(RequestVoteReplyProto vote) {
        return vote;
    }

    /** Returns the highest commit index that a follower may learn while its log ends at {@code lastIndex}. Must not block. */
    default long commitLimit(long lastIndex) {
        return lastIndex;
    }

    /** Called without a lock after entries that may have changed the configuration. */
    default void configurationChanged() throws IOException {}

    /** Closes the connections to a node that has left or moved. */
    static void disconnect(RaftServer.Division self, String id) {
        ((PeerTransport) self.getRaftServer().getServerRpc()).disconnect(RaftPeerId.valueOf(id));
    }

    /** Completes when a majority has confirmed to that member that it still leads. */
    static CompletableFuture<Long> confirm(RaftServer.Division self, String leader) {
        return ((PeerTransport) self.getRaftServer().getServerRpc()).readIndex(self, RaftPeerId.valueOf(leader));
    }
}
