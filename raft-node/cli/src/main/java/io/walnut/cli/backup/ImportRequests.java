package io.walnut.cli.backup;

import io.walnut.node.grpc.admin.ClusterCalls;
import io.walnut.protocol.admin.v1.ImportBatchesRequest;
import io.walnut.protocol.admin.v1.ImportBatchesRequest.Part;
import io.walnut.protocol.admin.v1.RecoveryServiceGrpc;
import io.walnut.protocol.admin.v1.RestoreTarget;
import java.io.IOException;
import java.util.List;

/** Gathers the batches of a restore into requests, and sends them in order. For one thread. */
final class ImportRequests {
    private static final int USUAL_BYTES = 512 << 10;

    /** Somewhat less than the largest message that a node accepts. */
    private static final int MAX_BYTES = 16 << 20;

    /** A node accepts 65,536 fields in a request, and a part has up to 12. */
    private static final int MAX_PARTS = 5_400;

    private final ClusterCalls cluster;
    private final ImportBatchesRequest.Builder request;
    private long requestBytes;

    ImportRequests(ClusterCalls cluster, RestoreTarget target) {
        this.cluster = cluster;
        this.request = ImportBatchesRequest.newBuilder().setTarget(target);
    }

    /** Adds parts that should share a request, or must if they are indivisible. */
    void add(List<Part.Builder> builders) throws IOException {
        List<Part> parts = builders.stream().map(Part.Builder::build).toList();
        if (requestBytes + parts.stream().mapToLong(Part::getSerializedSize).sum() > USUAL_BYTES
                || request.getPartsCount() + parts.size() > MAX_PARTS) {
            send();
        }
        for (var part : parts) {
            if (requestBytes + part.getSerializedSize() > MAX_BYTES || request.getPartsCount() == MAX_PARTS) {
                if (part.getIndivisible()) {
                    throw new IOException(
                            "the batch at offset " + part.getBatch().getBaseOffset()
                                    + " belongs to an atomic append that deletes a key in one partition and writes it in another. It exceeds "
                                    + MAX_PARTS + " batches or " + MAX_BYTES
                                    + " bytes, the most that this command can keep together; use 'walnut restore' or 'walnut cluster clone'");
                }
                send();
            }
            request.addParts(part);
            requestBytes += part.getSerializedSize();
        }
    }

    void send() {
        if (request.getPartsCount() > 0) {
            var _ = cluster.call(RecoveryServiceGrpc.getImportBatchesMethod(), request.build());
            request.clearParts();
            requestBytes = 0;
        }
    }
}
