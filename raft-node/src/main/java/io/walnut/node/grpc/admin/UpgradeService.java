package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.service.raft.UpgradeFinalizer;
import io.walnut.protocol.admin.v1.FinalizeUpgradeRequest;
import io.walnut.protocol.admin.v1.GetUpgradeStatusRequest;
import io.walnut.protocol.admin.v1.PostponeUpgradeRequest;
import io.walnut.protocol.admin.v1.UpgradeServiceGrpc;
import io.walnut.protocol.admin.v1.UpgradeStatus;
import java.time.Duration;

/** Reports, hastens and postpones the switch to the latest version of the state. */
final class UpgradeService extends UpgradeServiceGrpc.UpgradeServiceImplBase {
    private final UpgradeFinalizer finalizer;
    private final GrpcErrors errors;

    UpgradeService(UpgradeFinalizer finalizer, GrpcErrors errors) {
        this.finalizer = finalizer;
        this.errors = errors;
    }

    @Override
    public void getUpgradeStatus(GetUpgradeStatusRequest request, StreamObserver<UpgradeStatus> client) {
        errors.answer(client, () -> message(finalizer.progress()));
    }

    @Override
    public void finalizeUpgrade(FinalizeUpgradeRequest request, StreamObserver<UpgradeStatus> client) {
        errors.answer(client, () -> message(finalizer.finalizeNow()));
    }

    @Override
    public void postponeUpgrade(PostponeUpgradeRequest request, StreamObserver<UpgradeStatus> client) {
        errors.answer(client, () -> message(finalizer.postpone(Duration.ofMillis(request.getDurationMs()))));
    }

    private UpgradeStatus message(UpgradeFinalizer.Progress progress) {
        return UpgradeStatus.newBuilder()
                .setStateVersion(progress.inUse())
                .setNeededVersion(finalizer.neededVersion())
                .setLatestVersion(progress.latest())
                .setSwitchAtMs(progress.dueMs().orElse(0))
                .setPostponedUntilMs(progress.notBeforeMs())
                .setObstacle(progress.obstacle().orElse(""))
                .build();
    }
}
