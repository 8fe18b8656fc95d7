package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.ProducerState;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Knows which batches a log got before an undelete or a restore returned it. Clients count the sequences of a producer for each name, and
 * may begin again when a log is deleted. A new batch can therefore have the sequence of such an earlier one, and would pass for its retry.
 * The applying thread makes changes, and any thread may read.
 *
 * <p>Version 5 of the state does not store which logs have returned. There, any log may have returned up to the time of the image that this
 * node has loaded. The node notes later returns in its memory.
 */
final class ReturnedLogs {
    private static final long NEVER = -1;

    private final AppliedPosition applied;
    private final StateClock clock;
    private final TransactionTable transactionTable;

    /** The stored time at which the state left version 5. Equal on all members. */
    private volatile long switchMs = NEVER;

    // These two differ between members, so no command may use them.

    /** The stored time up to which a log may have returned without a record of it. */
    private volatile long unrecordedUpToMs = NEVER;

    /** The end offsets with which logs have returned in version 5 since then, by their ids. */
    private final Map<Long, Long> unrecordedEnds = new ConcurrentHashMap<>();

    ReturnedLogs(AppliedPosition applied, StateClock clock, TransactionTable transactionTable) {
        this.applied = applied;
        this.clock = clock;
        this.transactionTable = transactionTable;
    }

    /**
     * Called before logs get their names.
     *
     * @param formerName the name under which clients have written to the first log
     * @param name the name that it gets
     */
    void returned(List<LogState> logs, String formerName, String name) {
        if (applied.version() < StateVersion.RETURNED_LOGS) {
            logs.forEach(log -> unrecordedEnds.put(log.id, log.endOffset()));
            return;
        }
        LogState first = logs.getFirst();
        boolean wasRenamed = !first.originalName().isEmpty();
        String original = wasRenamed ? first.originalName() : first.name();
        first.setOriginalName(original.equals(name) ? "" : original);
        for (LogState log : logs) {
            log.setReturnOffset(log.endOffset());
            if (!name.equals(formerName)) {
                rename(log, wasRenamed);
            }
        }
    }

    /**
     * Lets the unnamed producers begin at 0, as they do for a new name. If the log has been renamed before, it may be getting a former name
     * back, to which a retry can still be on its way. Their epochs therefore end, unless transactions protect them from that.
     */
    private void rename(LogState log, boolean wasRenamed) {
        log.restartProducers(
                producer -> log.openTransaction(producer.id) == null,
                producer -> (wasRenamed || precedesSwitch(producer)) && !transactionTable.knows(producer.id));
    }

    /** Version 5 did not store renames, so a producer that last appended then may have done so under another name. */
    boolean precedesSwitch(ProducerState producer) {
        return producer.nextSequence > 0 && producer.lastAppendMs() <= switchMs;
    }

    /** Called when a log is deleted for good. */
    void forget(LogState log) {
        unrecordedEnds.remove(log.id);
    }

    /** Called when the state leaves version 5. */
    void switched() {
        switchMs = clock.lastTimestampMs();
    }

    long switchMs() {
        return switchMs;
    }

    /** Called when the rest of an image has been loaded. */
    void restore(long storedSwitchMs) {
        switchMs = storedSwitchMs;
        unrecordedUpToMs = applied.version() == StateVersion.SOFT_DELETES ? clock.lastTimestampMs() : storedSwitchMs;
    }

    /** Returns whether the log may have returned, without a record of it, since a batch with this offset and visible time. */
    boolean mayHaveReturnedSince(LogState log, long offset, long appendedMs) {
        long upToMs = unrecordedUpToMs;
        return offset < unrecordedEnds.getOrDefault(log.id, 0L)
                || (upToMs != NEVER
                        && appendedMs <= clock.rewinds().visible(upToMs)
                        && !LogName.isInternal(log.name()));
    }
}
