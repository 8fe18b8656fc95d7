package io.walnut.node.grpc.admin;

import com.google.protobuf.UnsafeByteOperations;
import io.grpc.stub.StreamObserver;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.objects.CorruptObjectException;
import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ThrottledException;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.snapshot.HeldSnapshots;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.protocol.admin.v1.HeldFile;
import io.walnut.protocol.admin.v1.HoldSnapshotRequest;
import io.walnut.protocol.admin.v1.HoldSnapshotResponse;
import io.walnut.protocol.admin.v1.ReadPackRequest;
import io.walnut.protocol.admin.v1.ReadPackResponse;
import io.walnut.protocol.admin.v1.ReadSnapshotRequest;
import io.walnut.protocol.admin.v1.ReadSnapshotResponse;
import io.walnut.protocol.admin.v1.ReleaseSnapshotRequest;
import io.walnut.protocol.admin.v1.ReleaseSnapshotResponse;
import io.walnut.protocol.admin.v1.SnapshotServiceGrpc;
import io.walnut.protocol.admin.v1.TakeSnapshotRequest;
import io.walnut.protocol.admin.v1.TakeSnapshotResponse;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Takes snapshots, and lets backups read them. A caller names no path, and the node writes only to its own directory. */
final class SnapshotService extends SnapshotServiceGrpc.SnapshotServiceImplBase {
    private static final int PACK_PART_BYTES = 2 << 20;

    private final RaftGroupNode raft;
    private final @Nullable ObjectStore tierStore;
    private final NodeConfig config;
    private final GrpcErrors errors;

    SnapshotService(RaftGroupNode raft, @Nullable ObjectStore tierStore, NodeConfig config, GrpcErrors errors) {
        this.tierStore = tierStore;
        this.raft = raft;
        this.config = config;
        this.errors = errors;
    }

    @Override
    public void takeSnapshot(TakeSnapshotRequest request, StreamObserver<TakeSnapshotResponse> client) {
        answer(client, () -> {
            long index = raft.takeSnapshot();
            if (index < 0) {
                throw new IOException("it has applied no entry yet");
            }
            return TakeSnapshotResponse.newBuilder().setIndex(index).build();
        });
    }

    @Override
    public void holdSnapshot(HoldSnapshotRequest request, StreamObserver<HoldSnapshotResponse> client) {
        answer(client, () -> {
            long completeMs = request.getAllowStale() ? 0 : System.currentTimeMillis();
            if (!request.getAllowStale()) {
                raft.reads().readBarrier().get(1, TimeUnit.MINUTES);
            }
            HeldSnapshots.Held held = raft.snapshots().hold(request.getHold());
            var response = HoldSnapshotResponse.newBuilder()
                    .setClusterId(config.clusterId())
                    .setNodeId(config.nodeId())
                    .setIndex(held.index())
                    .setCompleteMs(completeMs)
                    .setTimeMs(held.time().toEpochMilli())
                    .setDirectory(held.directory().toString())
                    .setTiered(tierStore != null)
                    .setTierEncrypted(config.tierStore()
                            .flatMap(ObjectStoreConfig::keyFile)
                            .isPresent())
                    .setTls(config.security().tls().isPresent());
            for (SnapshotFile file : held.files()) {
                response.addFiles(HeldFile.newBuilder()
                        .setName(file.name())
                        .setBytes(file.bytes())
                        .setStamp(file.stamp()));
            }
            return response.build();
        });
    }

    @Override
    public void readSnapshot(ReadSnapshotRequest request, StreamObserver<ReadSnapshotResponse> client) {
        answer(client, () -> {
            HeldSnapshots.Held held = raft.snapshots()
                    .held()
                    .use(request.getHold())
                    .orElseThrow(() -> ServiceException.refused(
                            "node " + config.nodeId() + " no longer holds this snapshot; begin again"));
            int file = request.getFile();
            long position = request.getPosition();
            if (file < 0
                    || file >= held.files().size()
                    || position < 0
                    || position > held.files().get(file).bytes()) {
                throw ServiceException.invalid("the snapshot has no byte " + position + " in file " + file);
            }
            return ReadSnapshotResponse.newBuilder()
                    .setData(UnsafeByteOperations.unsafeWrap(held.read(file, position)))
                    .build();
        });
    }

    @Override
    public void readPack(ReadPackRequest request, StreamObserver<ReadPackResponse> client) {
        errors.answer(client, () -> {
            if (request.getTerm() < 0 || request.getNumber() < 0 || request.getPosition() < 0) {
                throw ServiceException.invalid("the id of a pack and the position in it must not be negative");
            }
            return readPack(new PackId(request.getTerm(), request.getNumber()), request.getPosition());
        });
    }

    private ReadPackResponse readPack(PackId id, int position) throws ServiceException {
        ReadPackResponse released =
                ReadPackResponse.newBuilder().setReleased(true).build();
        PackUsage usage = raft.logs().pages().state().archive().pack(id).orElse(null);
        if (usage == null) {
            return released;
        }
        if (tierStore == null) {
            throw ServiceException.refused(
                    "node " + config.nodeId() + " cannot read archived records; set its tier.location");
        }
        try {
            byte[] part = tierStore.get(usage.pack().name(), position, PACK_PART_BYTES);
            return ReadPackResponse.newBuilder()
                    .setData(UnsafeByteOperations.unsafeWrap(part))
                    .build();
        } catch (MissingObjectException | CorruptObjectException e) {
            if (usage.isUnused()) {
                return released;
            }
            throw ServiceException.of(Code.CHECKSUM_MISMATCH, "the archive is damaged: " + e.getMessage());
        } catch (ThrottledException e) {
            throw ServiceException.of(Code.OVERLOADED, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw ServiceException.unavailable(
                    "node " + config.nodeId() + " cannot read archived records: " + e.getMessage());
        }
    }

    @Override
    public void releaseSnapshot(ReleaseSnapshotRequest request, StreamObserver<ReleaseSnapshotResponse> client) {
        answer(client, () -> {
            if (request.getDamaged()) {
                raft.snapshots().suspect();
            }
            raft.snapshots().held().release(request.getHold());
            return ReleaseSnapshotResponse.getDefaultInstance();
        });
    }

    private <A> void answer(StreamObserver<A> client, Callable<A> handler) {
        errors.answer(client, () -> {
            try {
                return handler.call();
            } catch (WalCorruptException e) {
                throw ServiceException.of(
                        Code.CHECKSUM_MISMATCH, "node " + config.nodeId() + " is damaged: " + e.getMessage());
            } catch (IOException e) {
                throw ServiceException.refused(
                        "node " + config.nodeId() + " has no snapshot to give: " + e.getMessage());
            }
        });
    }
}
