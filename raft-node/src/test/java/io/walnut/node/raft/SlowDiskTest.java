package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.state.Applied;
import io.walnut.wal.WalObserver;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Members whose disks hang or are slow, each by itself. */
@Tag("full")
class SlowDiskTest {
    @TempDir
    Path directory = Path.of(".");

    private final Map<String, SlowWrites> disks = new ConcurrentHashMap<>();
    private LoopbackCluster cluster;

    /**
     * Holds up each write before the log hears that it is durable. It holds the log's lock meanwhile, so that appends of the member
     * wait, too, as they do on a disk that has hung for so long that memory is full.
     */
    private static final class SlowWrites implements WalObserver {
        private volatile Duration delay = Duration.ZERO;

        @Override
        public void wrote(int batches, long bytes, long queueNanos, long nanos, boolean durable) {
            long begin = System.nanoTime();
            while (System.nanoTime() - begin < delay.toNanos()) {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        }
    }

    @BeforeEach
    void start() throws Exception {
        cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withWalObserver(disks.computeIfAbsent(options.nodeId(), _ -> new SlowWrites())));
        cluster.submit("before");
        cluster.awaitEqual();
    }

    @AfterEach
    void stop() throws Exception {
        disks.values().forEach(disk -> disk.delay = Duration.ZERO);
        cluster.close();
    }

    private void delay(String id, Duration delay) {
        Objects.requireNonNull(disks.get(id)).delay = delay;
    }

    private CompletableFuture<Applied> submitTo(String id, String text) {
        return cluster.node(id).writes().submit(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
    }

    private String awaitLeaderOtherThan(String id) {
        await("a leader other than " + id, () -> leaderOtherThan(id) != null);
        return Objects.requireNonNull(leaderOtherThan(id));
    }

    private @Nullable String leaderOtherThan(String id) {
        return cluster.ids().stream()
                .filter(other -> !other.equals(id) && cluster.node(other).isReadyLeader())
                .findFirst()
                .orElse(null);
    }

    @Test
    void aLeaderWhoseDiskHangsIsReplacedAndGoesOnAsAFollowerWhenTheDiskAnswers() {
        String slow = cluster.awaitLeader();
        delay(slow, Duration.ofDays(1));
        // Each from a thread of its own: with the log's lock taken the call itself waits.
        for (int i = 0; i < 3; i++) {
            String text = "in doubt " + i;
            Thread.startVirtualThread(() -> {
                CompletableFuture<?> _ = submitTo(slow, text);
            });
        }

        String next = awaitLeaderOtherThan(slow);
        submitTo(next, "after").orTimeout(20, TimeUnit.SECONDS).join();

        await(
                "the hang is noticed",
                () -> cluster.node(slow).health().slowDisk().orElse("").contains("does not answer"));
        await(
                "the former leader no longer claims to lead",
                () -> cluster.node(slow).status().role() != RaftStatus.Role.LEADER);
        RaftStatus status = cluster.node(slow).status();
        assertThat(status.troubles())
                .singleElement()
                .asString()
                .contains("the disk of node " + slow + " does not answer");
        assertThat(status.whyNotReady(cluster.node(slow).isReadyLeader())).isPresent();
        assertThat(cluster.node(slow).reads().stale()).isPresent();

        delay(slow, Duration.ZERO);
        await(slow + " follows", () -> cluster.state(slow).texts().contains("after"));
        assertThat(cluster.node(next).isReadyLeader()).isTrue();
        assertThat(cluster.failures()).isEmpty();
        cluster.awaitEqual();
    }

    @Test
    void theFollowersCommitWithoutTheLeadersDiskAndASnapshotWaitsForIt() throws Exception {
        RaftGroupNode leader = cluster.node(cluster.awaitLeader());
        await(
                "a command that is applied before the leader has synced it",
                () -> leader.writes()
                        .stage(List.of(StandardCharsets.UTF_8.encode("not synced")), null)
                        .thenApply(applied -> leader.status().durableIndex() < applied.index())
                        .orTimeout(20, TimeUnit.SECONDS)
                        .join());

        assertThat(leader.takeSnapshot()).isLessThanOrEqualTo(leader.status().durableIndex());
        cluster.awaitEqual();
    }

    @Test
    void aLeaderWhoseDiskIsSlowIsReplaced() {
        String slow = cluster.awaitLeader();
        delay(slow, Duration.ofMillis(500));

        await("a leader other than " + slow, () -> {
            if (leaderOtherThan(slow) == null) {
                submitTo(slow, "slow")
                        .exceptionally(_ -> new Applied(0, ByteBuffer.allocate(0)))
                        .join();
            }
            return leaderOtherThan(slow) != null;
        });
        String next = awaitLeaderOtherThan(slow);
        for (int i = 0; i < 20; i++) {
            submitTo(next, "quick " + i).orTimeout(20, TimeUnit.SECONDS).join();
        }

        assertThat(cluster.node(next).isReadyLeader()).isTrue();
        assertThat(cluster.node(slow).status().troubles())
                .singleElement()
                .asString()
                .contains("the disk of node " + slow);
    }

    @Test
    void leadershipStaysWhereAllDisksAreSlow() {
        String leader = cluster.awaitLeader();
        long term = cluster.node(leader).status().term();
        cluster.ids().forEach(id -> delay(id, Duration.ofMillis(300)));

        for (int i = 0; i < 8; i++) {
            submitTo(leader, "slow " + i).orTimeout(20, TimeUnit.SECONDS).join();
        }

        assertThat(cluster.node(leader).status().term()).isEqualTo(term);
        assertThat(cluster.node(leader).status().troubles()).isEmpty();
    }
}
