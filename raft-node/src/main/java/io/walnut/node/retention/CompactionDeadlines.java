package io.walnut.node.retention;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Finds the partitions that Kafka's {@code max.compaction.lag.ms} makes due. The first log of a topic has it among its attributes. */
final class CompactionDeadlines {
    private static final String KEY = "max.compaction.lag.ms=";

    /** Kafka's default has 19 digits, and means no deadline. */
    private static final Pattern LINE = Pattern.compile("(?m)^" + Pattern.quote(KEY) + "(\\d{1,18})$");

    private CompactionDeadlines() {}

    /** Returns the ids of the logs with a record that has waited for a compaction for longer than their topic allows. */
    static List<Long> due(LogStateMachine index, long nowMs) {
        List<Long> due = new ArrayList<>();
        for (LogInfo first : index.withAttribute(KEY)) {
            Matcher lag = LINE.matcher(index.attributes(first.id()));
            if (lag.find()) {
                partitions(index, first)
                        .filter(log -> isDue(index, log, Long.parseLong(lag.group(1)), nowMs))
                        .forEach(log -> due.add(log.id()));
            }
        }
        return due;
    }

    private static Stream<LogInfo> partitions(LogStateMachine index, LogInfo first) {
        if (!first.name().endsWith("/0")) {
            return Stream.of(first);
        }
        String prefix = first.name().substring(0, first.name().length() - 1);
        return IntStream.range(0, LogSeries.MAX_LOGS)
                .mapToObj(number -> index.describe(prefix + number))
                .takeWhile(Optional::isPresent)
                .map(Optional::orElseThrow);
    }

    private static boolean isDue(LogStateMachine index, LogInfo log, long lagMs, long nowMs) {
        if (!index.policy(log.id()).compactByKey()) {
            return false;
        }
        try {
            Compaction last = index.span(log.id(), 0, 0)
                    .map(LogStateMachine.Span::compaction)
                    .orElse(Compaction.NONE);
            long clean = Math.max(log.startOffset(), last.cleanOffset());
            return nowMs - lagMs >= Math.max(last.expiresMs(), last.timestampMs())
                    || (log.endOffset() > clean
                            && index.offsetAt(log.id(), nowMs - lagMs + 1).orElse(0L) > clean
                            && index.compactableEnd(log.id(), nowMs) > clean);
        } catch (UncheckedIOException e) {
            return false; // the maintenance reports the index file, and the other logs go on
        }
    }
}
