package io.walnut.node.raft.repair;

import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the segments that were sealed when it began, one at a time and in order. The file {@code scrubbed} holds the LSN that an
 * unfinished pass has reached, so that a node which restarts often still verifies everything. Not thread-safe.
 */
final class ScrubPass {
    private static final String FILE_NAME = "scrubbed";

    /** A pass takes no longer than this, unless that needs more than the highest rate. */
    private static final Duration TARGET = Duration.ofDays(3);

    // In bytes per second.
    private static final long LOWEST_RATE = 16 << 20;
    private static final long HIGHEST_RATE = 128 << 20;

    private final Wal wal;
    private final Damage damage;
    private final ProgressFile file;
    private final long end;
    private final long rate;
    private Iterator<Part> parts;

    /** Everything before this LSN has been verified. */
    private long position;

    private ScrubPass(Wal wal, Damage damage, Path directory) {
        this.wal = wal;
        this.damage = damage;
        this.file = new ProgressFile(directory.resolve(FILE_NAME));
        List<Part> all = wal.sealedFiles().parts();
        this.parts = all.iterator();
        this.end = all.isEmpty() ? 0 : all.getLast().lsns().to();
        this.rate = bytesPerSecond(all.stream().mapToLong(Part::bytes).sum());
    }

    static ScrubPass fromStart(Wal wal, Damage damage, Path directory) {
        return new ScrubPass(wal, damage, directory);
    }

    /** Continues the pass that a restart has interrupted, or begins a new one. */
    static ScrubPass resume(Wal wal, Damage damage, Path directory) {
        ScrubPass pass = new ScrubPass(wal, damage, directory);
        long[] saved = pass.file.read();
        if (saved.length == 1 && saved[0] < pass.end) {
            pass.position = saved[0];
        }
        return pass;
    }

    static long bytesPerSecond(long walBytes) {
        return Math.clamp(Math.ceilDiv(walBytes, TARGET.toSeconds()), LOWEST_RATE, HIGHEST_RATE);
    }

    /** Returns the rate at which this pass should read. */
    long bytesPerSecond() {
        return rate;
    }

    /** Verifies the next segment and returns it. Returns null if the pass is complete. */
    @Nullable
    Part step(IntConsumer pace) {
        while (position < end && parts.hasNext()) {
            Part part = parts.next();
            if (part.lsns().to() > position) {
                verify(wal, damage, part, pace);
                position = part.lsns().to();
                return part;
            }
        }
        file.write();
        return null;
    }

    void savePosition() {
        file.write(position);
    }

    /** To be called after segments were joined. Otherwise the new file would be read once for each old one. */
    void segmentsChanged() {
        parts = wal.sealedFiles().parts().iterator();
    }

    /** Verifies the sealed segment that has an entry, at full speed. */
    static void verifySegmentOf(Wal wal, Damage damage, long index) {
        for (Part part : wal.sealedFiles().parts()) {
            if (part.lsns().from() <= index && index < part.lsns().to()) {
                verify(wal, damage, part, _ -> {});
            }
        }
    }

    private static void verify(Wal wal, Damage damage, Part part, IntConsumer pace) {
        wal.sealedFiles()
                .verify(part, pace)
                .forEach(range -> damage.add(range, "the scrub has found wrong or unreadable bytes"));
    }
}
