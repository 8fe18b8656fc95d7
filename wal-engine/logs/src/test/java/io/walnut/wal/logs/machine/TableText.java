package io.walnut.wal.logs.machine;

import static java.util.stream.Collectors.joining;

import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Writes results and logs as the tables of {@link StateTablesTest} state them. The range {@code 2..4} has the offsets 2 and 3. */
final class TableText {
    private TableText() {}

    static String result(Result result) {
        return switch (result) {
            case Result.Done(LogInfo log) -> "done: " + log.name() + " #" + log.id();
            case Result.Rejected(Result.Rejection why) -> refusal(why);
            case Result.Leased lease -> "leased at offset " + lease.offset() + " until " + lease.expiresMs();
            case Result.Opened _, Result.Initialized _ -> "ok";
            case Result.Appends(var outcomes) when outcomes.isEmpty() -> "ok";
            case Result.Appends(var outcomes) ->
                switch (outcomes.getFirst()) {
                    case Result.Appended batch ->
                        (batch.duplicate() ? "repeat of " : "stored ") + batch.firstOffset() + ".."
                                + batch.nextOffset();
                    case Result.NotAppended(Result.Rejection why) -> refusal(why);
                };
            case Result.Queues(var outcomes) -> {
                Result.Rejection why = outcomes.getFirst().rejection();
                String jobs = outcomes.getFirst().taken().stream()
                        .map(TableText::jobs)
                        .collect(joining("; "));
                yield why != null ? refusal(why) : jobs.isEmpty() ? "ok" : jobs;
            }
        };
    }

    private static String refusal(Result.Rejection why) {
        boolean expects = why.reason() == Result.Reason.FENCED || why.reason() == Result.Reason.OFFSET_MISMATCH;
        return "refused: " + why.reason() + (expects ? ", expected " + why.expected() : "");
    }

    /** Lists the logs on one line, and then the deletions that can be undone. */
    static List<String> catalog(LogStateMachine state) {
        String logs = state.logs().list("", "", 100).stream()
                .map(log -> log.name() + " #" + log.id())
                .collect(joining(", "));
        Stream<String> deleted = state.deletedLogs()
                .recoverableUpTo(Long.MAX_VALUE)
                .map(log -> "deleted at %d: %s #%d, %d partitions, %d records%s"
                        .formatted(
                                log.deletedMs(),
                                log.name(),
                                log.id(),
                                log.partitions(),
                                log.records(),
                                state.deletedLogs().wasInTopic(log.id()) ? ", in a topic" : ""));
        return Stream.concat(Stream.of(logs.isEmpty() ? "no logs" : logs), deleted)
                .toList();
    }

    static List<LogInfo> logsOf(LogStateMachine state, String name) {
        return state.logs()
                .describe(name)
                .map(List::of)
                .orElseGet(() -> IntStream.range(
                                0, state.topics().find(name).orElseThrow().partitions())
                        .mapToObj(number ->
                                state.logs().describe(name + "/" + number).orElseThrow())
                        .toList());
    }

    /** Describes a log or a topic without names and ids. The settings of a partition are left out if they are those of its topic. */
    static List<String> logs(LogStateMachine state, String name) {
        if (state.catalog.log(name) != null) {
            return log(state, name, "");
        }
        TopicState topic = state.topics().find(name).orElseThrow().state();
        String settings = settings(topic.settings());
        List<String> lines = new ArrayList<>();
        lines.add("topic: sizes %s, writer epoch %d, cursors %s%s"
                .formatted(
                        topic.sizes(),
                        topic.writerEpoch(),
                        new TreeSet<>(topic.cursors()),
                        topic.declared() ? "" : ", not declared"));
        lines.add("topic: " + settings);
        new TreeMap<>(topic.queues()).forEach((queue, its) -> lines.add("topic: " + queue(queue, its)));
        for (int number = 0; number < topic.partitions(); number++) {
            for (String line : log(state, name + "/" + number, settings)) {
                lines.add(number + ": " + line);
            }
        }
        return lines;
    }

    private static List<String> log(LogStateMachine state, String name, String usualSettings) {
        LogState log = Objects.requireNonNull(state.catalog.log(name));
        LogInfo info = state.logs().describe(name).orElseThrow();
        List<String> lines = new ArrayList<>();
        lines.add("offsets %d..%d, created at %d, writer epoch %d%s"
                .formatted(
                        info.startOffset(),
                        info.endOffset(),
                        info.createdMs(),
                        log.writerEpoch(),
                        info.sealed() ? ", sealed" : ""));
        lines.add(settings(log.policy().values(log.settings())));
        lines.remove(usualSettings);
        state.batches()
                .locate(log.id, info.startOffset(), 100)
                .forEach(batch -> lines.add("records %d..%d at %d"
                        .formatted(
                                Math.max(info.startOffset(), batch.baseOffset()),
                                batch.endOffset(),
                                batch.timestampMs())));
        log.openTransactions()
                .forEach(open -> lines.add(
                        "open transaction of producer " + open.producer().producerId()));
        state.producers()
                .of(log.id)
                .forEach(known -> lines.add("producer %d, epoch %d, next sequence %d"
                        .formatted(
                                known.producer().producerId(), known.producer().epoch(), known.nextSequence())));
        log.cursors()
                .forEach((cursor, at) -> lines.add("cursor " + cursor + " at " + at.offset()
                        + (at.owner().isEmpty() ? "" : ", leased to " + at.owner() + " until " + at.leaseExpiresMs())));
        log.queues().forEach((queue, table) -> {
            lines.add(queue(queue, table.settings()));
            table.ranges().forEach(range -> lines.add(jobs(range)));
        });
        return lines;
    }

    /** Returns the lines that only the old description has, and then those that only the new one has. */
    static List<String> difference(List<String> old, List<String> now) {
        List<String> lines = Stream.concat(
                        old.stream().filter(line -> !now.contains(line)).map(line -> "- " + line),
                        now.stream().filter(line -> !old.contains(line)).map(line -> "+ " + line))
                .toList();
        return lines.isEmpty() ? List.of("no difference") : lines;
    }

    private static String queue(String name, QueueSettings settings) {
        return "queue " + name + ", dead letters to " + settings.deadLetterLog();
    }

    private static String jobs(JobRange jobs) {
        return "jobs %d..%d %s until %d, attempts %d"
                .formatted(
                        jobs.from(),
                        jobs.to(),
                        jobs.isLocked() ? "locked" : name(jobs.status()),
                        jobs.dueMs(),
                        jobs.attempts());
    }

    private static String settings(Map<Setting, Long> values) {
        String text = new TreeMap<>(values)
                .entrySet().stream()
                        .filter(setting -> setting.getValue() != 0)
                        .map(setting -> name(setting.getKey()) + "=" + setting.getValue())
                        .collect(joining(" "));
        return text.isEmpty() ? "no settings" : text;
    }

    static String name(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
