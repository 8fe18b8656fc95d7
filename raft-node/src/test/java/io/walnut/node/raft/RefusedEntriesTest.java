package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Clients rarely see a mistake here, because the next request corrects the count. So that request is never answered. */
class RefusedEntriesTest {
    @Test
    void aFollowerDoesNotCountForWhatLiesBeforeTheEntriesThatItRefuses(@TempDir Path directory) throws Exception {
        AtomicBoolean armed = new AtomicBoolean();
        AtomicBoolean refused = new AtomicBoolean();
        AtomicBoolean askedAgain = new AtomicBoolean();
        PeerCall.Interceptor gate = (call, next) -> {
            if (!armed.get() || call.lane() != Lane.DATA) {
                return next.handle(call);
            }
            if (refused.get()) {
                askedAgain.set(true);
                return new CompletableFuture<MessageLite>();
            }
            return next.handle(call)
                    .whenComplete((reply, _) -> refused.set(reply instanceof AppendEntriesReplyProto answer
                            && answer.getResult() == AppendEntriesReplyProto.AppendResult.INCONSISTENCY));
        };
        try (LoopbackCluster cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withPeerCalls(options.nodeId().equals("n3") ? List.of(gate) : List.of()))) {
            cluster.submit("all have this");
            cluster.awaitEqual();
            cluster.stop("n3");
            for (int i = 0; i < 5; i++) {
                cluster.submit("n3 lacks this");
            }
            cluster.stop("n1");
            cluster.stop("n2");
            armed.set(true);
            for (String id : List.of("n3", "n2", "n1")) {
                cluster.start(id);
            }
            await("the leader has gone back", askedAgain::get);

            assertThat(cluster.node(cluster.awaitLeader())
                            .status()
                            .matchIndexes()
                            .get("n3"))
                    .isLessThanOrEqualTo(cluster.node("n3").status().lastIndex());
        }
    }
}
