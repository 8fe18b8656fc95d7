package io.walnut.node.service.cursor;

import io.walnut.node.service.state.LogReplica;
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
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The moves of a group that its description does not show, and after which it may have processed the record of a dead letter. Finding them
 * takes time linear in the number of logs that have cursors or can be undeleted.
 *
 * @param anyNameMs the last move back in a log that is hidden from the caller, or that is deleted and may have had another name; 0 if none
 * @param deletedMs the last move back in the other deleted logs, by their names
 * @param returnedEnds for the group's logs that have been undeleted or restored, the end that they had then
 */
public record UnseenMoves(
        long anyNameMs, Map<String, Long> deletedMs, Map<String, Long> returnedEnds, List<WorkInCopy> workInCopies) {
    /** The group has worked in another log that has the records of {@code log} below {@code endOffset}, after this reread there. */
    public record WorkInCopy(String log, Reread reread, long endOffset) {}

    /** Finds them for the letters in the log {@code letters}. */
    public static UnseenMoves find(LogReplica replica, String group, String letters, Predicate<String> visible) {
        Backlogs backlogs = replica.backlogs();
        Logs logs = replica.logs();
        List<LogInfo> live = backlogs.logsWithCursors()
                .filter(logId -> backlogs.cursors(logId).containsKey(group))
                .boxed()
                .flatMap(logId -> backlogs.log(logId).stream())
                .toList();
        List<LogInfo> shown =
                live.stream().filter(log -> visible.test(log.name())).toList();
        List<LogInfo> deleted = replica.deletedLogs()
                .recoverableUpTo(Long.MAX_VALUE)
                .flatMap(deletion -> replica.deletedLogs().describeLogs(deletion.id()).stream())
                .filter(log -> !backlogs.rereads(log.id(), group).isEmpty())
                .toList();

        long lastLetterMs = replica.find(letters).map(LogInfo::lastAppendMs).orElse(Long.MAX_VALUE);
        long anyNameMs = 0;
        Map<String, Long> deletedMs = new HashMap<>();
        for (LogInfo log : Stream.concat(live.stream().filter(log -> !visible.test(log.name())), deleted.stream())
                .toList()) {
            boolean hasReturned = logs.returnedEnd(log.id()) > 0;
            if (log.endOffset() == 0 || (log.createdMs() > lastLetterMs && !hasReturned)) {
                continue; // no letter is from this log
            }
            long movedMs = lastKnownMs(backlogs.rereads(log.id(), group));
            if (hasReturned || !visible.test(log.name())) {
                anyNameMs = Math.max(anyNameMs, movedMs);
            } else {
                deletedMs.merge(log.name(), movedMs, Math::max);
            }
        }

        Map<String, Long> returnedEnds = new HashMap<>();
        shown.stream()
                .filter(log -> logs.returnedEnd(log.id()) > 0)
                .forEach(log -> returnedEnds.put(log.name(), logs.returnedEnd(log.id())));
        List<LogInfo> all = Stream.concat(live.stream(), deleted.stream()).toList();
        return new UnseenMoves(anyNameMs, deletedMs, returnedEnds, workInCopies(replica, group, shown, all));
    }

    private static long lastKnownMs(List<Reread> rereads) {
        return rereads.stream()
                .filter(reread -> !reread.assumed())
                .mapToLong(Reread::timeMs)
                .max()
                .orElse(0);
    }

    private static List<WorkInCopy> workInCopies(
            LogReplica replica, String group, List<LogInfo> origins, List<LogInfo> all) {
        Logs logs = replica.logs();
        Map<Long, List<LogInfo>> byAncestor = new HashMap<>();
        origins.forEach(log -> ancestors(logs, log)
                .forEach(id ->
                        byAncestor.computeIfAbsent(id, _ -> new ArrayList<>()).add(log)));
        List<WorkInCopy> work = new ArrayList<>();
        for (LogInfo copy : all) {
            ancestors(logs, copy)
                    .flatMap(id -> byAncestor.getOrDefault(id, List.of()).stream())
                    .filter(origin -> origin.id() != copy.id() && origin.createdMs() == copy.createdMs())
                    .distinct()
                    .forEach(origin -> replica.backlogs()
                            .rereadsWithWork(copy.id(), group)
                            .forEach(reread ->
                                    work.add(new WorkInCopy(origin.name(), reread, sharedEnd(logs, origin, copy)))));
        }
        return work;
    }

    /** Returns the ids of a log and of the logs of which it is a copy. */
    private static Stream<Long> ancestors(Logs logs, LogInfo log) {
        return Stream.concat(
                Stream.of(log.id()),
                logs.ancestry(log.id()).stream().flatMap(found -> found.sharedEnds().keySet().stream()));
    }

    /** A copy from another cluster is not known to share any record. It may, if this cluster was restored from that one. */
    private static long sharedEnd(Logs logs, LogInfo log, LogInfo other) {
        LogAncestry first = logs.ancestry(log.id()).orElse(null);
        LogAncestry second = logs.ancestry(other.id()).orElse(null);
        long known = first == null || second == null ? 0 : logs.sharedEnd(first, second);
        return known > 0 || LogName.partitionNumber(log.name()) != LogName.partitionNumber(other.name())
                ? known
                : Math.max(logs.returnedEnd(log.id()), logs.returnedEnd(other.id()));
    }
}
