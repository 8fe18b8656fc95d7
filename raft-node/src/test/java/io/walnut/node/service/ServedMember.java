package io.walnut.node.service;

import static io.walnut.testing.Await.await;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.RatisMember;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.security.Caller;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.node.service.raft.RaftReplica;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.task.Environment;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The service layer over a real member of a group, without ports for clients and without the leader's periodic tasks. */
public final class ServedMember implements AutoCloseable {
    public static final CallContext CALL = new CallContext(
            "test",
            Caller.inProcess("n1"),
            new NodeServiceTest.TestSource(null),
            OptionalLong.empty(),
            Environment.system());

    private final NodeConfig config;
    final RaftGroupNode raft;
    public final RaftReplica replica;
    public final RaftLeader leader;
    public final NodeService service;

    public ServedMember(RaftOptions options) throws Exception {
        config = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        options.nodeId(),
                        "node.data-dir",
                        options.groupDirectory().toString(),
                        "cluster.id",
                        "test",
                        "cluster.peers",
                        options.nodeId() + "=127.0.0.1:7421:7420"));
        var metrics = new NodeMetrics();
        raft = RaftGroupNode.start(options, failure -> {
            throw new AssertionError(failure);
        });
        replica = new RaftReplica(
                new RatisMember(raft, Environment.system()),
                options.nodeId(),
                config.dataDir().resolve("keys"));
        leader = new RaftLeader(
                new RatisMember(raft, Environment.system()),
                replica,
                config,
                Runtime.getRuntime().maxMemory(),
                metrics);
        service = newService(leader, metrics);
    }

    /** Returns another service layer over this member. The caller must close it. */
    public NodeService newService(LogLeader through, NodeMetrics metrics) {
        return new NodeService(
                replica,
                through,
                _ -> CompletableFuture.failedFuture(new UnsupportedOperationException()),
                () -> {
                    throw new UnsupportedOperationException();
                },
                config,
                metrics);
    }

    /** Returns the options of the members of a new group. */
    public static List<RaftOptions> options(Path directory, int size) throws IOException {
        List<Integer> ports = FreePorts.onLoopback(size);
        List<Peer> peers = IntStream.range(0, size)
                .mapToObj(i -> new Peer("n" + (i + 1), "127.0.0.1", ports.get(i)))
                .toList();
        return peers.stream()
                .map(peer -> RaftOptions.of(peer.id(), new UUID(1, 1), peers, directory.resolve(peer.id()))
                        .withBindHost("127.0.0.1")
                        .withElectionTimeout(Duration.ofMillis(size == 1 ? 100 : 3000))
                        .withSegmentBytes(16 << 20))
                .toList();
    }

    public ServedMember awaitLeading() {
        await("the member leads", () -> raft.isReadyLeader() && replica.stale().isEmpty());
        return this;
    }

    LogInfo log(String name) {
        return replica.find(name).orElseThrow();
    }

    /** Appends one record for each time. A negative time stands for none. */
    AppendReceipt append(String log, NewBatch.@Nullable Stamp stamp, long... times) {
        RecordBatch.Builder records = RecordBatch.newBuilder();
        for (long timeMs : times) {
            records.addRecords(
                    timeMs < 0 ? Record.newBuilder() : Record.newBuilder().setTimeMs(timeMs));
        }
        EncodedBatch batch = Batches.of(records.build().toByteString(), times.length);
        return service.appends()
                .append(
                        CALL,
                        new NewBatch(
                                log,
                                batch.getRecords().asReadOnlyByteBuffer(),
                                times.length,
                                batch.getCrc32C(),
                                stamp,
                                OptionalLong.empty(),
                                Command.NO_EPOCH,
                                ""))
                .join();
    }

    @Override
    public void close() throws IOException {
        service.close();
        leader.close();
        replica.close();
        raft.close();
    }
}
