package io.walnut.node.grpc.admin;

import io.grpc.stub.StreamObserver;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.read.RecordHash;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.protocol.admin.v1.HashPosition;
import io.walnut.protocol.admin.v1.HashRequest;
import io.walnut.protocol.admin.v1.HashResponse;
import io.walnut.protocol.admin.v1.HashServiceGrpc;
import java.io.IOException;
import java.util.concurrent.ExecutionException;

/** Hashes this node's live records. */
final class HashService extends HashServiceGrpc.HashServiceImplBase {
    private static final int MOST_BYTES = 256 << 20;

    private final RaftGroupNode raft;
    private final GrpcErrors errors;

    HashService(RaftGroupNode raft, GrpcErrors errors) {
        this.raft = raft;
        this.errors = errors;
    }

    @Override
    public void hash(HashRequest request, StreamObserver<HashResponse> client) {
        errors.answer(client, () -> hashOf(request));
    }

    private HashResponse hashOf(HashRequest request) throws ServiceException, ExecutionException, InterruptedException {
        long applied = raft.reads().readBarrier().get(); // the barrier limits the time
        long index = request.hasIndex() ? request.getIndex() : applied;
        try {
            RecordHash.Sum sum = RecordHash.of(
                    raft.logs().pages(),
                    index,
                    position(request.getFrom()),
                    position(request.getTo()),
                    request.getMaxBytes() > 0 ? Math.min(MOST_BYTES, request.getMaxBytes()) : MOST_BYTES,
                    request.getLocalOnly());
            return HashResponse.newBuilder()
                    .setNext(HashPosition.newBuilder()
                            .setLog(sum.next().log())
                            .setOffset(sum.next().offset()))
                    .setIndex(index)
                    .setRecords(sum.records())
                    .setHigh(sum.high())
                    .setLow(sum.low())
                    .build();
        } catch (ArchiveUnavailableException e) {
            throw ServiceException.archiveUnavailable("a part of the records", e);
        } catch (IOException e) {
            throw ServiceException.of(Code.CHECKSUM_MISMATCH, String.valueOf(e.getMessage()));
        }
    }

    private static RecordHash.Position position(HashPosition position) {
        return new RecordHash.Position(position.getLog(), position.getOffset());
    }
}
