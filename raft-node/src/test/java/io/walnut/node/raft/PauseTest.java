package io.walnut.node.raft;

import static io.walnut.node.raft.PrivateFields.read;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.util.JvmPauseMonitor;
import org.apache.ratis.util.TimeDuration;
import org.apache.ratis.util.function.CheckedConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PauseTest {
    @TempDir
    Path directory;

    /** As when a laptop wakes up or paused containers continue. */
    @Test
    void aClusterWhoseMembersWereAllPausedForADayContinues() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            cluster.submit("before");
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            long term = leader.status().term();
            for (String id : cluster.ids()) {
                reportPause(cluster.node(id), TimeDuration.valueOf(1, TimeUnit.DAYS));
            }
            // Ratis only queues the step-down. A command that overtakes it has an unknown outcome.
            await("a new term", () -> leader.status().term() > term);
            cluster.submit("after");
            cluster.awaitEqual();
            assertThat(cluster.failures()).isEmpty();
        }
    }

    /** Does what Ratis does when it notices that the process stood still. */
    @SuppressWarnings("unchecked")
    private static void reportPause(RaftGroupNode node, TimeDuration pause) throws Exception {
        Object monitor = read(node.division().getRaftServer(), "pauseMonitor");
        assertThat(monitor).isInstanceOf(JvmPauseMonitor.class);
        ((CheckedConsumer<TimeDuration, Exception>) read(monitor, "handler")).accept(pause);
    }
}
