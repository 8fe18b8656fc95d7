package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes what interrupted transfers of snapshots have left, as soon as Ratis has accepted the first part of another one. Ratis
 * receives each attempt in a directory of its own and never deletes it, so that repeated attempts would fill the disk.
 */
public final class UnfinishedTransfers implements PeerCall.Interceptor {
    private static final Logger LOG = LoggerFactory.getLogger(UnfinishedTransfers.class);

    private final Path incoming;

    /** @param incoming where Ratis receives snapshots */
    public UnfinishedTransfers(Path incoming) {
        this.incoming = incoming;
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        if (call.request() instanceof InstallSnapshotRequestProto request
                && request.hasSnapshotChunk()
                && request.getSnapshotChunk().getRequestIndex() == 0) {
            List<Path> earlier = received();
            return next.handle(call)
                    .whenComplete((_, _) -> begun(request.getSnapshotChunk().getRequestId(), earlier));
        }
        return next.handle(call);
    }

    private List<Path> received() {
        if (!Files.isDirectory(incoming)) {
            return List.of();
        }
        try (Stream<Path> directories = Files.list(incoming)) {
            return directories.toList();
        } catch (IOException | UncheckedIOException e) {
            LOG.warn("cannot list {}", incoming, e);
            return List.of();
        }
    }

    /** Deletes nothing if the request was refused, as that of a deposed leader is: another transfer may be in progress. */
    void begun(String requestId, List<Path> earlier) {
        Path own = incoming.resolve("snapshot-" + requestId);
        if (!Files.exists(own)) {
            return;
        }
        for (Path directory : earlier) {
            if (!directory.equals(own)) {
                try {
                    DurableFiles.deleteTree(directory);
                } catch (IOException | UncheckedIOException e) {
                    LOG.warn("cannot delete {}", directory, e);
                }
            }
        }
    }
}
