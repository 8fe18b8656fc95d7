package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** Gives a name to logs that have records already: those that were deleted, and those of a restore. Used by the applying thread. */
record Publishing(
        AppliedPosition applied,
        Catalog catalog,
        TopicTable topicTable,
        KeyState keyState,
        ReturnedLogs returned,
        TopicCommands topicCommands,
        DeleteCommands deletes) {
    /**
     * Returns the reason why the logs cannot be published under this name, or empty if they can.
     *
     * @param first has the cursors with which the first log would be published
     * @param partitions 0 for a single log
     * @param replaces whether existing logs that have never had a record may be replaced
     */
    Optional<Result> refuse(LogState first, String name, int partitions, boolean replaces) {
        var series = new LogSeries(name, Command.ANY_LOG, partitions);
        Optional<String> problem = LogName.problem(series.logName(Math.max(0, partitions - 1)));
        if (problem.isPresent()) {
            return Optional.of(Results.rejected(Reason.INVALID_NAME, problem.get()));
        }
        LogState namesake = catalog.log(name);
        if (partitions > 0
                && replaces
                && applied.version() >= StateVersion.WHOLE_TOPICS
                && namesake != null
                && topicTable.firstOf(namesake) != null) {
            return TopicCommands.refusal(
                    "'" + name + "' is a partition, which a topic cannot replace; choose another name");
        }
        List<LogState> inTheWay = inTheWay(series);
        Optional<Result> taken = inTheWay.stream()
                .filter(log -> !replaces || log.endOffset() > 0 || log.info().sealed())
                .findFirst()
                .map(log -> exists(name, log));
        if (partitions > 0) {
            return taken;
        }
        return (inTheWay.isEmpty() ? topicCommands.refuseCreation(name, Map.of()) : taken)
                .or(() -> topicCommands.refuseJoin(name, first));
    }

    /** Names what the user has asked for, even if the log in the way is one of its partitions. */
    private Result exists(String name, LogState log) {
        if (log.name().equals(name)) {
            return Results.exists(log);
        }
        LogState first = topicTable.firstOf(log);
        return Results.rejected(
                Reason.LOG_EXISTS,
                first != null && first.topic().declared()
                        ? "topic '" + name + "' already exists"
                        : "a topic cannot get the name '" + name + "', because log '" + log.name() + "' already exists",
                log,
                0);
    }

    /** Returns the existing logs whose names conflict with the series. For a topic, this includes the numbered logs that would join it. */
    private List<LogState> inTheWay(LogSeries series) {
        List<LogState> found = new ArrayList<>();
        Optional.ofNullable(catalog.log(series.name())).ifPresent(found::add);
        for (int number = 0; series.count() > 0; number++) {
            LogState log = catalog.log(series.logName(number));
            if (log != null) {
                found.add(log);
            } else if (number >= series.count()) {
                break;
            }
        }
        return found;
    }

    /**
     * Publishes the logs under a name, which {@link #refuse} must have accepted. The logs must not be registered under any name.
     *
     * @param formerName the name under which clients have known the first log
     * @param formerId its id at that time
     * @param isUndelete false for a restore
     */
    void publish(
            List<LogState> logs, String formerName, long formerId, String name, int partitions, boolean isUndelete) {
        var series = new LogSeries(name, Command.ANY_LOG, partitions);
        returned.returned(logs, formerName, series.logName(0));
        List<LogState> replaced = inTheWay(series);
        LogState first = logs.getFirst();
        TopicState topic = first.topic();
        if (partitions == 0 && !replaced.isEmpty()) {
            topic = replaced.getFirst().topic();
            first.setHistoryGaps(first.historyGaps()
                    .withTopic(replaced.getFirst().historyGaps().topic()));
            topicCommands.raise(first, topicCommands.epochForReplacing(replaced.getFirst()));
        } else if (partitions == 0
                && (LogName.partitionNumber(name) != 0 || catalog.log(LogName.parent(name) + "/1") != null)) {
            topic = Objects.requireNonNullElse(topicCommands.keptAtReturn(first, formerName, name), TopicState.SINGLE);
        }
        for (LogState log : replaced) {
            catalog.byId.beforeChange(log);
            Result _ = deletes.delete(log);
        }
        for (int number = 0; number < logs.size(); number++) {
            catalog.byName.rename(logs.get(number), series.logName(number));
        }
        first.setTopic(topic);
        if (partitions == 0) {
            topicCommands.join(first, !replaced.isEmpty());
            keyState.historyGaps.joined(first, formerId, !replaced.isEmpty(), isUndelete);
        } else {
            logs.reversed()
                    .forEach(catalog.byName::put); // a concurrent reader that finds the first log finds all of them
        }
        if (partitions == 0 && !name.equals(formerName)) {
            keyState.metadata.moved(first);
        }
        keyState.regrouped(Objects.requireNonNullElse(topicTable.firstOf(first), first));
        catalog.namesChanged(logs.size());
    }
}
