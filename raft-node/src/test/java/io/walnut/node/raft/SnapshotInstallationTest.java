package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.snapshot.SnapshotReceiver;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A follower that needs a snapshot, behind a port that the test controls. */
@Tag("full")
class SnapshotInstallationTest {
    private volatile PeerCall.Interceptor port = (call, next) -> next.handle(call);
    private final AtomicLong bytesThroughRatis = new AtomicLong();
    private LoopbackCluster cluster;
    private String follower;
    private long entry;

    @BeforeEach
    void leaveAFollowerBehind(@TempDir Path directory) throws IOException {
        cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withPeerCalls(List.of((call, next) -> {
                    if (call.request() instanceof InstallSnapshotRequestProto part) {
                        part.getSnapshotChunk()
                                .getFileChunksList()
                                .forEach(chunk -> bytesThroughRatis.addAndGet(
                                        chunk.getData().size()));
                    }
                    return port.intercept(call, next);
                })));
        cluster.submit("first");
        cluster.awaitEqual();
        follower = cluster.aFollower();
        cluster.stop(follower);
        entry = cluster.submit("x".repeat(600_000)).index();
        cluster.submit("last");
        cluster.awaitEqual();
        for (String id : cluster.ids()) {
            if (!id.equals(follower)) {
                ((WalRaftLog) cluster.node(id).division().getRaftLog())
                        .purgeAllBefore(cluster.node(id).takeSnapshot());
            }
        }
        // This leader would send the purged entries from its cache.
        RaftGroupNode leader = cluster.node(cluster.awaitLeader());
        long term = leader.status().term();
        await("another term", () -> {
            leader.transferLeadership(LoopbackCluster.STEADY);
            return leader.status().term() > term;
        });
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
    }

    private void awaitInstalled() throws IOException {
        cluster.submit("after");
        cluster.awaitEqual();
        assertThat(cluster.node(follower).latestSnapshot()).isGreaterThan(entry);
        assertThat(cluster.node(follower).reads().readCommand(entry)).isEqualTo(UTF_8.encode("x".repeat(600_000)));
        assertThat(cluster.failures()).isEmpty();
    }

    private static boolean carriesFiles(PeerCall call) {
        return call.request() instanceof RaftClientRequestProto request
                && request.getMessage().getContent().startsWith(ByteString.copyFromUtf8(SnapshotReceiver.REQUESTS));
    }

    private static boolean installs(PeerCall call) {
        return call.request() instanceof InstallSnapshotRequestProto part
                && part.getSnapshotChunk().getDone();
    }

    @Test
    void eachPartIsStoredWhileAnotherThreadHasTheServersLock() throws Exception {
        CompletableFuture<RaftGroupNode> started = new CompletableFuture<>();
        port = (call, next) -> !carriesFiles(call)
                ? next.handle(call)
                : started.thenApplyAsync(
                        node -> {
                            synchronized (node.division()) {
                                return assertDoesNotThrow(
                                        () -> next.handle(call).get(60, TimeUnit.SECONDS));
                            }
                        },
                        Thread.ofPlatform().daemon()::start);
        started.complete(cluster.start(follower));
        awaitInstalled();
        assertThat(bytesThroughRatis).hasValue(0);
        Path group = cluster.groupDirectory(follower);
        await(
                "nothing is left",
                () -> Files.notExists(group.resolve("received"))
                        && Arrays.equals(group.resolve("discarded").toFile().list(), new String[0]));
    }

    @Test
    void aFollowerThatRefusesTheFilesGetsThemThroughRatis() throws Exception {
        port = (call, next) -> carriesFiles(call)
                ? CompletableFuture.failedFuture(new IOException("unknown request"))
                : next.handle(call);
        cluster.start(follower);
        awaitInstalled();
        assertThat(bytesThroughRatis).hasValueGreaterThan(600_000);
    }

    @Test
    void nothingIsInstalledIfARestartHasRemovedTheFiles() throws Exception {
        AtomicInteger attempts = new AtomicInteger();
        port = (call, next) -> {
            if (installs(call) && attempts.getAndIncrement() == 0) {
                assertDoesNotThrow(() ->
                        DurableFiles.deleteTree(cluster.groupDirectory(follower).resolve("incoming")));
            }
            return next.handle(call);
        };
        cluster.start(follower);
        awaitInstalled();
        assertThat(attempts).hasValueGreaterThan(1);
    }
}
