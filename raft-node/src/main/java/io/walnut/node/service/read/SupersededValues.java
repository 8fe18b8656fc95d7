package io.walnut.node.service.read;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Finds the values in a page of a compacted partition that a consumer of the whole topic must skip, because the record that has replaced them
 * in another partition may be gone. The state marks only the last such record of a key in each partition, so the values in front of it are found
 * through the index of keys until a compaction has removed them. See ADR 48.
 *
 * @param cleanOffset that of the partition before the page was read, because a compaction may remove values that the page still has
 * @param generation that of the topic. The trims before this LSN may have marked nothing, so each older copy of a delete counts as marked
 */
record SupersededValues(LogReplica replica, LogInfo log, long cleanOffset, long generation) {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private record Value(long offset, ByteBuffer key) {}

    /** Call this before reading the page. */
    static SupersededValues of(LogReplica replica, LogInfo log) {
        long generation = replica.logs().boundaries(log.id()).last() == 0 // only a topic that has grown has copies
                ? 0
                : replica.topics()
                        .of(log.name())
                        .map(topic -> replica.keys().metadata(topic.id()).generation())
                        .orElse(0L);
        return new SupersededValues(replica, log, replica.compaction(log.id()).cleanOffset(), generation);
    }

    /** Returns empty if the caller must try again, after it has shown its client that the node is alive. */
    Optional<OffsetRanges> in(RecordPage page, Duration patience) throws ServiceException {
        if (page.runs().isEmpty() || !replica.logs().policy(log.id()).compactByKey()) {
            return Optional.of(OffsetRanges.NONE);
        }
        try {
            OffsetRanges oldCopies =
                    oldCopies(page.runs().getFirst().baseOffset(), patience).orElse(null);
            return oldCopies == null ? Optional.empty() : Optional.of(in(page, oldCopies));
        } catch (ServiceException e) {
            // Its own code could make the reader skip the records up to a damaged one.
            throw ServiceException.unavailable("cannot tell yet which values of '" + log.name()
                    + "' other partitions have replaced: " + e.getMessage());
        }
    }

    private Optional<OffsetRanges> oldCopies(long from, Duration patience) throws ServiceException {
        boolean mayFollow = generation > 0
                && replica.firstStored(log, Math.max(from, cleanOffset))
                        .filter(batch -> batch.lsn() < generation)
                        .isPresent();
        return mayFollow
                ? replica.oldCopies(
                        log, generation, cleanOffset, replica.environment().nanoTime() + patience.toNanos())
                : Optional.of(OffsetRanges.NONE);
    }

    private OffsetRanges in(RecordPage page, OffsetRanges oldCopies) throws ServiceException {
        long end = Math.max(
                replica.keys().supersededEnd(log.id()), oldCopies.size() == 0 ? 0 : oldCopies.to(oldCopies.size() - 1));
        if (page.runs().getFirst().baseOffset() >= end) {
            return OffsetRanges.NONE;
        }
        List<Value> values = values(page);
        Map<ByteBuffer, Long> lastGone = end > cleanOffset ? lastGone(values, oldCopies) : Map.of();
        var found = new OffsetRanges.Builder();
        values.stream()
                .filter(value -> isMarked(value.offset) || value.offset < lastGone.getOrDefault(value.key, 0L))
                .forEach(value -> found.add(value.offset, value.offset + 1));
        return found.build();
    }

    private boolean isMarked(long offset) {
        return replica.keys().isSuperseded(log.id(), offset);
    }

    private static List<Value> values(RecordPage page) {
        List<Value> values = new ArrayList<>();
        for (RecordPage.Run run : page.runs()) {
            try {
                BatchView record = new BatchView().over(run.bytes().duplicate());
                for (long offset = run.baseOffset(); record.next(); offset++) {
                    ByteBuffer key = record.key();
                    if (key != null && !record.deletes()) {
                        values.add(new Value(offset, key));
                    }
                }
            } catch (MalformedRecordException e) {
                // The index has no keys for the rest of this batch either.
            }
        }
        return values;
    }

    /** Returns the offset of the newest record of each key, if that record follows one of the values and is marked or counts as marked. */
    private Map<ByteBuffer, Long> lastGone(List<Value> values, OffsetRanges oldCopies) throws ServiceException {
        long deadlineNanos = replica.environment().nanoTime() + TIMEOUT.toNanos();
        SortedMap<KeyHash, Value> oldest = new TreeMap<>();
        values.forEach(value -> oldest.putIfAbsent(KeyHash.of(value.key), value));
        long[] newest = replica.newestOffsets(log, List.copyOf(oldest.keySet()), deadlineNanos);
        Map<ByteBuffer, Long> gone = new HashMap<>();
        int number = 0;
        for (Value value : oldest.values()) {
            long offset = newest[number++];
            if (offset > value.offset && (isMarked(offset) || oldCopies.skip(offset) > offset)) {
                gone.put(value.key, offset);
            }
        }
        return gone;
    }
}
