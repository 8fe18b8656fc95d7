package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.LeaderFields;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.wal.WalException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Members whose directory is empty, foreign or partly older. */
@Tag("full")
class ForgetfulDiskTest {
    @TempDir
    Path directory;

    /** Which requests to which member are refused. */
    private volatile BiPredicate<String, PeerCall> lost = (_, _) -> false;

    private final List<String> votesGiven = new CopyOnWriteArrayList<>();
    private final List<String> votesDenied = new CopyOnWriteArrayList<>();
    private final List<String> confirmationsAsked = new CopyOnWriteArrayList<>();

    private LoopbackCluster cluster;

    @BeforeEach
    void start() throws IOException {
        cluster = LoopbackCluster.started(
                directory.resolve("cluster"), 3, options -> options.withPeerCalls(List.of(gate(options.nodeId()))));
        cluster.submit("early");
        awaitVoters();
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
    }

    private PeerCall.Interceptor gate(String member) {
        return (call, next) -> {
            if (call.request() instanceof ReadIndexRequestProto) {
                confirmationsAsked.add(call.from());
            }
            return lost.test(member, call)
                    ? CompletableFuture.failedFuture(new IOException("lost"))
                    : next.handle(withoutMemory(call)).whenComplete((reply, _) -> {
                        if (call.request() instanceof RequestVoteRequestProto) {
                            boolean given = reply instanceof RequestVoteReplyProto vote
                                    && vote.getServerReply().getSuccess();
                            (given ? votesGiven : votesDenied).add(member);
                        }
                    });
        };
    }

    @Test
    void aWipedMemberWithPartOfTheLogElectsNoLeaderWithoutTheRest() throws Exception {
        String whole = cluster.awaitLeader();
        String behind = others(whole).getFirst();
        String wiped = others(whole).getLast();
        lost = (to, call) -> to.equals(behind) && call.lane() == Lane.DATA;
        cluster.submit("late");
        wipe(wiped);
        lost = lost.or((_, call) ->
                !call.entries().isEmpty() && call.entries().getFirst().index() == 1);
        cluster.start(wiped);
        await("the first entry", () -> cluster.node(wiped).status().durableIndex() >= 0);
        cluster.stop(wiped);
        cluster.stop(behind);
        cluster.stop(whole);
        lost = (_, _) -> false;
        votesGiven.clear();
        votesDenied.clear();

        cluster.start(wiped);
        cluster.start(behind);
        await("an election", () -> {
            stand(behind);
            return votesDenied.contains(wiped) || votesGiven.contains(wiped);
        });
        assertThat(votesGiven).isEmpty();

        cluster.start(whole);
        stand(whole);
        awaitVoters();
        assertThat(cluster.state(wiped).texts()).containsExactly("early", "late");
        cluster.stop(whole);
        cluster.submit("its vote counts again");
    }

    @Test
    void aWipedMemberFollowsOnlyALeaderThatTheOthersConfirm() throws Exception {
        String leader = cluster.awaitLeader();
        String wiped = others(leader).getFirst();
        wipe(wiped);
        lost = (_, call) -> call.request() instanceof ReadIndexRequestProto;
        confirmationsAsked.clear();

        cluster.start(wiped);
        await("two attempts", () -> Collections.frequency(confirmationsAsked, wiped) >= 2);
        assertThat(cluster.node(wiped).status().lastIndex()).isNegative();
        assertThat(cluster.node(wiped).leader()).isEmpty();

        lost = (_, _) -> false;
        awaitVoters();
    }

    @Test
    void twoWipedMembersBootstrapNoClusterBesideTheOneWithTheRecords() throws Exception {
        List<String> wiped = others(cluster.aFollower());
        lost = (_, call) -> call.request() instanceof RequestVoteRequestProto;
        for (String id : wiped) {
            wipe(id);
        }
        for (String id : wiped) {
            cluster.start(id);
            await(
                    "its abstention",
                    () -> cluster.node(id).health().missingEntries().isPresent());
        }
        votesGiven.clear();
        votesDenied.clear();
        lost = (_, _) -> false;

        await("elections", () -> {
            cluster.ids().forEach(this::stand);
            return votesDenied.containsAll(wiped);
        });
        assertThat(votesGiven).isEmpty();
    }

    @Test
    void theDirectoryOfAnotherClusterWithTheSameIdIsRefused() throws Exception {

        try (LoopbackCluster other = LoopbackCluster.started(directory.resolve("other"), 3)) {
            other.submit("wrong");
            other.awaitEqual();
            String victim = cluster.aFollower();
            other.node(victim).takeSnapshot();
            other.stop(victim);
            wipe(victim);
            Files.move(other.directory(victim), cluster.directory(victim));

            cluster.start(victim);
            await("its end", () -> !cluster.failures().isEmpty());
            assertThat(cluster.failures()).containsOnlyKeys(victim);
            assertThat(cluster.failures().get(victim))
                    .hasMessageContainingAll("another history", "move this data directory aside");
            cluster.submit("late");
            assertThat(cluster.state(victim).texts()).containsExactly("wrong");
        }
    }

    @Test
    void olderCopiesOfBothVoteFilesCostTheVote() throws Exception {
        String victim = cluster.awaitLeader();
        Path group = cluster.groupDirectory(victim);
        Map<Path, byte[]> older = stopAndRead(victim);
        cluster.submit("in a later term");
        cluster.start(victim);
        cluster.awaitEqual();
        cluster.stop(victim);
        for (Path file : List.of(group.resolve("votes"), group.resolve("current/raft-meta"))) {
            Files.write(file, older.get(file));
        }
        lost = (to, _) -> to.equals(victim);

        assertThat(cluster.start(victim).health().missingEntries()).isPresent();
        lost = (_, _) -> false;
        awaitVoters();
    }

    @ParameterizedTest
    @ValueSource(strings = {"votes", "current/raft-meta"})
    void aMemberThatCannotTrustItsVoteGivesNoneAndFollowsOnlyAConfirmedLeader(String name) throws Exception {
        String victim = cluster.aFollower();
        cluster.stop(victim);
        Path file = cluster.groupDirectory(victim).resolve(name);
        if (name.equals("votes")) {
            new Rot.Spot(file, 20).flip();
        } else {
            Files.writeString(file, "term=0\nvotedFor=n9\n");
        }
        lost = (_, call) -> call.request() instanceof ReadIndexRequestProto;

        for (int start = 0; start < 2; start++) { // the second finds intact files
            confirmationsAsked.clear();
            cluster.start(victim);
            await("two attempts", () -> Collections.frequency(confirmationsAsked, victim) >= 2);
            assertThat(cluster.node(victim).health().missingEntries()).isPresent();
            assertThat(cluster.node(victim).leader()).isEmpty();
            cluster.stop(victim);
        }

        lost = (_, _) -> false;
        cluster.start(victim);
        awaitVoters();
        assertThat(Files.exists(file.resolveSibling("votes.quarantined"))).isEqualTo(name.equals("votes"));
        cluster.stop(cluster.awaitLeader());
        cluster.submit("its vote counts again");
    }

    @Test
    void aVoteOfANewerVersionIsNotReplacedLikeADamagedOne() throws Exception {
        String victim = cluster.aFollower();
        cluster.stop(victim);
        Path file = cluster.groupDirectory(victim).resolve("votes");
        byte[] newer = Files.readAllBytes(file);
        newer[7] = '3';
        CRC32C crc = new CRC32C();
        crc.update(newer, 4, newer.length - 4);
        ByteBuffer.wrap(newer).order(ByteOrder.LITTLE_ENDIAN).putInt((int) crc.getValue());
        Files.write(file, newer);

        assertThatThrownBy(() -> cluster.start(victim)).hasMessageContaining("found the newer format");
        assertThat(file).hasBinaryContent(newer);
    }

    @Test
    void membersThatAllLostTheirVotesElectALeaderOnceAnOperatorAllowsIt() throws Exception {
        cluster.close();
        for (String id : cluster.ids()) {
            Files.delete(cluster.groupDirectory(id).resolve("votes"));
            assertThat(cluster.start(id).health().missingEntries()).isPresent();
            cluster.stop(id);
            Files.delete(cluster.groupDirectory(id).resolve("promised"));
        }
        for (String id : cluster.ids()) {
            cluster.start(id);
        }

        cluster.submit("late");
        awaitVoters();
        assertThat(cluster.state("n1").texts()).containsExactly("early", "late");
    }

    enum Harm {
        REMOVED,
        ROLLED_BACK,
        CUT,
        FLIPPED
    }

    @Tag("slow")
    @Timeout(900)
    @ParameterizedTest
    @EnumSource(Harm.class)
    void withAnyFileHarmedAMemberIsWholeOrHasNoVoteOrRefusesToStart(Harm harm) throws Exception {
        String victim = cluster.awaitLeader();
        cluster.node(victim).takeSnapshot();
        Map<Path, byte[]> older = stopAndRead(victim);
        cluster.submit("in a later term");
        cluster.start(victim);
        cluster.awaitEqual();
        cluster.node(victim).takeSnapshot();
        cluster.submit("after the snapshot");
        cluster.awaitEqual();
        RaftStatus before = cluster.node(victim).status();
        Map<Path, byte[]> whole = stopAndRead(victim);
        assertThat(whole.keySet().toString()).contains("votes", "raft-meta", "promised", "MANIFEST", ".seg");

        for (Path file : whole.keySet()) {
            Map<Path, byte[]> harmed = new HashMap<>(whole);
            harmed.compute(file, (_, bytes) -> harmed(harm, bytes, older.get(file)));
            DurableFiles.deleteTree(cluster.directory(victim));
            for (var each : harmed.entrySet()) {
                Files.createDirectories(each.getKey().getParent());
                Files.write(each.getKey(), each.getValue());
            }
            System.out.println(
                    harm + " " + cluster.groupDirectory(victim).relativize(file) + ": " + comeBack(victim, before));
        }
    }

    private String comeBack(String victim, RaftStatus before) throws IOException {
        lost = (to, call) -> to.equals(victim) || call.from().equals(victim);
        String outcome;
        try {
            RaftGroupNode node = cluster.start(victim);
            outcome = node.health().missingEntries().orElse("whole");
            if (outcome.equals("whole")) {
                assertThat(node.status().term()).isEqualTo(before.term());
                assertThat(node.status().durableIndex()).isGreaterThanOrEqualTo(before.commitIndex());
            }
        } catch (StartRefusedException | WalException e) {
            outcome = "refused: " + e.getMessage();
            DurableFiles.deleteTree(cluster.directory(victim));
            cluster.start(victim);
        }
        lost = (_, _) -> false;
        awaitVoters();
        assertThat(cluster.failures()).isEmpty();
        for (RecordingState.Command command : cluster.state(victim).commands()) {
            assertThat(UTF_8.decode(cluster.node(victim).reads().readCommand(command.lsn()))
                            .toString())
                    .isEqualTo(command.text());
        }
        cluster.stop(victim);
        return outcome;
    }

    private static byte @Nullable [] harmed(Harm harm, byte[] bytes, byte @Nullable [] older) {
        int[] used =
                IntStream.range(0, bytes.length).filter(at -> bytes[at] != 0).toArray();
        int middle = used.length == 0 ? 0 : used[used.length / 2];
        return switch (harm) {
            case REMOVED -> null;
            case ROLLED_BACK -> older;
            case CUT -> Arrays.copyOf(bytes, middle);
            case FLIPPED -> {
                byte[] flipped = Arrays.copyOf(bytes, Math.max(1, bytes.length));
                flipped[middle] ^= 1;
                yield flipped;
            }
        };
    }

    private Map<Path, byte[]> stopAndRead(String id) throws IOException {
        cluster.stop(id);
        Map<Path, byte[]> contents = new TreeMap<>();
        try (Stream<Path> files = Files.walk(cluster.directory(id))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                contents.put(file, Files.readAllBytes(file));
            }
        }
        return contents;
    }

    /** A new leader does not know what a member once acknowledged, so the member must notice its loss by itself. */
    private static PeerCall withoutMemory(PeerCall call) {
        if (!(call.request() instanceof AppendEntriesRequestProto request)) {
            return call;
        }
        var bare = request.toBuilder()
                .setUnknownFields(UnknownFieldSet.getDefaultInstance())
                .build();
        return new PeerCall(
                call.from(),
                call.lane(),
                call.connection(),
                LeaderFields.of(request)
                        .map(fields -> new LeaderFields(fields.lastEntry(), null).addTo(bare))
                        .orElse(request),
                call.entries());
    }

    private void stand(String id) {
        ElectionPause.standNow(cluster.node(id).division(), Duration.ZERO);
    }

    private void wipe(String id) throws IOException {
        cluster.stop(id);
        DurableFiles.deleteTree(cluster.directory(id));
    }

    private List<String> others(String id) {
        return cluster.ids().stream().filter(other -> !other.equals(id)).toList();
    }

    private void awaitVoters() {
        cluster.awaitEqual();
        await(
                "all votes",
                () -> cluster.ids().stream()
                        .allMatch(
                                id -> cluster.node(id).health().missingEntries().isEmpty()));
    }
}
