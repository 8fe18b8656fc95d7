package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.ProducerState;
import io.walnut.wal.logs.state.Producers;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/**
 * Finds the producers that have been idle for a time, and returns the commands that forget them. A search decodes the producers of
 * every log, so it runs only ten times in each idle time. A producer is thus forgotten after 1 to 1.1 times the idle time. Used by
 * one thread, which need not be the applying one.
 */
public final class IdleProducers {
    /** The version of the state that forgetting needs. */
    public static final int STATE_VERSION = 3;

    private static final int SEARCHES_PER_IDLE_TIME = 10;

    /** The bounds of the work of one command. Its last log can exceed the number of producers. */
    static final int LOGS_PER_COMMAND = 500;

    static final int PRODUCERS_PER_COMMAND = 10_000;

    /** Idle producers justify version 3 of the state once they take this much, or a sixteenth of the limit of the heap. */
    private static final long NOTICEABLE_BYTES = 16 << 20;

    private final long idleMs;
    private boolean searched;
    private long searchedMs;

    /**
     * The result of a search.
     *
     * @param steps the ids of the logs for each {@link Command.ForgetProducers}
     * @param bytes about as much heap as these commands free
     */
    public record Found(List<List<Long>> steps, long bytes) {
        /** Returns whether it is worth switching the state to version 3, which older releases cannot read. */
        public boolean isNoticeable(long heapLimitBytes) {
            return bytes > 0 && bytes >= Math.min(NOTICEABLE_BYTES, heapLimitBytes / 16);
        }
    }

    public IdleProducers(long idleMs) {
        this.idleMs = idleMs;
    }

    /** Returns whether it is time for the next search. */
    public boolean isDue(long nowMs) {
        // The absolute value, because the clock may have been set back.
        return !searched || Math.abs(nowMs - searchedMs) >= idleMs / SEARCHES_PER_IDLE_TIME;
    }

    /** Makes the next search due at once, because the commands of the last one were not all applied. */
    public void searchAgain() {
        searched = false;
    }

    /** Checks every log, but changes nothing. */
    public Found search(LogStateMachine state, long nowMs) {
        searched = true;
        searchedMs = nowMs;
        long beforeMs = state.clock.storedTime(nowMs - idleMs);
        List<List<Long>> steps = new ArrayList<>();
        List<Long> step = new ArrayList<>();
        long producers = 0;
        long bytes = 0;
        for (Iterator<LogState> logs = state.byId.inOrder(); logs.hasNext(); ) {
            LogState log = logs.next();
            Due due = log.readProducers(known -> due(log, known, beforeMs, state.transactionTable));
            if (due.any) {
                if (steps.isEmpty()
                        || step.size() == Threshold.LOGS_PER_COMMAND.or(LOGS_PER_COMMAND)
                        || producers >= PRODUCERS_PER_COMMAND) {
                    step = new ArrayList<>();
                    steps.add(step);
                    producers = 0;
                }
                step.add(log.id);
                producers += due.producers;
                bytes += due.bytes;
            }
        }
        return new Found(steps, bytes);
    }

    /** @param producers all producers of the log, which the command must go through */
    private record Due(boolean any, int producers, long bytes) {}

    private static Due due(LogState log, Producers producers, long beforeMs, TransactionTable transactions) {
        boolean any = false;
        long idleBytes = 0;
        for (ProducerState producer : producers.all()) {
            if (producer.isIdle(beforeMs, log.endOffset()) && !transactions.needs(log, producer)) {
                any = true;
                idleBytes += producer.heapBytes();
            }
            any |= producer.lacksTime();
        }
        // Packed producers take less than their objects, so the idle ones count with their share.
        return new Due(any, producers.all().size(), log.producerBytes() * idleBytes / producers.heapBytes());
    }

    /** Returns the command for one step of a search. */
    public Command command(long nowMs, List<Long> logIds) {
        return new Command.ForgetProducers(nowMs, idleMs, logIds);
    }
}
