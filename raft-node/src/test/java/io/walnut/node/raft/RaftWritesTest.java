package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class RaftWritesTest {
    @TempDir
    Path directory = Path.of(".");

    @Test
    void aLeaderWithoutAMajorityRefusesWhatExceedsItsLimitAndAbandonsTheRest() throws Exception {
        var cut = new AtomicBoolean();
        PeerCall.Interceptor link = (call, next) ->
                cut.get() ? CompletableFuture.failedFuture(new IOException("cut off")) : next.handle(call);
        try (var cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withMaxEntryBytes(1 << 20)
                        .withMaxPendingBytes(1 << 20)
                        .withElectionTimeout(LoopbackCluster.STEADY)
                        .withPeerCalls(List.of(link)))) {
            cluster.submit("before");
            RaftWrites writes = cluster.node(cluster.awaitLeader()).writes();
            cut.set(true);
            var waiting = writes.stage(List.of(ByteBuffer.allocate(1 << 20)), null);
            writes.sync();

            assertThat(writes.submit(ByteBuffer.allocate(1)).exceptionNow())
                    .isInstanceOf(SubmitException.Overloaded.class);
            await("the leader has stepped down", waiting::isDone);
            assertThat(waiting.exceptionNow()).isInstanceOf(SubmitException.OutcomeUnknown.class);
            assertThat(writes.stage(List.of(ByteBuffer.allocate(1)), null).exceptionNow())
                    .isInstanceOf(SubmitException.NotLeader.class);
        }
    }

    @Test
    void aFollowerLearnsOfACommitWithoutAHeartbeatOrALaterEntry() throws Exception {
        PeerCall.Interceptor onlyNotices = (call, next) -> next.handle(
                call.request() instanceof AppendEntriesRequestProto request
                                && (call.lane() == Lane.CONTROL
                                        || !call.entries().isEmpty())
                        ? new PeerCall(
                                call.from(),
                                call.lane(),
                                call.connection(),
                                request.toBuilder()
                                        .setLeaderCommit(Math.min(0, request.getLeaderCommit()))
                                        .build(),
                                call.entries())
                        : call);
        try (var cluster =
                LoopbackCluster.started(directory, 3, options -> options.withPeerCalls(List.of(onlyNotices)))) {
            cluster.submit("noticed");
            // A follower that gets an entry only after its commit needs no notice for it.
            await("all have applied it", () -> {
                boolean applied = cluster.ids().stream()
                        .allMatch(id -> cluster.state(id).texts().contains("noticed"));
                cluster.submit("another");
                return applied;
            });
        }
    }
}
