package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.DivergenceGuard;
import io.walnut.node.raft.vote.LeaderFields;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An operator cuts committed entries off two of three members, and lets both vote again. */
@Tag("full")
class DivergedLeaderTest {
    private static final String WHOLE = "n3";
    private static final List<String> CUT = List.of("n1", "n2");
    private static final int LOST = 10;

    /** The latest term of a leader that the whole member has answered. */
    private final AtomicLong answeredTerm = new AtomicLong();

    private volatile boolean wholeIsCutOff;
    private volatile boolean leadersSendNoTerms;
    private LoopbackCluster cluster;
    private long lastKept;
    private List<String> history;

    @BeforeEach
    void fill(@TempDir Path directory) throws IOException {
        cluster = LoopbackCluster.started(
                directory,
                3,
                options -> options.withPeerCalls(List.of((call, next) -> deliver(options.nodeId(), call, next))));
        lastKept = cluster.submit("kept").index();
        submit("lost", LOST);
        cluster.awaitEqual();
        history = cluster.state(WHOLE).texts();
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
    }

    @Test
    void aMemberStopsAtEveryStartUntilItJoinsWithAnEmptyDirectory() throws IOException {
        cluster.stop(WHOLE);
        electWithoutLostEntries();
        cluster.start(WHOLE);
        String message = assertStopsUntouched();

        assertThatThrownBy(() -> cluster.start(WHOLE))
                .isInstanceOf(StartRefusedException.class)
                .hasMessage(message);

        DurableFiles.deleteTree(cluster.directory(WHOLE));
        cluster.start(WHOLE);
        cluster.submit("new");
        cluster.awaitEqual();
        assertThat(cluster.failures()).isEmpty();
    }

    @Test
    void aRunningMemberStopsAtALeaderWithALongerLog() throws IOException {
        wholeIsCutOff = true;
        electWithoutLostEntries();
        submit("new", 3 * LOST);
        wholeIsCutOff = false;
        assertStopsUntouched();
    }

    @Test
    void aSnapshotCountsAsCommitted() throws IOException {
        purge(WHOLE);
        cluster.stop(WHOLE);
        Files.delete(cluster.groupDirectory(WHOLE).resolve(LostEntryDetector.FILE_NAME));
        electWithoutLostEntries();
        submit("new", 3 * LOST);
        cluster.start(WHOLE);
        assertStopsUntouched();
    }

    @Test
    void theSnapshotOfALaterLeaderIsNotInstalled() throws IOException {
        cluster.stop(WHOLE);
        electWithoutLostEntries();
        submit("new", 3 * LOST);
        cluster.awaitEqual();
        for (String id : CUT) {
            purge(id);
        }
        RaftGroupNode leader = cluster.node(cluster.awaitLeader());
        long term = leader.status().term();
        await("another term", () -> {
            leader.transferLeadership(LoopbackCluster.STEADY);
            return leader.status().term() > term;
        });
        cluster.submit("later");
        cluster.start(WHOLE);
        assertStopsUntouched();

        // Without the leader, an operator can run the member to back it up.
        for (String id : CUT) {
            cluster.stop(id);
        }
        Files.delete(cluster.groupDirectory(WHOLE).resolve(DivergenceGuard.FILE_NAME));
        assertThat(cluster.start(WHOLE).status().lastIndex()).isGreaterThanOrEqualTo(lastKept + LOST);
        assertThat(cluster.node(WHOLE).latestSnapshot()).isLessThan(lastKept + 3 * LOST);
    }

    @Test
    void theProbesOfAnOlderReleaseShowTheDifference() throws IOException {
        leadersSendNoTerms = true;
        cluster.stop(WHOLE);
        electWithoutLostEntries();
        submit("new", 3 * LOST);
        cluster.start(WHOLE);
        assertStopsUntouched();
    }

    private void electWithoutLostEntries() throws IOException {
        for (String id : CUT) {
            cluster.stop(id);
        }
        for (String id : CUT) {
            try (Wal wal = Wal.open(cluster.groupDirectory(id).resolve("wal"), WalOptions.defaults())) {
                wal.truncateAfter(lastKept);
            }
            Files.delete(cluster.groupDirectory(id).resolve(LostEntryDetector.FILE_NAME));
            cluster.start(id);
        }
        ElectionPause.standNow(cluster.node("n1").division(), Duration.ZERO);
        cluster.awaitLeader();
    }

    /** Returns the message of the failure. */
    private String assertStopsUntouched() throws IOException {
        await("the failure", () -> cluster.failures().containsKey(WHOLE));
        Throwable failure = requireNonNull(cluster.failures().remove(WHOLE));
        assertThat(failure)
                .hasMessageMatching(".*has committed entry \\d+ of term \\d+, but n[12], the leader of term \\d+, .*")
                .hasMessageContainingAll("data is untouched", "Keep a copy");
        assertThat(cluster.state(WHOLE).texts()).isSubsetOf(history);
        assertThat(cluster.node(WHOLE).division().getRaftLog().getNextIndex())
                .isBetween(lastKept + LOST + 1, lastKept + 3 * LOST);
        if (!leadersSendNoTerms) {
            assertThat(answeredTerm.get())
                    .as("it has never answered the leader")
                    .isLessThan(cluster.node(cluster.awaitLeader()).status().term());
        }
        assertThat(cluster.failures()).isEmpty();
        cluster.stop(WHOLE);
        return requireNonNull(failure.getMessage());
    }

    private void submit(String what, int count) {
        for (int i = 0; i < count; i++) {
            cluster.submit(what + " " + i);
        }
    }

    private void purge(String id) throws IOException {
        ((WalRaftLog) cluster.node(id).division().getRaftLog())
                .purgeAllBefore(cluster.node(id).takeSnapshot());
    }

    private CompletableFuture<? extends MessageLite> deliver(String to, PeerCall call, PeerCall.Handler next) {
        if (wholeIsCutOff && (to.equals(WHOLE) || call.from().equals(WHOLE))) {
            return CompletableFuture.failedFuture(new IOException("cut off"));
        }
        if (!to.equals(WHOLE) || !(call.request() instanceof AppendEntriesRequestProto request)) {
            return next.handle(call);
        }
        return next.handle(leadersSendNoTerms ? withoutTerms(call, request) : call)
                .thenApply(reply -> {
                    answeredTerm.accumulateAndGet(request.getLeaderTerm(), Math::max);
                    return reply;
                });
    }

    static PeerCall withoutTerms(PeerCall call, AppendEntriesRequestProto request) {
        var bare = request.toBuilder()
                .setUnknownFields(UnknownFieldSet.getDefaultInstance())
                .build();
        var older = LeaderFields.of(request)
                .map(fields -> fields.withTerms(List.of(), List.of()).addTo(bare))
                .orElse(request);
        return new PeerCall(call.from(), call.lane(), call.connection(), older, call.entries());
    }
}
