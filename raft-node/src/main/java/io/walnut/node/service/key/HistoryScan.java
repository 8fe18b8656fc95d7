package io.walnut.node.service.key;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.KeyHash;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The records of one key in a log or a topic, as far as they can be read in order at one moment. For one thread.
 *
 * <p>The partitions cannot be looked at all at once, so each is looked at twice. A record is <em>settled</em> if the first look has seen
 * it, and no open transaction may hide an older one. The second look then has all older records. A page ends with a settled record.
 */
final class HistoryScan {
    private static final int MAX_PAGE_BYTES = 1 << 20;

    private final LogReplica replica;
    private final ByteBuffer key;
    private final KeyHash hash;
    private final long deadlineNanos;
    private final boolean ofTopic;
    private final List<Part> parts = new ArrayList<>();

    /** The oldest batch that an open transaction hides, among the partitions whose hidden records include the key. */
    private KeyMerger.@Nullable Head hidden;

    private record Part(LogInfo log, long settledEnd, long end) {}

    /**
     * @param firstLook the stable offsets by the ids of the logs
     * @param logs all partitions, looked up after {@code firstLook}
     * @param ofTopic false for a single log, or for a partition on its own
     */
    HistoryScan(
            LogReplica replica,
            Map<Long, Long> firstLook,
            List<LogInfo> logs,
            boolean ofTopic,
            ByteBuffer key,
            long deadlineNanos)
            throws ServiceException {
        this.replica = replica;
        this.ofTopic = ofTopic;
        this.key = key;
        this.hash = KeyHash.of(key);
        this.deadlineNanos = deadlineNanos;
        for (LogInfo log : logs) {
            long end = replica.stableOffset(log);
            if (logs.size() > 1 && end < log.endOffset() && replica.hasRecordFrom(log, end, key, deadlineNanos)) {
                // An abort may have removed the batch at that offset meanwhile.
                BatchLocation batch = replica.firstStored(log, end).orElse(null);
                if (batch != null) {
                    KeyMerger.Head first = KeyMerger.earliestIn(parts.size(), batch);
                    hidden = hidden == null || KeyMerger.isBefore(first, hidden) ? first : hidden;
                }
            }
            parts.add(new Part(log, logs.size() == 1 ? end : firstLook.getOrDefault(log.id(), 0L), end));
        }
    }

    /** Returns the position of the oldest record. Records that are older than a trimmed one in another partition count as trimmed. */
    List<Long> start() throws ServiceException {
        List<Long> start = new ArrayList<>();
        KeyMerger.Head newestRemoved = null;
        for (int number = 0; number < parts.size(); number++) {
            int partition = number;
            OptionalLong removed = newestMarked(number, offset -> !isPending(partition, offset));
            LogInfo log = parts.get(number).log;
            start.add(removed.isPresent() ? removed.getAsLong() + 1 : log.startOffset());
            if (removed.isPresent() && parts.size() > 2) {
                KeyMerger.Head head = rank(number, removed.getAsLong());
                newestRemoved = newestRemoved == null || KeyMerger.isBefore(newestRemoved, head) ? head : newestRemoved;
            }
        }
        // A value is marked only once. It can therefore wait for a trim that has failed, although a trim of a third
        // partition has passed it.
        for (int number = 0; newestRemoved != null && number < parts.size(); number++) {
            OptionalLong marked = newestMarked(number, _ -> true);
            if (marked.isPresent() && KeyMerger.isBefore(rank(number, marked.getAsLong()), newestRemoved)) {
                start.set(number, marked.getAsLong() + 1);
            }
        }
        return start;
    }

    /**
     * Moves a position past the marks that an open transaction hid when the reader began. If the trim came later, the position is also
     * below the start of the trimmed partition, and stays there.
     */
    List<Long> resume(List<Long> position) throws ServiceException {
        if (!ofTopic || !continuesWithMark(position)) {
            return position;
        }
        List<Long> start = start();
        return IntStream.range(0, parts.size())
                .mapToObj(number -> position.get(number) < parts.get(number).log.startOffset()
                        ? position.get(number)
                        : Math.max(position.get(number), start.get(number)))
                .toList();
    }

    /** While a log keeps its history, a trim marks all hidden older records of its keys, so the next record decides. */
    private boolean continuesWithMark(List<Long> position) throws ServiceException {
        for (int number = 0; number < parts.size(); number++) {
            Part part = parts.get(number);
            long end = Math.min(part.end, replica.keys().supersededEnd(part.log.id()));
            KeyOffsets next = offsets(part, position.get(number), end, false);
            if (next.hasNext() && replica.keys().isSuperseded(part.log.id(), next.peek())) {
                return true;
            }
        }
        return false;
    }

    /** Returns the newest offset of the key in a partition that is marked as superseded and passes a test. */
    private OptionalLong newestMarked(int partition, LongPredicate test) throws ServiceException {
        Part part = parts.get(partition);
        long end = ofTopic ? Math.min(part.end, replica.keys().supersededEnd(part.log.id())) : 0;
        for (KeyOffsets offsets = offsets(part, part.log.startOffset(), end, true); offsets.hasNext(); ) {
            long offset = offsets.take();
            if (replica.keys().isSuperseded(part.log.id(), offset) && test.test(offset)) {
                return OptionalLong.of(offset);
            }
            // Skip to the next mark, or each backward page would visit the whole history.
            offsets.searchOnlyBelow(replica.keys().supersededEnd(part.log.id(), offset));
        }
        return OptionalLong.empty();
    }

    private boolean isPending(int partition, long offset) {
        return parts.stream().anyMatch(other -> replica.keys().isPending(other.log.id(), partition, offset));
    }

    /** Returns the position from which a reader gets this many records, up to the newest settled one. */
    List<Long> beforeLast(long records) throws ServiceException {
        List<KeyOffsets> all = offsets(start(), parts.stream().map(Part::end).toList(), true);
        var merger = new KeyMerger(replica, all, true);
        var reader = new KeyRecords(replica, key, true, ofTopic);
        long passed = 0;
        for (int next; (next = merger.next()) >= 0; ) {
            KeyOffsets offsets = all.get(next);
            boolean counts = passed > 0 || isSettled(next, offsets.peek());
            if (counts && passed == records) {
                break;
            }
            if (mayHaveCopies(offsets.log)) {
                counts &= take(reader, next, offsets).isPresent();
            } else {
                long _ = offsets.take();
            }
            passed += counts ? 1 : 0;
        }
        return positions(all);
    }

    /** Takes the next offset, and returns its record unless that is gone or a copy. */
    private Optional<RecordPage.Run> take(KeyRecords reader, int partition, KeyOffsets offsets)
            throws ServiceException {
        long offset = offsets.peek();
        Optional<RecordPage.Run> record = reader.take(offsets);
        return record.isPresent() && mayHaveCopies(offsets.log) && isRepeatedDelete(partition, offset)
                ? Optional.empty()
                : record;
    }

    /**
     * Returns whether a compacted topic has got a delete in another partition with the same entry, and the history shows that one later.
     * Such copies have no mark if no boundary orders them.
     */
    private boolean isRepeatedDelete(int partition, long offset) throws ServiceException {
        LogInfo log = parts.get(partition).log;
        BatchLocation batch =
                replica.keys().wasCompactedAt(log.id(), offset) && KeyMerger.isDelete(replica, log, offset)
                        ? replica.batchAt(log, offset).orElse(null)
                        : null;
        for (int number = 0; batch != null && number < parts.size(); number++) {
            Part other = parts.get(number);
            if (number == partition
                    || !offsets(other, other.log.startOffset(), other.end, false)
                            .hasNext()) {
                continue;
            }
            KeyOffsets later = offsets(other, KeyMerger.firstNotOlder(replica, other.log, batch), other.end, false);
            while (later.hasNext() && KeyMerger.isInEntry(replica, other.log, later.peek(), batch)) {
                long found = later.take();
                if (KeyMerger.matches(replica, other.log, found, record -> record.deletes() && !record.isRedundant())
                        && KeyMerger.isBefore(rank(partition, offset), rank(number, found))) {
                    return true;
                }
            }
        }
        return false;
    }

    /** The index also has the copies of deletes, which only a compacted topic makes. */
    private boolean mayHaveCopies(LogInfo log) {
        return ofTopic && replica.keys().historyGaps(log.id()).compactionEndLsn() > 0;
    }

    /** Returns the position after a record. */
    List<Long> after(int partition, long offset) throws ServiceException {
        Part own = parts.get(partition);
        KeyOffsets itself = offsets(own, offset, Math.min(offset + 1, own.end), false);
        if (replica.keys().historyGaps(own.log.id()).compactionEndLsn() > 0
                && replica.compaction(own.log.id()).removed().skip(offset) != offset) {
            throw ServiceException.compactedMeanwhile(own.log);
        }
        if (offset >= own.log.startOffset() && !itself.hasNext()) {
            throw ServiceException.invalid("log '" + own.log.name() + "' has no record of the key at offset " + offset
                    + "; expected a record of its history");
        }
        List<Long> start = start();
        if (offset < start.get(partition) && start.get(partition) > own.log.startOffset()) {
            // Another partition has removed a later record of the key.
            throw ServiceException.trimmed(own.log.name(), offset, start.get(partition), own.log.endOffset());
        }
        List<KeyOffsets> all = offsets(start, parts.stream().map(Part::end).toList(), true);
        List<Long> position = new ArrayList<>();
        for (int number = 0; number < parts.size(); number++) {
            KeyOffsets other = all.get(number);
            while (number != partition
                    && other.hasNext()
                    && KeyMerger.isBefore(rank(partition, offset), rank(number, other.peek()))) {
                long _ = other.take();
            }
            position.add(number == partition ? offset + 1 : other.position());
        }
        return position;
    }

    /** Reads from a position to the end or, going backwards, to the start. */
    HistoryPage read(List<Long> position, boolean backwards, int limit) throws ServiceException {
        List<KeyOffsets> all = backwards
                ? offsets(start(), position, true)
                : offsets(position, parts.stream().map(Part::end).toList(), false);
        var merger = new KeyMerger(replica, all, backwards);
        var reader = new KeyRecords(replica, key, backwards, ofTopic);
        List<GetOperations.Found> records = new ArrayList<>();
        long bytes = 0;
        int next;
        while ((next = merger.next()) >= 0
                && records.size() < limit
                && bytes < MAX_PAGE_BYTES
                && (records.isEmpty() || !isLate())) {
            KeyOffsets offsets = all.get(next);
            if (!backwards && !isSettled(next, offsets.peek())) {
                next = -1;
                break;
            }
            Optional<RecordPage.Run> record = take(reader, next, offsets);
            record.ifPresent(run -> records.add(new GetOperations.Found(offsets.log.name(), run)));
            bytes += record.map(run -> run.bytes().remaining()).orElse(0);
        }
        long newestId = parts.stream().mapToLong(part -> part.log.id()).max().orElseThrow();
        boolean sealed = parts.stream().allMatch(part -> part.log.sealed() && part.settledEnd == part.log.endOffset());
        return new HistoryPage(records, new TopicPosition(newestId, positions(all)), next < 0, sealed, "");
    }

    private KeyMerger.Head rank(int partition, long offset) throws ServiceException {
        return KeyMerger.rank(replica, partition, offsets(parts.get(partition), 0, 0, false), offset);
    }

    private boolean isSettled(int partition, long offset) throws ServiceException {
        Part part = parts.get(partition);
        return offset < part.settledEnd
                && (hidden == null
                        || hidden.partition() == partition
                        || KeyMerger.isBefore(rank(partition, offset), hidden));
    }

    /** A page of archived records can take long, and the caller should get what there is. */
    private boolean isLate() {
        return replica.environment().nanoTime() - deadlineNanos > 0;
    }

    private List<KeyOffsets> offsets(List<Long> from, List<Long> to, boolean backwards) {
        return IntStream.range(0, parts.size())
                .mapToObj(number -> offsets(
                        parts.get(number),
                        from.get(number),
                        Math.min(to.get(number), parts.get(number).end),
                        backwards))
                .toList();
    }

    private KeyOffsets offsets(Part part, long from, long to, boolean backwards) {
        return new KeyOffsets(replica, part.log, hash, from, to, backwards, deadlineNanos);
    }

    private static List<Long> positions(List<KeyOffsets> all) {
        return all.stream().map(KeyOffsets::position).toList();
    }
}
