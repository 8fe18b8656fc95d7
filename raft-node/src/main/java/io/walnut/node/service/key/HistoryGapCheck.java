package io.walnut.node.service.key;

import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.gaps.Compaction;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds the records of a key that a topic's history must not show, because a later one may have been removed from another partition without a
 * mark. See {@link HistoryGaps}. For one page of one thread.
 */
final class HistoryGapCheck {
    private final LogReplica replica;
    private final TopicKeys keys;
    private final KnownTopic topic;
    private final List<LogInfo> logs;
    private final ByteBuffer key;
    private final long deadlineNanos;

    /** The time, as users see it, after which no record is affected. It saves most pages every lookup. */
    private final long latestMs;

    private @Nullable List<Removals> removals;

    /** A partition that may have removed records of the key, and the first batch behind all that it has removed. */
    private record Removals(
            LogInfo log, HistoryGaps gaps, @Nullable BatchLocation firstBehind) {}

    HistoryGapCheck(
            LogReplica replica,
            TopicKeys keys,
            KnownTopic topic,
            List<LogInfo> logs,
            ByteBuffer key,
            long deadlineNanos) {
        this.replica = replica;
        this.keys = keys;
        this.topic = topic;
        this.logs = logs;
        this.key = key;
        this.deadlineNanos = deadlineNanos;
        this.latestMs = logs.stream()
                .mapToLong(log -> replica.keys().historyGapsEndMs(log.id()))
                .max()
                .orElse(0);
    }

    /** Returns how many of the records the history can show, from the first on. Throws if that is none of them. */
    int countShown(List<GetOperations.Found> records) throws ServiceException {
        for (int shown = 0; shown < records.size(); shown++) {
            GetOperations.Found found = records.get(shown);
            Optional<ServiceException> refusal = found.record().timestampMs() > latestMs
                    ? Optional.empty()
                    : refusal(found.log(), found.record().baseOffset());
            if (refusal.isPresent()) {
                if (shown == 0) {
                    throw refusal.get();
                }
                return shown;
            }
        }
        return records.size();
    }

    /** Throws if a record may be missing after this one. If it has been removed, it counts as older than all others. */
    void requireNoGapAfter(String log, long offset) throws ServiceException {
        Optional<ServiceException> refusal = latestMs == 0 ? Optional.empty() : refusal(log, offset);
        if (refusal.isPresent()) {
            throw refusal.get();
        }
    }

    private Optional<ServiceException> refusal(String name, long offset) throws ServiceException {
        LogInfo log = logs.get(LogName.partitionNumber(name));
        BatchLocation batch = replica.batchAt(log, offset).orElse(null);
        long storedMs = batch == null ? 1 : batch.timestampMs();
        if (storedMs <= replica.keys().historyGaps(topic.id()).topic().deletedMs()) {
            return Optional.of(gap(name, offset, "a deleted partition may have had the next record"));
        }
        List<Removals> later = removals().stream()
                .filter(other -> other.log.id() != log.id()
                        && storedMs <= other.gaps.ownMs()
                        && (batch == null || other.firstBehind == null || !KeyMerger.isOlder(other.firstBehind, batch)))
                .toList();
        if (later.isEmpty()) {
            return Optional.empty();
        }
        long compactedMs = later.stream()
                .mapToLong(other -> other.gaps.compactedMs())
                .max()
                .orElseThrow();
        if (batch != null
                && later.stream().allMatch(other -> storedMs > other.gaps.removedMs())
                && wasTheValue(log, offset, batch, compactedMs)) {
            return Optional.empty();
        }
        String cause = "'" + later.getFirst().log.name() + "' has removed records whose keys are not known";
        return Optional.of(gap(name, offset, cause));
    }

    private ServiceException gap(String log, long offset, String cause) {
        return ServiceException.refused("the history of the key in '" + topic.name() + "' may have a gap after offset "
                + offset + " of '" + log + "', because " + cause + ". If the key has always been in '" + log
                + "', read its history there; otherwise only newer records can be read, as with --newest-first");
    }

    private List<Removals> removals() throws ServiceException {
        if (removals == null) {
            List<Removals> found = new ArrayList<>();
            for (LogInfo log : logs) {
                HistoryGaps gaps = replica.keys().historyGaps(log.id());
                if (gaps.ownMs() > 0 && (gaps.predatesHomes() || keys.possibleEnd(topic, log, key) > 0)) {
                    found.add(new Removals(
                            log,
                            gaps,
                            replica.firstStored(log, removedEnd(log, gaps)).orElse(null)));
                }
            }
            removals = found;
        }
        return removals;
    }

    /** The gaps of a log that has never been compacted are those of aborted transactions. */
    private long removedEnd(LogInfo log, HistoryGaps gaps) {
        Compaction compaction = replica.compaction(log.id());
        boolean wasCompacted = gaps.compactionEndLsn() > 0 || compaction.timestampMs() > 0;
        return Math.max(log.startOffset(), wasCompacted ? compaction.removedEnd() : 0);
    }

    /** Returns whether a get returned this record at a time. While gets are exact, no newer record of the key can have been removed. */
    private boolean wasTheValue(LogInfo own, long offset, BatchLocation batch, long timeMs) throws ServiceException {
        for (LogInfo log : logs) {
            long from = log.id() == own.id() ? offset + 1 : KeyMerger.firstNotOlder(replica, log, batch);
            long stable = replica.stableOffset(log);
            var offsets = new KeyOffsets(replica, log, KeyHash.of(key), from, stable, false, deadlineNanos);
            // An open transaction may hide a record of the key.
            long next = offsets.hasNext() ? offsets.peek() : stable;
            if (replica.firstStored(log, next)
                    .filter(successor -> successor.timestampMs() <= timeMs)
                    .isPresent()) {
                return false;
            }
        }
        return !KeyMerger.isDelete(replica, own, offset);
    }
}
