package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.ObjIntConsumer;

/** Applies the commands that change all logs of a {@link LogSeries}, or none. Used by the applying thread. */
record SeriesCommands(
        Listeners listeners,
        Catalog catalog,
        TopicTable topicTable,
        KeyState keyState,
        TopicCommands topicCommands,
        TrimCommands trims,
        DeleteCommands deletes) {
    Result create(Command.CreateSeries create) {
        LogState plain = catalog.log(create.name());
        if (plain != null) {
            return Results.exists(plain);
        }
        Optional<Result> conflict = Results.conflict(null, create.settings());
        if (conflict.isPresent()) {
            return conflict.get();
        }
        var series = new LogSeries(create.name(), Command.ANY_LOG, create.count());
        return add(series, 0, create.timestampMs(), (log, number) -> {
            log.configure(create.settings());
            if (number == 0) {
                log.setAttributes(create.attributes());
                if (topicTable.areStored()) {
                    log.setTopic(
                            new TopicState(true, List.of(create.count()), create.settings(), 0, Set.of(), Map.of()));
                }
            }
        });
    }

    Result grow(Command.GrowSeries grow) {
        LogSeries old = grow.series();
        var grown = new LogSeries(old.name(), old.firstLogId(), grow.newCount());
        return withLogs(
                old,
                logs -> TopicCommands.refuseGrowth(old.name(), topicCommands.withCommonQueues(logs), grow.newCount())
                        .orElseGet(() -> {
                            LogState first = logs.getFirst();
                            boolean stored = topicTable.areStored();
                            Map<Setting, Long> settings = topicCommands.settingsOfNew(first, logs);
                            long epoch = stored ? topicCommands.writerEpoch(logs) : Command.NO_EPOCH;
                            TopicState topic = topicCommands.withCommonQueues(logs);
                            Result result = add(grown, old.count(), grow.timestampMs(), (log, _) -> {
                                topicCommands.store(first, topic);
                                log.configure(settings);
                                topicCommands.equip(first, log, epoch);
                            });
                            if (stored && result instanceof Result.Done) {
                                topicCommands.store(first, first.topic().withPartitions(grow.newCount()));
                                topicCommands.addBoundary(first, true);
                            }
                            return result;
                        }));
    }

    /** Creates the logs of a series from a number on. */
    private Result add(LogSeries series, int from, long timestampMs, ObjIntConsumer<LogState> setUp) {
        Optional<String> problem = LogName.problem(series.logName(series.count() - 1)); // the longest name
        if (problem.isPresent()) {
            return Results.rejected(Reason.INVALID_NAME, problem.get());
        }
        // Includes the number after the last one, because such a log would become a part of the series.
        for (int number = from; number <= series.count(); number++) {
            LogState existing = catalog.log(series.logName(number));
            if (existing != null) {
                String advice = number == 0
                        ? "; to add partitions, run 'walnut log grow'"
                        : from > 0
                                ? ", and follows a gap in the numbers; create the missing logs one by one, or delete it"
                                : "";
                return Results.rejected(
                        Reason.LOG_EXISTS, "log '" + existing.name() + "' already exists" + advice, existing, 0);
            }
        }
        List<LogState> logs = new ArrayList<>();
        for (int number = from; number < series.count(); number++) {
            logs.add(catalog.newLog(series.logName(number), timestampMs));
            setUp.accept(logs.getLast(), number);
        }
        logs.reversed().forEach(catalog::publish); // a concurrent reader that finds the first log finds all of them
        return Results.done(Objects.requireNonNull(catalog.log(series.logName(0))));
    }

    Result configure(Command.ConfigureSeries configure) {
        return withLogs(configure.series(), logs -> {
            for (LogState log : logs) {
                Optional<Result> conflict = Results.conflict(log, configure.changes());
                if (conflict.isPresent()) {
                    return conflict.get();
                }
            }
            logs.forEach(log -> keyState.historyGaps.configuring(log, configure.changes()));
            logs.forEach(log -> keyState.metadata.configure(forChange(log), configure.changes()));
            if (configure.series().count() > 0 && topicTable.areStored()) {
                topicCommands.store(logs.getFirst(), logs.getFirst().topic().withSettings(configure.changes()));
            }
            String attributes = configure.attributes();
            if (attributes != null) {
                logs.getFirst().setAttributes(attributes);
            }
            return Results.done(logs.getFirst());
        });
    }

    Result trim(Command.TrimSeries trim) {
        List<Long> offsets = trim.offsets();
        return withLogs(trim.series(), logs -> {
            for (int number = 0; number < offsets.size(); number++) {
                LogState log = logs.get(number);
                if (offsets.get(number) > log.endOffset()) {
                    return TrimCommands.beyondEnd(log, offsets.get(number));
                }
            }
            HistoryGapUpdates.Removals removals = keyState.historyGaps.removals(trim.searchedLsn());
            for (int number = 0; number < offsets.size(); number++) {
                trims.trimBefore(forChange(logs.get(number)), offsets.get(number), removals, Long.MAX_VALUE);
            }
            return Results.done(logs.getFirst());
        });
    }

    Result delete(LogSeries series) {
        return withLogs(series, logs -> {
            LogState first = logs.getFirst();
            if (series.count() == 0) {
                return deletes.deleteAlone(first);
            }
            Result deleted = Results.done(first);
            logs.forEach(log -> keyState.formerNames.add(log, true));
            logs.forEach(log -> deletes.delete(forChange(log)));
            listeners.announce(NameChange.Kind.DELETED_FOR_GOOD, series.name(), series.count());
            return deleted;
        });
    }

    private LogState forChange(LogState log) {
        return Objects.requireNonNull(catalog.byId.forChange(log.id));
    }

    Result withLogs(LogSeries series, Function<List<LogState>, Result> change) {
        return catalog.withLog(series.logName(0), series.firstLogId(), first -> {
            if (series.count() == 0) {
                return change.apply(List.of(first));
            }
            List<LogState> logs = new ArrayList<>();
            for (LogState log = first; log != null; log = catalog.log(series.logName(logs.size()))) {
                logs.add(log);
            }
            return logs.size() == series.count()
                    ? change.apply(logs)
                    : Results.rejected(
                            Reason.SERIES_CHANGED,
                            "'" + series.name() + "' now has " + logs.size() + " numbered logs, expected "
                                    + series.count());
        });
    }
}
