package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.tier.ArchiveAdmin;
import io.walnut.protocol.admin.v1.AcceptLossRequest;
import io.walnut.protocol.admin.v1.DamagedPlace;
import io.walnut.protocol.admin.v1.StorageReport;
import io.walnut.protocol.admin.v1.StorageRequest;
import io.walnut.protocol.admin.v1.StorageServiceGrpc;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Scrubs and cleans this node's files, and reports their damage and that of the archive. */
final class StorageService extends StorageServiceGrpc.StorageServiceImplBase {
    private final RaftGroupNode raft;
    private final Optional<ArchiveAdmin> archive;
    private final GrpcErrors errors;

    StorageService(RaftGroupNode raft, Optional<ArchiveAdmin> archive, GrpcErrors errors) {
        this.archive = archive;
        this.raft = raft;
        this.errors = errors;
    }

    @Override
    public void getStorage(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> {
            StorageReport.Builder report = report();
            for (StorageMaintenance.Place place : raft.storage().places()) {
                report.addPlacesBuilder()
                        .setFromIndex(place.entries().from())
                        .setToIndex(place.entries().to())
                        .setLog(place.log())
                        .setFromOffset(place.fromOffset())
                        .setToOffset(place.toOffset())
                        .setLost(place.lost());
            }
            archive.ifPresent(admin -> addArchive(admin, request, report));
            return report.build();
        });
    }

    private static void addArchive(ArchiveAdmin admin, StorageRequest request, StorageReport.Builder report) {
        for (ArchiveAdmin.Place place : admin.places()) {
            report.setDamagedPlaces(report.getDamagedPlaces() + 1)
                    .addPlacesBuilder()
                    .setPack(place.pack())
                    .setLog(place.log())
                    .setFromOffset(place.fromOffset())
                    .setToOffset(place.toOffset())
                    .setLost(place.lost());
        }
        admin.sharing().ifPresent(report::setForeignObject);
        if (request.getArchive()) {
            for (ArchiveAdmin.Folder folder : admin.folders()) {
                report.addFoldersBuilder()
                        .setName(folder.name())
                        .setOwn(folder.own())
                        .setPacks(folder.packs())
                        .setBytes(folder.bytes());
            }
        }
    }

    @Override
    public void scrub(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(
                client,
                () -> begin(() -> {
                    raft.storage().scrub();
                    archive.filter(_ -> request.getArchive()).ifPresent(ArchiveAdmin::scrub);
                }));
    }

    @Override
    public void clean(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> begin(raft.storage()::clean));
    }

    @Override
    public void acceptLoss(AcceptLossRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> {
            var entries = new OffsetRanges.Builder();
            try {
                request.getPlacesList().stream()
                        .filter(place -> place.getPack().isEmpty())
                        .sorted(Comparator.comparingLong(DamagedPlace::getFromIndex))
                        .forEach(place -> entries.add(place.getFromIndex(), place.getToIndex()));
            } catch (IllegalArgumentException e) {
                throw ServiceException.invalid(e.getMessage() + "; expected the places of a report");
            }
            return begin(() -> {
                raft.storage().acceptLoss(entries.build());
                archive.ifPresent(admin -> admin.acceptLoss(archived(request)));
            });
        });
    }

    @Override
    public void verifyPacks(AcceptLossRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> begin(() -> archive.ifPresent(admin -> admin.verify(archived(request)))));
    }

    @Override
    public void claimArchive(StorageRequest request, StreamObserver<StorageReport> client) {
        errors.answer(client, () -> begin(() -> archive.ifPresent(ArchiveAdmin::claim)));
    }

    private static List<ArchiveAdmin.Place> archived(AcceptLossRequest request) {
        return request.getPlacesList().stream()
                .filter(place -> !place.getPack().isEmpty())
                .map(place -> new ArchiveAdmin.Place(
                        place.getPack(), place.getLog(), place.getFromOffset(), place.getToOffset(), place.getLost()))
                .toList();
    }

    /** Returns the totals from before the work. */
    private StorageReport begin(Runnable work) {
        StorageReport before = report().setBusy(true).clearFailure().build();
        archive.ifPresent(ArchiveAdmin::forgetFailure);
        work.run();
        return before;
    }

    private StorageReport.Builder report() {
        StorageMaintenance.Progress progress = raft.storage().progress();
        ArchiveAdmin.Progress packs =
                archive.map(ArchiveAdmin::progress).orElse(new ArchiveAdmin.Progress(false, false, 0, ""));
        return StorageReport.newBuilder()
                .setLeader(raft.isReadyLeader())
                .setRunId(progress.runId())
                .setBusy(progress.busy() || packs.busy())
                .setScrubbingArchive(packs.scrubbing())
                .setFailure(packs.failure().isEmpty() ? progress.failure() : packs.failure())
                .setScrubbedBytes(progress.scrubbedBytes() + packs.scrubbedBytes())
                .setRepairedEntries(progress.repairedEntries())
                .setFreedBytes(progress.freedBytes())
                .setDamagedPlaces(raft.storage().damagedPlaces());
    }
}
