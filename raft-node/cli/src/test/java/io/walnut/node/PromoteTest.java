package io.walnut.node;

import static io.walnut.node.LogContractTest.record;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.cluster.ClusterHash;
import io.walnut.client.Log;
import io.walnut.client.LogSettings;
import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.bootstrap.Promotion;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.wal.store.LogStore;
import io.walnut.wal.store.LogStoreOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** From a directory inside a service to a cluster. */
@Tag("full")
@SuppressWarnings("deprecation") // LogStore
class PromoteTest {
    private static final String ONE = "n1=127.0.0.1:11001:11000"; // never started

    private Path data;

    @BeforeEach
    void runTheService(@TempDir Path directory) {
        data = directory.resolve("data");
        try (Walnut walnut = open(data)) {
            Log orders = walnut.log("orders");
            orders.createIfAbsent(LogSettings.KEEP_ALL);
            orders.append(record("a"));
            orders.append(record("b"));
            orders.commitCursor("billing", 1);
        }
    }

    private static Walnut open(Path directory) {
        return EmbeddedWalnut.open(
                directory, Map.of("wal.segment-size", "16MiB", "raft.election-timeout", "100ms"), Walnut.builder());
    }

    /** Returns what the command has printed. */
    private static String promote(int exitCode, Path directory, String peers, String... more) {
        StringWriter text = new StringWriter();
        String[] arguments = Stream.concat(
                        Stream.of("promote", directory.toString(), "--peers", peers, "--set", "wal.segment-size=16MiB"),
                        Stream.of(more))
                .toArray(String[]::new);
        int code = Main.commandLine()
                .setOut(new PrintWriter(text))
                .setErr(new PrintWriter(text))
                .execute(arguments);
        assertThat(code).as("%s", text).isEqualTo(exitCode);
        return text.toString();
    }

    private NodeConfig written(int n) throws ConfigException {
        return NodeConfig.load(data.resolve("walnut-n" + n + ".yaml"), Map.of(), Map.of());
    }

    private List<String> segments() throws IOException {
        List<String> found = new ArrayList<>();
        try (Stream<Path> files = Files.walk(data)) {
            for (Path file : files.filter(path -> path.toString().matches(".*/wal/.*seg"))
                    .toList()) {
                found.add(Files.getAttribute(file, "fileKey") + " " + Files.getLastModifiedTime(file));
            }
        }
        return found;
    }

    private static void assertHolds(Members members, String... expected) {
        try (Walnut walnut = Walnut.connect(members.endpoints())) {
            assertThat(LogContractTest.values(walnut.read("orders", 0))).containsExactly(expected);
            assertThat(walnut.cursor("orders", "billing")).hasValue(1);
        }
    }

    @Test
    void otherUsersCannotReadEmbeddedOrPromotedLogsInASharedDirectory(@TempDir Path parent) throws IOException {
        Path volume = FileModes.createShared(parent.resolve("volume"));
        open(volume).close();
        assertThat(FileModes.isPrivate(volume.resolve("raft"))).isTrue();

        // Earlier versions left the mode to the umask.
        Files.setPosixFilePermissions(volume.resolve("raft"), Files.getPosixFilePermissions(volume));
        promote(0, volume, ONE);
        assertThat(FileModes.sharedBelow(volume)).isEmpty();
    }

    @Test
    void emptyMembersWaitForThePromotedRecordsAndThenKeepThem() throws Exception {
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            List<String> before = segments();
            assertThat(promote(0, data, members.peers())).contains("walnut-n3.yaml", members.endpoints());
            assertThat(before).isNotEmpty().isSubsetOf(segments());

            AtomicInteger votesAsked = new AtomicInteger();
            members.start(2, written(2), counting(votesAsked));
            members.start(3, written(3), counting(votesAsked));
            await(
                    "several elections",
                    () -> votesAsked.get() >= 6 || members.health(2).ready());
            assertThat(members.health(2).reason()).contains("waits for the promoted or restored records");
            assertThat(walnut.status(members.endpoint(2)).term()).isZero();
            assertThat(walnut.status(members.endpoint(3)).term()).isZero();

            members.start(1, written(1));
            members.awaitReady();
            assertThat(walnut.append("orders", record("c")).firstOffset()).isEqualTo(2);
            assertThat(walnut.status(members.endpoint(2)).snapshotIndex())
                    .as("the records came as one snapshot")
                    .isPositive();

            members.stopAll();

            // From now on an empty member is one that has lost its disk, and its vote does not count.
            votesAsked.set(0);
            members.start(1, written(1));
            members.start(
                    3, members.config(3, written(3).clusterId(), data.resolveSibling("wiped")), counting(votesAsked));
            await(
                    "several elections",
                    () -> votesAsked.get() >= 3 || members.health(1).ready());
            assertThat(members.health(1).reason()).isEqualTo("no leader is known");
            members.stopAll();

            members.start(2, written(2));
            members.start(3, written(3));
            assertHolds(members, "a", "b", "c");
            assertThat(promote(1, data, members.peers())).contains("already belongs to a member of a cluster");
        }
    }

    @Test
    void indexFilesOfEmbeddedLogsSurviveAReopeningAndReachTheOtherMembers() throws Exception {
        Map<String, String> settings =
                Map.of("wal.segment-size", "16MiB", "raft.election-timeout", "100ms", "index.heap-batches", "10");
        List<String> expected = new ArrayList<>(List.of("a", "b"));
        try (Walnut walnut = EmbeddedWalnut.open(data, settings, Walnut.builder())) {
            MemberIndexFiles.appendUntilInUse(data, () -> {
                expected.add("order " + expected.size());
                walnut.append("orders", record(expected.getLast()));
            });
        }
        Map<String, String> withSnapshots = new HashMap<>(settings);
        withSnapshots.put("snapshot.every", "1s");
        try (Walnut walnut = EmbeddedWalnut.open(data, withSnapshots, Walnut.builder())) {
            assertThat(LogContractTest.values(walnut.read("orders", 0))).isEqualTo(expected);
            await("a snapshot has an index file", () -> {
                expected.add("order " + expected.size());
                walnut.append("orders", record(expected.getLast()));
                return MemberIndexFiles.areInASnapshot(data);
            });
        }

        try (Members members = new Members(2)) {
            promote(0, data, members.peers());
            members.start(1, written(1));
            members.start(2, written(2));
            members.awaitReady();
            assertHolds(members, expected.toArray(String[]::new));
            assertThat(MemberIndexFiles.in(written(2).dataDir())).isNotEmpty();
            try (Walnut walnut = Walnut.connect(members.endpoints())) {
                assertThat(ClusterHash.of(walnut).agrees()).isTrue();
            }
        }
    }

    private static PeerCall.Interceptor counting(AtomicInteger votesAsked) {
        return (call, next) -> {
            if (call.request() instanceof RequestVoteRequestProto) {
                votesAsked.incrementAndGet();
            }
            return next.handle(call);
        };
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 6}) // the fifth step only writes the files for the operator
    void aPromotionThatStoppedAfterAnyStepIsRepeatedWithOtherMembers(int done) throws Exception {
        try (Members planned = new Members(3);
                Members members = new Members(1)) {
            NodeConfig config = planned.config(2, RaftGroupKind.newPromotedId().toString(), data);
            List<Promotion.Step> steps = Promotion.steps(
                    RaftGroupKind.EMBEDDED_ID, Node.options(config, DataDirectory.raftIn(data)), () -> {});
            assertThat(steps).hasSize(6);
            for (Promotion.Step step : steps.subList(0, done)) {
                step.run();
            }
            if (done < steps.size()) {
                assertThatThrownBy(() -> open(data)).hasMessageContaining("run 'walnut promote' again");
                assertThatThrownBy(() -> planned.start(2, config)).hasMessageContaining("run 'walnut promote' again");
            }
            promote(0, data, members.peers());
            members.start(1, written(1));
            assertHolds(members, "a", "b");
        }
    }

    @Test
    void aDirectoryIsRefusedInTheWrongRole(@TempDir Path empty) throws Exception {
        try (Members members = new Members(1)) {
            assertThatThrownBy(() -> members.start(1, members.config(1, "test", data)))
                    .hasMessageContaining("run 'walnut promote' first");
            assertThat(promote(0, data, members.peers(), "--output", "json"))
                    .startsWith("{\"cluster\":\"" + written(1).clusterId());
            assertThatThrownBy(() -> open(data)).hasMessageContaining("use Walnut.connect");
            assertThatThrownBy(
                            () -> members.start(1, members.config(1, written(1).clusterId(), empty)))
                    .hasMessageContaining("cluster.id is that of a promoted directory");
        }
    }

    @Test
    void badInputChangesNothing(@TempDir Path other) throws Exception {
        assertThat(promote(2, data, "host1,host2"))
                .contains("--peers: found 'host1,host2'", "id=host:peerPort:clientPort");
        assertThat(promote(2, data, ONE + "," + ONE)).contains("two members have the id 'n1'");
        assertThat(promote(2, data, ONE + ",n2=127.0.0.1:9:9")).contains("must differ");
        assertThat(promote(2, data, ONE.replace("n1", "embedded"))).contains("reserved");
        assertThat(promote(2, data, ONE, "--set", "cluster.id=mine")).contains("cluster.id cannot be set");
        assertThat(promote(2, data, ONE, "--set", "limits.record-sise=1MiB")).contains("did you mean");
        assertThat(promote(1, other.resolve("missing"), ONE)).contains("holds no logs");
        assertThat(other).isEmptyDirectory();
        LogStore.open(other, LogStoreOptions.defaults()).close();
        assertThat(promote(1, other, ONE)).contains("holds a Wal or a LogStore");
        assertThatThrownBy(() -> open(other)).hasMessageContaining("holds a Wal or a LogStore");
        try (Walnut service = open(data)) {
            assertThat(promote(1, data, ONE)).contains("is in use by this process", "close the Walnut");
            assertThatThrownBy(() -> open(data)).isInstanceOf(UncheckedIOException.class);
            assertThat(LogContractTest.values(service.read("orders", 0))).containsExactly("a", "b");
        }
    }
}
