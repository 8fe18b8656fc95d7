package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.HistoryGaps.OfTopic;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Keeps the {@link HistoryGaps} of each log in step with the commands. Used by the applying thread. */
record HistoryGapUpdates(AppliedPosition applied, StateClock clock, Catalog catalog, TopicTable topicTable) {
    /** What the leader has marked in the other partitions before a removal. */
    private enum Marks {
        NONE,
        VALUES,
        ALL
    }

    /** The removals of one command. It looks at the settings of each topic only once. */
    final class Removals {
        private final long searchedLsn;
        private final Map<Long, Marks> byTopic = new HashMap<>();

        private Removals(long searchedLsn) {
            this.searchedLsn = searchedLsn;
        }

        /** @param newestMs no record that the trim removes is newer */
        void trimming(LogState log, long newestMs) {
            LogState first = firstOf(log);
            if (first != null) {
                note(log, byTopic.computeIfAbsent(first.id, _ -> marks(first, searchedLsn)), newestMs);
            }
        }
    }

    /** @param searchedLsn see {@code Command.Trim} */
    Removals removals(long searchedLsn) {
        return new Removals(searchedLsn);
    }

    /** @param forgets whether the compaction removes the newest record of a key */
    void compacting(LogState log, boolean forgets) {
        LogState first = firstOf(log);
        if (first != null) {
            note(
                    log,
                    forgets && marks(first, Long.MAX_VALUE) == Marks.NONE ? Marks.NONE : Marks.VALUES,
                    Long.MAX_VALUE);
        }
    }

    private void note(LogState log, Marks marks, long newestMs) {
        if (marks == Marks.NONE) {
            update(log, gaps -> gaps.removedUpTo(Math.min(newestMs, log.lastTimestampMs())));
        } else if (marks == Marks.VALUES) {
            update(log, gaps -> gaps.compactedUpTo(clock.lastTimestampMs()));
        }
    }

    private Marks marks(LogState first, long searchedLsn) {
        if (!first.topic().declared()
                || searchedLsn <= first.historyGaps().topic().switchLsn()) {
            return Marks.NONE;
        }
        List<LogPolicy> policies =
                partitionsOf(first).stream().map(LogState::policy).toList();
        if (policies.stream().allMatch(LogPolicy::keepsHistory)) {
            return Marks.ALL;
        }
        return policies.stream().allMatch(LogPolicy::findsKeys) ? Marks.VALUES : Marks.NONE;
    }

    /** Called before a log and those behind it leave their topic. */
    void deleting(LogState first, LogState log, long searchedLsn) {
        if (firstOf(log) == null) {
            return;
        }
        List<LogState> leaving = from(log, partitionsOf(first));
        long newestMs = newestMs(leaving);
        long unmarkedMs = marks(first, searchedLsn) == Marks.ALL
                ? Math.min(newestMs, log.historyGaps().ownMs())
                : newestMs;
        if (newestMs > 0) {
            long id = newestMs(leaving.subList(1, leaving.size())) > 0 ? OfTopic.SEVERAL : log.id;
            updateTopic(first, topic -> topic.afterDeletion(id, unmarkedMs));
        }
    }

    /**
     * Called when a log has joined a topic. No removal during its absence has marked its records, and its own have marked none of the others.
     *
     * @param formerId its id, or that of its original if it is a restored copy
     * @param alone whether it replaces a log, so that those behind it have been partitions before
     * @param checked whether the command refuses a log that would leave a gap, unless the operator accepts that
     */
    void joined(LogState log, long formerId, boolean alone, boolean checked) {
        LogState first = firstOf(log);
        if (first == null) {
            return;
        }
        updateTopic(first, topic -> topic.afterReturn(formerId));
        List<LogState> partitions = partitionsOf(first);
        long newestMs = newestMs(alone ? List.of(log) : from(log, partitions));
        if (newestMs == 0
                || (checked && first.topic().declared() && first.policy().findsKeys())) {
            return;
        }
        updateTopic(first, topic -> topic.afterSwitch(applied.begunLsn()));
        for (LogState each : partitions) {
            if (each.startOffset() > 0 || hasBeenCompacted(each)) {
                note(each, Marks.NONE, each.equals(log) ? Long.MAX_VALUE : newestMs);
            }
        }
        if (first.historyGaps().topic().deletedId() != 0) {
            updateTopic(first, topic -> topic.afterDeletion(OfTopic.SEVERAL, newestMs));
        }
    }

    /** Called before the settings of a log change. */
    void configuring(LogState log, Map<LogPolicy.Setting, Long> changes) {
        LogPolicy before = log.policy();
        LogPolicy after = before.with(changes);
        if (before.compactByKey() && !after.compactByKey() && log.endOffset() > 0) {
            update(log, gaps -> gaps.withCompactionEnd(applied.begunLsn()));
        }
        if (before.findsKeys() != after.findsKeys() || before.keepsHistory() != after.keepsHistory()) {
            outdateSearches(log);
        }
    }

    /** Called for a change to the topic of a log that the search for a removal has not seen, if it has begun already. */
    void outdateSearches(LogState log) {
        LogState first = firstOf(log);
        if (first != null) {
            updateTopic(first, topic -> topic.afterSwitch(applied.begunLsn()));
        }
    }

    /** Called when the state begins to store the gaps. */
    void switched() {
        catalog.byId.storedInOrder(0).forEachRemaining(log -> update(log, _ -> assumed(log, clock.lastTimestampMs())));
        catalog.byId.storedInOrder(0).forEachRemaining(this::assumeDeletedPartition);
    }

    /** Only the partitions that can still be undeleted are known. */
    private void assumeDeletedPartition(LogState log) {
        Deletion deletion = log.deletion();
        LogState first = deletion == null || deletion.partitions() > 0 || LogName.partitionNumber(log.name()) < 1
                ? null
                : topicTable.first(LogName.parent(log.name()));
        if (first != null && log.endOffset() > 0 && !first.policy().keepsHistory()) {
            updateTopic(first, topic -> topic.afterDeletion(log.id, log.lastTimestampMs()));
        }
    }

    /**
     * Returns the gaps of a log of an earlier state. If it keeps its history, its removals count as searched, because programs read that
     * history.
     */
    static HistoryGaps assumed(LogState log, long nowMs) {
        if (LogName.partitionNumber(log.name()) < 0 || log.endOffset() == 0) {
            return HistoryGaps.NONE;
        }
        HistoryGaps gaps = log.policy().findsKeys() ? HistoryGaps.NONE.predatingHomes() : HistoryGaps.NONE;
        boolean compacted = hasBeenCompacted(log);
        if (log.policy().keepsHistory() || (log.startOffset() == 0 && !compacted)) {
            return gaps;
        }
        return log.startOffset() == 0 && log.policy().compactByKey()
                ? gaps.compactedUpTo(nowMs)
                : gaps.removedUpTo(log.lastTimestampMs());
    }

    /** Aborted transactions leave gaps too, but alone they do not count. */
    private static boolean hasBeenCompacted(LogState log) {
        return log.compaction().removedEnd() > 0
                && (log.policy().compactByKey()
                        || log.historyGaps().compactionEndLsn() > 0
                        || log.compaction().timestampMs() > 0);
    }

    /** Returns partition 0 if a log has other partitions beside it, and the state stores gaps. */
    private @Nullable LogState firstOf(LogState log) {
        LogState first = applied.version() < StateVersion.HISTORY_GAPS ? null : topicTable.firstOf(log);
        return first != null && first.topic().partitions() > 1 ? first : null;
    }

    private List<LogState> partitionsOf(LogState first) {
        String topic = LogName.parent(first.name());
        return IntStream.range(0, first.topic().partitions())
                .mapToObj(number -> catalog.log(topic + "/" + number))
                .filter(Objects::nonNull)
                .toList();
    }

    private static List<LogState> from(LogState log, List<LogState> partitions) {
        return partitions.stream().dropWhile(each -> !each.equals(log)).toList();
    }

    private static long newestMs(List<LogState> logs) {
        return logs.stream().mapToLong(LogState::lastTimestampMs).max().orElse(0);
    }

    private void updateTopic(LogState first, UnaryOperator<OfTopic> change) {
        update(first, gaps -> gaps.withTopic(change.apply(gaps.topic())));
    }

    private void update(LogState log, UnaryOperator<HistoryGaps> change) {
        HistoryGaps gaps = change.apply(log.historyGaps());
        if (applied.version() >= StateVersion.HISTORY_GAPS && !gaps.equals(log.historyGaps())) {
            catalog.byId.beforeChange(log);
            log.setHistoryGaps(gaps);
        }
    }
}
