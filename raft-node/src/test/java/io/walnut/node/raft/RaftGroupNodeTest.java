package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.storage.FollowerRetention;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.storage.WalRaftLogTest;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.wal.WalCorruptException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class RaftGroupNodeTest {
    @TempDir
    Path directory;

    @Test
    void commandsAreAppliedOnEveryMemberInTheSameOrder() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            List<CompletableFuture<Applied>> appends = new ArrayList<>();
            for (int i = 0; i < 500; i++) {
                appends.add(leader.writes().submit(text("command " + i)));
            }
            for (int i = 0; i < appends.size(); i++) {
                assertThat(appends.get(i).get(30, TimeUnit.SECONDS).result().getInt(0))
                        .isEqualTo(i);
            }
            cluster.awaitEqual();
            assertThat(cluster.state("n1").commands())
                    .hasSize(500)
                    .isEqualTo(cluster.state("n2").commands());
        }
    }

    @Test
    void aRepairCanMakeTheLeaderStepDown() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            long term = leader.status().term();

            new RatisConsensus(leader.division()).stepDown();

            await("another term has begun", () -> leader.status().term() > term);
        }
    }

    @Test
    void theRecommendedSizesFitTogether() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(
                directory,
                1,
                options -> RaftOptions.of(options.nodeId(), options.groupId(), options.peers(), options.directory()))) {
            cluster.submit("x".repeat(8 << 20));
        }
    }

    /** 24 MiB in segments of 4, fewer entries than are preserved for others: a snapshot alone would give nothing back. */
    @Test
    void oneSnapshotFreesTheSpaceOfTrimmedEntries() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 1)) {
            for (int i = 0; i < 12; i++) {
                cluster.submit("x".repeat(1 << 20));
            }
            cluster.node("n1").takeSnapshot();
            for (int i = 0; i < 12; i++) {
                cluster.submit("x".repeat(1 << 20));
            }
            assertThat(segmentFiles(cluster.groupDirectory("n1"))).isGreaterThan(8);
            cluster.state("n1").needOnlyFrom(Long.MAX_VALUE);
            cluster.submit("the trim");

            cluster.node("n1").snapshots().freeSpace();

            await("segments are gone", () -> segmentFiles(cluster.groupDirectory("n1")) <= 4);
            cluster.submit("after");
            cluster.stop("n1");
            cluster.start("n1");
            cluster.awaitLeader();
            assertThat(cluster.state("n1").texts()).hasSize(26).endsWith("the trim", "after");
        }
    }

    @Test
    void aMemberThatCouldNotStoreItsVoteStandsAgain() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 1)) {
            cluster.submit("before");
            long term = cluster.node("n1").status().term();
            cluster.stop("n1");
            Path obstacle = Files.createDirectory(cluster.groupDirectory("n1").resolve("votes.new"));
            RaftGroupNode node = cluster.start("n1");
            await("an election that fails", () -> node.status().term() > term);
            Files.delete(obstacle);
            cluster.submit("after");
        }
    }

    private static long segmentFiles(Path group) {
        try (var tree = Files.walk(group)) {
            return tree.filter(path -> path.toString().endsWith(".seg")).count();
        } catch (IOException | UncheckedIOException e) {
            return Long.MAX_VALUE; // a file went away under the walk
        }
    }

    @Test
    void damageIsLoggedOncePerPlace() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 1)) {
            long damaged = cluster.submit("x".repeat(1 << 20)).index();
            long good = cluster.submit("x".repeat(1 << 20)).index();
            RaftGroupNode node = cluster.node("n1");
            WalRaftLog log = (WalRaftLog) node.division().getRaftLog();
            // While the entry is in memory, readers get that good copy.
            for (int i = 0; i < 8 || log.copyIfBypassed(damaged, 0, 1).isPresent(); i++) {
                cluster.submit("x".repeat(1 << 20));
            }
            assertThat(node.storage().damagedPlaces()).isZero();
            Path first;
            try (var files = Files.list(cluster.groupDirectory("n1").resolve("wal"))) {
                first = files.filter(path -> path.toString().endsWith(".seg"))
                        .sorted()
                        .findFirst()
                        .orElseThrow();
            }
            try (FileChannel file = FileChannel.open(first, StandardOpenOption.WRITE)) {
                file.write(ByteBuffer.wrap(new byte[] {'y'}), 500_000);
            }

            for (int i = 0; i < 3; i++) {
                assertThatThrownBy(() -> node.reads().readCommand(damaged)).isInstanceOf(WalCorruptException.class);
            }
            assertThat(node.storage().damagedPlaces()).isOne();
            assertThat(node.reads().readCommand(good).remaining()).isEqualTo(1 << 20);
        }
    }

    @Test
    void aGroupOfOneCommitsByItself() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 1)) {
            cluster.submit("alone");
            assertThat(cluster.state("n1").texts()).containsExactly("alone");
        }
    }

    @Test
    void aFollowerRefusesACommandAndNamesTheLeader() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            String leader = cluster.awaitLeader();
            String follower = cluster.aFollower();
            await("the follower knows", () -> cluster.node(follower).leader().isPresent());
            assertThat(failure(cluster.node(follower).writes().submit(text("x"))))
                    .isInstanceOfSatisfying(
                            SubmitException.NotLeader.class,
                            e -> assertThat(e.leaderId()).hasValue(leader));
        }
    }

    /** The check itself is in {@link WalRaftLogTest}. */
    @Test
    void aFollowerKnowsWhoseEntriesItTakes() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            cluster.submit("x");
            WalRaftLog log =
                    (WalRaftLog) cluster.node(cluster.aFollower()).division().getRaftLog();
            await("an entry has come", () -> log.lastRequestWasKnown());
        }
    }

    /** Hands on what comes in a thread of its own, as who holds messages up does. */
    private static final class Postman implements PeerCall.Interceptor {
        private final AtomicInteger seen = new AtomicInteger();

        @Override
        public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
            seen.incrementAndGet();
            return CompletableFuture.completedFuture(call.copy())
                    .thenComposeAsync(same -> next.handle(same).thenApply(MessageLite.class::cast));
        }
    }

    @Test
    void aLeaderHearsAllFollowersWhileAnAppendWaitsForTheDisk() throws Exception {
        MessageGate gate = new MessageGate();
        try (LoopbackCluster cluster = LoopbackCluster.started(
                directory, 3, options -> options.withPeerCalls(List.of(gate.of(options.nodeId()))))) {
            cluster.submit("first");
            cluster.awaitEqual();
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            gate.holdAnswersTo(leader.status().nodeId());
            var applied = leader.writes().submit(ByteBuffer.wrap(new byte[] {'x'}));
            long last = leader.status().lastIndex();
            await("the local sync", () -> leader.status().durableIndex() >= last);

            var _ = Applier.appending(leader.division(), () -> {
                synchronized (leader.division()) {
                    gate.release();
                    await(
                            "both answers",
                            () -> leader.status().matchIndexes().values().stream()
                                    .allMatch(index -> index >= last));
                    return last;
                }
            });

            assertThat(applied).succeedsWithin(LoopbackCluster.DEADLINE);
        }
    }

    @Test
    void anInterceptorMayPassPeerRequestsOnInAnotherThread() throws Exception {
        Postman postman = new Postman();
        try (LoopbackCluster cluster =
                LoopbackCluster.started(directory, 3, options -> options.withPeerCalls(List.of(postman)))) {
            cluster.submit("x");
            WalRaftLog log =
                    (WalRaftLog) cluster.node(cluster.aFollower()).division().getRaftLog();
            await("an entry has come", log::lastRequestWasKnown);
            assertThat(postman.seen).hasPositiveValue();
        }
    }

    @Test
    void withoutAMajorityNothingIsAcknowledgedAndTheOutcomeIsUnknown() throws Exception {
        try (LoopbackCluster cluster =
                LoopbackCluster.started(directory, 3, options -> options.withElectionTimeout(LoopbackCluster.HASTY))) {
            String leader = cluster.awaitLeader();
            for (String id : cluster.ids()) {
                if (!id.equals(leader)) {
                    cluster.stop(id);
                }
            }
            CompletableFuture<Applied> lost = cluster.node(leader).writes().submit(text("lost?"));
            assertThat(failure(lost))
                    .isInstanceOfAny(SubmitException.OutcomeUnknown.class, SubmitException.NotLeader.class);
        }
    }

    @Test
    void aReadBarrierOnAFollowerSeesWhatWasAcknowledgedBefore() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            String follower = cluster.aFollower();
            await("the follower knows", () -> cluster.node(follower).leader().isPresent());
            for (int i = 0; i < 20; i++) {
                Applied applied = cluster.submit("command " + i);
                long seen = cluster.node(follower).reads().readBarrier().get(30, TimeUnit.SECONDS);
                assertThat(seen).isGreaterThanOrEqualTo(applied.index());
                assertThat(cluster.state(follower).texts()).hasSizeGreaterThan(i);
            }
        }
    }

    @Test
    void anotherMemberLeadsWhenTheLeaderStopsAndNothingAcknowledgedIsLost() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            List<String> acknowledged = new ArrayList<>();
            for (int round = 0; round < 3; round++) {
                for (int i = 0; i < 20; i++) {
                    cluster.submit(round + "/" + i);
                    acknowledged.add(round + "/" + i);
                }
                String leader = cluster.awaitLeader();
                cluster.stop(leader);
                cluster.submit(round + "/without");
                acknowledged.add(round + "/without");
                cluster.start(leader);
            }
            cluster.awaitEqual();
            assertThat(cluster.state("n1").texts()).isEqualTo(acknowledged);
        }
    }

    @Test
    void allMembersStopAndStartAgainWithEverythingThere() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            List<String> acknowledged = new ArrayList<>();
            for (int round = 0; round < 3; round++) {
                acknowledged.add("round " + round);
                cluster.submit("round " + round);
                for (String id : cluster.ids()) {
                    cluster.stop(id);
                }
                for (String id : cluster.ids()) {
                    cluster.start(id);
                }
            }
            cluster.submit("end");
            acknowledged.add("end");
            cluster.awaitEqual();
            assertThat(cluster.state("n2").texts()).isEqualTo(acknowledged);
        }
    }

    @Test
    void aRestartReplaysOnlyWhatCameAfterTheSnapshot() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            for (int i = 0; i < 50; i++) {
                cluster.submit("before " + i);
            }
            cluster.awaitEqual();
            long snapshot = cluster.node("n1").takeSnapshot();
            assertThat(snapshot).isGreaterThanOrEqualTo(50);
            for (int i = 0; i < 7; i++) {
                cluster.submit("after " + i);
            }
            cluster.awaitEqual();
            cluster.stop("n1");
            cluster.start("n1");
            cluster.awaitEqual();
            assertThat(cluster.state("n1").appliedSinceLoad()).isEqualTo(7);
            assertThat(cluster.state("n1").commands())
                    .isEqualTo(cluster.state("n2").commands());
        }
    }

    @Test
    void aWipedFollowerBehindThePurgedLogIsSentASnapshotAndCanReadEveryRecord() throws Exception {
        // So many appends at once, and one follower alone to confirm them: a busy machine is no reason for an election
        // here.
        try (LoopbackCluster cluster =
                LoopbackCluster.started(directory, 3, options -> options.withElectionTimeout(Duration.ofSeconds(3)))) {
            String follower = cluster.aFollower();
            cluster.stop(follower);
            DurableFiles.deleteTree(cluster.directory(follower));
            String filler = "x".repeat(200);
            RaftGroupNode leader = cluster.node(cluster.awaitLeader());
            List<CompletableFuture<Applied>> appends = new ArrayList<>();
            for (int i = 0; i < 3 * FollowerRetention.PRESERVED_ENTRIES; i++) {
                appends.add(leader.writes().submit(text(i + filler)));
            }
            CompletableFuture.allOf(appends.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);
            cluster.awaitEqual();
            for (String id : cluster.ids()) {
                if (!id.equals(follower)) {
                    cluster.node(id).takeSnapshot();
                    await("a purge", () -> cluster.node(id).status().firstIndex() > 0);
                }
            }
            cluster.start(follower);
            cluster.submit("after");
            cluster.awaitEqual();
            assertThat(cluster.state(follower).appliedSinceLoad()).isLessThan(2 * FollowerRetention.PRESERVED_ENTRIES);
            for (RecordingState.Command command : cluster.state(follower).commands()) {
                assertThat(utf8(cluster.node(follower).reads().readCommand(command.lsn())))
                        .isEqualTo(command.text());
            }
            cluster.stop(follower);
            cluster.start(follower);
            cluster.awaitEqual();
        }
    }

    @Test
    void snapshotsAreTakenByThemselvesAndTwoAreKept() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(
                directory,
                1,
                options -> options.withSnapshots(new RaftOptions.Snapshots(1000, Duration.ofMinutes(5))))) {
            for (int round = 0; round < 4; round++) {
                long before = cluster.node("n1").status().snapshotIndex();
                cluster.submit("x".repeat(1000));
                await(
                        "a snapshot",
                        () -> countSnapshots(cluster) > 0 && cluster.node("n1").latestSnapshot() > before);
            }
            await("two are kept", () -> countSnapshots(cluster) == 2);
        }
    }

    @Test
    void aDirectoryOfAnotherMemberIsRefused() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            cluster.submit("x");
            cluster.awaitEqual();
            cluster.stop("n1");
            cluster.stop("n2");
            DurableFiles.deleteTree(cluster.directory("n2"));
            Files.move(cluster.directory("n1"), cluster.directory("n2"));
            assertThatThrownBy(() -> cluster.start("n2"))
                    .isInstanceOfSatisfying(
                            StartRefusedException.class,
                            e -> assertThat(e.reason()).isEqualTo(StartRefusedException.Reason.FOREIGN_DIRECTORY));
        }
    }

    @Test
    void aSingleNodeRefusesALogBesideAnEmptiedVote() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 1)) {
            cluster.submit("x");
            cluster.awaitEqual();
            cluster.stop("n1");
            DurableFiles.deleteTree(cluster.groupDirectory("n1").resolve("current"));
            assertThatThrownBy(() -> cluster.start("n1"))
                    .isInstanceOfSatisfying(
                            StartRefusedException.class,
                            e -> assertThat(e.reason()).isEqualTo(StartRefusedException.Reason.VOTE_LOST));
        }
    }

    @Test
    void aCommandLargerThanTheLimitIsRefusedBeforeAnythingHappens() throws Exception {
        try (LoopbackCluster cluster =
                LoopbackCluster.started(directory, 1, options -> options.withMaxEntryBytes(64 * 1024))) {
            String leader = cluster.awaitLeader();
            assertThatThrownBy(() -> cluster.node(leader).writes().submit(ByteBuffer.allocate(64 * 1024 + 1)))
                    .isInstanceOf(IllegalArgumentException.class);
            cluster.submit("x".repeat(64 * 1024));
            assertThat(cluster.node(leader).isReadyLeader()).isTrue();
        }
    }

    @Test
    void theStatusOfALeaderShowsHowFarTheOthersAre() throws Exception {
        try (LoopbackCluster cluster = LoopbackCluster.started(directory, 3)) {
            Applied applied = cluster.submit("x");
            String leader = cluster.awaitLeader();
            await(
                    "matches",
                    () -> cluster.node(leader).status().matchIndexes().values().stream()
                            .allMatch(index -> index >= applied.index()));
            await(
                    "all commit indexes",
                    () -> cluster.node(leader).status().commitIndexes().size() >= 3);
            // The two followers are a majority, so the leader's own sync may end after the commit.
            await("its own sync", () -> cluster.node(leader).status().durableIndex() >= applied.index());
            RaftStatus status = cluster.node(leader).status();
            assertThat(status.role()).isEqualTo(RaftStatus.Role.LEADER);
            assertThat(status.matchIndexes()).hasSize(2).doesNotContainKey(leader);
            assertThat(status.commitIndexes()).hasSize(3);
            assertThat(status.healthy()).isTrue();
        }
    }

    private long countSnapshots(LoopbackCluster cluster) {
        try (var paths = Files.list(cluster.groupDirectory("n1").resolve("snapshots"))) {
            return paths.count();
        } catch (IOException e) {
            return 0;
        }
    }

    private static Throwable failure(CompletableFuture<?> future) throws Exception {
        try {
            future.get(60, TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            return requireNonNull(e.getCause());
        }
        throw new AssertionError("succeeded");
    }

    private static ByteBuffer text(String text) {
        return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
    }

    private static String utf8(ByteBuffer bytes) {
        return StandardCharsets.UTF_8.decode(bytes).toString();
    }
}
