package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.primitives.Longs;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.DivergenceGuard;
import io.walnut.node.raft.vote.LeaderFields;
import io.walnut.node.raft.vote.TermFingerprint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.impl.ElectionPause;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The directories of two of three members are reverted, votes included, so that they use a term a second time. */
@Tag("full")
class ReusedTermTest {
    private static final List<String> REVERTED = List.of("n1", "n2");

    @TempDir
    Path directory;

    /** Until a leader sees that n3 answers, and so describes only its latest terms. */
    private volatile boolean ignoresFirstTerms;

    /** A member that was killed may lack the file, and learns its fingerprints only when it has replayed its log. */
    @ParameterizedTest
    @CsvSource({"false, 0, false", "true, 0, false", "true, 1, false", "false, 5, true"})
    void theThirdMemberStops(boolean hasSnapshot, int laterElections, boolean learnsLate) throws IOException {
        try (var cluster = start()) {
            long term = reuseTerm(cluster, hasSnapshot);
            for (int i = 0; i < laterElections; i++) {
                for (String id : REVERTED) {
                    cluster.stop(id);
                }
                elect(cluster);
            }
            ignoresFirstTerms = learnsLate;
            cluster.start("n3");

            await("the failure", () -> cluster.failures().containsKey("n3"));
            assertThat(cluster.failures().remove("n3")).hasMessageContaining("term " + term + " was used twice");
            assertThat(cluster.groupDirectory("n3").resolve(DivergenceGuard.FILE_NAME))
                    .exists();
            if (!learnsLate) {
                assertThat(cluster.state("n3").texts()).doesNotContain("new 9");
            }
            assertThat(cluster.failures()).isEmpty();
        }
    }

    @Test
    void aMemberThatHasGotTheFirstUseInASnapshotStops() throws IOException {
        try (var cluster = start()) {
            long term = reuseTerm(cluster, () -> {
                cluster.submit("lost");
                purgeLogs(cluster);
                cluster.start("n3");
                cluster.awaitEqual();
                Path file = cluster.groupDirectory("n3").resolve("fingerprints");
                long firstUse = cluster.node("n3").status().term();
                await(
                        "the fingerprint",
                        () -> TermFingerprint.decode(Longs.asList(new ProgressFile(file).read())).stream()
                                .anyMatch(each -> each.term() == firstUse
                                        && each.checksums().size() > 1));
            });
            cluster.start("n3");
            await("the failure", () -> cluster.failures().containsKey("n3"));
            assertThat(cluster.failures().remove("n3")).hasMessageContaining("term " + term + " was used twice");
        }
    }

    private static void purgeLogs(LoopbackCluster cluster) throws IOException {
        for (String id : REVERTED) {
            await(() -> cluster.state(id)
                    .texts()
                    .equals(cluster.state(cluster.awaitLeader()).texts()));
            ((WalRaftLog) cluster.node(id).division().getRaftLog())
                    .purgeAllBefore(cluster.node(id).takeSnapshot());
        }
    }

    @Test
    void aMemberThatHasMissedTheDifferenceAndInstalledASnapshotAgreesWithTheOthers() throws IOException {
        try (var cluster = start()) {
            reuseTerm(cluster, true);
            for (int i = 0; i < 20; i++) {
                cluster.submit("later " + i);
            }
            cluster.awaitEqual();
            purgeLogs(cluster);
            ignoresFirstTerms = true; // for good, because the leader has fewer than four terms
            cluster.start("n3");
            cluster.awaitEqual();
            cluster.stop("n3");

            ignoresFirstTerms = false;
            cluster.start("n3");
            cluster.submit("last");
            cluster.awaitEqual();
            assertThat(cluster.state("n3").texts()).contains("new 9").doesNotContain("lost");
            assertThat(cluster.failures()).isEmpty();
        }
    }

    private LoopbackCluster start() throws IOException {
        return LoopbackCluster.started(
                directory.resolve("cluster"),
                3,
                options -> options.withPeerCalls(
                        List.of((call, next) -> next.handle(options.nodeId().equals("n3") ? received(call) : call))));
    }

    private long reuseTerm(LoopbackCluster cluster, boolean hasSnapshot) throws IOException {
        return reuseTerm(cluster, () -> {
            cluster.start("n3");
            cluster.submit("lost");
            cluster.awaitEqual();
            if (hasSnapshot) {
                cluster.node("n3").takeSnapshot();
            }
        });
    }

    private interface FirstUse {
        void run() throws IOException;
    }

    /** Returns the term. The member n3 has its first use, and is stopped. */
    private long reuseTerm(LoopbackCluster cluster, FirstUse firstUse) throws IOException {
        cluster.submit("kept");
        cluster.awaitEqual();
        for (String id : cluster.ids()) {
            cluster.stop(id);
        }
        for (String id : cluster.ids()) {
            copy(cluster.directory(id), directory.resolve(id));
        }
        for (int attempt = 0; attempt < 5; attempt++) { // a split vote in either election skips a term
            long term = elect(cluster);
            firstUse.run();
            cluster.stop("n3");
            revert(cluster, REVERTED);
            if (elect(cluster) == term) {
                for (int i = 0; i < 10; i++) {
                    cluster.submit("new " + i);
                }
                return term;
            }
            revert(cluster, cluster.ids());
        }
        throw new AssertionError("the two elections have ended in different terms five times");
    }

    /** Stops n1 and n2, and gives these members their old directories. */
    private void revert(LoopbackCluster cluster, List<String> ids) throws IOException {
        for (String id : REVERTED) {
            cluster.stop(id);
        }
        for (String id : ids) {
            DurableFiles.deleteTree(cluster.directory(id));
            copy(directory.resolve(id), cluster.directory(id));
        }
    }

    private PeerCall received(PeerCall call) {
        if (!ignoresFirstTerms || !(call.request() instanceof AppendEntriesRequestProto request)) {
            return call;
        }
        LeaderFields.of(request)
                .filter(fields -> fields.fingerprints().size() == 4)
                .ifPresent(_ -> ignoresFirstTerms = false);
        return DivergedLeaderTest.withoutTerms(call, request);
    }

    private static long elect(LoopbackCluster cluster) throws IOException {
        for (String id : REVERTED) {
            cluster.start(id);
        }
        ElectionPause.standNow(cluster.node("n1").division(), Duration.ZERO);
        return cluster.node(cluster.awaitLeader()).status().term();
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }
}
