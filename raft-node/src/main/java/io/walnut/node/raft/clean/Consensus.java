package io.walnut.node.raft.clean;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/** What cleaning and repairs need from Raft. Ratis provides it in a node, and a script in the simulation. Thread-safe. */
public interface Consensus {
    String id();

    /** Returns the id of the leader, or an empty string. */
    String leader();

    /** Returns the ids of the other voters and learners. */
    List<String> others();

    /** Returns the ids of the voters, or nothing while the latest configuration has not been applied. */
    Optional<List<String>> appliedVoters();

    /** Returns the index of the last applied entry, or -1. */
    long applied();

    /** Returns the lowest commit index that any member has reported. */
    long committedEverywhere();

    /** Takes a snapshot of the applied state and returns its index. Durable on return. */
    long takeSnapshot() throws IOException;

    /** Makes this member a follower soon, if it leads. */
    void stepDown() throws IOException;

    /** Sends a named request to another member. Does not block. */
    CompletableFuture<ByteString> call(String member, String name, ByteString request);
}
