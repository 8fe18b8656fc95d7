package io.walnut.wal.logs;

/**
 * Says that a backup of this cluster has begun, or has been stored.
 *
 * @param location a hash of where the backup is stored
 * @param index the last entry of the backup, or that of this mark if it has only begun
 * @param fingerprint identifies the backup, or is {@link #BEGUN}
 * @param keepUntilMs until when members keep the entries from {@code index} on whole, for the next backup
 */
public record BackupMark(long location, long index, long fingerprint, long keepUntilMs) {
    public static final long BEGUN = 0;

    /** The most marks that a state has. A location has at most two. */
    public static final int MAX = 64;
}
