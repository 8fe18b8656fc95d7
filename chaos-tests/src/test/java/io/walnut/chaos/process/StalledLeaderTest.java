package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.NodeLayout;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A leader whose disk hangs outside a write of entries. {@link HangSweepTest} tries all its operations. */
@Tag("full")
@ExtendWith(QuickStart.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StalledLeaderTest {
    private GatedCluster cluster;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = new GatedCluster(directory, LogContent.steadyNodes());
        cluster.start();
    }

    @AfterAll
    void stop() throws IOException {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Test
    void aLeaderThatHangsInASnapshotIsReplaced() throws Exception {
        NodeLayout leader = cluster.awaitHealthy();
        DiskGate gate = cluster.gate(leader);
        gate.hangFrom(operation ->
                operation.thread().endsWith("-snapshot") && operation.file().startsWith("/wal"));

        whileHanging(gate, () -> cluster.run("snapshot"), () -> {
            cluster.write();
            cluster.assertReported(leader);
        });
    }

    /** Only this file hangs, so the node could store its vote and win another election. */
    @Test
    void aLeaderThatHangsBeforeItIsReadyIsReplacedAndDoesNotLeadAgain() throws Exception {
        NodeLayout next = cluster.otherThan(cluster.awaitHealthy()).getFirst();
        DiskGate gate = cluster.gate(next);
        gate.hangOnly(operation -> operation.file().contains("raft-meta.conf"));

        whileHanging(gate, () -> cluster.run("transfer-leader", next.id()), () -> {
            cluster.write();
            cluster.assertReported(next);
            long term = cluster.status(next).term();

            assertThat(cluster.run("transfer-leader", next.id()).exitCode()).isNotZero();
            cluster.write();
            assertThat(cluster.status(next).term()).isEqualTo(term);
        });
    }

    private interface Check {
        void run() throws Exception;
    }

    private void whileHanging(DiskGate gate, Runnable cause, Check check) throws Exception {
        CompletableFuture<Void> done =
                CompletableFuture.runAsync(cause, task -> Thread.ofPlatform().start(task));
        try {
            await("the disk hangs", () -> gate.hanging().isPresent());
            check.run();
        } finally {
            gate.release();
        }
        done.join();
        cluster.write();
        cluster.assertWhole();
    }
}
