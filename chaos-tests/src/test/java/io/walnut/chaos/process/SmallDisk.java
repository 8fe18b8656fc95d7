package io.walnut.chaos.process;

import io.walnut.chaos.cluster.Commands;
import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A file system of its own, in memory and as small as a test wants it. Mounting takes root. */
final class SmallDisk implements AutoCloseable {
    private final Path mountPoint;

    private SmallDisk(Path mountPoint) {
        this.mountPoint = mountPoint;
    }

    /** Skips the test where nothing can be mounted. */
    static void needsMounting(Path scratch) throws IOException {
        String missing;
        try (SmallDisk disk = mount(Files.createDirectories(scratch.resolve("may-mount")), "size=1m")) {
            Files.writeString(disk.mountPoint.resolve("file"), "content");
            return;
        } catch (IOException e) {
            missing = "the tests of full and read-only disks cannot run: " + e.getMessage();
        }
        Prerequisites.missing(missing);
    }

    /** Mounts over a directory that exists; {@code options} as of {@code mount -o}. */
    static SmallDisk mount(Path mountPoint, String options) throws IOException {
        Commands.run("mount", "-t", "tmpfs", "-o", options, "tmpfs", mountPoint.toString());
        return new SmallDisk(mountPoint);
    }

    /** Fills all but this much of the disk, in a file that is not Walnut's. */
    Path fill(long bytesLeft) throws IOException {
        Path ballast = mountPoint.resolve("somebody-elses-file");
        long bytes = Files.getFileStore(mountPoint).getUsableSpace() - bytesLeft;
        Commands.run("fallocate", "-l", Long.toString(bytes), ballast.toString());
        return ballast;
    }

    @Override
    public void close() throws IOException {
        // Lazily: a process that was killed a moment ago may still hold a file.
        Commands.run("umount", "-l", mountPoint.toString());
    }
}
