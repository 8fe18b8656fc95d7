package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.cluster.ClusterHash;
import io.walnut.cli.cluster.ClusterStorage;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.GroupDirectories;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.Rot;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.ratis.server.impl.ElectionPause;
import picocli.CommandLine;

/** Three nodes in this process with small segments, whose files a test can damage. */
final class StorageCluster implements AutoCloseable {
    final Members members;
    final Walnut walnut;
    private final Path directory;

    /** For the nodes that are started from now on. */
    long heapBatches = IndexMaintenance.HEAP_BATCHES;

    record Ran(int exitCode, String output) {}

    StorageCluster(Path directory) throws Exception {
        this(directory, new Members(3));
        start(1, 2, 3);
        awaitReady();
    }

    /** Starts no node yet. */
    StorageCluster(Path directory, Members members) {
        this.directory = directory;
        this.members = members.withRaftOptions(options -> options.withMaxEntryBytes(128 << 10)
                .withSegmentBytes(256 << 10)
                .withSnapshots(new RaftOptions.Snapshots(
                        options.snapshots().everyBytes(), options.snapshots().every(), heapBatches, 0))
                .withElectionTimeout(Duration.ofSeconds(3)));
        this.walnut = members.client().build();
    }

    List<Integer> running() {
        return members.running();
    }

    void start(int... nodes) throws Exception {
        for (int n : nodes) {
            members.start(n, members.config(n, directory, Map.of()));
        }
    }

    void stop(int... nodes) {
        members.stop(nodes);
    }

    /** The long election timeout keeps the leader on a busy machine. Members without one need not wait for it. */
    void awaitReady() throws InterruptedException {
        await("all are ready", () -> {
            running().stream()
                    .map(this::member)
                    .filter(member -> member.health().missingEntries().isEmpty())
                    .max(Comparator.comparingLong(member -> member.status().lastIndex()))
                    .ifPresent(member -> ElectionPause.standNow(member.division(), Duration.ofMillis(200)));
            return members.areReady();
        });
    }

    /** Returns the hashes once every member has answered, which it cannot during an election or with a damaged record. */
    ClusterHash hash() throws InterruptedException {
        AtomicReference<ClusterHash> last = new AtomicReference<>();
        await("all members have a hash", () -> {
            ClusterHash hash = ClusterHash.of(walnut);
            last.set(hash);
            return hash.members().stream().allMatch(member -> member.failure() == null);
        });
        return Objects.requireNonNull(last.get());
    }

    RaftGroupNode member(int n) {
        try {
            Field group = Node.class.getDeclaredField("group");
            group.setAccessible(true);
            return (RaftGroupNode) group.get(members.node(n));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("a node has no group", e);
        }
    }

    ClusterStorage storage() {
        return new ClusterStorage(walnut, "", Duration.ofSeconds(60));
    }

    /** Waits until all members have applied everything, and know that of each other. */
    void settle() throws InterruptedException {
        await("all have applied everything", () -> {
            List<RaftGroupNode> all = running().stream().map(this::member).toList();
            long last = all.stream()
                    .mapToLong(member -> member.status().lastIndex())
                    .max()
                    .orElseThrow();
            return all.stream()
                    .allMatch(member -> member.reads().appliedIndex() == last
                            && member.division().getCommitInfos().stream()
                                            .filter(info -> info.getCommitIndex() == last)
                                            .count()
                                    >= all.size());
        });
    }

    void snapshot() throws Exception {
        settle();
        for (int n : running()) {
            long _ = member(n).takeSnapshot();
        }
    }

    /** Scrubs, and expects that all members are then whole and have this hash. */
    void assertHeals(String hash) throws Exception {
        awaitReady();
        var _ = storage().scrub();
        await(
                "no damage",
                () -> running().stream().allMatch(n -> member(n).storage().damagedPlaces() == 0));
        assertThat(hash().hash()).isEqualTo(hash);
    }

    Rot.Spot record(int n, String log, int number) throws IOException {
        return Rot.find(group(n), "<" + log + ":" + number + ">");
    }

    /** Has a member start with nothing but its vote, so that it needs the leader's snapshot or whole log. */
    void restartEmpty(int n) throws Exception {
        stop(n);
        for (String name : List.of("wal", "snapshots", "spare")) {
            DurableFiles.deleteTree(group(n).resolve(name));
        }
        start(n);
    }

    Path group(int n) throws IOException {
        Path raft = directory.resolve("n" + n).resolve("raft");
        return raft.resolve(GroupDirectories.in(raft).getFirst().toString());
    }

    /** Appends a record that begins with {@code <log:number>}. */
    void append(String log, int number, int bytes) {
        walnut.append(
                log, Record.of(("<" + log + ":" + number + ">" + "x".repeat(bytes)).getBytes(StandardCharsets.UTF_8)));
    }

    Ran run(Function<Terminal, Object> command, String... arguments) {
        var out = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, StandardCharsets.UTF_8),
                false,
                Terminal.system().connect(),
                null,
                false);
        int code = new CommandLine(command.apply(terminal))
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(Stream.concat(Stream.of("--endpoints", members.endpoints()), Stream.of(arguments))
                        .toArray(String[]::new));
        return new Ran(code, out.toString(StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
        walnut.close();
        members.close();
    }
}
