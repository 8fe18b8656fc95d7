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
final class SeriesCommands {
    private final LogStateMachine state;
    private final TopicCommands topics;

    SeriesCommands(LogStateMachine state, TopicCommands topics) {
        this.state = state;
        this.topics = topics;
    }

    Result create(Command.CreateSeries create) {
        LogState plain = state.log(create.name());
        if (plain != null) {
            return LogStateMachine.exists(plain);
        }
        Optional<Result> conflict = LogStateMachine.conflict(null, create.settings());
        if (conflict.isPresent()) {
            return conflict.get();
        }
        var series = new LogSeries(create.name(), Command.ANY_LOG, create.count());
        return add(series, 0, create.timestampMs(), (log, number) -> {
            log.configure(create.settings());
            if (number == 0) {
                log.setAttributes(create.attributes());
                if (state.topics().areStored()) {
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
                logs -> topics.refuseGrowth(logs.getFirst(), grow.newCount()).orElseGet(() -> {
                    LogState first = logs.getFirst();
                    boolean stored = state.topics().areStored();
                    Map<Setting, Long> settings = topics.settingsOfNew(first, logs);
                    long epoch = stored ? topics.writerEpoch(logs) : Command.NO_EPOCH;
                    Result result = add(grown, old.count(), grow.timestampMs(), (log, _) -> {
                        log.configure(settings);
                        topics.equip(first, log, epoch);
                    });
                    if (stored && result instanceof Result.Done) {
                        topics.store(first, first.topic().withPartitions(grow.newCount()));
                        topics.addBoundary(first, true);
                    }
                    return result;
                }));
    }

    /** Creates the logs of a series from a number on. */
    private Result add(LogSeries series, int from, long timestampMs, ObjIntConsumer<LogState> setUp) {
        Optional<String> problem = LogName.problem(series.logName(series.count() - 1)); // the longest name
        if (problem.isPresent()) {
            return LogStateMachine.rejected(Reason.INVALID_NAME, problem.get());
        }
        // Includes the number after the last one, because such a log would become a part of the series.
        for (int number = from; number <= series.count(); number++) {
            LogState existing = state.log(series.logName(number));
            if (existing != null) {
                String advice = number == 0
                        ? "; to add partitions, run 'walnut log grow'"
                        : from > 0
                                ? ", and follows a gap in the numbers; create the missing logs one by one, or delete it"
                                : "";
                return LogStateMachine.rejected(
                        Reason.LOG_EXISTS, "log '" + existing.name() + "' already exists" + advice, existing, 0);
            }
        }
        List<LogState> logs = new ArrayList<>();
        for (int number = from; number < series.count(); number++) {
            logs.add(state.newLog(series.logName(number), timestampMs));
            setUp.accept(logs.getLast(), number);
        }
        logs.reversed().forEach(state::publish); // a concurrent reader that finds the first log finds all of them
        return LogStateMachine.done(Objects.requireNonNull(state.log(series.logName(0))));
    }

    Result configure(Command.ConfigureSeries configure) {
        return withLogs(configure.series(), logs -> {
            for (LogState log : logs) {
                Optional<Result> conflict = LogStateMachine.conflict(log, configure.changes());
                if (conflict.isPresent()) {
                    return conflict.get();
                }
            }
            logs.forEach(log -> state.keys.metadata.configure(forChange(log), configure.changes()));
            if (configure.series().count() > 0 && state.topics().areStored()) {
                topics.store(logs.getFirst(), logs.getFirst().topic().withSettings(configure.changes()));
            }
            String attributes = configure.attributes();
            if (attributes != null) {
                logs.getFirst().setAttributes(attributes);
            }
            return LogStateMachine.done(logs.getFirst());
        });
    }

    Result trim(Command.TrimSeries trim) {
        List<Long> offsets = trim.offsets();
        return withLogs(trim.series(), logs -> {
            for (int number = 0; number < offsets.size(); number++) {
                LogState log = logs.get(number);
                if (offsets.get(number) > log.endOffset()) {
                    return state.trim(log, offsets.get(number));
                }
            }
            for (int number = 0; number < offsets.size(); number++) {
                Result _ = state.trim(forChange(logs.get(number)), offsets.get(number));
            }
            return LogStateMachine.done(logs.getFirst());
        });
    }

    Result delete(LogSeries series) {
        return withLogs(series, logs -> {
            LogState first = logs.getFirst();
            if (series.count() == 0) {
                return state.deleteAlone(first);
            }
            Result deleted = LogStateMachine.done(first);
            logs.forEach(log -> state.keys.formerNames.add(log, true));
            logs.forEach(log -> state.delete(forChange(log)));
            state.announce(NameChange.Kind.DELETED_FOR_GOOD, series.name(), series.count());
            return deleted;
        });
    }

    private LogState forChange(LogState log) {
        return Objects.requireNonNull(state.byId.forChange(log.id));
    }

    Result withLogs(LogSeries series, Function<List<LogState>, Result> change) {
        return state.withLog(series.logName(0), series.firstLogId(), first -> {
            if (series.count() == 0) {
                return change.apply(List.of(first));
            }
            List<LogState> logs = new ArrayList<>();
            for (LogState log = first; log != null; log = state.log(series.logName(logs.size()))) {
                logs.add(log);
            }
            return logs.size() == series.count()
                    ? change.apply(logs)
                    : LogStateMachine.rejected(
                            Reason.SERIES_CHANGED,
                            "'" + series.name() + "' now has " + logs.size() + " numbered logs, expected "
                                    + series.count());
        });
    }
}
