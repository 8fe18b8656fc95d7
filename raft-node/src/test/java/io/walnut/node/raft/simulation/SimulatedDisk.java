package io.walnut.node.raft.simulation;

import io.walnut.node.raft.repair.MirroredStorage;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FaultyStorage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The disk under a member's WAL. Each write and each sync takes a time of its own, so those that overlap finish in any order. The member's
 * other files, such as its vote and its snapshots, are on the real disk and survive a power cut whole. Thread-safe.
 */
final class SimulatedDisk {
    private static final long POLL_NANOS = Duration.ofMillis(2).toNanos();

    private final Random random;
    private volatile @Nullable MirroredStorage storage;
    private volatile boolean powered;
    private volatile long latencyNanos;
    private volatile long stallEndNanos = System.nanoTime();

    SimulatedDisk(long seed) {
        random = new Random(seed);
    }

    /** Turns the power on, and recovers the WAL. */
    Wal open(Path directory, WalOptions options) throws IOException {
        var opened = new MirroredStorage(Files.createDirectories(directory), () -> {
            delay();
            return false;
        });
        // An exception instead of the storage's own crash, which is an Error, so that the member can still be closed.
        opened.model().refuse((_, _, _) -> {
            if (!powered || !opened.equals(storage)) {
                throw new IOException("the power is off");
            }
        });
        storage = opened;
        powered = true;
        return Wal.open(opened, options);
    }

    private void delay() {
        long endNanos = System.nanoTime() + random.nextLong(2 * latencyNanos + 1);
        for (long now = System.nanoTime();
                powered && (endNanos - now > 0 || stallEndNanos - now > 0);
                now = System.nanoTime()) {
            LockSupport.parkNanos(endNanos - now > 0 ? endNanos - now : POLL_NANOS);
        }
    }

    /** Sets the mean time of an operation. */
    void setLatency(Duration mean) {
        latencyNanos = mean.toNanos();
    }

    void stallFor(Duration time) {
        stallEndNanos = System.nanoTime() + time.toNanos();
    }

    /** Nothing becomes durable after this. */
    void powerOff() {
        powered = false;
        stallFor(Duration.ZERO);
    }

    /** Keeps, loses or tears each change that was not synced. Call this when the power is off and the WAL is closed. */
    void loseUnsynced() throws IOException {
        MirroredStorage last = storage;
        if (last != null) {
            last.cutPower(() -> {}, random);
        }
    }

    /** See {@link FaultyStorage#durableUncopied}. */
    List<byte[]> durableFiles() {
        MirroredStorage last = storage;
        return last == null ? List.of() : last.model().durableUncopied();
    }
}
