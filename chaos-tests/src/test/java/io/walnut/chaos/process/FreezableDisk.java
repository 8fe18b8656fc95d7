package io.walnut.chaos.process;

import io.walnut.chaos.cluster.Commands;
import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;

/** A file system in a file, which can be frozen: whoever writes to it waits until it is thawed. Takes root and a loop device. */
final class FreezableDisk implements AutoCloseable {
    private static final long BYTES = 512L << 20;

    private final Path mountPoint;
    private boolean frozen;

    private FreezableDisk(Path mountPoint) {
        this.mountPoint = mountPoint;
    }

    /** Skips the test where nothing can be mounted. */
    static void needsMounting(Path scratch) {
        try (FreezableDisk disk =
                mount(scratch.resolve("image"), Files.createDirectories(scratch.resolve("may-mount")))) {
            disk.freeze();
        } catch (IOException e) {
            Prerequisites.missing("the tests of hanging disks cannot run: " + e.getMessage());
        }
    }

    /** Makes a file system in {@code image}, a new file, and mounts it over a directory that exists. */
    static FreezableDisk mount(Path image, Path mountPoint) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(BYTES);
        }
        Commands.run("mkfs.ext4", "-q", "-F", "-m", "0", image.toString());
        Commands.run("mount", "-o", "loop", image.toString(), mountPoint.toString());
        return new FreezableDisk(mountPoint);
    }

    void freeze() throws IOException {
        Commands.run("fsfreeze", "--freeze", mountPoint.toString());
        frozen = true;
    }

    void thaw() throws IOException {
        if (frozen) {
            Commands.run("fsfreeze", "--unfreeze", mountPoint.toString());
            frozen = false;
        }
    }

    @Override
    public void close() throws IOException {
        thaw();
        // Lazily: a process that was killed a moment ago may still hold a file.
        Commands.run("umount", "-l", mountPoint.toString());
    }
}
