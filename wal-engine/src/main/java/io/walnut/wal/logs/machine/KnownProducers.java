package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.ProducerInfo;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.state.LogState;
import java.util.List;
import java.util.Optional;

/** Reads what the logs of a state remember about their producers. Does no I/O. Thread-safe. */
public final class KnownProducers {
    private final LogStateMachine state;

    KnownProducers(LogStateMachine state) {
        this.state = state;
    }

    /** Returns what a log expects next from a producer. Empty if the log does not exist or does not know the producer. */
    public Optional<ProducerPosition> position(long logId, long producerId) {
        LogState log = state.byId.get(logId);
        return log == null
                ? Optional.empty()
                : log.readProducers(producers -> Optional.ofNullable(producers.get(producerId))
                        .map(known -> new ProducerPosition(known.epoch, known.nextSequence)));
    }

    /** Returns the producers that a log remembers, beginning with the one that was used least recently. */
    public List<ProducerInfo> of(long logId) {
        LogState log = state.byId.get(logId);
        return log == null
                ? List.of()
                : log.readProducers(producers -> producers.all().stream()
                        .map(known -> new ProducerInfo(
                                new ProducerEpoch(known.id, known.epoch),
                                known.nextSequence,
                                known.lastAppendMs() < 0 ? -1 : state.rewinds().visible(known.lastAppendMs())))
                        .toList());
    }
}
