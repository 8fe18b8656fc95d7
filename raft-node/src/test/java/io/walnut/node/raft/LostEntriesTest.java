package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.AckWatermark;
import io.walnut.node.raft.vote.LeaderFields;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.StartRefusedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Members whose disk has lost the end of their log, as after a volume was set back or a cache was dropped. */
@Tag("full")
class LostEntriesTest {
    private static final int EARLY = 20;
    private static final int LATE = 60;

    @TempDir
    Path directory;

    private final Map<String, AtomicInteger> votesAsked = new ConcurrentHashMap<>();

    /** By member: up to which entry its leader says that it has acknowledged them. */
    private final Map<String, Long> remembered = new ConcurrentHashMap<>();

    @SuppressWarnings("NullAway.Init") // each test starts one of its size
    private LoopbackCluster cluster;

    private Duration electionTimeout = LoopbackCluster.STEADY;

    private void start(int members) throws IOException {
        cluster = LoopbackCluster.started(
                directory,
                members,
                options -> options.withElectionTimeout(electionTimeout)
                        .withPeerCalls(List.of(new Polls(options.nodeId()))));
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
    }

    /** Counts how often a member is asked for its vote, and listens to what leaders tell it. */
    private final class Polls implements PeerCall.Interceptor {
        private final String member;
        private final AtomicInteger asked;

        Polls(String member) {
            this.member = member;
            asked = votesAsked.computeIfAbsent(member, _ -> new AtomicInteger());
        }

        @Override
        public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
            if (call.request() instanceof RequestVoteRequestProto) {
                asked.incrementAndGet();
            } else if (call.request() instanceof AppendEntriesRequestProto request) {
                LeaderFields.of(request)
                        .map(LeaderFields::remembered)
                        .ifPresent(entry -> remembered.put(member, entry.getIndex()));
            }
            return next.handle(call);
        }
    }

    private int votesAsked(String member) {
        return votesAsked.getOrDefault(member, new AtomicInteger()).get();
    }

    enum Loss {
        /** An older copy of the newest segment is there. */
        ROLLED_BACK,
        /** The last quarter of what was written to it reads as zeros. */
        LAST_QUARTER
    }

    @ParameterizedTest
    @EnumSource(Loss.class)
    void aMemberThatLostEntriesElectsNoLeaderWithoutThem(Loss loss) throws Exception {
        start(3);
        submit("early", EARLY);
        cluster.awaitEqual();
        String away = cluster.aFollower();
        cluster.stop(away);
        String lossy = cluster.aFollower();
        byte[] older = Files.readAllBytes(newestSegment(lossy));
        submit("late", LATE);
        cluster.awaitEqual();
        String whole = cluster.awaitLeader();
        Path crashed = imageOf(lossy);
        cluster.stop(lossy);
        cluster.stop(whole);
        bringBack(lossy, crashed, loss, older);

        electionTimeout = LoopbackCluster.HASTY;
        int askedByIt = votesAsked(away);
        cluster.start(lossy);
        assertThat(cluster.node(lossy).health().missingEntries()).isPresent();
        cluster.start(away);
        int asked = votesAsked(lossy);
        await("votes were asked for", () -> votesAsked(lossy) >= asked + 3);
        assertThat(votesAsked(away))
                .as("the lossy one does not stand for election")
                .isEqualTo(askedByIt);
        assertThat(List.of(away, lossy))
                .noneMatch(id -> cluster.node(id).status().role() == RaftStatus.Role.LEADER);

        electionTimeout = LoopbackCluster.STEADY;
        cluster.stop(away);
        cluster.start(away);
        cluster.stop(lossy);
        cluster.start(lossy);
        assertThat(cluster.node(lossy).health().missingEntries())
                .as("after another restart")
                .isPresent();

        cluster.start(whole);
        cluster.awaitEqual();
        assertThat(cluster.state(away).texts()).hasSize(EARLY + LATE);
        await("its vote", () -> cluster.node(lossy).health().missingEntries().isEmpty());
        cluster.stop(whole);
        cluster.submit("the vote counts again");
    }

    @Test
    void aLeaderThatLivesSendsAgainWhatWasLost() throws Exception {
        start(3);
        submit("early", EARLY);
        cluster.awaitEqual();
        String lossy = cluster.aFollower();
        byte[] older = Files.readAllBytes(newestSegment(lossy));
        submit("late", LATE);
        cluster.awaitEqual();
        Path crashed = imageOf(lossy);
        cluster.stop(lossy);
        bringBack(lossy, crashed, Loss.ROLLED_BACK, older);
        cluster.start(lossy);

        cluster.awaitEqual();
        await("its vote", () -> cluster.node(lossy).health().missingEntries().isEmpty());
    }

    @Test
    void aLeaderTellsItsFollowersWhatTheyHaveAcknowledged() throws Exception {
        start(3);
        submit("early", EARLY);
        cluster.awaitEqual();
        String follower = cluster.aFollower();
        long applied = cluster.node(follower).reads().appliedIndex();
        await("the leader's memory", () -> remembered.getOrDefault(follower, -1L) >= applied);
    }

    @Test
    void aMemberWithoutOthersRefusesToStartUntilTheLossIsAccepted() throws Exception {
        electionTimeout = LoopbackCluster.HASTY;
        start(1);
        submit("early", EARLY);
        byte[] older = Files.readAllBytes(newestSegment("n1"));
        submit("late", LATE);
        Path crashed = imageOf("n1");
        cluster.stop("n1");
        bringBack("n1", crashed, Loss.ROLLED_BACK, older);

        assertThatThrownBy(() -> cluster.start("n1"))
                .isInstanceOfSatisfying(
                        StartRefusedException.class,
                        e -> assertThat(e.reason()).isEqualTo(StartRefusedException.Reason.RECORDS_LOST))
                .hasMessageContaining("delete this file");

        Files.delete(cluster.groupDirectory("n1").resolve(LostEntryDetector.FILE_NAME));
        cluster.start("n1");
        cluster.submit("goes on");
        assertThat(cluster.state("n1").texts()).hasSizeLessThan(EARLY + LATE).endsWith("goes on");
    }

    private void submit(String what, int count) {
        for (int i = 0; i < count; i++) {
            cluster.submit(what + " " + i);
        }
    }

    private Path newestSegment(String member) throws IOException {
        return newestSegment(cluster.groupDirectory(member));
    }

    /** The log has its next segment ready, which holds nothing yet. */
    private static Path newestSegment(Path group) throws IOException {
        try (var files = Files.list(group.resolve("wal"))) {
            return files.filter(file -> file.toString().endsWith(".seg") && used(file) > 4096)
                    .max(Path::compareTo)
                    .orElseThrow();
        }
    }

    /** Without the zeros at the end. */
    private static int used(Path file) {
        try {
            byte[] bytes = Files.readAllBytes(file);
            int end = bytes.length;
            while (end > 0 && bytes[end - 1] == 0) {
                end--;
            }
            return end;
        } catch (IOException e) {
            return 0; // prepared under another name a moment ago
        }
    }

    /** What is on a member's disk now: what a crash would leave. Waits until the member has written down how far its log reaches. */
    private Path imageOf(String member) {
        Path group = cluster.groupDirectory(member);
        long applied = cluster.node(member).reads().appliedIndex();
        await("the watermark", () -> watermarkIndex(group) >= applied);
        Path image = directory.resolve("image-of-" + member);
        await("a whole copy", () -> copy(group, image));
        return image;
    }

    /** Returns false if the member has renamed a file meanwhile. */
    private static boolean copy(Path group, Path image) {
        try (var files = Files.walk(group)) {
            DurableFiles.deleteTree(image);
            for (Path file : files.toList()) {
                Files.copy(file, image.resolve(group.relativize(file).toString()));
            }
            return true;
        } catch (IOException | UncheckedIOException e) {
            return false;
        }
    }

    private static long watermarkIndex(Path group) {
        try {
            byte[] file = Files.readAllBytes(group.resolve(LostEntryDetector.FILE_NAME));
            return AckWatermark.decode(ByteBuffer.wrap(file))
                    .orElseThrow()
                    .end()
                    .getIndex();
        } catch (IOException e) {
            return -1;
        }
    }

    private void bringBack(String member, Path image, Loss loss, byte[] older) throws IOException {
        Path segment = newestSegment(image);
        byte[] bytes = Files.readAllBytes(segment);
        switch (loss) {
            case ROLLED_BACK -> bytes = older;
            case LAST_QUARTER -> Arrays.fill(bytes, used(segment) * 3 / 4, bytes.length, (byte) 0);
        }
        Files.write(segment, bytes);
        DurableFiles.deleteTree(cluster.groupDirectory(member));
        Files.move(image, cluster.groupDirectory(member));
    }
}
