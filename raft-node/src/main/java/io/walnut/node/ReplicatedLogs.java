package io.walnut.node;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.service.raft.CapacityWatch;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.node.service.raft.RaftReplica;
import io.walnut.node.tier.TieredStorage;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** All that a node runs for one Raft group on top of its member: the readers, the leader's side, and the background jobs. */
public final class ReplicatedLogs implements AutoCloseable {
    private final OpenParts parts = new OpenParts();
    private final TieredStorage tier;
    private final RaftReplica replica;
    private final RaftLeader leader;
    private final LogMaintenance maintenance;

    /**
     * What the node gives to a group.
     *
     * @param heapBytes the heap of which the state and the compactions each take their share
     * @param store holds archived records; stays open when the group is closed
     */
    public record Resources(long heapBytes, Path groupDirectory, Path keyDirectory, Optional<ObjectStore> store) {}

    /** Starts the threads. Close this object before the member. */
    public ReplicatedLogs(RaftMember member, Resources resources, NodeConfig config, NodeMetrics metrics) {
        try {
            tier = parts.add(new TieredStorage(config, resources.store, member.environment()));
            member.logs().readArchiveWith(tier.reader());
            replica = parts.add(new RaftReplica(member, config.nodeId(), resources.keyDirectory));
            leader = parts.add(new RaftLeader(member, replica, config, resources.heapBytes, metrics));
            maintenance =
                    parts.add(new LogMaintenance(member, leader, replica.hiddenValues(), config, resources.heapBytes));
            parts.add(new CapacityWatch(member, leader, config));
            parts.add(tier.start(member, leader, replica.trims(), metrics, resources.groupDirectory));
        } catch (RuntimeException | Error e) {
            parts.close();
            throw e;
        }
    }

    public RaftReplica replica() {
        return replica;
    }

    public RaftLeader leader() {
        return leader;
    }

    public TieredStorage tier() {
        return tier;
    }

    /** Compacts a log by key, up to its current end. */
    public CompletableFuture<?> compact(long logId) {
        return maintenance.compact(logId);
    }

    @Override
    public void close() {
        parts.close();
    }
}
