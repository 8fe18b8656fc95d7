package io.walnut.simulation.operator;

import io.walnut.node.grpc.admin.BackupSource;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.snapshot.HeldSnapshots;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** What a node serves to {@code backup create}. The command calls it from several real threads. */
record NodeSnapshot(
        String cluster, String node, long completeMs, HeldSnapshots.Held held, ObjectStore store, Download download)
        implements BackupSource {

    /** Runs after a file has been downloaded, and may change it or fail. */
    interface Download {
        void done(String name, Path copy) throws IOException, InterruptedException;
    }

    NodeSnapshot with(Download other) {
        return new NodeSnapshot(cluster, node, completeMs, held, store, other);
    }

    NodeSnapshot of(String otherCluster) {
        return new NodeSnapshot(otherCluster, node, completeMs, held, store, download);
    }

    @Override
    public long index() {
        return held.index();
    }

    @Override
    public Instant time() {
        return Instant.ofEpochMilli(completeMs);
    }

    @Override
    public List<SnapshotFile> files() {
        return held.files();
    }

    @Override
    public void download(int file, Path target) throws IOException, InterruptedException {
        String name = files().get(file).name();
        download.done(name, Files.copy(held.directory().resolve(name), target));
    }

    @Override
    public Optional<byte[]> downloadIfIntact(Pack pack, List<String> others) throws IOException {
        return store.get(pack.name()).filter(pack::hasContent);
    }

    @Override
    public void markDamaged() {} // the command fails, which the caller checks
}
