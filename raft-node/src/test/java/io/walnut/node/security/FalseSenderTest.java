package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.transport.OtherClusters;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.Test;

class FalseSenderTest {
    @Test
    void aMemberCannotSpeakInTheNameOfAnother() {
        RaftGroupId group = RaftGroupId.randomId();
        var fromN2 = RaftProtos.RaftRpcRequestProto.newBuilder()
                .setRequestorId(ByteString.copyFromUtf8("n2"))
                .setRaftGroupId(RaftProtos.RaftGroupIdProto.newBuilder().setId(group.toByteString()));
        OtherClusters check = new OtherClusters("n1", group);
        PeerCall.Handler echo = call -> CompletableFuture.completedFuture(call.request());

        for (MessageLite request : List.<MessageLite>of(
                RaftProtos.AppendEntriesRequestProto.newBuilder()
                        .setServerRequest(fromN2)
                        .build(),
                RaftProtos.RequestVoteRequestProto.newBuilder()
                        .setServerRequest(fromN2)
                        .build(),
                RaftProtos.InstallSnapshotRequestProto.newBuilder()
                        .setServerRequest(fromN2)
                        .build(),
                RaftProtos.StartLeaderElectionRequestProto.newBuilder()
                        .setServerRequest(fromN2)
                        .build(),
                RaftProtos.ReadIndexRequestProto.newBuilder()
                        .setServerRequest(fromN2)
                        .build(),
                RaftProtos.RaftClientRequestProto.newBuilder()
                        .setRpcRequest(fromN2)
                        .build())) {
            assertThat(check.intercept(new PeerCall("n2", Lane.CONTROL, 1, request), echo))
                    .isCompleted();
            assertThatThrownBy(check.intercept(new PeerCall("n3", Lane.CONTROL, 1, request), echo)::join)
                    .hasMessageContaining("node n3, which speaks in the name of another node");
        }
    }
}
