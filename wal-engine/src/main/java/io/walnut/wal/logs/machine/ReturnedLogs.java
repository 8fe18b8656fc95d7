package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.state.LogState;
import java.util.List;

/**
 * Knows which batches a log got before an undelete or a restore returned it. Clients count the sequences of a producer for each name, and
 * may begin again when a log is deleted. A new batch can therefore have the sequence of such an earlier one, and would pass for its retry.
 * The applying thread makes changes, and any thread may read.
 *
 * <p>Version 5 of the state does not store which logs have returned. There, any log may have returned up to the time of the image that this
 * node has loaded, or of the last return that it has applied since.
 */
final class ReturnedLogs {
    static final long NEVER = -1;

    private final LogStateMachine state;

    /** The stored time at which the state left version 5. Equal on all members. */
    private long switchMs = NEVER;

    /** The stored time up to which a log may have returned without a record of it. Differs between members, so no command may use it. */
    private volatile long unrecordedUpToMs = NEVER;

    ReturnedLogs(LogStateMachine state) {
        this.state = state;
    }

    /**
     * Called before logs get their names. Under another name, they forget their unnamed producers, and so accept their new sequences.
     *
     * @param formerName the name under which clients have written to the first log
     * @param name the name that it gets
     */
    void returned(List<LogState> logs, String formerName, String name) {
        if (state.version() < StateVersion.RETURNED_LOGS) {
            unrecordedUpToMs = state.lastTimestampMs();
            return;
        }
        LogState first = logs.getFirst();
        String original = first.originalName().isEmpty() ? first.name() : first.originalName();
        first.setOriginalName(original.equals(name) ? "" : original);
        for (LogState log : logs) {
            log.setReturnOffset(log.endOffset());
            if (!name.equals(formerName)) {
                log.forgetProducers(state.lastTimestampMs(), producer -> state.transactions.needs(log, producer));
            }
        }
    }

    /** Called when the state leaves version 5. */
    void switched() {
        switchMs = state.lastTimestampMs();
    }

    long switchMs() {
        return switchMs;
    }

    /** Called when the rest of an image has been loaded. */
    void restore(long storedSwitchMs) {
        switchMs = storedSwitchMs;
        unrecordedUpToMs = state.version() == StateVersion.SOFT_DELETES ? state.lastTimestampMs() : storedSwitchMs;
    }

    /** Returns whether the log may have returned, without a record of it, since a batch with this visible time. */
    boolean mayHaveReturnedSince(LogState log, long appendedMs) {
        long upToMs = unrecordedUpToMs;
        return upToMs != NEVER && appendedMs <= state.rewinds().visible(upToMs) && !LogName.isInternal(log.name());
    }
}
