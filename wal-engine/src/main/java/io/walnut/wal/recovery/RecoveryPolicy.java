package io.walnut.wal.recovery;

import io.walnut.wal.io.Storage;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Options for the recovery of a log when it is opened. Start from {@link #defaults()}.
 *
 * @param onCorruption what to do if durable bytes are damaged
 * @param endLsn LSN at which the log must end (exclusive). Records from there on are dropped durably, damaged or not. Empty
 *     to keep all
 * @param copies directory with good copies of segments of this log, from a checkpoint or a backup. Damaged and lost records
 *     are restored from there if it has them. The directory is only read, and the caller closes it
 * @param listener receives the progress of a full verification, and may stop it
 * @param durableLsn LSN below which all records are known to have been durable, or 0. A bad frame below it that is followed by a good
 *     one counts as corruption, not as a torn write
 */
public record RecoveryPolicy(
        OnCorruption onCorruption,
        OptionalLong endLsn,
        Optional<Storage> copies,
        RecoveryListener listener,
        long durableLsn) {

    /** What an open does if durable bytes are damaged. */
    public enum OnCorruption {
        /** The open fails and changes nothing. */
        FAIL,
        /**
         * The open keeps the good records, renames the damaged file, writes a report next to it, and opens a log with holes.
         * Reading a lost LSN fails with the range of lost LSNs. All this is durable when the open returns.
         */
        QUARANTINE
    }

    public RecoveryPolicy {
        if (endLsn.isPresent() && endLsn.getAsLong() < 0) {
            throw new IllegalArgumentException("endLsn must not be negative: " + endLsn.getAsLong());
        }
    }

    public RecoveryPolicy(
            OnCorruption onCorruption, OptionalLong endLsn, Optional<Storage> copies, RecoveryListener listener) {
        this(onCorruption, endLsn, copies, listener, 0);
    }

    /** Returns the default policy: fail on corruption, keep all records, use no copies and no listener. */
    public static RecoveryPolicy defaults() {
        return new RecoveryPolicy(OnCorruption.FAIL, OptionalLong.empty(), Optional.empty(), progress -> true);
    }

    public RecoveryPolicy withOnCorruption(OnCorruption what) {
        return new RecoveryPolicy(what, endLsn, copies, listener, durableLsn);
    }

    /** Returns a policy that drops the records from {@code lsn} on. */
    public RecoveryPolicy withEndLsn(long lsn) {
        return new RecoveryPolicy(onCorruption, OptionalLong.of(lsn), copies, listener, durableLsn);
    }

    /** Returns a policy that restores damaged and lost records from segments in another directory. */
    public RecoveryPolicy withCopies(Storage from) {
        return new RecoveryPolicy(onCorruption, endLsn, Optional.of(from), listener, durableLsn);
    }

    public RecoveryPolicy withListener(RecoveryListener newListener) {
        return new RecoveryPolicy(onCorruption, endLsn, copies, newListener, durableLsn);
    }

    public RecoveryPolicy withDurableLsn(long lsn) {
        return new RecoveryPolicy(onCorruption, endLsn, copies, listener, lsn);
    }
}
