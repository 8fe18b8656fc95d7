package io.walnut.node.raft.vote;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.server.RaftServer;

/**
 * Lets a promoted member count the votes of empty members, until the cluster has committed its first entry.
 *
 * <p>Ratis ignores such votes once a candidate has committed anything, because the voter's disk may have been wiped. That is right
 * afterwards, but would keep the promoted member from ever being elected. Ratis does count a reply that names no last entry, so this
 * class removes the field.
 */
public final class EmptyVoters implements UnaryOperator<RequestVoteReplyProto> {
    private volatile BooleanSupplier justPromoted = () -> false;

    /** Durably notes the index of the entry with which a group was promoted. */
    public static void promotedAt(Path groupDirectory, long index) throws IOException {
        DurableFiles.replace(mark(groupDirectory, index), ByteBuffer.allocate(0));
    }

    private static Path mark(Path groupDirectory, long index) {
        return groupDirectory.resolve("promoted-at-" + index);
    }

    /** Applies the rule to a member that has just started. */
    public void watch(RaftServer.Division member, Path groupDirectory) {
        long committed = member.getRaftLog().getLastCommittedIndex();
        if (Files.exists(mark(groupDirectory, committed))) {
            justPromoted = () -> member.getRaftLog().getLastCommittedIndex() == committed;
        }
    }

    /** Whether the votes of empty members count now. */
    public boolean count() {
        return justPromoted.getAsBoolean();
    }

    @Override
    public RequestVoteReplyProto apply(RequestVoteReplyProto vote) {
        return count() ? vote.toBuilder().clearLastEntry().build() : vote;
    }
}
