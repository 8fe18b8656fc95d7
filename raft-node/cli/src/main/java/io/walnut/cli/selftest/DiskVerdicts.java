package io.walnut.cli.selftest;

import static io.walnut.cli.output.Finding.size;
import static io.walnut.cli.output.Finding.time;

import io.walnut.cli.output.Finding;
import java.util.List;
import java.util.Set;

/** Judges what {@link DiskChecks} finds. docs/reference/cli.md lists the limits. */
final class DiskVerdicts {
    /** Five segments of the default size. */
    private static final long MIN_FREE_BYTES = 320L << 20;

    private static final long LOW_SPACE_BYTES = 2L << 30;
    private static final long LOW_BYTES_PER_SECOND = 50L << 20;
    private static final long IMPLAUSIBLE_SYNC_US = 20;
    private static final long SLOW_TAIL_US = 10_000;

    /** The time from which a node raises the alarm {@code slow-disk}. */
    private static final long SLOW_SYNC_US = 40_000;

    private static final Set<String> NETWORK = Set.of(
            "nfs",
            "nfs4",
            "cifs",
            "smb3",
            "smbfs",
            "9p",
            "ceph",
            "glusterfs",
            "fuse.glusterfs",
            "fuse.sshfs",
            "lustre");

    private DiskVerdicts() {}

    static Finding fileSystem(String type, List<String> mountOptions) {
        Finding found = Finding.ok("file system", type);
        if (NETWORK.contains(type)) {
            return found.fail(
                    "a network file system may not honour syncs and locks; use a local disk or a block volume");
        }
        for (String option : List.of("nobarrier", "barrier=0")) {
            if (mountOptions.contains(option)) {
                return found.fail(
                        "with the mount option " + option + ", syncs return before the data is safe; remove it");
            }
        }
        return switch (type) {
            case "ext4", "xfs" -> found;
            case "tmpfs", "ramfs" -> found.fail("it is in memory, so a restart loses every record; use a disk");
            case "overlay" -> found.fail("it is deleted together with its container; mount a volume here");
            case "btrfs", "zfs" -> found.warn("copy-on-write makes syncs slower; prefer ext4 or xfs");
            default -> found.warn("Walnut is tested on ext4 and xfs; prefer one of them");
        };
    }

    static Finding freeSpace(long freeBytes, long totalBytes) {
        Finding found = Finding.ok("room", size(freeBytes) + " free of " + size(totalBytes))
                .with("free_bytes", freeBytes)
                .with("total_bytes", totalBytes);
        if (freeBytes < MIN_FREE_BYTES) {
            return found.fail("a node needs " + size(MIN_FREE_BYTES)
                    + " before its first record; free some space or enlarge the disk");
        }
        return freeBytes < Math.max(LOW_SPACE_BYTES, totalBytes / 10)
                ? found.warn("little is left; plan twice the size of the records that you keep")
                : found;
    }

    static Finding syncs(long count, long p50Us, long p99Us, long maxUs) {
        Finding found = Finding.ok(
                        "sync",
                        "p50 " + time(p50Us) + ", p99 " + time(p99Us) + ", max " + time(maxUs) + " in " + count
                                + " writes of 4 KiB")
                .with("syncs", count)
                .with("p50_us", p50Us)
                .with("p99_us", p99Us)
                .with("max_us", maxUs);
        if (p50Us >= SLOW_SYNC_US) {
            return found.fail("every append would wait this long; use an SSD, and check what else uses the disk");
        }
        if (p50Us < IMPLAUSIBLE_SYNC_US) {
            return found.warn(
                    "hardly any device is this fast, so syncs probably end in a cache; make sure that it survives a"
                            + " power cut, and check the cache mode of a virtual disk");
        }
        return p99Us > SLOW_TAIL_US
                ? found.warn(
                        "more than 1 % of syncs take over 10 ms, and appends wait for them; check what else uses the"
                                + " disk, and the IOPS limit of a cloud volume")
                : found;
    }

    static Finding bandwidth(long bytesPerSecond) {
        Finding found = Finding.ok("bandwidth", size(bytesPerSecond) + "/s in synced writes of 1 MiB")
                .with("bytes_per_s", bytesPerSecond);
        return bytesPerSecond < LOW_BYTES_PER_SECOND
                ? found.warn(
                        "this limits appends, and how fast a new member catches up; use a faster disk if you need more")
                : found;
    }
}
