package io.walnut.wal.logs.command;

import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.List;

/** A part of {@link Command.UseQueues}. Each one succeeds or fails on its own. */
public sealed interface QueueRequest {
    /**
     * Creates a queue, or replaces its settings. A cursor of that name becomes the queue, and keeps its offset.
     *
     * @param startOffset where a queue without a cursor begins
     */
    record Configure(long logId, String queue, QueueSettings settings, long startOffset) implements QueueRequest {}

    /**
     * Forgets all deliveries. Refused while a job is locked.
     *
     * @param unfinished the offsets below {@code nextOffset} that are to be delivered, too
     */
    record Reset(long logId, String queue, long nextOffset, OffsetRanges unfinished) implements QueueRequest {}

    /**
     * Locks up to {@code count} jobs: first those that are due again, then new ones.
     *
     * @param requestId if not 0, a repeated request with this id gets the jobs that the first request still holds
     * @param receipt a random number
     * @param belowOffset new jobs must lie below it
     */
    record Take(long logId, String queue, long requestId, long receipt, int count, long lockMs, long belowOffset)
            implements QueueRequest {
        public Take {
            QueueSettings.checkDuration("lock", lockMs, 1);
        }

        public Take atMost(int jobs) {
            return new Take(logId, queue, requestId, receipt, Math.min(count, jobs), lockMs, belowOffset);
        }

        public Take withoutNewJobs() {
            return new Take(logId, queue, requestId, receipt, count, lockMs, 0);
        }
    }

    /** Applies all of the settlements, or none. */
    record Settle(List<Settlement> settlements) implements QueueRequest {
        public Settle {
            settlements = List.copyOf(settlements);
        }
    }

    /** Gives the consumers of locked jobs time to return after an outage. See {@code JobQueue.renewLocks}. */
    record RenewLocks(long logId, String queue) implements QueueRequest {}

    /** Returns the version of the state that this request needs. */
    default int stateVersion() {
        return switch (this) {
            case RenewLocks _ -> StateVersion.LOCK_RENEWAL;
            case Configure configure when configure.settings.hasFlags() -> StateVersion.QUEUE_CONTROLS;
            case Settle settle
            when settle.settlements.stream().anyMatch(Settlement::endsRedelivery) -> StateVersion.REDELIVERIES;
            case Settle settle
            when settle.settlements.stream().anyMatch(each -> each.outcome() == Settlement.Outcome.DEFER) ->
                StateVersion.QUEUE_CONTROLS;
            case Configure _, Reset _, Take _, Settle _ -> StateVersion.QUEUES;
        };
    }

    /** Returns the encoded length of this request within a command. */
    default int sizeBytes() {
        return switch (this) {
            case Configure configure ->
                1
                        + 5 * Long.BYTES
                        + 4
                        + QueueCodec.size(configure.queue)
                        + QueueCodec.size(configure.settings.deadLetterLog());
            case Reset reset -> 1 + 2 * Long.BYTES + 4 + QueueCodec.size(reset.queue) + 16 * reset.unfinished.size();
            case Take take -> 1 + 5 * Long.BYTES + 4 + QueueCodec.size(take.queue);
            case RenewLocks renew -> 1 + Long.BYTES + QueueCodec.size(renew.queue);
            case Settle settle ->
                1
                        + 4
                        + settle.settlements.stream()
                                .mapToInt(Settlement::sizeBytes)
                                .sum();
        };
    }
}
