package io.walnut.cli.backup;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.snapshot.Parallel;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** The packs in some backups, as a read-only store. It ignores which cluster a name belongs to. */
final class BackupPacks implements ObjectStore {
    private static final int CACHED_BLOCKS = 8;

    private final Archive archive;
    private final Map<String, Backup.StoredPack> byFileName = new HashMap<>();
    private final Cache<String, byte[]> blocks = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumSize(CACHED_BLOCKS)
            .build();

    BackupPacks(Archive archive, List<Backup> backups) {
        this.archive = archive;
        backups.forEach(backup ->
                backup.packs().forEach(pack -> byFileName.put(pack.id().fileName(), pack)));
    }

    Backup.StoredPack require(Pack pack) throws IOException {
        Backup.StoredPack stored = byFileName.get(pack.id().fileName());
        if (stored == null || !stored.matches(pack)) {
            throw new IOException("that point needs " + pack.name()
                    + ", which the cluster had deleted before the next backup; choose a backup with --backup");
        }
        return stored;
    }

    /** Reads and verifies a whole pack. */
    byte[] read(Pack pack) throws IOException, InterruptedException {
        List<String> hashes = require(pack).blocks();
        byte[] bytes = new byte[pack.bytes()];
        var _ = Parallel.map(
                IntStream.range(0, hashes.size()).boxed().toList(),
                number -> ByteBuffer.wrap(bytes).put(number * Archive.BLOCK_BYTES, archive.block(hashes.get(number))));
        return bytes;
    }

    @Override
    public byte[] get(String name, long offset, int length) throws IOException {
        Backup.StoredPack pack = byFileName.get(name.substring(name.lastIndexOf('/') + 1));
        if (pack == null) {
            throw new MissingObjectException(this, name);
        }
        byte[] bytes = new byte[Math.clamp(pack.bytes() - offset, 0, length)];
        for (ByteBuffer left = ByteBuffer.wrap(bytes); left.hasRemaining(); ) {
            int at = Math.toIntExact(offset + left.position());
            int within = at % Archive.BLOCK_BYTES;
            left.put(
                    block(pack.blocks().get(at / Archive.BLOCK_BYTES)),
                    within,
                    Math.min(left.remaining(), Archive.BLOCK_BYTES - within));
        }
        return bytes;
    }

    private byte[] block(String hash) throws IOException {
        try {
            return blocks.get(hash, () -> archive.block(hash));
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        }
    }

    @Override
    public void list(String folder, Consumer<String> names) {
        byFileName.keySet().forEach(names);
    }

    @Override
    public void put(String name, ByteBuffer content) {
        throw new UnsupportedOperationException("read-only");
    }

    @Override
    public void delete(String name) {
        throw new UnsupportedOperationException("read-only");
    }

    @Override
    public String toString() {
        return "the backup in " + archive.location();
    }
}
