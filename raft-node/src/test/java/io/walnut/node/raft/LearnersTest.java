package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.snapshot.SnapshotReceiver;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiPredicate;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What learners count for, and changes of the members that reach only some of them. */
class LearnersTest {
    @TempDir
    Path directory;

    private volatile BiPredicate<String, PeerCall> lost = (_, _) -> false;

    private LoopbackCluster start(int members) throws IOException {
        LoopbackCluster cluster = LoopbackCluster.started(
                directory,
                members,
                options -> options.withPeerCalls(List.of((call, next) -> lost.test(options.nodeId(), call)
                        ? CompletableFuture.failedFuture(new IOException("lost"))
                        : next.handle(call))));
        cluster.submit("first");
        cluster.awaitEqual();
        return cluster;
    }

    private static MembershipChanges changes(LoopbackCluster cluster) {
        return cluster.node(cluster.awaitLeader()).membershipChanges();
    }

    /** Repeats a membership change until the node knows of that many voters. On a busy machine, a member may seem to lag. */
    private static void change(RaftGroupNode node, int voters, Callable<?> change) {
        await(voters + " voters", () -> {
            FutureTask<?> attempt = new FutureTask<>(change);
            Thread.startVirtualThread(attempt);
            await("an answer", () -> attempt.isDone() || voters(node) == voters);
            return voters(node) == voters;
        });
    }

    private static int voters(RaftGroupNode node) {
        return node.division().getRaftConf().getCurrentPeers().size();
    }

    @Test
    void aLearnerNeitherCommitsNorConfirmsReadsNorIsASuccessor() throws Exception {
        try (LoopbackCluster cluster = start(3)) {
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            String learner = cluster.aFollower();
            change(cluster.node(learner), 2, () -> changes(cluster).drain(learner));
            assertThat(leader.status().matchIndexes()).hasSize(1).doesNotContainKey(learner);
            cluster.stop(leader.status().matchIndexes().keySet().iterator().next());

            var read = leader.reads().readBarrier();
            var append = leader.writes().submit(UTF_8.encode("on two of three"));
            long last = leader.status().lastIndex();
            await("the learner's copy", () -> cluster.node(learner).status().durableIndex() >= last);

            assertThatThrownBy(() -> append.get(300, TimeUnit.MILLISECONDS))
                    .isInstanceOfAny(TimeoutException.class, ExecutionException.class);
            assertThat(read.state()).isNotEqualTo(Future.State.SUCCESS);
        }
    }

    @Test
    void theLeaderKeepsTheEntriesThatAnAbsentStandbyLacks() throws Exception {
        try (LoopbackCluster cluster = start(2)) {
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            String id = cluster.aFollower();
            String address = cluster.node(id).division().getPeer().getAddress();
            Member standby = new Member(id, address, "", Member.State.STANDBY, "", true);
            assertThatThrownBy(() -> changes(cluster).add(standby)).hasMessageContaining("is a voter");
            change(cluster.node(id), 1, () -> changes(cluster).drain(id));
            assertThat(changes(cluster).add(standby)).contains(standby);
            assertThatThrownBy(() -> changes(cluster).drain(id)).hasMessageContaining("is a standby");
            cluster.submit("received");
            cluster.awaitEqual();

            cluster.stop(id);
            cluster.submit("missed");
            cluster.submit("missed too");
            await("a lag", () -> leader.progress().lags().getFirst().time().toSeconds() >= 1);
            ((WalRaftLog) leader.division().getRaftLog()).purgeAllBefore(leader.takeSnapshot());

            assertThat(leader.status().firstIndex())
                    .isPositive()
                    .isLessThanOrEqualTo(leader.progress().lags().getFirst().index() + 1);
            cluster.start(id);
            cluster.awaitEqual();
            await("no lag", () -> leader.progress().lags().getFirst().time().isZero());
            change(leader, 2, () -> changes(cluster).promote(id));
        }
    }

    @Test
    void aLearnerThatMissedItsPromotionStillVotes() throws Exception {
        try (LoopbackCluster cluster = start(2)) {
            String leader = cluster.awaitLeader();
            String learner = cluster.aFollower();
            change(cluster.node(learner), 1, () -> changes(cluster).drain(learner));
            lost = (_, call) -> hasConfiguration(call, 2);
            change(cluster.node(leader), 2, () -> changes(cluster).promote(learner));
            cluster.stop(leader);
            cluster.stop(learner);
            lost = (_, _) -> false;

            assertThat(voters(cluster.start(learner))).isEqualTo(1);
            assertThat(voters(cluster.start(leader))).isEqualTo(2);
            ElectionPause.standNow(cluster.node(leader).division(), Duration.ZERO);
            cluster.submit("second");
        }
    }

    @Test
    void aMemberThatMissedAPromotionVotesForTheNewVoter() throws Exception {
        try (LoopbackCluster cluster = start(3)) {
            String leader = cluster.awaitLeader();
            String learner = cluster.aFollower();
            change(cluster.node(learner), 2, () -> changes(cluster).drain(learner));
            lost = (to, call) -> !to.equals(learner) && call.from().equals(leader) && hasConfiguration(call, 3);
            change(cluster.node(learner), 3, () -> changes(cluster).promote(learner));
            cluster.stop(leader);

            assertThat(cluster.awaitLeader()).isEqualTo(learner);
        }
    }

    @Test
    void theConfigurationFollowsTheLogAfterRepeatedAndTruncatingRequests() throws Exception {
        try (LoopbackCluster cluster = start(2)) {
            RaftServer.Division leader = cluster.node(cluster.awaitLeader()).division();
            RaftGroupNode follower = cluster.node(cluster.aFollower());
            lost = (_, call) ->
                    !(call.request() instanceof AppendEntriesRequestProto request && request.getLeaderTerm() >= 100);
            var request = AppendEntriesRequestProto.newBuilder()
                    .setServerRequest(ClientProtoUtils.toRaftRpcRequestProtoBuilder(
                            leader.getMemberId(), follower.division().getId()))
                    .setLeaderTerm(100);
            leader.getRaftServer().getServerRpc().appendEntries(request.build());
            TermIndex last = follower.division().getRaftLog().getLastEntryTermIndex();
            request.setPreviousLog(last.toProto());
            var early = request.addEntries(
                            LogProtoUtils.toLogEntryProto(leader.getRaftConf(), 100L, last.getIndex() + 1))
                    .build();
            var both = request.addEntries(
                            LogProtoUtils.toLogEntryProto(leader.getRaftConf(), 100L, last.getIndex() + 2))
                    .build();

            leader.getRaftServer().getServerRpc().appendEntries(both);
            leader.getRaftServer().getServerRpc().appendEntries(early);

            assertThat(follower.division().getRaftConf().getLogEntryIndex()).isEqualTo(last.getIndex() + 2);

            request.clearEntries().setLeaderTerm(101);
            for (int i = 1; i <= 3; i++) {
                request.addEntries(LogProtoUtils.toLogEntryProto(leader.getRaftConf(), 101L, last.getIndex() + i));
            }
            leader.getRaftServer().getServerRpc().appendEntries(request.build());
            assertThat(follower.division().getRaftConf().getLogEntryIndex()).isEqualTo(last.getIndex() + 3);
        }
    }

    @Test
    void aRemovedMemberMayOnlyAskWhoTheMembersAre() throws Exception {
        try (LoopbackCluster cluster = start(2)) {
            String leader = cluster.awaitLeader();
            String removed = cluster.aFollower();
            change(cluster.node(leader), 1, () -> changes(cluster).remove(removed));
            RaftServer.Division asking = cluster.node(removed).division();

            assertThat(PeerRequests.call(asking, leader, "members", ByteString.EMPTY)
                            .join())
                    .isNotEmpty();
            assertThatThrownBy(PeerRequests.call(asking, leader, SnapshotReceiver.REQUESTS, ByteString.EMPTY)::join)
                    .hasMessageContaining("only to members");
        }
    }

    private static boolean hasConfiguration(PeerCall call, int voters) {
        return call.entries().stream()
                .anyMatch(entry ->
                        assertDoesNotThrow(entry::parse).getConfigurationEntry().getPeersCount() == voters);
    }
}
