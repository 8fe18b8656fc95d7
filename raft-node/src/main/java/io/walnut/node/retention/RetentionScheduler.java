package io.walnut.node.retention;

import com.google.common.collect.Lists;
import io.walnut.node.keys.HiddenValues;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.DeleteHolds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Proposes, on the leader, what the settings of the logs require: trims, seals of idle logs, and compactions by key. It also
 * proposes to forget idle producers, and to abort transactions that have timed out.
 * Every member applies the same commands at the same place of the Raft log. Thread-safe.
 *
 * <p>A log that has not doubled in size is compacted after its waiting time only if it has grown or a record has expired. A log of up
 * to 10,000 records is also compacted as soon as a record that survived the last compaction expires. The pause after a compaction lasts
 * at most ten minutes.
 */
public final class RetentionScheduler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RetentionScheduler.class);
    private static final Duration EVERY = Duration.ofSeconds(5);
    private static final Duration TRANSACTIONS_EVERY = Duration.ofSeconds(1);
    private static final Duration TRANSACTIONAL_ID_IDLE_TIME = Duration.ofDays(7);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Compactions that nobody has asked for rest this many times as long as they have worked. */
    private static final int REST = 9;

    private static final Duration LONGEST_REST = Duration.ofMinutes(10);

    /** With more logs than this, the search for compaction deadlines is skipped in some rounds. */
    private static final int LOGS_PER_SEARCH = 100_000;

    private final Environment environment;
    private final PageReader pages;
    private final HiddenValues hidden;
    private final TopicTrims trims;

    /** Whether the last retention round skipped topics that need a key search. The compaction thread trims those. */
    private volatile boolean searchIsDue;

    private final BooleanSupplier leads;
    private final Function<Command, CompletableFuture<?>> submit;
    private final InstantSource clock;
    private final int logsPerCommand;
    private final int partitionsPerCommand;
    private final KeyCompaction.Bounds bounds;
    private final ScheduledExecutorService retention;
    private final ScheduledExecutorService compaction;

    /** Compactions that were asked for and have not begun: at most one for each log. */
    private final Map<Long, CompletableFuture<?>> waiting = new ConcurrentHashMap<>();

    // Used by the thread of compactions.
    private final Map<Long, DeleteHolds> unstoredHolds = new HashMap<>();
    private long restUntilNanos;
    private long waitedNanos;
    private long deadlineRounds;
    private final Map<Long, Long> failedUntilNanos = new HashMap<>();

    /**
     * Starts the threads.
     *
     * @param submit its future fails unless the command was applied and accepted
     * @param clock the time by which records expire
     * @param entryBytes largest command
     * @param directory for the temporary files of compactions
     */
    public RetentionScheduler(
            PageReader pages,
            HiddenValues hidden,
            BooleanSupplier leads,
            Function<Command, CompletableFuture<?>> submit,
            InstantSource clock,
            int entryBytes,
            ProducerExpiry producers,
            Path directory,
            long heapBytes,
            Environment environment) {
        this.environment = environment;
        this.retention = environment.newTimer("retention");
        this.compaction = environment.newTimer("compaction");
        this.restUntilNanos = environment.nanoTime();
        this.pages = pages;
        this.hidden = hidden;
        this.trims = new TopicTrims(pages, hidden, environment);
        this.leads = leads;
        this.submit = submit;
        this.clock = clock;
        this.partitionsPerCommand = Threshold.LOGS_PER_COMMAND.or(entryBytes / Command.Retain.DUE_BYTES);
        this.logsPerCommand = Math.min(4096, partitionsPerCommand);
        this.bounds = new KeyCompaction.Bounds(
                Threshold.COMPACTION_KEY_BYTES.or(heapBytes / 16),
                Threshold.COMPACTION_RANGES.or(entryBytes / (2 * Long.BYTES) - 2 * DeleteHolds.MAX),
                directory);
        repeat(retention, this::expire);
        repeat(retention, () -> producers.round(pages.state(), this::tick, this::apply));
        repeat(compaction, this::expireAfterSearch);
        repeat(compaction, this::compactWhatIsDue);
        repeat(compaction, this::keepDeadlines);
        new PeriodicTask(
                        "abort the transactions that have timed out",
                        () -> asLeader(() -> expireTransactions(producers)))
                .schedule(retention, TRANSACTIONS_EVERY, TRANSACTIONS_EVERY);
    }

    private void repeat(ScheduledExecutorService thread, Runnable round) {
        new PeriodicTask("apply the settings of the logs", () -> asLeader(round)).schedule(thread, EVERY, EVERY);
    }

    private void asLeader(Runnable work) {
        try {
            if (leads.getAsBoolean() && pages.state().supports(StateVersion.SETTINGS)) {
                work.run();
            }
        } catch (CompletionException e) { // the leader has changed, or no majority answers
            LOG.debug("the settings of the logs are applied later: {}", String.valueOf(e.getCause()));
        } catch (RuntimeException | OutOfMemoryError e) { // the other logs must still get their turn
            if (!compaction.isShutdown()) {
                LOG.warn("cannot apply the settings of the logs; trying again: {}", e.toString());
            }
        }
    }

    private void expire() {
        long nowMs = tick();
        List<Command.Retain.Due> due = new ArrayList<>();
        for (Command command : pages.state().retention().expiry(nowMs, logsPerCommand)) {
            if (command instanceof Command.Retain retain) {
                due.addAll(retain.logs());
            } else {
                apply(command);
            }
        }
        List<Command.Retain.Due> single =
                due.stream().filter(log -> trims.groupOf(log.logId()).isEmpty()).toList();
        Lists.partition(single, logsPerCommand).forEach(logs -> apply(new Command.Retain(nowMs, logs)));
        boolean leftOut = false;
        List<Command.Retain.Due> ready = new ArrayList<>();
        long searchedLsn = trims.searchedLsn();
        for (List<Command.Retain.Due> topic : byTopic(due)) {
            if (!ready.isEmpty() && ready.size() + topic.size() > logsPerCommand) {
                apply(new Command.Retain(nowMs, List.copyOf(ready), searchedLsn));
                ready.clear();
            }
            if (trims.needPreparation(offsets(topic))) {
                leftOut = true;
            } else {
                ready.addAll(topic);
            }
        }
        if (!ready.isEmpty()) {
            apply(new Command.Retain(nowMs, ready, searchedLsn));
        }
        searchIsDue = leftOut;
    }

    /**
     * Applies retention to the topics whose trims need a key search. The search reads the records that are to be removed, so it runs
     * separately and does not delay the other logs.
     */
    private void expireAfterSearch() {
        for (Command command :
                searchIsDue ? pages.state().retention().expiry(tick(), Integer.MAX_VALUE) : List.<Command>of()) {
            if (command instanceof Command.Retain(long nowMs, List<Command.Retain.Due> logs, long _)) {
                byTopic(logs)
                        .forEach(topic -> asLeader(() -> {
                            long searchedLsn = trims.searchedLsn();
                            prepare(topic);
                            apply(new Command.Retain(nowMs, topic, searchedLsn));
                        }));
            }
        }
    }

    private void prepare(List<Command.Retain.Due> topic) {
        try {
            trims.prepare(offsets(topic), LONGEST_REST, this::apply);
        } catch (IOException | TimeoutException e) {
            throw new IllegalStateException(
                    "cannot search the keys of the log with the id "
                            + topic.getFirst().logId() + ": " + e.getMessage(),
                    e);
        }
    }

    /**
     * Returns the partitions whose trims must be prepared, with exact offsets. A topic is split only if it does not fit into an entry, because
     * each part then needs a search of its keys.
     */
    private List<List<Command.Retain.Due>> byTopic(List<Command.Retain.Due> logs) {
        Map<Long, List<Command.Retain.Due>> topics = new TreeMap<>();
        for (Command.Retain.Due due : logs) {
            trims.groupOf(due.logId())
                    .ifPresent(group -> topics.computeIfAbsent(group, _ -> new ArrayList<>())
                            .add(due.exactly(pages.state().retention().dueOffset(due))));
        }
        return topics.values().stream()
                .flatMap(topic -> Lists.partition(topic, partitionsPerCommand).stream())
                .toList();
    }

    private static Map<Long, Long> offsets(List<Command.Retain.Due> logs) {
        return logs.stream().collect(Collectors.toMap(Command.Retain.Due::logId, Command.Retain.Due::exactOffset));
    }

    private void expireTransactions(ProducerExpiry producers) {
        if (pages.state().heapUsage().transactions().count() > 0) {
            pages.state()
                    .transactions()
                    .expiry(tick(), TRANSACTIONAL_ID_IDLE_TIME.toMillis(), logsPerCommand)
                    .forEach(this::apply);
            producers.evictTransactionalIds(pages.state(), this::tick, logsPerCommand, this::apply);
        }
    }

    /** Returns the current time, after passing it to the state if that needs it. */
    private long tick() {
        long nowMs = clock.millis();
        if (pages.state().needsTick(nowMs)) {
            apply(new Command.Expire(nowMs, List.of()));
        }
        return nowMs;
    }

    /**
     * Submits the rewind that is due, if there still is one, as soon as no compaction is in progress. A compaction that went on
     * across it would compare times from before and after it.
     */
    public CompletableFuture<?> rewind(Supplier<Optional<Command.Rewind>> due) {
        return CompletableFuture.runAsync(
                () -> asLeader(() -> due.get().ifPresent(rewind -> {
                    LOG.warn(
                            "the logs have the time {}, but the clocks of a majority show {}; setting their time back",
                            Instant.ofEpochMilli(pages.state().timeMs()),
                            Instant.ofEpochMilli(rewind.timestampMs()));
                    apply(rewind);
                })),
                compaction);
    }

    private void compactWhatIsDue() {
        long begin = environment.nanoTime();
        if (begin - restUntilNanos >= 0) {
            waitedNanos = 0;
            long nowMs = clock.millis();
            unstoredHolds
                    .values()
                    .removeIf(holds -> holds.remaining(nowMs, Long.MAX_VALUE).isEmpty());
            for (long logId : pages.state().compactions().due(nowMs)) {
                asLeader(() -> compactNow(logId, true));
            }
            long end = environment.nanoTime();
            restUntilNanos = end + Math.min(LONGEST_REST.toNanos(), REST * (end - begin - waitedNanos));
        }
    }

    /**
     * Compacts the logs whose compaction deadline has passed. These compactions pause only after a failure. They include the newest
     * records, because Kafka closes its active segment in this case.
     */
    private void keepDeadlines() {
        if (++deadlineRounds % (1 + pages.state().logs().size() / LOGS_PER_SEARCH) == 0) {
            failedUntilNanos.values().removeIf(until -> environment.nanoTime() - until >= 0);
            for (long logId : CompactionDeadlines.due(pages.state(), clock.millis())) {
                if (!failedUntilNanos.containsKey(logId)) {
                    asLeader(() -> keepDeadline(logId));
                }
            }
        }
    }

    private void keepDeadline(long logId) {
        long begin = environment.nanoTime();
        try {
            compactNow(logId, false);
        } catch (UncheckedIOException e) {
            long end = environment.nanoTime();
            failedUntilNanos.put(logId, end + REST * Math.max(EVERY.toNanos(), end - begin));
            throw e;
        }
    }

    /** Compacts a log as soon as the compactions in progress have ended. Covers everything that was applied before the call. */
    public CompletableFuture<?> compact(long logId) {
        return waiting.computeIfAbsent(
                logId,
                _ -> CompletableFuture.runAsync(
                        () -> {
                            CompletableFuture<?> _ = waiting.remove(logId);
                            compactNow(logId, false);
                        },
                        compaction));
    }

    private void compactNow(long logId, boolean scheduled) {
        try {
            long _ = tick();
            new KeyCompaction(pages, hidden::hiding, this::applyCompaction, bounds, logId, clock, unstoredHolds)
                    .run(scheduled);
        } catch (IOException e) {
            if (scheduled && e instanceof LogDeletedException) {
                return;
            }
            throw new UncheckedIOException("cannot compact the log with the id " + logId + ": " + e.getMessage(), e);
        }
    }

    private void applyCompaction(Command command) {
        long begin = environment.nanoTime();
        try {
            apply(command);
        } finally {
            waitedNanos += environment.nanoTime() - begin;
        }
    }

    private void apply(Command command) {
        Object _ = environment.orTimeout(submit.apply(command), TIMEOUT).join();
    }

    @Override
    public void close() {
        retention.shutdownNow();
        compaction.shutdownNow();
    }
}
