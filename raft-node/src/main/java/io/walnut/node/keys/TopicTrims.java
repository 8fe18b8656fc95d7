package io.walnut.node.keys;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Lists;
import com.google.common.collect.Maps;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HistoryGaps;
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
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;

/**
 * Prepares the trims of the partitions of a topic whose keys are indexed. A trim can remove the newest record of a key while another partition has an
 * older value. That value must stay for Kafka's clients, so the leader first marks it as superseded, and gets no longer return it.
 *
 * <p>The leader also marks the {@linkplain BatchView#isRedundant redundant copies} of the deletes that go. The consumers of the topic skip a marked
 * record and the values in front of it.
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

    /** The offset up to which the records of a log have been searched, so that a search that ran out of time can continue. */
    private final Cache<Searched, Long> searched =
            CacheBuilder.newBuilder().maximumSize(MAX_REMEMBERED).build();

    /** A search must be repeated if a deleted partition comes back, or if the settings for keys have changed. */
    private record Searched(long logId, int partitions, long switchLsn) {}

    /** Submits a command, and blocks until it has been applied. */
    public interface Applier<E extends Exception> {
        void apply(Command command) throws E;
    }

    public TopicTrims(PageReader pages, HiddenValues hidden, Environment environment) {
        this.pages = pages;
        this.hidden = hidden;
        this.environment = environment;
    }

    /** Returns the topic in whose other partitions a removal from this log can uncover older values. */
    public Optional<KnownTopic> topicOf(long logId) {
        LogStateMachine state = pages.state();
        return state.supports(StateVersion.SUPERSEDED_VALUES)
                        && state.logs().policy(logId).findsKeys()
                ? HiddenValues.topicOf(state, logId)
                : Optional.empty();
    }

    /** Returns an id if the trims of a log must be prepared. Those of the logs with the same id belong together. */
    public Optional<Long> groupOf(long logId) {
        return topicOf(logId)
                .map(KnownTopic::id)
                .or(() -> new RemovalNotices(pages.state()).scopeAwaitingNotice(logId));
    }

    /** Returns the value for the command of a removal whose preparation begins now. See {@link Command.Trim}. */
    public long searchedLsn() {
        return pages.state().supports(StateVersion.HISTORY_GAPS) ? pages.state().nextLsn() : 0;
    }

    /** Returns the command that trims a log. May read index files. */
    public Command.Trim command(LogInfo log, long beforeOffset, long searchedLsn) {
        boolean mayLeaveGaps = pages.state().supports(StateVersion.HISTORY_GAPS)
                && LogName.partitionNumber(log.name()) >= 0
                && beforeOffset > log.startOffset();
        return mayLeaveGaps
                ? new Command.Trim(log.name(), log.id(), beforeOffset, searchedLsn, newestMs(log, beforeOffset))
                : new Command.Trim(log.name(), log.id(), beforeOffset);
    }

    private long newestMs(LogInfo log, long beforeOffset) {
        try {
            return storedMsAt(log.id(), beforeOffset - 1, BatchSummary::lastMs);
        } catch (UncheckedIOException e) {
            return 0; // a trim must get past a damaged index
        }
    }

    /** Returns whether {@link #prepare} has anything to do. May read index files. */
    public boolean needPreparation(Map<Long, Long> trims) {
        return !notices(trims).isEmpty() || !needingSearch(trims).isEmpty();
    }

    private Collection<Command> notices(Map<Long, Long> trims) {
        var removals = new RemovalNotices(pages.state());
        Map<Long, Command> byScope = new TreeMap<>();
        new TreeMap<>(trims)
                .forEach((logId, offset) -> pages.state()
                        .logs()
                        .describe(logId)
                        .filter(log -> log.startOffset() < offset)
                        .flatMap(_ -> removals.scopeAwaitingNotice(logId))
                        .ifPresent(scope -> removals.notice(logId, offset)
                                .ifPresent(notice -> byScope.putIfAbsent(scope, notice))));
        return byScope.values();
    }

    private Map<Long, Long> generations(Map<Long, Long> trims) {
        return Maps.toMap(trims.keySet(), new RemovalNotices(pages.state())::generation);
    }

    /**
     * Returns the logs that would lose a record newer than one that their topic keeps, if all trims were applied at once. The list is empty
     * if all partitions are trimmed at the same append time. May read index files.
     */
    private List<Long> needingSearch(Map<Long, Long> trims) {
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
     * @throws TimeoutException if the search takes longer than {@code patience}, or if it is not known yet which of the records count.
     *     The next call continues it
     */
    public <E extends Exception> void prepare(Map<Long, Long> trims, Duration patience, Applier<E> applier)
            throws IOException, TimeoutException, E {
        Map<Long, Long> generations = generations(trims);
        markUncovered(trims, patience, applier);
        for (Command notice : notices(trims)) {
            applier.apply(notice);
        }
        requireSameGenerations(generations, trims);
    }

    /** Like {@link #prepare}, for the last partition of a topic. It needs no notice, because it is no longer the last once a log has joined. */
    public <E extends Exception> void prepareDeletion(LogInfo partition, Duration patience, Applier<E> applier)
            throws IOException, TimeoutException, E {
        Map<Long, Long> trims = Map.of(partition.id(), partition.endOffset());
        Map<Long, Long> generations = generations(trims);
        markUncovered(trims, patience, applier);
        requireSameGenerations(generations, trims);
    }

    private <E extends Exception> void markUncovered(Map<Long, Long> trims, Duration patience, Applier<E> applier)
            throws IOException, TimeoutException, E {
        long deadlineNanos = environment.nanoTime() + patience.toNanos();
        for (long logId : needingSearch(trims)) {
            Searched progress = progressKey(logId);
            long end = Math.min(
                    trims.getOrDefault(logId, 0L),
                    pages.state().logs().describe(logId).map(LogInfo::endOffset).orElse(0L));
            if (pages.state().transactions().stableOffset(logId).orElse(end) < end) {
                throw new TimeoutException("an open Kafka transaction hides some of the records");
            }
            long reached = Objects.requireNonNullElse(searched.getIfPresent(progress), 0L);
            // The marks of a larger trim that has failed wait for that trim, so a smaller one needs its own.
            for (long next = reached > end ? 0 : reached; next < end; ) {
                next = search(logId, next, end, applier);
                searched.put(progress, next);
                if (next < end && environment.nanoTime() - deadlineNanos > 0) {
                    throw new TimeoutException("the search has reached offset " + next);
                }
            }
        }
    }

    /** While a switch is being applied, the key is not that of the finished switch, because the search may see the old settings. */
    private Searched progressKey(long logId) {
        long appliedLsn = pages.state().nextLsn() - 1;
        return topicOf(logId)
                .map(topic -> {
                    HistoryGaps gaps = pages.state().keys().historyGaps(topic.id());
                    return new Searched(
                            logId,
                            topic.partitions(),
                            Math.min(appliedLsn, gaps.topic().switchLsn()));
                })
                .orElse(new Searched(logId, 0, 0));
    }

    private void requireSameGenerations(Map<Long, Long> generations, Map<Long, Long> trims) throws TimeoutException {
        if (!generations.equals(generations(trims))) {
            throw new TimeoutException("the topic has got or lost a partition meanwhile");
        }
    }

    /** Searches for as many keys as fit into the memory, and returns the offset at which to continue. */
    private <E extends Exception> long search(long logId, long from, long to, Applier<E> applier)
            throws IOException, TimeoutException, E {
        Map<ByteBuffer, HiddenValues.Candidate> newest = new HashMap<>();
        long[] bytes = {0};
        long next = new RecordScan(pages, logId).skippingLosses().visit(from, to, (offset, record, _) -> {
            ByteBuffer key = record.key();
            if (key != null) {
                if (bytes[0] >= Threshold.COMPACTION_KEY_BYTES.or(KEY_BYTES)) {
                    return false;
                }
                bytes[0] += key.remaining() + KEY_OVERHEAD_BYTES;
                ByteBuffer copy = ByteBuffer.allocate(key.remaining()).put(key).flip();
                newest.put(copy, new HiddenValues.Candidate(offset, copy, !record.deletes()));
            }
            return true;
        });
        List<HiddenValues.Candidate> candidates = List.copyOf(newest.values());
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
}
