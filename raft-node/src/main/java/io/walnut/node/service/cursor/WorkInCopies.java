package io.walnut.node.service.cursor;

import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.machine.Backlogs;
import io.walnut.wal.logs.machine.Logs;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Finds the records of a log that a group may also have processed in a restored copy of that log, or in its original. Not thread-safe. */
final class WorkInCopies {
    private final Logs logs;
    private final Backlogs backlogs;
    private final String group;
    private final Map<Long, List<LogInfo>> usedByAncestor = new HashMap<>();

    /** @param read the logs in which the group has a position, including deleted ones */
    WorkInCopies(Logs logs, Backlogs backlogs, String group, List<LogInfo> read) {
        this.logs = logs;
        this.backlogs = backlogs;
        this.group = group;
        for (LogInfo log : read) {
            if (!backlogs.isUnusedCopy(log.id(), group)) {
                ancestors(log)
                        .forEach(id -> usedByAncestor
                                .computeIfAbsent(id, _ -> new ArrayList<>())
                                .add(log));
            }
        }
    }

    /** Returns the offset below which the records of a log may have been processed elsewhere. */
    long sharedEnd(LogInfo log) {
        long end = ancestors(log)
                .flatMap(id -> usedByAncestor.getOrDefault(id, List.of()).stream())
                .filter(other -> other.id() != log.id() && other.createdMs() == log.createdMs())
                .mapToLong(other -> Math.min(sameRecordsEnd(log, other), reached(other, log)))
                .max()
                .orElse(0);
        return Math.min(end, log.endOffset());
    }

    /** The position in the other log says nothing if the group has been moved back there since it began to read this one. */
    private long reached(LogInfo other, LogInfo log) {
        long beganMs = backlogs.rereads(log.id(), group).stream()
                .filter(reread -> reread.offset() == 0)
                .mapToLong(Reread::timeMs)
                .max()
                .orElse(0);
        return backlogs.rereads(other.id(), group).stream().anyMatch(reread -> reread.timeMs() >= beganMs)
                ? Long.MAX_VALUE
                : backlogs.reached(other.id(), group).orElse(0);
    }

    /** Returns the ids of a log and of the logs of which it is a copy. */
    private Stream<Long> ancestors(LogInfo log) {
        return Stream.concat(
                Stream.of(log.id()),
                logs.ancestry(log.id()).stream().flatMap(found -> found.sharedEnds().keySet().stream()));
    }

    /** A copy from another cluster is not known to share any record. It may, if this cluster was restored from that one. */
    private long sameRecordsEnd(LogInfo log, LogInfo other) {
        LogAncestry first = logs.ancestry(log.id()).orElse(null);
        LogAncestry second = logs.ancestry(other.id()).orElse(null);
        long known = first == null || second == null ? 0 : logs.sharedEnd(first, second);
        return known > 0 || LogName.partitionNumber(log.name()) != LogName.partitionNumber(other.name())
                ? known
                : Math.max(logs.returnedEnd(log.id()), logs.returnedEnd(other.id()));
    }
}
