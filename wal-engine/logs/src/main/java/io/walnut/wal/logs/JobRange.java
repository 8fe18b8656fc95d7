package io.walnut.wal.logs;

/**
 * Adjacent jobs of a queue that were taken together, and are not finished. Each offset has a record.
 *
 * @param to the offset after the last job
 * @param attempts how often the jobs have been delivered
 * @param dueMs when the lock or the delay ends, by the clock of the leader
 * @param receipt identifies the last delivery
 * @param requestId the id of the request that has the lock, or 0
 * @param error why the last attempt that has ended did not finish the jobs; may be empty
 */
public record JobRange(
        long from, long to, Status status, int attempts, long dueMs, long receipt, long requestId, String error) {
    public static final int MAX_ERROR_LENGTH = 256;
    public static final String LOCK_EXPIRED = "the lock has expired";

    /** The status of the jobs. Images store its ordinal. */
    public enum Status {
        /** Delivered to a consumer. The receipt stays valid even after {@code dueMs}. */
        LOCKED,
        RELEASED,
        REJECTED,
        /** Locked since before an outage, and not extended since. If the lock expires, the attempt does not count. */
        RENEWED,
        /** Set aside until their due time. */
        SCHEDULED
    }

    /** Returns jobs that have never been delivered. */
    public static JobRange fresh(long from, long to) {
        return new JobRange(from, to, Status.RELEASED, 0, 0, 0, 0, "");
    }

    public long size() {
        return to - from;
    }

    public JobRange between(long newFrom, long newTo) {
        return new JobRange(newFrom, newTo, status, attempts, dueMs, receipt, requestId, error);
    }

    public JobRange dueAt(long timeMs) {
        return new JobRange(from, to, status, attempts, timeMs, receipt, requestId, error);
    }

    /** Returns a copy of this range that is locked until {@code timeMs}, with the status {@code kind}. */
    public JobRange lockedUntil(Status kind, long timeMs) {
        return new JobRange(from, to, kind, attempts, timeMs, receipt, requestId, error);
    }

    public boolean isLocked() {
        return status == Status.LOCKED || status == Status.RENEWED;
    }

    /** Returns the number of attempts used once the jobs are due. An attempt whose renewed lock expires does not count. */
    public int usedAttempts() {
        return status == Status.RENEWED ? attempts - 1 : attempts;
    }

    /** Returns why the last attempt failed. Meaningful only once the jobs are due. */
    public String failure() {
        return status == Status.LOCKED ? LOCK_EXPIRED : error;
    }
}
