package io.walnut.node.service.cursor;

import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.machine.Logs;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Finds the records of a log that a group may also have processed in a restored copy of that log, or in its original. Not thread-safe. */
final class WorkInCopies {
    private final Logs logs;
    private final RemovedCursors.Evicted evicted;
    private final Map<Long, List<CursorSummary>> usedByAncestor = new HashMap<>();

    WorkInCopies(Logs logs, RemovedCursors.Evicted evicted) {
        this.logs = logs;
        this.evicted = evicted;
    }

    /** Adds a cursor of the group. It may have been removed since, or its log deleted. */
    void add(CursorSummary cursor) {
        if (cursor.used()) {
            ancestors(cursor)
                    .forEach(id -> usedByAncestor
                            .computeIfAbsent(id, _ -> new ArrayList<>())
                            .add(cursor));
        }
    }

    /** Returns the offset below which the records of a cursor's log may have been processed elsewhere. */
    long sharedEnd(CursorSummary cursor) {
        long end = ancestors(cursor)
                .flatMap(id -> usedByAncestor.getOrDefault(id, List.of()).stream())
                .filter(other -> other.log().logId() != cursor.log().logId() && other.createdMs() == cursor.createdMs())
                .mapToLong(other -> Math.min(sameRecordsEnd(cursor, other), reached(other, cursor)))
                .max()
                .orElse(0);
        return Math.min(Math.max(end, evictedEnd(cursor)), cursor.endOffset());
    }

    /** An evicted cursor may have been that of the group in the original of this log, or in a copy. */
    private long evictedEnd(CursorSummary cursor) {
        return Math.max(
                cursor.log().isCopy() && cursor.createdMs() <= evicted.removedMs() ? cursor.returnedEnd() : 0,
                cursor.createdMs() <= evicted.copyCreatedMs() ? evicted.copyEnd() : 0);
    }

    /** The position in the other log says nothing if the group has been moved back there since it began to read this one. */
    private static long reached(CursorSummary other, CursorSummary cursor) {
        long beganMs = cursor.rereads().stream()
                .filter(reread -> reread.offset() == 0)
                .mapToLong(Reread::timeMs)
                .max()
                .orElse(0);
        return other.rereads().stream().anyMatch(reread -> reread.timeMs() >= beganMs)
                ? Long.MAX_VALUE
                : other.reached();
    }

    /** Returns the ids of a cursor's log and of the logs of which that is a copy. */
    private static Stream<Long> ancestors(CursorSummary cursor) {
        return Stream.concat(Stream.of(cursor.log().logId()), cursor.log().sharedEnds().keySet().stream());
    }

    /** A copy from another cluster is not known to share any record. It may, if this cluster was restored from that one. */
    private long sameRecordsEnd(CursorSummary cursor, CursorSummary other) {
        long known = logs.sharedEnd(cursor.log(), other.log());
        return known > 0 || cursor.partition() != other.partition()
                ? known
                : Math.max(cursor.returnedEnd(), other.returnedEnd());
    }
}
