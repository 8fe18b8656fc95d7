package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.Lane;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * The voters that could take over from a leader, whether it is ready or not. Nothing here accesses the disk, takes a lock that is held
 * during disk access, or needs a virtual thread, whose carriers a hanging disk can occupy. Thread-safe.
 */
public final class Successors {
    private Successors() {}

    /**
     * A voting follower, according to its answers to heartbeats.
     *
     * @param answers whether it has answered within the longest election timeout
     * @param syncMicros see {@link HealthReport#syncMicros}
     */
    public record Voter(boolean answers, long appliedIndex, long syncMicros) {}

    /** Returns the other voters if this member leads. Otherwise empty. */
    public static List<Voter> of(RaftServer.Division division) {
        return appenders(division).stream()
                .filter(follower -> division.getRaftConf().getPeer(follower.getFollowerId()) != null)
                .map(follower -> voter(follower.heartbeats))
                .toList();
    }

    /** See {@link Voter#answers}. */
    public static boolean answers(RaftServer.Division division, String follower) {
        return appenders(division).stream()
                .anyMatch(each -> each.getFollowerId().toString().equals(follower) && each.heartbeats.answers());
    }

    private static Voter voter(Heartbeats heartbeats) {
        FollowerFields fields = heartbeats.lastFields();
        HealthReport health = fields == null ? null : fields.health();
        return new Voter(heartbeats.answers(), heartbeats.appliedIndex(), health == null ? 0 : health.syncMicros());
    }

    /**
     * Asks a follower to stand for election at once. Ratis refuses that in a follower that has no entry of the leader's term. In that case
     * the heartbeats pause instead, so that the followers hold an election by themselves.
     *
     * @return whether the follower has become a candidate; completes in a thread that must not block
     */
    public static CompletableFuture<Boolean> askToStand(RaftServer.Division division, String follower) {
        List<FollowerAppender> all = appenders(division);
        for (FollowerAppender appender : all) {
            if (appender.getFollowerId().toString().equals(follower)) {
                TermIndex last = appender.entries.matched();
                if (last != null && last.getTerm() == appender.term) {
                    return ask(appender, last);
                }
                appender.transport.control.execute(() -> all.forEach(each -> each.heartbeats.fallSilent()));
            }
        }
        return CompletableFuture.completedFuture(false);
    }

    private static CompletableFuture<Boolean> ask(FollowerAppender appender, TermIndex last) {
        var request = StartLeaderElectionRequestProto.newBuilder()
                .setServerRequest(appender.header)
                .setLeaderLastEntry(last.toProto())
                .build();
        return appender.transport
                .call(appender.getFollowerId(), Lane.CONTROL, request, StartLeaderElectionReplyProto.class)
                .thenApply(reply -> reply.getServerReply().getSuccess());
    }

    /** While the condition holds, this member asks for no votes and accepts no transfer. It still votes. The condition must not block. */
    public static void refuseLeadershipWhile(RaftServer.Division division, BooleanSupplier condition) {
        if (division.getRaftServer().getServerRpc() instanceof PeerTransport transport) {
            transport.refusesLeadership = condition;
        }
    }

    private static List<FollowerAppender> appenders(RaftServer.Division division) {
        return LeaderSeam.appenders(division).stream()
                .map(FollowerAppender.class::cast)
                .toList();
    }
}
