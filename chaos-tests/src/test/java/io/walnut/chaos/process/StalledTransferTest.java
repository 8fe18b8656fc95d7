package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;

import io.walnut.cli.local.NodeLayout;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The followers cannot commit without the leader's disk here, because one of them needs a snapshot from it. */
@Tag("slow")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class StalledTransferTest {
    @Test
    void aLeaderThatHangsWhileItPreparesASnapshotForAFollowerIsReplaced(@TempDir Path directory) throws Exception {
        try (var cluster = new GatedCluster(directory, LogContent.steadyNodes().with("snapshot.every", "2s"))) {
            cluster.start();
            NodeLayout leader = cluster.awaitHealthy();
            NodeLayout away = cluster.otherThan(leader).getFirst();
            cluster.stop(away);
            NumberedLoad.fill(cluster.walnut, 20);
            long missed = cluster.status(leader).commitIndex();
            await("the leader has purged what the follower lacks", Duration.ofMinutes(5), () -> {
                NumberedLoad.makeEntries(cluster.walnut, 500);
                return cluster.status(leader).walStartLsn() > missed;
            });
            DiskGate gate = cluster.gate(leader);
            gate.hangAllFrom(operation -> operation.file().contains("sending"));

            cluster.start(away);
            try {
                await("the disk hangs", () -> gate.hanging().isPresent());
                cluster.write();
            } finally {
                gate.release();
            }
            cluster.assertWhole();
        }
    }
}
