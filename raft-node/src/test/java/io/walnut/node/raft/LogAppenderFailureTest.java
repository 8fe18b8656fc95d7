package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A leader that cannot read an entry, or fails to send one, keeps its followers. */
@Tag("full")
class LogAppenderFailureTest {
    /** More than a leader keeps in memory. */
    private static final int ENTRIES = 35;

    private static final int ENTRY_BYTES = 1 << 20;

    /** Within the second entry of that size. */
    private static final int DAMAGED_BYTE = 3 * ENTRY_BYTES / 2;

    @TempDir
    Path directory;

    private final Map<String, AtomicInteger> streams = new ConcurrentHashMap<>();
    private final Map<String, AtomicInteger> snapshots = new ConcurrentHashMap<>();
    private final Map<String, AtomicInteger> heartbeats = new ConcurrentHashMap<>();
    private volatile boolean withheld;
    private LoopbackCluster cluster;
    private String leader;
    private String first;
    private String second;

    @BeforeEach
    void start() throws Exception {
        cluster = LoopbackCluster.started(
                directory, 3, options -> options.withPeerCalls(List.of(counting(options.nodeId()))));

        leader = cluster.awaitLeader();
        List<String> followers =
                cluster.ids().stream().filter(id -> !id.equals(leader)).toList();
        first = followers.getFirst();
        second = followers.getLast();
    }

    @AfterEach
    void stop() throws Exception {
        CodeInjectionForTesting.remove("walnut.send-entries");
        cluster.close();
    }

    @Test
    void aFollowerCountsForCommitsAndNeedsNoSnapshotAfterItsAppenderFailed() throws Exception {
        cluster.submit("before");
        cluster.awaitEqual();
        assertThat(cluster.node(leader).takeSnapshot()).isPositive();
        AtomicInteger failures = new AtomicInteger();
        CodeInjectionForTesting.put("walnut.send-entries", (_, _, arguments) -> {
            if (arguments[0] instanceof AppendEntriesRequestProto request
                    && !((List<?>) arguments[1]).isEmpty()
                    && request.getServerRequest().getReplyId().toStringUtf8().equals(first)
                    && failures.getAndIncrement() == 0) {
                throw new AssertionError("planted");
            }
            return false;
        });
        cluster.submit("while the first appender fails");
        await("a failure", () -> failures.get() > 0);

        cluster.stop(second);

        assertThat(cluster.node(leader)
                        .writes()
                        .submit(ByteBuffer.wrap("after".getBytes(StandardCharsets.UTF_8)))
                        .get(10, TimeUnit.SECONDS)
                        .index())
                .isPositive();
        assertThat(count(snapshots, first)).as("snapshots sent").isZero();
    }

    @Test
    void aFollowerThatNeedsADamagedEntryHearsFromTheLeaderAndCatchesUpWhenItIsRepaired() throws Exception {
        cluster.stop(first);
        for (int i = 0; i < ENTRIES; i++) {
            cluster.submit("x".repeat(ENTRY_BYTES));
        }
        overwrite('y');
        withheld = true;
        streams.clear();
        heartbeats.clear();
        cluster.start(first);
        await("the damage is met", () -> cluster.node(leader).storage().damagedPlaces() > 0);

        int before = count(heartbeats, first);
        await("heartbeats", () -> count(heartbeats, first) >= before + 3);

        assertThat(count(streams, first)).as("streams from the leader").isLessThan(10);

        withheld = false;
        cluster.node(leader).storage().scrub();
        cluster.awaitEqual();
    }

    /** In the leader's oldest segment. */
    private void overwrite(char value) throws IOException {
        Path segment;
        try (var files = Files.list(cluster.groupDirectory(leader).resolve("wal"))) {
            segment = files.filter(path -> path.toString().endsWith(".seg"))
                    .sorted()
                    .findFirst()
                    .orElseThrow();
        }
        try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap(new byte[] {(byte) value}), DAMAGED_BYTE);
        }
    }

    private static int count(Map<String, AtomicInteger> counters, String member) {
        return counters.computeIfAbsent(member, _ -> new AtomicInteger()).get();
    }

    private static void increment(Map<String, AtomicInteger> counters, String member) {
        counters.computeIfAbsent(member, _ -> new AtomicInteger()).incrementAndGet();
    }

    private PeerCall.Interceptor counting(String member) {
        Set<Long> connections = ConcurrentHashMap.newKeySet();
        return (call, next) -> {
            if (withheld && (call.lane() == Lane.BULK || call.lane() == Lane.SNAPSHOT)) {
                return CompletableFuture.failedFuture(new IOException("no copies yet"));
            }
            if (connections.add(call.connection())) {
                increment(streams, member);
            }
            if (call.request() instanceof InstallSnapshotRequestProto) {
                increment(snapshots, member);
            }
            if (call.request() instanceof AppendEntriesRequestProto
                    && call.entries().isEmpty()) {
                increment(heartbeats, member);
            }
            return next.handle(call);
        };
    }
}
