package io.walnut.node.raft.repair;

import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalRecord;
import io.walnut.wal.tool.SegmentFile;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads entries from segments that are no longer a part of the log: {@linkplain DroppedSegments dropped} and quarantined ones. Such
 * an entry may never have been committed; only its term can show that it was. A log that was moved to {@code damaged-*} is not read,
 * because it may belong to another history, in which equal terms prove nothing.
 *
 * <p>Opens the files at the first search. Not thread-safe.
 */
final class SetAsideFiles implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SetAsideFiles.class);

    private final Path group;
    private final LsnRange wanted;
    private @Nullable List<SegmentFile.Reader> readers;

    /** @param wanted the entries that will be searched for */
    SetAsideFiles(Path groupDirectory, LsnRange wanted) {
        this.group = groupDirectory;
        this.wanted = wanted;
    }

    /** Returns the readable entries with this index, one of each term. */
    List<WalRecord> find(long index) throws IOException {
        List<WalRecord> copies = new ArrayList<>();
        for (SegmentFile.Reader reader : readers()) {
            reader.find(index)
                    .filter(entry -> copies.stream().noneMatch(other -> other.tag() == entry.tag()))
                    .ifPresent(copies::add);
        }
        return copies;
    }

    private List<SegmentFile.Reader> readers() throws IOException {
        if (readers == null) {
            readers = new ArrayList<>();
            for (Path path : candidates()) {
                try {
                    if (isWanted(SegmentFile.range(path))) {
                        readers.add(SegmentFile.open(path));
                    }
                } catch (IOException e) {
                    LOG.debug("{} is damaged or has been deleted", path, e);
                }
            }
        }
        return readers;
    }

    private List<Path> candidates() throws IOException {
        List<Path> paths = new ArrayList<>();
        for (DroppedSegments.Kept kept : new DroppedSegments(group).list()) {
            if (isWanted(kept.entries())) {
                paths.add(kept.path());
            }
        }
        try (DirectoryStream<Path> quarantined = Files.newDirectoryStream(group.resolve("wal"), "*.seg.quarantined")) {
            quarantined.forEach(paths::add);
        }
        return paths;
    }

    private boolean isWanted(LsnRange entries) {
        return entries.from() < wanted.to() && wanted.from() < entries.to();
    }

    @Override
    public void close() throws IOException {
        if (readers != null) {
            for (SegmentFile.Reader reader : readers) {
                reader.close();
            }
        }
    }
}
