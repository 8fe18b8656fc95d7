package io.walnut.node.service.cursor;

import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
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
 * @param hiddenMs the last move back in a log that is hidden from the caller; 0 if none
 * @param deleted the other deleted logs in which the group has a position
 * @param returnedEnds for the group's logs that have been undeleted or restored, the end that they had then
 * @param sharedEnds for the group's logs, the offset below which it has also worked on their records in a copy, or in their original
 */
public record UnseenMoves(
        long hiddenMs, List<DeletedLog> deleted, Map<String, Long> returnedEnds, Map<String, Long> sharedEnds) {
    /**
     * A deleted log.
     *
     * @param movedMs the last move back; 0 if none
     * @param hasReturned whether it has been undeleted or restored, and so may have had any name
     * @param namedMs otherwise, the time since which it is known to have had this name
     * @param sharedEnd as in {@link UnseenMoves#sharedEnds}
     */
    public record DeletedLog(
            String name,
            long createdMs,
            long deletedMs,
            long movedMs,
            boolean hasReturned,
            long namedMs,
            long sharedEnd) {}

    /** Finds them for the letters in the log {@code letters}. */
    public static UnseenMoves find(LogReplica replica, String group, String letters, Predicate<String> visible) {
        Backlogs backlogs = replica.backlogs();
        Logs logs = replica.logs();
        List<LogInfo> live = backlogs.logsWithCursors()
                .filter(logId -> backlogs.cursors(logId).containsKey(group))
                .boxed()
                .flatMap(logId -> backlogs.log(logId).stream())
                .toList();
        Map<LogInfo, Long> deletedMs = new HashMap<>();
        replica.deletedLogs()
                .recoverableUpTo(Long.MAX_VALUE)
                .forEach(deletion -> replica.deletedLogs().describeLogs(deletion.id()).stream()
                        .filter(log -> backlogs.reached(log.id(), group).isPresent())
                        .forEach(log -> deletedMs.put(log, deletion.deletedMs())));
        List<LogInfo> all =
                Stream.concat(live.stream(), deletedMs.keySet().stream()).toList();

        long lastLetterMs = replica.find(letters).map(LogInfo::lastAppendMs).orElse(Long.MAX_VALUE);
        long hiddenMs = 0;
        List<DeletedLog> deleted = new ArrayList<>();
        Map<String, Long> returnedEnds = new HashMap<>();
        Map<String, Long> sharedEnds = new HashMap<>();
        var copies = new WorkInCopies(logs, backlogs, group, all);
        for (LogInfo log : all) {
            long returnedEnd = logs.returnedEnd(log.id());
            if (log.endOffset() == 0 || (log.createdMs() > lastLetterMs && returnedEnd == 0)) {
                continue; // it has the record of no letter
            }
            List<Reread> rereads = backlogs.rereads(log.id(), group);
            Long deletionMs = deletedMs.get(log);
            if (!visible.test(log.name())) {
                hiddenMs = Math.max(hiddenMs, lastMs(rereads, false));
            } else if (deletionMs != null) {
                // Renames from before the state had rereads are not known.
                long namedMs = Math.max(log.createdMs(), lastMs(rereads, true));
                deleted.add(new DeletedLog(
                        log.name(),
                        log.createdMs(),
                        deletionMs,
                        lastMs(rereads, false),
                        returnedEnd > 0,
                        namedMs,
                        copies.sharedEnd(log)));
            } else {
                long sharedEnd = copies.sharedEnd(log);
                if (sharedEnd > 0) {
                    sharedEnds.put(log.name(), sharedEnd);
                }
                if (returnedEnd > 0) {
                    returnedEnds.put(log.name(), returnedEnd);
                }
            }
        }
        return new UnseenMoves(hiddenMs, deleted, returnedEnds, sharedEnds);
    }

    private static long lastMs(List<Reread> rereads, boolean assumed) {
        return rereads.stream()
                .filter(reread -> reread.assumed() == assumed)
                .mapToLong(Reread::timeMs)
                .max()
                .orElse(0);
    }
}
