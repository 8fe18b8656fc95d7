package io.walnut.node.raft.transport;

import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** What the transport needs to know about the members, which change. Thread-safe. */
public interface Roster {
    /** Leaves everything to Ratis. */
    Roster NONE = new Roster() {};

    /** Returns the peer address of a node; empty for the one that Ratis named first. */
    default Optional<String> address(String id) {
        return Optional.empty();
    }

    /** Returns a request as it is to be sent. Must not block. */
    default MessageLite marked(MessageLite request) {
        return request;
    }

    /** Throws if this member must not ask for votes. May block. */
    default void requireCandidacy() throws IOException {}

    /** Called without a lock after entries that may have changed the configuration. */
    default void changed() throws IOException {}

    /** Closes the connections to a node that has left or moved. */
    static void disconnect(RaftServer.Division self, String id) {
        ((PeerTransport) self.getRaftServer().getServerRpc()).disconnect(RaftPeerId.valueOf(id));
    }

    /** Completes when a majority has confirmed to that member that it still leads. */
    static CompletableFuture<Long> confirm(RaftServer.Division self, String leader) {
        return ((PeerTransport) self.getRaftServer().getServerRpc()).readIndex(self, RaftPeerId.valueOf(leader));
    }
}
