package io.walnut.chaos.sim;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What the node n2 hears of n1, and n1 of its answers, through calls of which only the two ends are made up. */
class PeerGateTest {
    private static final Link THERE = new Link("n1", "n2");
    private static final Link BACK = new Link("n2", "n1");
    private static final RaftRpcRequestProto FROM_N1 = RaftRpcRequestProto.newBuilder()
            .setRequestorId(ByteString.copyFromUtf8("n1"))
            .build();
    private static final RequestVoteRequestProto VOTE =
            RequestVoteRequestProto.newBuilder().setServerRequest(FROM_N1).build();
    private static final AppendEntriesRequestProto APPEND =
            AppendEntriesRequestProto.newBuilder().setServerRequest(FROM_N1).build();

    private final SimNet net = new SimNet(1);
    private final DelayedExecutor delayed = new DelayedExecutor();
    private final PeerGate gate = new PeerGate("n2", net, delayed);

    private final AtomicInteger served = new AtomicInteger();

    @AfterEach
    void close() {
        delayed.close();
    }

    private CompletableFuture<MessageLite> send(MessageLite request) {
        return gate.intercept(new PeerCall("n1", request.equals(VOTE) ? Lane.CONTROL : Lane.DATA, 1, request), _ -> {
            served.incrementAndGet();
            return CompletableFuture.completedFuture(request);
        });
    }

    @Test
    void withoutTroubleARequestIsServedAndAnswered() {
        assertThat(send(VOTE)).isCompletedWithValue(VOTE);
        assertThat(served).hasValue(1);
    }

    @Test
    void aLostRequestIsNotServedAndALostAnswerIsNotHeard() {
        net.set("", Map.of(THERE, new Trouble.Cut()));
        assertThat(send(VOTE)).isNotDone();
        assertThat(served).hasValue(0);
        net.set("", Map.of(BACK, new Trouble.Cut()));
        assertThat(send(VOTE)).isNotDone();
        assertThat(served).hasValue(1);
    }

    @Test
    void aDoubledRequestIsServedTwiceUnlessItIsPartOfASnapshot() {
        net.set("", Map.of(THERE, new Trouble.Duplicate(1), BACK, new Trouble.Duplicate(1)));
        assertThat(send(APPEND)).isCompleted();
        assertThat(served).hasValue(2);
        assertThat(send(InstallSnapshotRequestProto.getDefaultInstance())).isCompleted();
        assertThat(served).hasValue(3);
    }

    @Test
    void theSenderLearnsOfLostEntriesOrTheirLostAnswerAfterTheCut() throws Exception {
        for (Link link : List.of(THERE, BACK)) {
            net.set("", Map.of(link, new Trouble.Cut()));
            var answer = send(APPEND);
            assertThat(answer).isNotDone();
            net.heal();
            await("the failure", answer::isCompletedExceptionally);
        }
        assertThat(served).hasValue(1);
    }

    @Test
    void aLateRequestIsAnsweredWhenItHasCome() {
        net.set("", Map.of(THERE, new Trouble.Delay(Duration.ofMillis(50), Duration.ofMillis(50))));
        long begin = System.nanoTime();
        assertThat(send(APPEND)).succeedsWithin(Duration.ofSeconds(30));
        assertThat(Duration.ofNanos(System.nanoTime() - begin)).isGreaterThanOrEqualTo(Duration.ofMillis(50));
    }
}
