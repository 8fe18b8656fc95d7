package io.walnut.node.keys;

import com.google.common.base.Throwables;
import com.google.common.collect.Maps;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchView;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;

/**
 * Finds the deletes and expired records that hide an older value in another partition of their topic. A compaction must keep those. It
 * cannot remove the value instead, because Kafka's clients expect each partition to keep the last record of a key. Thread-safe.
 */
public final class HiddenValues {
    /** The timeout for the lookups in one partition. */
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** Records that are at most this many offsets apart are read in one scan, because they often share a batch. */
    private static final int SCANNED_GAP = 1_000;

    private final PageReader pages;
    private final KeyIndex keys;
    private final Environment environment;

    /**
     * The newest record of a key in its partition.
     *
     * @param outlastsCopies whether it must stay while another partition has a {@linkplain BatchView#isRedundant redundant copy} of a delete,
     *     because it may be all that tells the readers of the topic that the older value is gone
     */
    public record Candidate(long offset, ByteBuffer key, boolean isValue, boolean outlastsCopies) {
        public Candidate(long offset, ByteBuffer key, boolean isValue) {
            this(offset, key, isValue, false);
        }
    }

    private record Hashed(KeyHash hash, Candidate record) {}

    public HiddenValues(PageReader pages, KeyIndex keys, Environment environment) {
        this.pages = pages;
        this.keys = keys;
        this.environment = environment;
    }

    /** Returns the declared topic with several partitions to which a log belongs. */
    public static Optional<KnownTopic> topicOf(LogStateMachine state, long logId) {
        return state.logs()
                .describe(logId)
                .flatMap(log -> state.topics().of(log.name()))
                .filter(topic -> topic.state().declared() && topic.partitions() > 1);
    }

    /** Returns the offsets of the candidates that hide a value, or may do so. */
    public Set<Long> hiding(long logId, List<Candidate> candidates) throws IOException {

        LogStateMachine state = pages.state();
        Set<Long> hiding = new HashSet<>();
        for (Search search : searches(state, logId, candidates)) {
            // An open transaction hides records that may have any key, and that may be older than a candidate.
            long stable = state.transactions().stableOffset(search.other.id()).orElse(search.other.endOffset());
            Optional<WriteOrder> unstable = state.batches()
                    .firstStored(search.other.id(), stable)
                    .map(batch -> new WriteOrder(batch.timestampMs(), batch.lsn(), false, 0));
            try {
                for (Hashed each : unstable.isEmpty() ? List.<Hashed>of() : search.sorted) {
                    if (isAfter(logId, each.record, unstable)) {
                        hiding.add(each.record.offset);
                    }
                }
                eachNewest(search.other, byNewestOffset(search), (own, offset, record) -> {
                    if (hides(logId, own, search.other.id(), offset, record)) {
                        hiding.add(own.offset);
                    }
                });
            } catch (TimeoutException | PageReader.UnreadableException | LogDeletedException e) {
                search.sorted.forEach(each -> hiding.add(each.record.offset));
            }
        }
        return hiding;
    }

    /**
     * Returns the offsets of the values and redundant copies that the candidates replace, by the ids of their logs. Includes those of open transactions. In a log that
     * keeps its history, the newest older record of a key counts, even if it is a delete or has successors there.
     *
     * @param candidates at most one for each key
     */
    Map<Long, SortedSet<Long>> hiddenBy(long logId, List<Candidate> candidates) throws IOException, TimeoutException {
        LogStateMachine state = pages.state();
        Map<Long, SortedSet<Long>> hidden = new TreeMap<>();
        Map<ByteBuffer, Candidate> byKey = new HashMap<>();
        candidates.forEach(record -> byKey.put(record.key, record));
        for (Search search : searches(state, logId, candidates)) {
            long otherId = search.other.id();
            SortedSet<Long> offsets = new TreeSet<>();
            boolean history = state.logs().policy(otherId).keepsHistory();
            long stable = state.transactions().stableOffset(otherId).orElse(search.other.endOffset());
            long _ = new RecordScan(pages, otherId).visit(stable, search.other.endOffset(), (offset, record, _) -> {
                ByteBuffer key = record.key();
                Candidate own = key == null ? null : byKey.get(key);
                if (own != null
                        && (replaces(logId, own, otherId, offset, record)
                                || (history
                                        && record.deletes()
                                        && isAfter(logId, own, WriteOrder.of(pages, otherId, offset, false))))) {
                    offsets.add(offset);
                }
                return true;
            });
            NavigableMap<Long, Candidate> byOffset = byNewestOffsetDespiteLosses(search, byKey, stable);
            eachNewest(search.other, byOffset, (own, offset, record) -> {
                if (replaces(logId, own, otherId, offset, record)) {
                    offsets.add(offset);
                }
            });
            if (history) {
                addOlderRecords(
                        logId, search.other, Maps.filterKeys(byOffset, offset -> !offsets.contains(offset)), offsets);
            }
            hidden.put(otherId, offsets);
        }
        return hidden;
    }

    /** Returns whether a record is a value or a redundant copy, and older than the candidate. A copy is in the same entry as its original. */
    private boolean replaces(long logId, Candidate own, long otherId, long offset, BatchView record)
            throws IOException {
        return record.deletes()
                ? record.isRedundant()
                        && isAfter(
                                logId,
                                new Candidate(own.offset, own.key, true),
                                WriteOrder.of(pages, otherId, offset, false))
                : isAfter(logId, own, WriteOrder.of(pages, otherId, offset, true));
    }

    /** Returns whether the candidate may be all that tells a reader that a value is gone, or the values in front of a redundant copy. */
    private boolean hides(long logId, Candidate own, long otherId, long offset, BatchView record) throws IOException {
        return (!record.deletes() || own.outlastsCopies)
                && ((record.isRedundant() && !own.isValue) || replaces(logId, own, otherId, offset, record));
    }

    /** Adds, for each candidate, the offset of the last record of its key that another partition got before it. */
    private void addOlderRecords(long logId, LogInfo other, Map<Long, Candidate> byNewestOffset, Set<Long> found)
            throws IOException, TimeoutException {
        try {
            for (var each : List.copyOf(byNewestOffset.entrySet())) {
                Candidate own = each.getValue();
                long end = firstNewer(other, each.getKey() + 1, WriteOrder.of(pages, logId, own.offset, true));
                found.addAll(keys.offsets(
                        other.id(), new KeyIndex.Search(KeyHash.of(own.key), 0, end, true, 1), deadlineNanos()));
            }
        } catch (IOException | TimeoutException e) {
            if (!isLoss(e)) {
                throw e;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("this node is stopping");
        }
    }

    /** Returns the lowest offset, up to {@code end}, from which a log has no batch that is older than a record. */
    private long firstNewer(LogInfo log, long end, Optional<WriteOrder> record) throws IOException {
        long low = log.startOffset();
        for (long high = record.isEmpty() ? low : end; low < high; ) {
            long middle = (low + high) >>> 1;
            Optional<BatchLocation> older = pages.firstStored(log.id(), middle)
                    .filter(batch -> new WriteOrder(batch.timestampMs(), batch.lsn(), true, batch.slot())
                                    .compareTo(record.orElseThrow())
                            < 0);
            if (older.isPresent()) {
                low = Math.min(high, older.get().endOffset());
            } else {
                high = middle;
            }
        }
        return low;
    }

    private static boolean isLoss(Exception e) {
        return Throwables.getCausalChain(e).stream().anyMatch(AcceptedLossException.class::isInstance);
    }

    /** The keys to look for in another partition. They are in the order of the key files, so that many cost one pass through each. */
    private record Search(LogInfo other, List<Hashed> sorted) {}

    private static List<Search> searches(LogStateMachine state, long logId, List<Candidate> candidates) {
        KnownTopic topic = topicOf(state, logId).orElse(null);
        if (topic == null) {
            return List.of();
        }
        List<Hashed> sorted = candidates.stream()
                .map(record -> new Hashed(KeyHash.of(record.key), record))
                .sorted(Comparator.comparing(Hashed::hash))
                .toList();
        return IntStream.range(0, topic.partitions())
                .mapToObj(number -> state.logs().describe(topic.partition(number)))
                .flatMap(Optional::stream)
                .filter(other ->
                        other.id() != logId && state.logs().policy(other.id()).findsKeys())
                .map(other -> new Search(other, sorted))
                .toList();
    }

    private interface Comparison {
        void compare(Candidate own, long offset, BatchView record) throws IOException;
    }

    /** Visits the newest record that the key of each candidate has in another partition. */
    private void eachNewest(LogInfo other, NavigableMap<Long, Candidate> byOffset, Comparison comparison)
            throws IOException {
        // A record that is gone by now has expired, or has a successor that is newer than every candidate.
        RecordScan.Visitor compare = (offset, record, _) -> {
            Candidate own = byOffset.get(offset);
            if (own != null && own.key.equals(record.key())) {
                comparison.compare(own, offset, record);
            }
            return true;
        };
        for (Long from = byOffset.ceilingKey(other.startOffset()); from != null; ) {
            long last = from;
            Long next = byOffset.higherKey(last);
            for (; next != null && next - last <= SCANNED_GAP; next = byOffset.higherKey(last)) {
                last = next;
            }
            long _ = new RecordScan(pages, other.id()).skippingLosses().visit(from, last + 1, compare);
            from = next;
        }
    }

    /**
     * Reads the whole partition if lost records keep it from being indexed. Only a trim ends that, and two partitions with lost records
     * would otherwise wait for each other's trims.
     */
    private NavigableMap<Long, Candidate> byNewestOffsetDespiteLosses(
            Search search, Map<ByteBuffer, Candidate> byKey, long end) throws IOException, TimeoutException {
        try {
            return byNewestOffset(search);
        } catch (IOException | TimeoutException e) {
            if (!isLoss(e)) {
                throw e;
            }
        }
        Map<Candidate, Long> newest = new HashMap<>();
        long _ = new RecordScan(pages, search.other.id())
                .skippingLosses()
                .visit(search.other.startOffset(), end, (offset, record, _) -> {
                    ByteBuffer key = record.key();
                    Candidate own = key == null ? null : byKey.get(key);
                    if (own != null) {
                        newest.put(own, offset);
                    }
                    return true;
                });
        NavigableMap<Long, Candidate> byOffset = new TreeMap<>();
        newest.forEach((candidate, offset) -> byOffset.put(offset, candidate));
        return byOffset;
    }

    /** Returns the candidates by the newest offset of their key in the other partition. */
    private NavigableMap<Long, Candidate> byNewestOffset(Search search) throws IOException, TimeoutException {
        try {
            long[] offsets = keys.newestOffsets(
                    search.other.id(), search.sorted.stream().map(Hashed::hash).toList(), deadlineNanos());
            NavigableMap<Long, Candidate> byOffset = new TreeMap<>();
            for (int i = 0; i < offsets.length; i++) {
                if (offsets[i] != KeyChecks.ABSENT) {
                    byOffset.put(offsets[i], search.sorted.get(i).record);
                }
            }
            return byOffset;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("this node is stopping");
        }
    }

    private boolean isAfter(long logId, Candidate record, Optional<WriteOrder> other) throws IOException {
        return other.isPresent()
                && WriteOrder.of(pages, logId, record.offset, record.isValue)
                        .filter(own -> other.get().compareTo(own) < 0)
                        .isPresent();
    }

    private long deadlineNanos() {
        return environment.nanoTime() + TIMEOUT.toNanos();
    }
}
