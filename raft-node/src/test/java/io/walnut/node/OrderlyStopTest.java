package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.ClusterMembers;
import io.walnut.client.Walnut;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The others also replace a leader that just ends, so only the messages show whether it has handed over. */
class OrderlyStopTest {
    @Test
    void aLeaderThatIsStoppedAsksAnotherMemberToTakeOver(@TempDir Path directory) throws Exception {
        List<String> handedOverBy = new CopyOnWriteArrayList<>();
        PeerCall.Interceptor watch = (call, next) -> {
            if (call.request() instanceof StartLeaderElectionRequestProto) {
                handedOverBy.add(call.from());
            }
            return next.handle(call);
        };
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints());
                Node first = Node.start(members.config(1, "test", directory.resolve("n1")), Assertions::fail)) {
            for (int n = 2; n <= 3; n++) {
                members.start(n, members.config(n, "test", directory.resolve("n" + n)), watch);
            }
            members.awaitReady();
            await("n1 is ready", () -> first.health().ready());
            new ClusterMembers(walnut).transferLeader("n1");
            handedOverBy.clear();

            first.stop();

            assertThat(handedOverBy).contains("n1");
        }
    }
}
