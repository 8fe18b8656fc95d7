package io.walnut.node.grpc.admin;

import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** A node's snapshot and packs, as a backup reads them. Thread-safe. */
public interface BackupSource {
    String cluster();

    String node();

    long index();

    Instant time();

    /** The snapshot has all that was acknowledged before this time. */
    long completeMs();

    /** Returns the image, the segments in order, and the index files. */
    List<SnapshotFile> files();

    /** Copies the file with this position in {@link #files}. */
    void download(int file, Path target) throws IOException, InterruptedException;

    /**
     * Reads a pack through the node, and verifies it. Empty if it is missing or damaged.
     *
     * @param others the client addresses of nodes to ask in that case, because this node's view of the store may be wrong
     */
    Optional<byte[]> downloadIfIntact(Pack pack, List<String> others) throws IOException;

    /** Makes the node check its files once the snapshot is released. */
    void markDamaged();
}
