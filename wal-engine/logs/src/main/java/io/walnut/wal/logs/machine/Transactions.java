package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** Reads the Kafka transactions of a state. Does no I/O. Thread-safe. */
public final class Transactions {
    private final StateClock clock;
    private final LogsById byId;
    private final TransactionTable transactionTable;

    Transactions(StateClock clock, LogsById byId, TransactionTable transactionTable) {
        this.clock = clock;
        this.byId = byId;
        this.transactionTable = transactionTable;
    }

    /**
     * Returns the offset below which no record of a log belongs to an open transaction. It never decreases, and lies between the start
     * and the end of the log. Empty if the log does not exist.
     */
    public OptionalLong stableOffset(long logId) {
        LogState log = byId.get(logId);
        return log == null ? OptionalLong.empty() : OptionalLong.of(log.stableOffset());
    }

    /** Returns the open transactions that a log has joined. An aborted one leaves this list at the moment its records are removed. */
    public List<OpenTransaction> openIn(long logId) {
        LogState log = byId.get(logId);
        return log == null ? List.of() : log.openTransactions();
    }

    /** Returns the open transaction of one producer in a log; see {@link #openIn}. */
    public Optional<OpenTransaction> open(long logId, long producerId) {
        return Optional.ofNullable(byId.get(logId)).map(log -> log.openTransaction(producerId));
    }

    /** Returns a transactional id, if it is known. */
    public Optional<TransactionInfo> find(String id) {
        return Optional.ofNullable(transactionTable.get(id))
                .map(known -> clock.rewinds().visible(known));
    }

    /** Returns all transactional ids, sorted. */
    public List<TransactionInfo> all() {
        return transactionTable.all().stream()
                .map(known -> clock.rewinds().visible(known))
                .toList();
    }

    /**
     * Returns the commands that abort the transactions that have timed out, and forget the ids that have been idle for {@code idleMs}.
     */
    public List<Command> expiry(long nowMs, long idleMs, int idsPerCommand) {
        return transactionTable.expiry(nowMs, idleMs, idsPerCommand);
    }
}
