package io.walnut.simulation.model;

import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

/** When a command that creates, changes or deletes logs is refused. See "Commands" and "Series" in docs/internals/format-logs.md. */
record LogRules(Model model) {
    Grounds create(String name, Map<Setting, Long> settings) {
        return new Grounds().must(exists(name), Reason.LOG_EXISTS).must(conflict(settings), Reason.SETTINGS_CONFLICT);
    }

    Grounds create(Command.CreateSeries create) {
        return create(create.name(), create.settings())
                .must(anyExists(create.name(), 0, create.count()), Reason.LOG_EXISTS);
    }

    Grounds grow(Command.GrowSeries grow) {
        LogSeries series = grow.series();
        return change(series).must(anyExists(series.name(), series.count(), grow.newCount()), Reason.LOG_EXISTS);
    }

    Grounds change(String name, long logId) {
        return change(name, logId, (_, _) -> {});
    }

    Grounds change(String name, long logId, BiConsumer<ModelLog, Grounds> further) {
        Optional<ModelLog> log = model.find(name).filter(found -> logId == Command.ANY_LOG || found.id == logId);
        Grounds grounds = new Grounds().must(log.isEmpty(), Reason.LOG_NOT_FOUND);
        log.ifPresent(found -> further.accept(found, grounds));
        return grounds;
    }

    Grounds change(LogSeries series) {
        boolean same = series.count() == 0
                || (IntStream.range(0, series.count()).allMatch(number -> exists(series.name() + "/" + number))
                        && !exists(series.name() + "/" + series.count()));
        return change(series.count() == 0 ? series.name() : series.name() + "/0", series.firstLogId())
                .must(!same, Reason.SERIES_CHANGED);
    }

    Grounds alter(String name, long logId, Map<Setting, Long> changes) {
        return change(name, logId, (log, grounds) -> {
            Map<Setting, Long> next = new HashMap<>(log.settings);
            next.putAll(changes);
            boolean compactsArchive = next.getOrDefault(Setting.COMPACT_BY_KEY, 0L) != 0 && log.archivedEnd > log.start;
            grounds.must(conflict(next) || compactsArchive, Reason.SETTINGS_CONFLICT);
        });
    }

    Grounds alter(Command.ConfigureSeries alter) {
        LogSeries series = alter.series();
        Grounds grounds = change(series);
        for (int number = 0; number < Math.max(1, series.count()); number++) {
            String name = series.count() == 0 ? series.name() : series.name() + "/" + number;
            grounds.and(alter(name, Command.ANY_LOG, alter.changes()));
        }
        return grounds;
    }

    Grounds skip(Command.SkipOffsets skip) {
        ModelLog log = model.log(skip.logId());
        return new Grounds()
                .must(!log.exists(), Reason.LOG_NOT_FOUND)
                .must(log.end != skip.fromOffset(), Reason.OFFSET_MISMATCH)
                .must(log.writerEpoch != skip.expectedEpoch(), Reason.FENCED)
                .may(log.sealed, Reason.LOG_SEALED);
    }

    private boolean exists(String name) {
        return model.find(name).isPresent();
    }

    private boolean anyExists(String topic, int first, int last) {
        return IntStream.rangeClosed(first, last).anyMatch(number -> exists(topic + "/" + number));
    }

    static boolean conflict(Map<Setting, Long> settings) {
        return settings.getOrDefault(Setting.COMPACT_BY_KEY, 0L) != 0
                && (settings.getOrDefault(Setting.KEEP_LOCAL_MS, 0L) != 0
                        || settings.getOrDefault(Setting.KEEP_LOCAL_BYTES, 0L) != 0);
    }
}
