package io.walnut.wal.logs;

import io.walnut.wal.logs.Command.Append;
import io.walnut.wal.logs.Command.AppendItem;
import io.walnut.wal.logs.Command.Transaction;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.NotAppended;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Applies the commands that append batches. Used by the applying thread. */
final class BatchCommands {
    private final LogsById byId;
    private final NeededLsns needed;
    private final CursorCommands cursors;

    BatchCommands(LogsById byId, NeededLsns needed, CursorCommands cursors) {
        this.byId = byId;
        this.needed = needed;
        this.cursors = cursors;
    }

    Result append(long lsn, Append append, long timestampMs) {
        Result refused = append.allOrNone() ? refuseAll(append.items()) : null;
        return refused != null ? refused : append(lsn, append.items(), timestampMs);
    }

    Result transaction(long lsn, Transaction transaction, long timestampMs) {
        Result refused = refuseAll(transaction.items());
        if (refused != null) {
            return refused;
        }
        long repeated = transaction.items().stream().filter(this::isRepeated).count();
        if (repeated > 0 && repeated < transaction.items().size()) {
            return LogIndex.rejected(
                    Reason.MALFORMED,
                    repeated + " of " + transaction.items().size()
                            + " batches were appended before; expected all or none: repeat a request unchanged");
        }
        if (repeated == 0) {
            refused = cursors.move(transaction.moves(), transaction.timestampMs());
            if (refused != null) {
                return refused;
            }
        }
        return append(lsn, transaction.items(), timestampMs);
    }

    private boolean isRepeated(AppendItem item) {
        return Objects.requireNonNull(byId.get(item.logId())).check(item) instanceof Appended;
    }

    private Result append(long lsn, List<AppendItem> items, long timestampMs) {
        var outcomes = new ArrayList<AppendOutcome>(items.size());
        for (int slot = 0; slot < items.size(); slot++) {
            AppendItem item = items.get(slot);
            LogState log = byId.get(item.logId());
            if (log == null) {
                outcomes.add(noLog(item));
                continue;
            }
            AppendOutcome outcome = log.append(lsn, slot, item, timestampMs);
            if (outcome instanceof Appended && log.neededLsn == LogState.NEEDS_NONE) {
                needed.update(log);
            }
            outcomes.add(outcome);
        }
        return new Result.Appends(outcomes);
    }

    /**
     * Returns the result of an all-or-none append if one of its items is refused, otherwise null. Duplicates are not refused.
     */
    private @Nullable Result refuseAll(List<AppendItem> items) {
        var outcomes = new ArrayList<AppendOutcome>(items.size());
        var seen = new HashSet<Long>();
        boolean refused = false;
        for (AppendItem item : items) {
            if (!seen.add(item.logId())) {
                return LogIndex.rejected(
                        Reason.MALFORMED, "all-or-none append: log id " + item.logId() + " occurs twice");
            }
            LogState log = byId.get(item.logId());
            AppendOutcome known = log == null ? noLog(item) : log.check(item);
            refused |= known instanceof NotAppended;
            outcomes.add(known != null || log == null ? known : log.abandoned());
        }
        return refused ? new Result.Appends(outcomes) : null;
    }

    private static NotAppended noLog(AppendItem item) {
        return new NotAppended(
                new Rejection(Reason.LOG_NOT_FOUND, "there is no log with the id " + item.logId(), 0, 0, 0));
    }
}
