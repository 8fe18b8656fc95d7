package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.CallContexts;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.service.append.RestoreOperations;
import io.walnut.node.service.call.ServiceException;
import io.walnut.protocol.admin.v1.BeginRestoreRequest;
import io.walnut.protocol.admin.v1.BeginRestoreResponse;
import io.walnut.protocol.admin.v1.FinishRestoreRequest;
import io.walnut.protocol.admin.v1.FinishRestoreResponse;
import io.walnut.protocol.admin.v1.ImportBatchesRequest;
import io.walnut.protocol.admin.v1.ImportBatchesResponse;
import io.walnut.protocol.admin.v1.ImportKeysRequest;
import io.walnut.protocol.admin.v1.ImportKeysResponse;
import io.walnut.protocol.admin.v1.ImportStateRequest;
import io.walnut.protocol.admin.v1.ImportStateResponse;
import io.walnut.protocol.admin.v1.MarkBackupRequest;
import io.walnut.protocol.admin.v1.MarkBackupResponse;
import io.walnut.protocol.admin.v1.RecoveryServiceGrpc;
import io.walnut.protocol.admin.v1.RestoreTarget;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.StoredBatch;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyHash;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Translates the calls of a restore, and the marks of backups. */
public final class RecoveryService extends RecoveryServiceGrpc.RecoveryServiceImplBase {
    private final RestoreOperations restores;
    private final GrpcErrors errors;

    public RecoveryService(RestoreOperations restores, GrpcErrors errors) {
        this.restores = restores;
        this.errors = errors;
    }

    private static RestoreOperations.Target target(RestoreTarget target) {
        return new RestoreOperations.Target(target.getName(), target.getPartitions(), target.getSource());
    }

    @Override
    public void beginRestore(BeginRestoreRequest request, StreamObserver<BeginRestoreResponse> client) {
        errors.answer(client, () -> {
            List<RestoreOperations.Start> starts = request.getLogsList().stream()
                    .map(log -> new RestoreOperations.Start(
                            log.getStartOffset(),
                            Map.of(
                                    Setting.COMPRESSION, log.getCompression(),
                                    Setting.KEEP_LOCAL_MS, log.getKeepLocalMs(),
                                    Setting.KEEP_LOCAL_BYTES, log.getKeepLocalBytes())))
                    .toList();
            RestoreOperations.Target target = target(request.getTarget());
            var response = BeginRestoreResponse.newBuilder()
                    .setWorkingName(target.workingName())
                    .setArchives(restores.archives())
                    .setHistory(restores.historyId());
            restores.begin(CallContexts.current(), target, starts)
                    .forEach(log -> response.addLogIds(log.id()).addEndOffsets(log.endOffset()));
            return response.build();
        });
    }

    @Override
    public void importBatches(ImportBatchesRequest request, StreamObserver<ImportBatchesResponse> client) {
        errors.answer(client, () -> {
            List<RestoreOperations.Part> parts = new ArrayList<>();
            for (ImportBatchesRequest.Part part : request.getPartsList()) {
                parts.add(new RestoreOperations.Part(
                        part.getLogId(),
                        part.getFromOffset(),
                        run(part.getBatch(), part.getFromOffset()),
                        part.getEntry(),
                        part.getIndivisible()));
            }
            restores.importBatches(CallContexts.current(), target(request.getTarget()), parts);
            return ImportBatchesResponse.getDefaultInstance();
        });
    }

    /** Leaves out the records below an offset, which a trim has removed. */
    private static RecordPage.Run run(StoredBatch stored, long fromOffset) throws ServiceException {
        EncodedBatch batch = stored.getBatch();
        if (stored.getBaseOffset() >= fromOffset) {
            return new RecordPage.Run(
                    stored.getBaseOffset(),
                    batch.getCount(),
                    stored.getTimestampMs(),
                    batch.getRecords().asReadOnlyByteBuffer(),
                    batch.getCrc32C());
        }
        var records = ImportService.parse(batch);
        var left = records.subList(Math.clamp(fromOffset - stored.getBaseOffset(), 0, records.size()), records.size());
        return ImportService.encode(left, fromOffset + left.size(), stored.getTimestampMs());
    }

    @Override
    public void importState(ImportStateRequest request, StreamObserver<ImportStateResponse> client) {
        errors.answer(client, () -> {
            restores.importState(
                    CallContexts.current(),
                    target(request.getTarget()),
                    request.getLogId(),
                    request.getPosition(),
                    request.getState().asReadOnlyByteBuffer());
            return ImportStateResponse.getDefaultInstance();
        });
    }

    @Override
    public void importKeys(ImportKeysRequest request, StreamObserver<ImportKeysResponse> client) {
        errors.answer(client, () -> {
            restores.importKeys(
                    CallContexts.current(),
                    target(request.getTarget()),
                    request.getKeysList().stream()
                            .map(key -> new FirstAppend(
                                    new KeyHash(key.getIdHigh(), key.getIdLow()),
                                    key.getContentHash(),
                                    key.getFirstOffset(),
                                    key.getTimestampMs(),
                                    key.getExpiresMs()))
                            .toList());
            return ImportKeysResponse.getDefaultInstance();
        });
    }

    @Override
    public void finishRestore(FinishRestoreRequest request, StreamObserver<FinishRestoreResponse> client) {
        errors.answer(client, () -> {
            restores.finish(CallContexts.current(), target(request.getTarget()), request.getFirstLogId());
            return FinishRestoreResponse.getDefaultInstance();
        });
    }

    @Override
    public void markBackup(MarkBackupRequest request, StreamObserver<MarkBackupResponse> client) {
        errors.answer(client, () -> {
            restores.markBackup(
                    CallContexts.current(),
                    request.getLocation(),
                    request.getIndex(),
                    request.getFingerprint(),
                    request.getKeepMs());
            return MarkBackupResponse.getDefaultInstance();
        });
    }
}
