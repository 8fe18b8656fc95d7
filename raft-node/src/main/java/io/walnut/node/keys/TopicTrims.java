package io.walnut.node.keys;

import com.google.common.base.Throwables;
import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Lists;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.Keys;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchView;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;

/**
 * Prepares the trims of the partitions of a topic whose keys are indexed. A trim can remove the newest record of a key while another partition has an
 * older value. That value must stay for Kafka's clients, so the leader first marks it as superseded, and gets no longer return it.
 *
 * <p>If the newest record in that partition is a {@linkplain BatchView#isRedundant redundant copy} of a delete, the readers of the topic would get
 * the older values and no delete. The leader therefore first compacts those values away.
 *
 * <p>A trim is given as the new start offset by the id of the log. Thread-safe.
 */
public final class TopicTrims {
    private static final int KEY_OVERHEAD_BYTES = 200;
    private static final long KEY_BYTES = 4 << 20;

    private static final int RANGES_PER_COMMAND = 250;

    private static final int MAX_REMEMBERED = 10_000;

    private final PageReader pages;
    private final HiddenValues hidden;
    private final Environment environment;
    private volatile KeyCompactor compactor =
            (_, _) -> CompletableFuture.failedFuture(new IOException("this node is starting"));

    /** The offset up to which the records of a log have been searched, so that a search that ran out of time can continue. */
    private final Cache<Searched, Long> searched =
            CacheBuilder.newBuilder().maximumSize(MAX_REMEMBERED).build();

    /** A search must be repeated if a deleted partition comes back. */
    private record Searched(long logId, int partitions) {}

    /** Submits a command, and blocks until it has been applied. */
    public interface Applier<E extends Exception> {
        void apply(Command command) throws E;
    }

    /** Removes the older records of the keys that a compacted log deletes at some offsets. */
    public interface KeyCompactor {
        CompletableFuture<?> compactKeys(long logId, SortedSet<Long> deletes);
    }

    public TopicTrims(PageReader pages, HiddenValues hidden, Environment environment) {
        this.pages = pages;
        this.hidden = hidden;
        this.environment = environment;
    }

    public void compactWith(KeyCompactor started) {
        compactor = started;
    }

    /** Returns the topic of a log whose trims must be prepared. */
    public Optional<KnownTopic> topicOf(long logId) {
        LogStateMachine state = pages.state();
        return state.version() >= StateVersion.SUPERSEDED_VALUES
                        && state.logs().policy(logId).findsKeys()
                ? HiddenValues.topicOf(state, logId)
                : Optional.empty();
    }

    /**
     * Returns the logs that would lose a record newer than one that their topic keeps, if all trims were applied at once. The list is empty
     * if all partitions are trimmed at the same append time. May read index files.
     */
    public List<Long> needingSearch(Map<Long, Long> trims) {
        LogStateMachine state = pages.state();
        Map<Long, Long> oldestKept = new HashMap<>();
        List<Long> logIds = new ArrayList<>();
        new TreeMap<>(trims)
                .forEach((logId, offset) -> topicOf(logId)
                        .filter(_ -> state.logs()
                                .describe(logId)
                                .filter(log -> log.startOffset() < offset)
                                .isPresent())
                        .filter(topic -> storedMsAt(logId, offset - 1, BatchSummary::lastMs)
                                >= oldestKept.computeIfAbsent(topic.id(), _ -> oldestKeptMs(topic, trims)))
                        .ifPresent(_ -> logIds.add(logId)));
        return logIds;
    }

    private long oldestKeptMs(KnownTopic topic, Map<Long, Long> trims) {
        return IntStream.range(0, topic.partitions())
                .mapToObj(number -> pages.state().logs().describe(topic.partition(number)))
                .flatMap(Optional::stream)
                .mapToLong(log -> storedMsAt(log.id(), trims.getOrDefault(log.id(), 0L), BatchSummary::firstMs))
                .min()
                .orElse(Long.MAX_VALUE);
    }

    /** @param bound picks the time to use for an archived record from its summary, so that retention need not wait for the object store */
    private long storedMsAt(long logId, long offset, ToLongFunction<BatchSummary> bound) {
        long localMs = pages.state()
                .batches()
                .firstStored(logId, offset)
                .map(BatchLocation::timestampMs)
                .orElse(Long.MAX_VALUE);
        // Read the extents after the local batch, because the batch may be archived at any moment.
        Extents archived = pages.state().archive().extents(logId);
        List<ArchivedRange> ranges = archived.from(Math.max(offset, archived.startOffset()));
        return ranges.isEmpty() ? localMs : bound.applyAsLong(ranges.getFirst().batches());
    }

    /**
     * Marks the values that the trims would uncover. The caller must apply all trims with one command.
     *
     * @throws TimeoutException if the search takes longer than {@code patience}. The next call continues it
     */
    public <E extends Exception> void prepare(Map<Long, Long> trims, Duration patience, Applier<E> applier)
            throws IOException, TimeoutException, E {
        long deadlineNanos = environment.nanoTime() + patience.toNanos();
        for (long logId : needingSearch(trims)) {
            var progress = new Searched(
                    logId, topicOf(logId).map(KnownTopic::partitions).orElse(0));
            long end = Math.min(
                    trims.getOrDefault(logId, 0L),
                    pages.state().transactions().stableOffset(logId).orElse(0));
            long reached = Objects.requireNonNullElse(searched.getIfPresent(progress), 0L);
            // The marks of a larger trim that has failed wait for that trim, so a smaller one needs its own.
            for (long next = reached > end ? 0 : reached; next < end; ) {
                next = search(logId, next, end, applier, deadlineNanos);
                searched.put(progress, next);
                if (next < end && environment.nanoTime() - deadlineNanos > 0) {
                    throw new TimeoutException("the search has reached offset " + next);
                }
            }
        }
    }

    /** Searches for as many keys as fit into the memory, and returns the offset at which to continue. */
    private <E extends Exception> long search(long logId, long from, long to, Applier<E> applier, long deadlineNanos)
            throws IOException, TimeoutException, E {
        Map<ByteBuffer, HiddenValues.Candidate> newest = new HashMap<>();
        long[] bytes = {0};
        // A deleted partition can come back with its own copies, after their originals have gone.
        boolean takesAll = pages.state()
                .logs()
                .describe(logId)
                .filter(log -> log.endOffset() == to)
                .isPresent();
        long firstCopy = takesAll ? hidden.firstUncompactedCopy(logId) : Long.MAX_VALUE;
        SortedSet<Long> ownCopies = new TreeSet<>();
        long next = new RecordScan(pages, logId).skippingLosses().visit(from, to, (offset, record, _) -> {
            ByteBuffer key = record.key();
            if (key != null) {
                if (bytes[0] >= Threshold.COMPACTION_KEY_BYTES.or(KEY_BYTES)) {
                    return false;
                }
                bytes[0] += key.remaining() + KEY_OVERHEAD_BYTES;
                ByteBuffer copy = ByteBuffer.allocate(key.remaining()).put(key).flip();
                newest.put(copy, new HiddenValues.Candidate(offset, copy, !record.deletes()));
                if (record.isRedundant() && offset >= firstCopy) {
                    ownCopies.add(offset);
                }
            }
            return true;
        });
        List<HiddenValues.Candidate> candidates = List.copyOf(newest.values());
        compactKeys(logId, ownCopies, deadlineNanos);
        for (var other : hidden.copiesOf(logId, candidates).entrySet()) {
            compactKeys(other.getKey(), other.getValue(), deadlineNanos);
        }
        List<Long> partitionIds = topicOf(logId).stream()
                .flatMap(topic -> IntStream.range(0, topic.partitions()).mapToObj(topic::partition))
                .flatMap(name -> pages.state().logs().describe(name).stream())
                .map(LogInfo::id)
                .toList();
        for (var other : hidden.hiddenBy(logId, candidates).entrySet()) {
            Keys marks = pages.state().keys();
            int partition = pages.state()
                    .logs()
                    .describe(other.getKey())
                    .map(log -> LogName.partitionNumber(log.name()))
                    .orElse(-1);
            List<Long> unmarked = other.getValue().stream()
                    .filter(offset -> !marks.isSuperseded(other.getKey(), offset)
                            || partitionIds.stream().anyMatch(id -> marks.isPending(id, partition, offset)))
                    .toList();
            for (List<Long> part : Lists.partition(unmarked, RANGES_PER_COMMAND)) {
                var ranges = new OffsetRanges.Builder();
                part.forEach(offset -> ranges.add(offset, offset + 1));
                applier.apply(new Command.Supersede(other.getKey(), ranges.build(), logId, next));
            }
        }
        return next;
    }

    private void compactKeys(long logId, SortedSet<Long> deletes, long deadlineNanos)
            throws IOException, TimeoutException {
        if (deletes.isEmpty()) {
            return;
        }
        try {
            Object _ = environment.get(compactor.compactKeys(logId, deletes), deadlineNanos - environment.nanoTime());
        } catch (TimeoutException e) {
            throw new TimeoutException("the values of deleted keys are still being removed");
        } catch (ExecutionException e) {
            throw new TimeoutException("the values of deleted keys are not removed yet ("
                    + Throwables.getRootCause(e).getMessage() + ")");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("this node is stopping");
        }
    }
}
