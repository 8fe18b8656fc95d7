package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.wal.Checkpoint;
import io.walnut.wal.Wal;
import io.walnut.wal.tool.SegmentFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;

/**
 * A snapshot on this member's disk.
 *
 * @param image without the state, which may be large and is read again when the member starts from it
 * @param costBytes the length of the image file, plus an amount for each link
 */
record Snapshot(Path directory, SnapshotImage image, SnapshotInfo info, long costBytes) {
    /** Checking a link takes about as long as writing this many bytes. */
    private static final int LINK_BYTES = 512;

    static Snapshot of(Path directory, SnapshotImage image) {
        List<FileInfo> files = Stream.concat(Stream.of(SnapshotImage.FILE_NAME), image.files().stream())
                .map(name -> new FileInfo(directory.resolve(name).toAbsolutePath(), null))
                .toList();
        long cost = directory.resolve(SnapshotImage.FILE_NAME).toFile().length() + (long) LINK_BYTES * files.size();
        return new Snapshot(directory, image, new FileListSnapshotInfo(files, image.term(), image.index()), cost);
    }

    /**
     * Durably writes a snapshot into a directory, and returns its image without the state.
     *
     * @param linked the only files in the directory, which are links to segments of the WAL
     */
    static SnapshotImage write(
            Path directory,
            Set<String> linked,
            TermIndex at,
            ByteBuffer configuration,
            ReplicatedState.Capture state,
            Wal wal)
            throws IOException {
        long floor = Math.min(at.getIndex(), state.neededLsn());
        List<String> segments = new ArrayList<>();
        Set<String> unneeded = new HashSet<>(linked);
        for (Checkpoint.CheckpointSegment segment : checkpoint(wal, directory, linked)) {
            String name = segment.path().getFileName().toString();
            if (segment.baseLsn() <= at.getIndex() && segment.endLsn() > floor) {
                segments.add(name);
                unneeded.remove(name);
            } else {
                unneeded.add(name);
            }
        }
        for (String name : unneeded) {
            Files.delete(directory.resolve(name)); // the link would keep the disk space of a segment that is trimmed
        }
        SnapshotImage head = new SnapshotImage(
                at.getTerm(),
                at.getIndex(),
                state.neededLsn(),
                configuration,
                segments,
                state.linkFilesInto(directory));
        SnapshotImage.write(directory.resolve(SnapshotImage.FILE_NAME), head, state);
        DurableFiles.syncDirectory(directory);
        return head;
    }

    /** A copy of a truncated segment ends where the next one begins, so its truncated entries must not hide a hole. */
    private static List<Checkpoint.CheckpointSegment> checkpoint(Wal wal, Path directory, Set<String> linked)
            throws IOException {
        List<Checkpoint.CheckpointSegment> segments =
                wal.checkpoint(directory, linked).segments();
        for (int i = 1; i < segments.size(); i++) {
            Checkpoint.CheckpointSegment before = segments.get(i - 1);
            long next = segments.get(i).baseLsn();
            if (before.endLsn() < next && SegmentFile.range(before.path()).to() >= next) {
                throw new IOException("the log lacks entry " + before.endLsn() + "; it must be repaired first");
            }
        }
        return segments;
    }

    long index() {
        return image.index();
    }

    /** Returns the lowest LSN that the snapshot needs. */
    long floor() {
        return Math.min(index(), image.neededLsn());
    }

    Optional<LogEntryProto> configuration() throws IOException {
        ByteBuffer bytes = image.configuration();
        return bytes.hasRemaining() ? Optional.of(EntryBytes.decode(bytes)) : Optional.empty();
    }

    Path imageFile() {
        return directory.resolve(SnapshotImage.FILE_NAME);
    }

    List<Path> segments() {
        return image.segments().stream().map(directory::resolve).toList();
    }

    /**
     * Links the files into an empty directory, together with the earlier segments that the WAL still has. A restore to an earlier
     * point needs those.
     */
    HeldSnapshots.Held linkInto(Path target, Wal wal) throws IOException {
        long first = SegmentFile.range(segments().getFirst()).from();
        List<Path> links = new ArrayList<>();
        links.add(link(SnapshotImage.FILE_NAME, target));
        for (Checkpoint.CheckpointSegment segment : checkpoint(wal, target, Set.of())) {
            if (segment.baseLsn() < first) {
                links.add(Files.move(
                        segment.path(),
                        target.resolve("earlier-" + segment.path().getFileName())));
            } else {
                Files.delete(segment.path());
            }
        }
        for (String name : image.files()) {
            links.add(link(name, target));
        }
        List<SnapshotFile> files = new ArrayList<>();
        for (Path link : links) {
            files.add(SnapshotFile.of(link));
        }
        return new HeldSnapshots.Held(target, index(), Instant.now(), files);
    }

    private Path link(String name, Path target) throws IOException {
        return DurableFiles.link(directory.resolve(name), target.resolve(name));
    }
}
