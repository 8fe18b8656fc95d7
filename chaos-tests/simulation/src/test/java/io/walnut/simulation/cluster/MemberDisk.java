package io.walnut.simulation.cluster;

import com.google.protobuf.ByteString;
import io.walnut.node.raft.clean.LiveBatches;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.wal.LsnRange;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/** What a member keeps over a crash. Entries and the image are in memory; index files and key files are in a temporary directory. */
public final class MemberDisk {
    final Path directory;
    private final NavigableMap<Long, ByteBuffer> entries = new TreeMap<>();
    private Snapshot snapshot;
    private int snapshotCount;

    /** An image, and the directory with links to its index files. Neither ever changes. */
    public record Snapshot(long index, long neededLsn, ByteString image, Path files, List<String> fileNames) {}

    MemberDisk(Path directory) throws IOException {
        this.directory = Files.createDirectories(directory);
    }

    /** Returns the commands that the cleaner has left, by index. */
    public NavigableMap<Long, ByteBuffer> entries() {
        return Collections.unmodifiableNavigableMap(entries);
    }

    public Optional<Snapshot> snapshot() {
        return Optional.ofNullable(snapshot);
    }

    ByteBuffer read(long index) throws IOException {
        ByteBuffer command = entries.get(index);
        if (command == null) {
            throw new IOException("the cleaner has removed entry " + index);
        }
        return command.duplicate();
    }

    void write(long index, ByteBuffer command) {
        entries.put(index, command);
    }

    /** Takes a snapshot, and optionally removes every entry that it does not need. */
    void takeSnapshot(LogsState replicated, long index, boolean clean) throws IOException {
        Path files = Files.createDirectory(directory.resolve("snapshot-" + ++snapshotCount));
        try (ReplicatedState.Capture capture = replicated.capture();
                ByteString.Output image = ByteString.newOutput()) {
            List<String> names = capture.linkFilesInto(files);
            capture.writeTo(image);
            snapshot = new Snapshot(index, capture.neededLsn(), image.toByteString(), files, names);
            if (!clean) {
                return;
            }
            entries.headMap(Math.min(capture.neededLsn(), index + 1)).clear();
            clean(replicated, index);
        }
    }

    /** Removes every dead record that the real cleaner may remove. */
    private void clean(LogsState replicated, long index) throws IOException {
        var live = new LiveBatches(replicated.state(), List.of(new LsnRange(0, index + 1)), 0);
        entries.headMap(index, true).keySet().removeIf(lsn -> live.nextEntry(lsn) != lsn);
        if (replicated.version() >= StateVersion.REDUCED_ENTRIES) {
            for (Map.Entry<Long, ByteBuffer> entry : entries.headMap(index).entrySet()) {
                live.reduce(entry.getKey(), entry.getValue().duplicate(), index).ifPresent(entry::setValue);
            }
        }
    }

    /** Replaces the contents of this disk. */
    public void install(Snapshot other, NavigableMap<Long, ByteBuffer> itsEntries) {
        snapshot = other;
        entries.clear();
        entries.putAll(itsEntries.headMap(other.index, true));
    }

    /** Returns the last index of the snapshot, or -1 if there is none. */
    long loadSnapshot(LogsState replicated) throws IOException {
        if (snapshot == null) {
            return -1;
        }
        replicated.load(snapshot.image.newInput(), snapshot.files);
        return snapshot.index;
    }
}
