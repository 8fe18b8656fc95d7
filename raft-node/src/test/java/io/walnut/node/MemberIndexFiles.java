package io.walnut.node;

import static io.walnut.testing.Await.await;

import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Finds the index files in the data directory of a node, which may be running. */
final class MemberIndexFiles {
    private MemberIndexFiles() {}

    /** Returns their names, without those of the copies. */
    static List<String> in(Path data) {
        return children(group(data).resolve(LogsState.DIRECTORY).toFile())
                .map(File::getName)
                .filter(IndexMaintenance::isFileName)
                .toList();
    }

    static boolean areInASnapshot(Path data) {
        return children(group(data).resolve("snapshots").toFile())
                .flatMap(MemberIndexFiles::children)
                .anyMatch(file -> IndexMaintenance.isFileName(file.getName()));
    }

    private static Stream<File> children(File directory) {
        return Stream.ofNullable(directory.listFiles()).flatMap(Stream::of);
    }

    private static Path group(Path data) {
        Path raft = DataDirectory.raftIn(data);
        try {
            return raft.resolve(RaftDirectories.in(raft).getFirst().toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Appends until the node has an index file that the next snapshot will name. A file is in use only some time after it has
     * appeared, but at the latest when the next one appears.
     */
    static void appendUntilInUse(Path data, Runnable append) throws InterruptedException {
        await("the node has written two index files", () -> {
            append.run();
            return in(data).size() >= 2;
        });
    }
}
