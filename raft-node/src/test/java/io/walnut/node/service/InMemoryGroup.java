package io.walnut.node.service;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import com.google.common.reflect.Reflection;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.cluster.NodeStatus;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.node.service.raft.RaftReplica;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** The real replica and leader of an {@link InMemoryMember}. The leader has room for two entries and 1 MiB in flight. */
public final class InMemoryGroup implements AutoCloseable {
    private static final NodeStatus STATUS = new NodeStatus(
            "test",
            "n1",
            "",
            "",
            "",
            0,
            "leader",
            1,
            "n1",
            0,
            0,
            0,
            0,
            0,
            false,
            false,
            "",
            0,
            StateVersion.latest(),
            null,
            List.of());

    public final InMemoryMember member = new InMemoryMember();
    RuntimeException compactionFailure = new UnsupportedOperationException();
    public final RaftReplica replica;
    final RaftLeader leader;
    public final NodeConfig config;
    private final Path directory;
    private final Multiset<Object> lookups = ConcurrentHashMultiset.create();
    private final Multiset<Object> listeners = ConcurrentHashMultiset.create();

    public InMemoryGroup() throws IOException, ConfigException {
        this(Runtime.getRuntime().maxMemory());
    }

    public InMemoryGroup(long heapBytes) throws IOException, ConfigException {
        directory = Files.createTempDirectory("walnut-group-");
        config = NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id", "n1",
                        "node.data-dir", directory.toString(),
                        "node.bind-host", "127.0.0.1",
                        "cluster.id", "test",
                        "cluster.peers", "n1=127.0.0.1:1:2",
                        "append.in-flight-entries", "2",
                        "limits.batch-size", "1MiB",
                        "limits.entry-size", "1MiB",
                        "limits.in-flight-size", "1MiB"));
        replica = new RaftReplica(member, "n1", directory.resolve("keys"));
        leader = new RaftLeader(member, replica, config, heapBytes, new NodeMetrics());
    }

    /** Returns a new service layer over this group. It cannot compact logs. */
    public NodeService service(NodeConfig config, NodeMetrics metrics) {
        return new NodeService(
                observedReplica(),
                leader,
                _ -> CompletableFuture.failedFuture(new CompletionException(compactionFailure)),
                () -> STATUS,
                config,
                metrics);
    }

    /** Returns how often the service layers have looked for a log. */
    public int lookups(String name) {
        return lookups.count(name);
    }

    /** Returns how many listeners the service layers have at the replica. */
    public int listeners() {
        return listeners.size();
    }

    private LogReplica observedReplica() {
        return Reflection.newProxy(LogReplica.class, (_, method, arguments) -> {
            switch (method.getName()) {
                case "find" -> lookups.add(arguments[0]);
                case "addListener" -> listeners.add(arguments[0]);
                case "removeListener" -> listeners.remove(arguments[0]);
                default -> {}
            }
            try {
                return method.invoke(replica, arguments);
            } catch (InvocationTargetException e) {
                throw e.getTargetException();
            }
        });
    }

    @Override
    public void close() throws IOException {
        leader.close();
        replica.close();
        MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
    }
}
