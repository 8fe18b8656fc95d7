package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.Successors;
import io.walnut.node.raft.transport.wire.Lane;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.apache.ratis.server.impl.Applier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Leaders that stall at a step that the tests with processes cannot stop. */
@Tag("full")
class StallTest {
    @TempDir
    Path directory = Path.of(".");

    private final CompletableFuture<Void> released = new CompletableFuture<>();
    private volatile String withheld = "";
    private LoopbackCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withElectionTimeout(Duration.ofSeconds(1))
                        .withPeerCalls(List.of((call, next) -> call.lane() == Lane.DATA && withheld.equals(call.from())
                                ? new CompletableFuture<>()
                                : next.handle(call))));
        cluster.submit("before");
    }

    @AfterEach
    void stop() throws Exception {
        released.complete(null);
        cluster.close();
    }

    @Test
    void callsThatWaitForTheLocksOfAStalledLeaderEnd() {
        String id = cluster.awaitLeader();
        RaftGroupNode leader = cluster.node(id);
        hold(held -> Applier.appending(leader.division(), () -> {
            synchronized (leader.division()) {
                held.run();
                return id;
            }
        }));

        List<Future<?>> waiting = List.of(submit(leader), submit(leader));

        waiting.forEach(call -> assertFails(call, SubmitException.OutcomeUnknown.class));
        assertFails(submit(leader), SubmitException.NotLeader.class);
        awaitSuccessor(id);
    }

    @Test
    void aLeaderThatCannotApplyIsReplacedAndItsReadsEnd() {
        String id = cluster.awaitLeader();
        RaftGroupNode leader = cluster.node(id);
        hold(held -> {
            synchronized (cluster.state(id)) {
                held.run();
            }
        });

        Future<?> write = submit(leader);
        await(
                "the entry is committed",
                () -> cluster.ids().stream()
                        .filter(other -> !other.equals(id))
                        .anyMatch(other -> cluster.state(other).texts().contains("waiting")));
        Future<?> read = leader.reads().readBarrier();

        assertFails(write, SubmitException.OutcomeUnknown.class);
        assertFails(read, SubmitException.NotLeader.class);
        awaitSuccessor(id);
        assertThat(leader.status().troubles()).singleElement().asString().contains("waiting to be applied");
    }

    /** Ratis lets no follower stand at the request of a leader of whose term it has no entry. */
    @Test
    void aNewLeaderThatCannotReadWhatItsFollowersLackIsReplaced() {
        String id = cluster.aFollower();
        RaftGroupNode next = cluster.node(id);
        cluster.awaitEqual();
        withheld = id;
        try (var _ = ((WalRaftLog) next.division().getRaftLog()).diskCalls().begin()) {
            await(id + " stalls", () -> {
                cluster.ids().stream()
                        .map(cluster::node)
                        .filter(RaftGroupNode::isReadyLeader)
                        .forEach(leader -> leader.transferLeadership(Duration.ofSeconds(2), id::equals));
                return next.health().stalls().isStalled();
            });

            awaitSuccessor(id);
        }
    }

    @Test
    void aTransferIsNotRepeatedWhileItsTargetHangs() {
        RaftGroupNode leader = cluster.node(cluster.awaitLeader());
        String target = cluster.aFollower();
        hold(held -> {
            synchronized (cluster.node(target).division()) {
                held.run();
            }
        });
        leader.transferLeadership(Duration.ofMillis(100), target::equals);
        await(target + " is silent", () -> !Successors.answers(leader.division(), target));

        assertThat(CompletableFuture.runAsync(
                        () -> leader.transferLeadership(Duration.ofDays(1), target::equals),
                        Thread::startVirtualThread))
                .succeedsWithin(LoopbackCluster.DEADLINE);
    }

    private interface Holder {
        void hold(Runnable untilReleased);
    }

    /** Returns when another thread holds its locks, which it does until the test ends. */
    private void hold(Holder holder) {
        var holding = new CompletableFuture<Void>();
        Thread.ofPlatform()
                .start(() -> holder.hold(() -> {
                    holding.complete(null);
                    released.join();
                }));
        holding.join();
    }

    private static Future<?> submit(RaftGroupNode node) {
        return CompletableFuture.completedFuture(UTF_8.encode("waiting"))
                .thenComposeAsync(node.writes()::submit, Thread::startVirtualThread);
    }

    private static void assertFails(Future<?> call, Class<? extends SubmitException> type) {
        assertThat(call)
                .failsWithin(LoopbackCluster.DEADLINE)
                .withThrowableThat()
                .withCauseInstanceOf(type);
    }

    private void awaitSuccessor(String id) {
        await(
                "another leader",
                () -> cluster.ids().stream()
                        .anyMatch(other ->
                                !other.equals(id) && cluster.node(other).isReadyLeader()));
    }
}
