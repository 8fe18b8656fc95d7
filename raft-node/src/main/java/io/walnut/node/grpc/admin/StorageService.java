package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.service.ServiceException;
import io.walnut.protocol.admin.v1.AcceptLossRequest;
import io.walnut.protocol.admin.v1.DamagedPlace;
import io.walnut.protocol.admin.v1.StorageReport;
import io.walnut.protocol.admin.v1.StorageRequest;
import io.walnut.protocol.admin.v1.StorageServiceGrpc;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.Comparator;

/** Scrubs and cleans this node's files, and reports their damage. */
final class StorageService extends StorageServiceGrpc.StorageServiceImplBase {
    private final RaftGroupNode group;
    private final GrpcErrors errors;

    StorageService(RaftGroupNode group, GrpcErrors errors) {
        this.group = group;
        this.errors = errors;
    }

    @Override
    public void getStorage(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> {
            StorageReport.Builder report = report();
            for (StorageMaintenance.Place place : group.storage().places()) {
                report.addPlacesBuilder()
                        .setFromIndex(place.entries().from())
                        .setToIndex(place.entries().to())
                        .setLog(place.log())
                        .setFromOffset(place.fromOffset())
                        .setToOffset(place.toOffset())
                        .setLost(place.lost());
            }
            return report.build();
        });
    }

    @Override
    public void scrub(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> begin(group.storage()::scrub));
    }

    @Override
    public void clean(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> begin(group.storage()::clean));
    }

    @Override
    public void acceptLoss(AcceptLossRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> {
            var entries = new OffsetRanges.Builder();
            try {
                request.getPlacesList().stream()
                        .sorted(Comparator.comparingLong(DamagedPlace::getFromIndex))
                        .forEach(place -> entries.add(place.getFromIndex(), place.getToIndex()));
            } catch (IllegalArgumentException e) {
                throw ServiceException.invalid(e.getMessage() + "; expected the places of a report");
            }
            return begin(() -> group.storage().acceptLoss(entries.build()));
        });
    }

    /** Returns the totals from before the work. */
    private StorageReport begin(Runnable work) {
        StorageReport before = report().setBusy(true).clearFailure().build();
        work.run();
        return before;
    }

    private StorageReport.Builder report() {
        StorageMaintenance.Progress progress = group.storage().progress();
        return StorageReport.newBuilder()
                .setRunId(progress.runId())
                .setBusy(progress.busy())
                .setFailure(progress.failure())
                .setScrubbedBytes(progress.scrubbedBytes())
                .setRepairedEntries(progress.repairedEntries())
                .setFreedBytes(progress.freedBytes())
                .setDamagedPlaces(group.storage().damagedPlaces());
    }
}
