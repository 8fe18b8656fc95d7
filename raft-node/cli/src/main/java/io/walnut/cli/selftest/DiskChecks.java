package io.walnut.cli.selftest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.walnut.cli.output.Finding;
import io.walnut.cli.output.FindingList;
import io.walnut.text.Printable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/**
 * Tries in a directory what a node does there. The files keep their names until the end, because some file systems skip the syncs of
 * a deleted file.
 */
final class DiskChecks {
    private static final int SMALL_BYTES = 4 << 10;
    private static final int LARGE_BYTES = 1 << 20;
    private static final long MOST_FILE_BYTES = 128L << 20;
    private static final Duration GRACE = Duration.ofSeconds(30);
    private static final Duration GRACE_AT_EXIT = Duration.ofSeconds(5);
    private static final Path MOUNTS = Path.of("/proc/self/mounts");
    private static final List<String> FILES = List.of("file", "link", "renamed", "small", "large");

    private final Path directory;
    private final Duration duration;
    private final Path scratch;

    /** @param duration length of each of the two measurements */
    DiskChecks(Path directory, Duration duration) {
        this.directory = directory;
        this.duration = duration;
        this.scratch = directory.resolve("walnut-selftest-"
                + Long.toHexString(ThreadLocalRandom.current().nextLong()));
    }

    /** Removes its files at the end, and if the process receives a signal to stop. */
    FindingList run() throws IOException, InterruptedException {
        FileStore store = TimeLimit.call(GRACE, () -> Files.getFileStore(directory));
        long freeBytes = store.getUsableSpace();
        List<Finding> found = new ArrayList<>(List.of(
                DiskVerdicts.fileSystem(store.type(), mountOptions(store)),
                DiskVerdicts.freeSpace(freeBytes, store.getTotalSpace())));
        Runtime.getRuntime().addShutdownHook(new Thread(this::removeAtExit, "selftest-exit"));
        try {
            Finding files = attempt("files", this::files);
            found.add(files);
            if (files.verdict() == Finding.Verdict.OK) {
                found.add(attempt("hard links", this::links));
                found.add(attempt("sync", this::syncs));
                // Leaves most of the free space to a node that may be running.
                found.add(attempt("bandwidth", () -> bandwidth(Math.min(MOST_FILE_BYTES, freeBytes / 4))));
            }
        } finally {
            TimeLimit.call(GRACE, this::remove);
        }
        return new FindingList(found);
    }

    private Finding attempt(String check, Callable<Finding> work) throws InterruptedException {
        try {
            return TimeLimit.call(duration.plus(GRACE), work);
        } catch (IOException e) {
            return Finding.ok(
                            check,
                            e instanceof AccessDeniedException ? "permission denied" : String.valueOf(e.getMessage()))
                    .fail("a node of user " + System.getProperty("user.name")
                            + " would fail here; check the permissions, the mount and the device");
        }
    }

    private static List<String> mountOptions(FileStore store) throws IOException {
        if (!Files.isReadable(MOUNTS)) {
            return List.of();
        }
        return new String(Files.readAllBytes(MOUNTS), UTF_8)
                .lines()
                .map(line -> line.split(" ", -1)) // device, mount point, type, options
                .filter(fields -> fields.length > 3 && fields[0].equals(store.name()))
                .flatMap(fields -> Stream.of(fields[3].split(",", -1)))
                .toList();
    }

    private Finding files() throws IOException {
        Files.createDirectory(scratch);
        try (FileChannel file = FileChannel.open(scratch.resolve("file"), CREATE_NEW, WRITE);
                FileChannel names = FileChannel.open(scratch, READ)) {
            file.lock().release();
            Files.move(scratch.resolve("file"), scratch.resolve("renamed"), StandardCopyOption.ATOMIC_MOVE);
            names.force(true);
        }
        return Finding.ok("files", "can be created, locked and renamed");
    }

    private Finding links() {
        try {
            Files.createLink(scratch.resolve("link"), scratch.resolve("renamed"));
            return Finding.ok("hard links", "work");
        } catch (IOException | UnsupportedOperationException e) {
            return Finding.ok("hard links", String.valueOf(e.getMessage()))
                    .fail("snapshots consist of hard links; use ext4 or xfs");
        }
    }

    /** Overwrites a file that has its full size, as a node does with a prepared segment. */
    private Finding syncs() throws IOException {
        Histogram micros = new Histogram(3);
        ByteBuffer block = randomBlock(SMALL_BYTES);
        try (FileChannel file = FileChannel.open(scratch.resolve("small"), CREATE_NEW, WRITE)) {
            for (int position = 0; position < LARGE_BYTES; position += SMALL_BYTES) {
                write(file, block, position);
            }
            file.force(true);
            long first = System.nanoTime();
            do {
                long begin = System.nanoTime();
                write(file, block, micros.getTotalCount() * SMALL_BYTES % LARGE_BYTES);
                file.force(false);
                micros.recordValue(TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - begin));
            } while (System.nanoTime() - first < duration.toNanos());
        }
        return DiskVerdicts.syncs(
                micros.getTotalCount(),
                micros.getValueAtPercentile(50),
                micros.getValueAtPercentile(99),
                micros.getMaxValue());
    }

    private Finding bandwidth(long fileBytes) throws IOException {
        long blocks = Math.max(1, fileBytes / LARGE_BYTES);
        ByteBuffer block = randomBlock(LARGE_BYTES);
        try (FileChannel file = FileChannel.open(scratch.resolve("large"), CREATE_NEW, WRITE)) {
            long written = 0;
            long begin = System.nanoTime();
            do {
                write(file, block, written++ % blocks * LARGE_BYTES);
                file.force(false);
            } while (System.nanoTime() - begin < duration.toNanos());
            return DiskVerdicts.bandwidth(Math.round(written * LARGE_BYTES * 1e9 / (System.nanoTime() - begin)));
        }
    }

    /** Random, so that a file system that compresses has to write all of it. */
    private static ByteBuffer randomBlock(int bytes) {
        byte[] random = new byte[bytes];
        ThreadLocalRandom.current().nextBytes(random);
        return ByteBuffer.allocateDirect(bytes).put(random);
    }

    private static void write(FileChannel file, ByteBuffer block, long position) throws IOException {
        block.clear().putLong(0, System.nanoTime()); // some file systems skip a write that changes nothing
        while (block.hasRemaining()) {
            file.write(block, position + block.position());
        }
    }

    private boolean remove() throws IOException {
        if (!Files.exists(scratch)) {
            return false;
        }
        for (String name : FILES) {
            Files.deleteIfExists(scratch.resolve(name));
        }
        return Files.deleteIfExists(scratch);
    }

    private void removeAtExit() {
        try {
            TimeLimit.call(GRACE_AT_EXIT, this::remove);
        } catch (IOException | InterruptedException e) {
            System.err.println(
                    Printable.of("walnut: cannot remove " + scratch + " (" + e.getMessage() + "); delete it"));
        }
    }
}
