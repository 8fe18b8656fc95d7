package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.ProducerInfo;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.ProducerState;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads what the logs of a state remember about their producers. Does no I/O. Thread-safe. */
public final class KnownProducers {
    private final StateClock clock;
    private final LogsById byId;
    private final ReturnedLogs returned;
    private final DeletedLogs deletedLogs;

    KnownProducers(StateClock clock, LogsById byId, ReturnedLogs returned, DeletedLogs deletedLogs) {
        this.clock = clock;
        this.byId = byId;
        this.returned = returned;
        this.deletedLogs = deletedLogs;
    }

    /** Returns what a log expects next from a producer. Empty if the log does not exist or does not know the producer. */
    public Optional<ProducerPosition> position(long logId, long producerId) {
        LogState log = byId.get(logId);
        return log == null
                ? Optional.empty()
                : log.readProducers(producers -> Optional.ofNullable(producers.get(producerId))
                        .map(known -> new ProducerPosition(known.epoch, known.nextSequence)));
    }

    /**
     * Returns whether an outcome cannot be trusted, because the log has compared the item's sequence with that of a batch from before an
     * undelete or a restore. The item may be a retry of that batch, or a new one. Call this as soon as the item has been applied.
     */
    public boolean isAmbiguous(Command.AppendItem item, Result.AppendOutcome outcome) {
        if (item.producerId() == 0) {
            return false;
        }
        return switch (outcome) {
            case Result.Appended appended -> appended.duplicate() && repeatsEarlierBatch(item, appended);
            case Result.NotAppended(Result.Rejection why) ->
                switch (why.reason()) {
                    case OUT_OF_SEQUENCE -> reusesEarlierSequence(item);
                    case FENCED -> hasEndedAtReturn(item);
                    default -> false;
                };
        };
    }

    private boolean repeatsEarlierBatch(Command.AppendItem item, Result.Appended repeated) {
        if (hasIdempotencyKey(item.keys())) { // the outcome may be that of the key
            return reusesEarlierSequence(item);
        }
        // Later batches of the same entry may have pushed the repeated one out of the producer's window.
        LogState log = byId.stored(item.logId());
        return log != null && precedesReturn(log, repeated.firstOffset(), repeated.timestampMs());
    }

    /** Returns whether the item has a sequence that its producer used before the log may have been undeleted or restored. */
    public boolean reusesEarlierSequence(Command.AppendItem item) {
        LogState log = byId.stored(item.logId());
        return log != null
                && batchAt(log, item.producerId(), item.producerEpoch(), item.sequence())
                        .filter(batch -> precedesReturn(
                                log, batch.offset(), clock.rewinds().visible(batch.timestampMs())))
                        .isPresent();
    }

    /** A log that has returned has ended the item's epoch, and no other instance of the producer has begun the next one. */
    private boolean hasEndedAtReturn(Command.AppendItem item) {
        LogState log = byId.stored(item.logId());
        return log != null
                && !item.transactional()
                && log.readProducers(producers -> {
                    ProducerState known = producers.get(item.producerId());
                    return known != null
                            && known.hasJustRestarted()
                            && Integer.compareUnsigned(known.epoch, item.producerEpoch()) > 0;
                });
    }

    private static boolean hasIdempotencyKey(KeyChecks keys) {
        return keys.idempotency() != null
                || (keys.topic() != null && keys.topic().key() != null);
    }

    private boolean precedesReturn(LogState log, long offset, long appendedMs) {
        return offset < log.returnOffset() || returned.mayHaveReturnedSince(log, offset, appendedMs);
    }

    /** Returns whether the log may have got the record with this sequence under another name, so that it cannot resolve that record. */
    public boolean mayBeOfFormerName(long logId, long producerId, int epoch, long sequence) {
        LogState log = byId.get(logId);
        return log != null
                && batchAt(log, producerId, epoch, sequence)
                        .filter(batch -> returned.mayHaveReturnedSince(
                                log, batch.offset(), clock.rewinds().visible(batch.timestampMs())))
                        .isPresent();
    }

    /**
     * Returns whether a deleted log of this name, which can be brought back, may have the record with this sequence. Named producers do not
     * count, because they use the same epochs in every log. Scans all logs if any is deleted.
     */
    public boolean mayBeInDeletedLog(String name, long producerId, int epoch, long sequence) {
        if (deletedLogs.oldestMs().isEmpty()) {
            return false;
        }
        for (Iterator<LogState> logs = byId.storedInOrder(0); logs.hasNext(); ) {
            LogState log = logs.next();
            if (log.deletion() != null
                    && log.name().equals(name)
                    && log.readProducers(producers -> isPast(producers.get(producerId), epoch, sequence))) {
                return true;
            }
        }
        return false;
    }

    private static boolean isPast(@Nullable ProducerState known, int epoch, long sequence) {
        return known != null
                && !known.isOpened()
                && (known.epoch == epoch
                        ? known.nextSequence > sequence
                        : Integer.compareUnsigned(known.epoch, epoch) > 0);
    }

    private static Optional<ProducerState.Accepted> batchAt(LogState log, long producerId, int epoch, long sequence) {
        return log.readProducers(producers -> Optional.ofNullable(producers.get(producerId))
                .filter(known -> known.epoch == epoch)
                .map(known -> known.batchAt(sequence)));
    }

    /** Returns the producers that a log remembers, beginning with the one that was used least recently. */
    public List<ProducerInfo> of(long logId) {
        LogState log = byId.get(logId);
        return log == null
                ? List.of()
                : log.readProducers(producers -> producers.all().stream()
                        .map(known -> new ProducerInfo(
                                new ProducerEpoch(known.id, known.epoch),
                                known.nextSequence,
                                known.lastAppendMs() < 0 ? -1 : clock.rewinds().visible(known.lastAppendMs())))
                        .toList());
    }
}
