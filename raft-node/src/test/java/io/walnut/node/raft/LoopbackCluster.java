package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.util.Objects.requireNonNull;

import io.walnut.node.config.SkipRequest;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.repair.DamagedStart;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.Peer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.apache.ratis.server.impl.ElectionPause;

/** Members of one group in this JVM, on loopback ports. */
public final class LoopbackCluster implements AutoCloseable {
    static final Duration DEADLINE = Duration.ofSeconds(30);
    /** Long enough to keep the leader on a busy machine. Neither the first election nor one after a stop waits for it. */
    static final Duration STEADY = Duration.ofSeconds(2);
    /** For members that have no leader to keep. */
    static final Duration HASTY = Duration.ofMillis(300);

    public static final UUID GROUP = new UUID(0x57414c, 1);

    private final Path directory;
    private final List<Peer> peers = new ArrayList<>();
    private final UnaryOperator<RaftOptions> settings;
    private final Map<String, RaftGroupNode> running = new HashMap<>();
    private final Map<String, RecordingState> states = new HashMap<>();
    private final Map<String, Throwable> failures = new ConcurrentHashMap<>();

    LoopbackCluster(Path directory, int members, UnaryOperator<RaftOptions> settings) throws IOException {
        this.directory = directory;
        this.settings = settings;
        for (int i = 1; i <= members; i++) {
            peers.add(new Peer("n" + i, "127.0.0.1", freePort()));
        }
    }

    public static LoopbackCluster started(Path directory, int members) throws IOException {
        return started(directory, members, options -> options);
    }

    public static LoopbackCluster started(Path directory, int members, UnaryOperator<RaftOptions> settings)
            throws IOException {
        LoopbackCluster cluster = new LoopbackCluster(directory, members, settings);
        for (Peer peer : cluster.peers) {
            cluster.start(peer.id());
        }
        ElectionPause.standNow(cluster.node("n1").division(), Duration.ZERO);
        // A member that misses the founding has no vote until it has caught up.
        await(
                "all members vote",
                () -> cluster.running.values().stream()
                        .allMatch(node -> node.reads().appliedIndex() >= 0
                                && node.health().missingEntries().isEmpty()));
        return cluster;
    }

    public RaftGroupNode start(String id) throws IOException {
        return start(id, new RecordingState(), Optional.empty());
    }

    RaftGroupNode start(String id, RecordingState state, Optional<SkipRequest> skipEntry) throws IOException {
        RaftOptions options = settings.apply(RaftOptions.of(id, GROUP, peers, directory(id))
                .withBindHost("127.0.0.1")
                .withElectionTimeout(peers.size() == 1 ? HASTY : STEADY)
                .withSkipEntry(skipEntry)
                .withMaxEntryBytes(1 << 20)
                .withSegmentBytes(4 << 20));
        RaftGroupNode node = RaftStart.start(options, state, failure -> failures.put(id, failure));
        states.put(id, state);
        running.put(id, node);
        return node;
    }

    /** Starts a member that belongs to no such cluster, for tests in other packages. */
    public static RaftGroupNode startMember(
            RaftOptions options, RecordingState state, DamagedStart.Opener opener, Consumer<Throwable> onFailure)
            throws IOException {
        return RaftStart.start(options, state, opener, onFailure);
    }

    public void stop(String id) throws IOException {
        requireNonNull(running.remove(id), id).close();
    }

    Path directory(String id) {
        return directory.resolve(id);
    }

    public Path groupDirectory(String id) {
        return directory(id).resolve(GROUP.toString());
    }

    List<String> ids() {
        return peers.stream().map(Peer::id).toList();
    }

    public RaftGroupNode node(String id) {
        return requireNonNull(running.get(id), id);
    }

    public RecordingState state(String id) {
        return requireNonNull(states.get(id), id);
    }

    Map<String, Throwable> failures() {
        return failures;
    }

    public String awaitLeader() {
        List<String> found = new ArrayList<>();
        await("a leader", () -> readyLeader().map(found::add).isPresent());
        return found.getFirst();
    }

    private Optional<String> readyLeader() {
        return running.entrySet().stream()
                .filter(entry -> entry.getValue().isReadyLeader())
                .map(Map.Entry::getKey)
                .findFirst();
    }

    public String aFollower() {
        String leader = awaitLeader();
        return running.keySet().stream()
                .filter(id -> !id.equals(leader))
                .sorted()
                .findFirst()
                .orElseThrow();
    }

    /** Appends through whoever leads; tries again where nothing was appended. */
    public Applied submit(String text) {
        long end = System.nanoTime() + DEADLINE.toNanos();
        while (true) {
            String leader = awaitLeader();
            try {
                return node(leader)
                        .writes()
                        .submit(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)))
                        .orTimeout(DEADLINE.toSeconds(), TimeUnit.SECONDS)
                        .join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof SubmitException.NotLeader) || System.nanoTime() > end) {
                    throw e;
                }
            }
        }
    }

    /** Waits until every running member has applied the same commands as the leader. */
    public void awaitEqual() {
        List<String> expected = state(awaitLeader()).texts();
        await(
                "equal states",
                () -> running.keySet().stream().allMatch(id -> state(id).texts().equals(expected)));
    }

    static int freePort() throws IOException {
        return FreePorts.onLoopback(1).getFirst();
    }

    @Override
    public void close() throws IOException {
        for (String id : List.copyOf(running.keySet())) {
            stop(id);
        }
    }
}
