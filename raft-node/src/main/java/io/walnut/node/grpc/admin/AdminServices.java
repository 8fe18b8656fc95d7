package io.walnut.node.grpc.admin;

import io.grpc.BindableService;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.grpc.GrpcServer;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.service.append.ImportOperations;
import io.walnut.node.service.append.RestoreOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.raft.UpgradeFinalizer;
import io.walnut.node.support.NodeReport;
import io.walnut.node.tier.ArchiveAdmin;
import io.walnut.node.timeline.Activity;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Lists the services for operators. Their handlers run in virtual threads and may block. */
public record AdminServices(
        RaftGroupNode raft,
        NodeConfig config,
        ImportOperations imports,
        RestoreOperations restores,
        QueueOperations queues,
        UpgradeFinalizer finalizer,
        Activity activity,
        Optional<ArchiveAdmin> archive,
        @Nullable ObjectStore tierStore)
        implements GrpcServer.Cluster {
    @Override
    public Optional<String> clientAddress(String nodeId) {
        return raft.membership().clientAddress(nodeId);
    }

    @Override
    public List<BindableService> services(GrpcErrors errors, NodeMetrics metrics) {
        return List.of(
                new AlarmService(raft, errors),
                new ImportService(imports, queues, config, errors),
                new RecoveryService(restores, errors),
                new SnapshotService(raft, tierStore, config, errors),
                new HashService(raft, errors),
                new MemberService(raft, errors),
                new StorageService(raft, archive, errors),
                new UpgradeService(finalizer, errors),
                new SupportService(new NodeReport(config, metrics), activity, errors));
    }
}
