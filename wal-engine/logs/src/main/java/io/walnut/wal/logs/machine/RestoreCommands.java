package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.image.ImageReader;
import io.walnut.wal.logs.state.LogOrigin;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** Applies the commands that fill logs from a backup, and then publish them. Used by the applying thread. See ADR 51. */
record RestoreCommands(
        AppliedPosition applied,
        StateClock clock,
        Catalog catalog,
        IndexState index,
        CursorCommands cursorCommands,
        Publishing publishing,
        KeyMetadataUpdates keys) {
    Result importBatches(long lsn, Command.Import batches, long nowMs) {
        Map<Long, Long> ends = new HashMap<>();
        for (AppendItem item : batches.items()) {
            LogState log = catalog.byId.get(item.logId());
            if (log == null) {
                return noLog(item.logId());
            }
            if (log.writerEpoch() != item.writerEpoch() || log.info().sealed() || log.importedState().length > 0) {
                return Results.rejected(
                        Reason.FENCED,
                        "log '" + log.name() + "' is not reserved for this import",
                        log,
                        log.writerEpoch());
            }
            long end = ends.getOrDefault(log.id, log.endOffset());
            if (item.sequence() != end) {
                return Results.rejected(
                        Reason.OFFSET_MISMATCH,
                        "log '" + log.name() + "' ends at offset " + end + "; the import expected " + item.sequence(),
                        log,
                        end);
            }
            ends.put(log.id, item.expectedOffset() + item.count());
        }
        for (int slot = 0; slot < batches.items().size(); slot++) {
            AppendItem item = batches.items().get(slot);
            LogState log = Objects.requireNonNull(catalog.byId.forChange(item.logId()));
            log.importBatch(
                    lsn,
                    slot,
                    item,
                    Math.clamp(clock.storedTime(batches.appendedMs().get(slot)), 0, nowMs));
            index.batchesInHeap.incrementAndGet();
            index.needed.update(log);
        }
        return Result.applied();
    }

    Result importState(Command.ImportState part) {
        LogState log = catalog.byId.forChange(part.logId());
        if (log == null) {
            return noLog(part.logId());
        }
        byte[] known = log.importedState();
        if (part.position() > known.length || part.bytes().remaining() > Integer.MAX_VALUE / 2 - part.position()) {
            return Results.rejected(
                    Reason.MALFORMED,
                    "log '" + log.name() + "' has " + known.length + " bytes of its state; found a part at "
                            + part.position());
        }
        byte[] longer = Arrays.copyOf(known, part.position() + part.bytes().remaining());
        part.bytes().duplicate().get(longer, part.position(), part.bytes().remaining());
        log.setImportedState(longer);
        return Results.done(log);
    }

    Result finish(List<LogState> logs, Command.FinishRestore finish) {
        int partitions = finish.single() ? 0 : logs.size();
        List<LogState> sources = new ArrayList<>();
        for (LogState log : logs) {
            try {
                sources.add(ImageReader.decode(log.importedState()));
                requireFit(log, sources.getLast(), finish.single() ? 0 : sources.size() == 1 ? partitions : 1);
            } catch (MalformedException e) {
                return Results.rejected(
                        Reason.MALFORMED, "cannot finish the restore of '" + log.name() + "': " + e.getMessage());
            }
        }
        if (finish.single() && logs.size() > 1) {
            return Results.rejected(Reason.MALFORMED, "a single log cannot have " + logs.size() + " partitions");
        }
        if ((finish.name() + "/").startsWith(finish.series().name() + "/")) {
            return Results.exists(logs.getFirst());
        }
        return publishing
                .refuse(sources.getFirst(), finish.name(), partitions, true)
                .orElseGet(() -> {
                    for (int number = 0; number < logs.size(); number++) {
                        LogState log = logs.get(number);
                        catalog.byId.beforeChange(log);
                        catalog.byName.remove(log);
                        log.adopt(
                                sources.get(number),
                                timeMs -> Math.clamp(clock.storedTime(timeMs), 0, clock.lastTimestampMs()),
                                applied.begunLsn());
                        log.setOrigin(originOfCopy(sources.get(number)));
                        log.limitTo(applied.version());
                        if (applied.version() >= StateVersion.RETURNED_LOCKS) {
                            QueueCommands.excuseLocks(log);
                        }
                        cursorCommands.restored(log);
                        log.setKeyScopes(Stream.concat(log.keyScopes().stream(), Stream.of(logs.getFirst().id))
                                .toList());
                    }
                    publishing.publish(
                            logs, sources.getFirst().name(), sources.getFirst().id, finish.name(), partitions, false);
                    keys.assumeLostPartitions(logs.getFirst());
                    return Results.done(logs.getFirst());
                });
    }

    private static LogOrigin originOfCopy(LogState source) {
        return source.origin().ofCopy(source.id, source.endOffset());
    }

    /** Called when the state begins to store origins. Records that restored logs get from then on are their own. */
    void storeOrigins() {
        List<LogState> restored = new ArrayList<>();
        catalog.byId.storedInOrder(0).forEachRemaining(log -> {
            if (!log.keyScopes().isEmpty()) {
                restored.add(log);
            }
        });
        for (LogState log : restored) {
            catalog.byId.beforeChange(log);
            log.setOrigin(log.origin());
        }
    }

    /** @param topicSize the size that the topic in the source must have, or 0 for any */
    private static void requireFit(LogState log, LogState source, int topicSize) throws MalformedException {
        if (source.startOffset() != log.startOffset() || source.endOffset() != log.endOffset()) {
            throw new MalformedException("it has the offsets " + log.startOffset() + " to " + log.endOffset()
                    + ", expected " + source.startOffset() + " to " + source.endOffset());
        }
        if (source.keyScopes().isEmpty()
                || !log.openTransactions().isEmpty()
                || (topicSize > 0 && source.topic().partitions() != topicSize)
                || (source.policy().compactByKey() && !log.archived().isEmpty())) {
            throw new MalformedException("its state belongs to another log");
        }
    }

    private static Result noLog(long logId) {
        return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId);
    }
}
