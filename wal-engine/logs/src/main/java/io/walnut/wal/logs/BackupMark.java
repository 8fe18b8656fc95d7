package io.walnut.wal.logs;

/**
 * Says that a backup of this cluster has begun, or has been stored.
 *
 * @param location a hash of where the backup is stored
 * @param index the index of the backup's last entry, or the index of this mark if the backup has only begun
 * @param fingerprint identifies the backup, or is {@link #BEGUN}
 * @param keepUntilMs the time until which members keep the entries from {@code index} on intact, for the next backup
 */
public record BackupMark(long location, long index, long fingerprint, long keepUntilMs) {
    public static final long BEGUN = 0;

    /** The maximum number of marks in a state. Each location has at most two. */
    public static final int MAX = 64;
}
