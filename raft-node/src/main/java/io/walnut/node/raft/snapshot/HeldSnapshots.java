package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.function.LongSupplier;

/** Keeps snapshots for as long as backups read them, each as a directory of hard links. Thread-safe. */
public final class HeldSnapshots {
    static final int MOST = 4;
    static final Duration UNREAD = Duration.ofMinutes(10);

    /** A held snapshot. Its files are the image, the segments in the order of their LSNs, and the index files. */
    public record Held(Path directory, long index, Instant time, List<SnapshotFile> files) {
        public Held {
            files = List.copyOf(files);
        }

        /** Reads a part of a file. */
        public ByteBuffer read(int file, long position) throws IOException {
            try (FileChannel channel =
                    FileChannel.open(directory.resolve(files.get(file).name()))) {
                return SnapshotFile.read(channel, position, ByteBuffer.allocate(SnapshotFile.PART_BYTES));
            }
        }
    }

    private record Use(Held snapshot, long atNanos) {}

    private final Path directory;
    private final LongSupplier nanoClock;

    /** The least recently used one is the first. Guarded by this. */
    private final SequencedMap<Long, Use> holds = new LinkedHashMap<>();

    HeldSnapshots(Path directory, LongSupplier nanoClock) {
        this.directory = directory.toAbsolutePath();
        this.nanoClock = nanoClock;
    }

    /** Only at the start. */
    void deleteLeftovers() throws IOException {
        DurableFiles.deleteTree(directory);
    }

    /** Holds the latest snapshot of the store, unless one is held under this number already. */
    public synchronized Held hold(long id, SnapshotStore store, Wal wal) throws IOException {
        if (!holds.containsKey(id)) {
            if (holds.size() == MOST) {
                release(holds.firstEntry().getKey());
            }
            Path target = Files.createDirectories(directory.resolve(Long.toHexString(id)));
            try {
                holds.put(id, new Use(store.linkLatest(target, wal), nanoClock.getAsLong()));
            } catch (IOException | RuntimeException e) {
                DurableFiles.deleteTree(target);
                throw e;
            }
        }
        return use(id).orElseThrow();
    }

    /** Returns a snapshot if it is still held, and keeps it for another while. */
    public synchronized Optional<Held> use(long id) {
        Optional<Held> held = Optional.ofNullable(holds.get(id)).map(Use::snapshot);
        held.ifPresent(snapshot -> holds.putLast(id, new Use(snapshot, nanoClock.getAsLong())));
        return held;
    }

    public synchronized void release(long id) throws IOException {
        Use use = holds.get(id);
        if (use != null) {
            DurableFiles.deleteTree(use.snapshot.directory);
            holds.remove(id);
        }
    }

    synchronized void dropAbandoned() throws IOException {
        while (!holds.isEmpty() && nanoClock.getAsLong() - holds.firstEntry().getValue().atNanos > UNREAD.toNanos()) {
            release(holds.firstEntry().getKey());
        }
    }
}
