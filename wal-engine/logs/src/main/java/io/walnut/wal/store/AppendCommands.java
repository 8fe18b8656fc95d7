package io.walnut.wal.store;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Translates appends into commands, and the results of commands into answers. */
@SuppressWarnings("deprecation") // LogStore
final class AppendCommands {
    private AppendCommands() {}

    /** Creates the command for some batches. */
    static LogStore.Stamped command(LogStateMachine state, List<LogAppend> batches) throws RefusedException {
        LogAppend.checkTogether(batches);
        var items = new ArrayList<AppendItem>(batches.size());
        for (LogAppend batch : batches) {
            LogInfo log = state.logs().describe(batch.log()).orElseThrow(() -> RefusedException.noLog(batch.log()));
            CRC32C crc = new CRC32C();
            crc.update(batch.bytes().duplicate());
            items.add(new AppendItem(
                    log.id(),
                    batch.producerId(),
                    batch.producerEpoch(),
                    batch.sequence(),
                    batch.count(),
                    (int) crc.getValue(),
                    batch.bytes(),
                    batch.expectedOffset(),
                    batch.writerEpoch()));
        }
        return timestampMs -> new Command.Append(timestampMs, items, items.size() > 1);
    }

    /** Returns where the batches were appended, or throws why they were refused. */
    static List<Appended> appended(List<LogAppend> batches, Result result, boolean durable) throws RefusedException {
        List<Result.AppendOutcome> outcomes = switch (result) {
            case Result.Appends(List<Result.AppendOutcome> each) -> each;
            case Result.Rejected(Result.Rejection rejection) -> throw new RefusedException(rejection);
            case Result.Done _, Result.Leased _, Result.Opened _, Result.Initialized _, Result.Queues _ ->
                throw new IllegalStateException("an append had the result " + result);
        };
        Result.@Nullable Rejection refusal = null;
        var appended = new ArrayList<Appended>(outcomes.size());
        for (int i = 0; i < outcomes.size(); i++) {
            switch (outcomes.get(i)) {
                case Result.Appended(long first, long next, long timestampMs, boolean duplicate) ->
                    appended.add(new Appended(batches.get(i).log(), first, next, timestampMs, duplicate, durable));
                case Result.NotAppended(Result.Rejection rejection) -> {
                    if (refusal == null || refusal.reason() == Reason.ABORTED) {
                        refusal = rejection;
                    }
                }
            }
        }
        if (refusal != null) {
            throw new RefusedException(refusal);
        }
        return appended;
    }

    /** Returns the log after a change of it, or throws why that was refused. */
    static LogInfo changed(Result result) throws RefusedException {
        return switch (result) {
            case Result.Done(LogInfo log) -> log;
            case Result.Rejected(Result.Rejection rejection) -> throw new RefusedException(rejection);
            case Result.Appends _, Result.Leased _, Result.Opened _, Result.Initialized _, Result.Queues _ ->
                throw new IllegalStateException("a change of a log had the result " + result);
        };
    }
}
