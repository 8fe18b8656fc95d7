package io.walnut.chaos.cluster;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** A file system in a file, mounted through a loop device, whose power can be cut. Needs root. Not thread-safe. */
final class LoopDisk {
    /** The disks of a cluster take these in turn. */
    static final List<String> FILE_SYSTEMS = List.of("ext4", "xfs");

    /** Size of the disk. The image is a sparse file, and only takes the space of blocks that were ever written. */
    private static final long BYTES = 16L << 30;

    private static final long BLOCK = 4096;
    private static final long FULL_BYTES = 1 << 20;
    private static final int FILL_ROUNDS = 10;
    private static final int UNMOUNT_ATTEMPTS = 100;
    private static final long UNMOUNT_EVERY_NANOS = 100_000_000;

    private final String fileSystem;
    private final Path image;
    private final Path mountPoint;

    private @Nullable String device;
    private boolean frozen;
    private boolean full;

    private LoopDisk(String fileSystem, Path image, Path mountPoint) {
        this.fileSystem = fileSystem;
        this.image = image;
        this.mountPoint = mountPoint;
    }

    /** Creates and mounts a disk. Neither path may exist. */
    static LoopDisk make(String fileSystem, Path image, Path mountPoint) throws IOException {
        Files.createDirectories(mountPoint);
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(BYTES);
        }
        if (fileSystem.equals("xfs")) {
            Commands.run("mkfs.xfs", "-q", image.toString());
        } else {
            // Few inodes, and no blocks reserved for root: nodes that run as root could still write to a full disk.
            Commands.run("mkfs." + fileSystem, "-q", "-F", "-m", "0", "-T", "largefile", image.toString());
        }
        LoopDisk disk = new LoopDisk(fileSystem, image, mountPoint);
        disk.mount();
        return disk;
    }

    Path directory() {
        return mountPoint;
    }

    private void mount() throws IOException {
        // A new device each time: if a process still uses the file system from before a power cut, mounting the old
        // device would return that one.
        device = Commands.run("losetup", "--find", "--show", image.toString());
        // Without the option "discard": with it, an ext4 that is shut down discards the blocks of deleted files even
        // if the deletion is not durable and is undone at the next mount. No power cut does that.
        // XFS would refuse the id of a file system that another mount namespace still has from before the power cut.
        String options = fileSystem.equals("xfs") ? "nouuid" : "defaults";
        Commands.run("mount", "-t", fileSystem, "-o", options, device, mountPoint.toString());
    }

    /** Stops all writes to the disk. What the file system has only in memory is lost, including its journal. */
    void cutPower() throws IOException {
        PowerSwitch.off(mountPoint);
    }

    /**
     * Mounts the disk again after a power cut, which replays its journal. No process may use it any more.
     *
     * @param backToKept whether to reset the disk to the state that {@link #keep} has saved, if there is one
     */
    void restorePower(boolean backToKept) throws IOException {
        unmount(mountPoint.toString());
        if (device != null) {
            Commands.run("losetup", "--detach", device);
        }
        if (backToKept && Files.exists(kept())) {
            Files.move(kept(), image, StandardCopyOption.REPLACE_EXISTING);
        }
        mount();
        if (full) {
            fill(); // with some kernels, ext4 has more free blocks after the mount than before
        }
    }

    private Path kept() {
        return image.resolveSibling(image.getFileName() + ".kept");
    }

    /** Saves a copy of the disk. Writes block until it is complete. */
    void keep() throws IOException {
        freeze();
        try {
            Commands.run("cp", "--sparse=always", "--reflink=auto", image.toString(), kept().toString());
        } finally {
            thaw();
        }
    }

    /** Blocks writes and syncs until {@link #thaw()}. Reads still work. */
    void freeze() throws IOException {
        Commands.run("fsfreeze", "--freeze", mountPoint.toString());
        frozen = true;
    }

    /** Lets writes and syncs continue. Does nothing if the disk is not frozen. */
    void thaw() throws IOException {
        if (frozen) {
            Commands.run("fsfreeze", "--unfreeze", mountPoint.toString());
            frozen = false;
        }
    }

    /** Deletes the copy that {@link #keep} has saved. Does nothing if there is none. */
    void dropKept() throws IOException {
        Files.deleteIfExists(kept());
    }

    /** Unmounts a disk. Retries for a while, because a process that was just killed may still have a file open. */
    static void unmount(String mountPoint) throws IOException {
        for (int i = 1; ; i++) {
            try {
                Commands.run("umount", mountPoint);
                return;
            } catch (IOException e) {
                if (i == UNMOUNT_ATTEMPTS) {
                    throw e;
                }
                LockSupport.parkNanos(UNMOUNT_EVERY_NANOS);
            }
        }
    }

    /** Thaws a disk that a killed harness may have left frozen. */
    static void thaw(String mountPoint) {
        try {
            Commands.run("fsfreeze", "--unfreeze", mountPoint);
        } catch (IOException e) {
            // The disk was not frozen.
        }
    }

    private Path ballast() {
        return mountPoint.resolve("ballast");
    }

    /**
     * Allocates all free space, to the last block, to a file outside of Walnut's directory. This does not make the image larger.
     */
    void fill() throws IOException {
        full = true;
        Path ballast = ballast();
        long bytes = Files.exists(ballast) ? Files.size(ballast) : 0;
        long free = freeBytes();
        int rounds = 0;
        // The node or the file system may release space meanwhile.
        do {
            for (long piece = free / BLOCK * BLOCK; piece >= BLOCK; piece = piece / 2 / BLOCK * BLOCK) {
                while (allocate(ballast, bytes, piece)) {
                    bytes += piece;
                }
            }
            free = freeBytes();
        } while (free > FULL_BYTES && ++rounds < FILL_ROUNDS);
        if (free > FULL_BYTES) {
            throw new IOException("cannot fill the disk at " + mountPoint + ": " + free + " bytes are still free");
        }
        try (FileChannel file = FileChannel.open(ballast, StandardOpenOption.READ)) {
            file.force(true); // so that the disk is still full after a power cut
        }
    }

    private long freeBytes() throws IOException {
        return Files.getFileStore(mountPoint).getUsableSpace();
    }

    private static boolean allocate(Path file, long from, long bytes) {
        try {
            Commands.run("fallocate", "-o", Long.toString(from), "-l", Long.toString(bytes), file.toString());
            return true;
        } catch (IOException e) {
            return false; // fill() checks at the end whether the reason was a full disk
        }
    }

    /** Frees the space that {@link #fill} took. */
    void free() throws IOException {
        full = false;
        Files.deleteIfExists(ballast());
    }
}
