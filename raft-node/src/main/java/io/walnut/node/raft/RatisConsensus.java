package io.walnut.node.raft;

import io.walnut.node.raft.clean.Consensus;
import io.walnut.node.raft.transport.PeerRequests;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.TimeDuration;

/** A division of Ratis, as cleaning and repairs see it. */
record RatisConsensus(RaftServer.Division division) implements Consensus {
    private static final long STEP_DOWN_MS = 3_000;

    @Override
    public String id() {
        return division.getId().toString();
    }

    @Override
    public String leader() {
        return Objects.toString(division.getInfo().getLeaderId(), "");
    }

    @Override
    public List<String> others() {
        return Stream.of(RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER)
                .flatMap(role -> division.getRaftConf().getAllPeers(role).stream())
                .map(peer -> peer.getId().toString())
                .filter(id -> !id.equals(id()))
                .distinct()
                .toList();
    }

    @Override
    public Optional<List<String>> appliedVoters() {
        RaftConfiguration members = division.getRaftConf();
        return members.getLogEntryIndex() > applied()
                ? Optional.empty()
                : Optional.of(members.getCurrentPeers().stream()
                        .map(peer -> peer.getId().toString())
                        .toList());
    }

    @Override
    public long applied() {
        return division.getStateMachine().getLastAppliedTermIndex().getIndex();
    }

    @Override
    public long committedEverywhere() {
        return division.getCommitInfos().stream()
                .mapToLong(CommitInfoProto::getCommitIndex)
                .min()
                .orElseGet(this::applied);
    }

    @Override
    public long takeSnapshot() throws IOException {
        return IOUtils.getFromFuture(
                Objects.requireNonNull(Applier.of(division)).takeSnapshot(),
                () -> "a snapshot",
                TimeDuration.ONE_MINUTE);
    }

    @Override
    public CompletableFuture<ByteString> call(String member, String name, ByteString request) {
        return PeerRequests.call(division, member, name, request);
    }

    @Override
    public void stepDown() throws IOException {
        if (division.getInfo().isLeader()) {
            var _ = division.getRaftServer()
                    .transferLeadershipAsync(new TransferLeadershipRequest(
                            ClientId.randomId(),
                            division.getId(),
                            division.getGroup().getGroupId(),
                            0,
                            null,
                            STEP_DOWN_MS));
        }
    }
}
