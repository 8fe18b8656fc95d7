package io.walnut.node.tier;

import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.archive.PackId;
import java.nio.file.Path;
import java.util.Optional;

/** The last pack that a scrub of the archive has read. It outlasts a restart. For one thread. */
final class ScrubPosition {
    private static final long SAVE_EVERY_MS = 10_000;

    private final Optional<ProgressFile> file;
    private final Environment environment;
    private PackId last = PackId.NONE;
    private long savedMs;

    /** Without a path, the position is only in the heap. */
    ScrubPosition(Optional<Path> path, Environment environment) {
        this.file = path.map(ProgressFile::new);
        this.environment = environment;
        file.map(ProgressFile::read).filter(saved -> saved.length == 3).ifPresent(saved -> {
            last = new PackId(saved[0], saved[1]);
            savedMs = saved[2];
        });
    }

    /** Returns {@link PackId#NONE} between two passes. */
    PackId last() {
        return last;
    }

    void moveTo(PackId pack) {
        boolean ends = pack.equals(PackId.NONE) && !last.equals(pack);
        last = pack;
        if (ends || idleMs() >= SAVE_EVERY_MS) {
            savedMs = environment.millis();
            file.ifPresent(saved -> saved.write(pack.term(), pack.number(), savedMs));
        }
    }

    /** Returns about how long ago the position last moved. */
    long idleMs() {
        return Math.abs(environment.millis() - savedMs);
    }
}
