package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.HeapUsage.Kind;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.HeapMeter;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.ProducerState;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the heap has room for what a command would add to the state. The decision is made before the command is
 * written, because replicas may have different heaps and must still apply every command alike. Any thread may ask.
 *
 * <pre>
 *  share of the limit   effect
 *    80 %               the heap is nearly full
 *   100 %               no new items of the kinds that take at least a twentieth of the limit
 *   120 %               no new items at all, and existing ones may not grow
 * </pre>
 *
 * The step between the last two keeps a cluster usable: one that is full of logs still accepts the producer of a restarted service.
 * Commands that free memory or change no size are always accepted.
 *
 * <p>A settlement cannot be refused, although it may split a range of jobs and add an error. Each job therefore counts with its largest
 * size from its first delivery on, and {@link #roomForJobs} keeps all jobs together within half of the limit.
 *
 * @param bytes the heap that the state may take
 */
public record HeapLimit(long bytes) {
    private static final int MANY_RANGES = 1000;

    /** An upper bound for the heap that a new cursor, a new queue, or a transaction in one log takes. */
    private static final int LARGEST_ITEM_BYTES = 1500;

    // The approximate heap that a partition takes for its first cursor or queue.
    private static final long CURSOR_BYTES = 400;
    private static final long QUEUE_BYTES = 1000;

    /**
     * Returns the usage with the jobs counted at the largest size that they may grow to. Only release 0.4.0 lets jobs exceed their share.
     */
    public HeapUsage withReserve(HeapUsage usage) {
        HeapUsage.Amount jobs = usage.jobs();
        return jobs.count() == 0
                ? usage
                : usage.withJobs(
                        jobs.count(),
                        Math.max(jobs.bytes(), Math.min(jobs.count() * JobQueue.MAX_JOB_BYTES, bytes / 2)));
    }

    /**
     * Returns how many jobs a queue may deliver for the first time. In each log, a queue gets at most as many as it leaves free, so a
     * failing consumer does not stop the others. The last tenth of the jobs' share is for queues without any unfinished job.
     *
     * @param unfinished the jobs that the queue has in that log
     */
    public long roomForJobs(HeapUsage usage, long unfinished) {
        long free = freeJobs(usage);
        long kept = bytes / 20 / JobQueue.MAX_JOB_BYTES;
        long share = Math.min(free / 2, (freeShare(usage) - kept - unfinished) / 2);
        return Math.max(share, unfinished == 0 && free > 0 ? 1 : 0);
    }

    private long freeShare(HeapUsage usage) {
        return bytes / 2 / JobQueue.MAX_JOB_BYTES - usage.jobs().count();
    }

    /** Like other kinds, jobs may take a twentieth of the limit even if the heap is full of something else. */
    private long freeJobs(HeapUsage usage) {
        HeapUsage counted = withReserve(usage);
        long free = bytes - counted.bytes();
        long exempt = Math.min(bytes / 20 - counted.jobs().bytes(), free + bytes / 5);
        return Math.min(freeShare(usage), Math.max(free, exempt) / JobQueue.MAX_JOB_BYTES);
    }

    /** Returns whether an operator should act before commands are refused. */
    public boolean isNearlyReached(HeapUsage usage) {
        return withReserve(usage).bytes() >= bytes - bytes / 5;
    }

    /** Returns whether the limit is near, and moving the batches out of the heap would help. */
    public boolean isStrainedByBatches(HeapUsage usage) {
        return isNearlyReached(usage) && usage.batches().bytes() >= bytes / 16;
    }

    /** Returns the kind of state for which there is no room, or empty if the command may be written. */
    public Optional<Kind> refuses(LogStateMachine state, Command command) {
        return refuses(state, state.heapUsage(), command);
    }

    /** Like the other overload, but takes a usage that includes commands that are not applied yet. */
    public Optional<Kind> refuses(LogStateMachine state, HeapUsage expected, Command command) {
        if (newJobs(state, command) > Math.max(0, freeJobs(expected))) {
            return Optional.of(Kind.JOBS);
        }
        HeapUsage usage = withReserve(expected).plusLogBytes(seriesBytes(state, command));
        return usage.bytes() < bytes
                ? Optional.empty()
                : Optional.ofNullable(new Check(state, usage, bytes).refuses(command));
    }

    /** Returns the number of unfinished jobs that a command restores. The jobs of a take are limited by {@link #roomForJobs} instead. */
    public static long newJobs(LogStateMachine state, Command command) {
        if (command instanceof Command.Redeliver redeliver) {
            return redeliver.offsets().entrySet().stream()
                    .filter(part -> state.queues()
                            .settings(part.getKey(), redeliver.group())
                            .isPresent())
                    .mapToLong(part -> part.getValue().offsets())
                    .sum();
        }
        return command instanceof Command.UseQueues use
                ? use.requests().stream()
                        .mapToLong(request -> request instanceof QueueRequest.Reset reset
                                ? reset.unfinished().offsets()
                                : 0)
                        .sum()
                : 0;
    }

    /** Returns an upper bound for the heap that a command adds, apart from jobs, if that can be much more than its own length. */
    public static long growthBytes(LogStateMachine state, Command command) {
        long items = switch (command) {
            case Command.AtomicAppend atomic ->
                atomic.items().size() + atomic.moves().size();
            case Command.JoinTransaction join -> join.logIds().size();

            case Command.UseQueues use ->
                use.requests().stream()
                        .filter(QueueRequest.Configure.class::isInstance)
                        .count();
            default -> 0;
        };
        return items * LARGEST_ITEM_BYTES + seriesBytes(state, command);
    }

    /**
     * Returns the heap that a command for a series would add, or 0 for any other command. That can be tens of megabytes, so such a
     * command is judged by the usage that it would lead to.
     */
    public static long seriesBytes(LogStateMachine state, Command command) {
        return switch (command) {
            case Command.CreateSeries create -> HeapMeter.seriesBytes(create.name(), create.count(), retention(create));
            case Command.GrowSeries(long _, LogSeries series, int newCount) -> {
                LogState first = state.catalog.log(series.logName(0));
                int added = newCount - series.count();
                yield HeapMeter.seriesBytes(
                                series.name(), added, first == null ? LogSettings.KEEP_ALL : first.settings())
                        + added * inheritedBytes(first);
            }
            case Command.ConfigureTopicQueue configure ->
                newCursors(state, configure.series(), configure.queue()) * QUEUE_BYTES;
            case Command.Lease lease when lease.wholeTopic() -> partitions(state, lease.logId()) * CURSOR_BYTES;
            case Command.MoveTopicCursor move
            when !move.offsets().isEmpty() -> newCursors(state, move.series(), move.cursor()) * CURSOR_BYTES;
            case Command.ConfigureSeries(LogSeries series, var _, var _, var _) ->
                HeapMeter.extrasBytes(IntStream.range(0, Math.max(1, series.count()))
                        .mapToObj(number -> state.catalog.log(series.logName(number)))
                        .takeWhile(Objects::nonNull)
                        .filter(log -> log != null && !log.hasExtras())
                        .count());
            default -> 0;
        };
    }

    private static LogSettings retention(Command.CreateSeries create) {
        try {
            return LogPolicy.changed(LogSettings.KEEP_ALL, create.settings());
        } catch (IllegalArgumentException e) {
            return LogSettings.KEEP_ALL; // such a command creates nothing
        }
    }

    private static long partitions(LogStateMachine state, long logId) {
        LogState log = state.byId.get(logId);
        return log == null
                ? 0
                : state.topics().of(log.name()).map(KnownTopic::partitions).orElse(0);
    }

    private static long inheritedBytes(@Nullable LogState first) {
        return first == null
                ? 0
                : first.topic().cursors().size() * CURSOR_BYTES
                        + first.topic().queues().size() * QUEUE_BYTES;
    }

    private static long newCursors(LogStateMachine state, LogSeries series, String cursor) {
        LogState first = state.catalog.log(series.logName(0));
        return first != null
                        && (first.topic().cursors().contains(cursor)
                                || first.topic().queues().containsKey(cursor))
                ? 0
                : series.count();
    }

    /** Returns the kind of state for which there is no room, or empty if the batch may be written. */
    public Optional<Kind> refuses(LogStateMachine state, AppendItem item) {
        HeapUsage usage = withReserve(state.heapUsage());
        return usage.bytes() < bytes
                ? Optional.empty()
                : Optional.ofNullable(new Check(state, usage, bytes).append(item));
    }

    /** The limit is reached. The methods return the kind that is refused, or null. Commands for missing logs pass, and get their usual error. */
    private record Check(LogStateMachine state, HeapUsage usage, long limitBytes) {
        @Nullable
        Kind refuses(Command command) {
            return switch (command) {
                case Command.Create create -> create(create.name());
                case Command.Configure configure when configure.create() -> create(configure.name());
                case Command.Configure configure -> addExtras(state.catalog.log(configure.name()));
                case Command.CreateSeries create -> create(create.name() + "/0");
                case Command.GrowSeries _ -> add(Kind.LOGS);
                case Command.ConfigureSeries configure -> configure(configure);
                case Command.ConfigureTopicQueue _, Command.MoveTopicCursor _ ->
                    seriesBytes(state, command) > 0 ? add(Kind.CURSORS) : null;
                case Command.FenceTopic fence ->
                    addExtras(state.catalog.log(
                            fence.series().logName(fence.series().count() - 1)));
                case Command.InitTransactions init ->
                    state.transactions().find(init.id()).isPresent() ? null : add(Kind.TRANSACTIONS);
                case Command.JoinTransaction join ->
                    join.logIds().stream().anyMatch(this::isFullOfAborts)
                            ? Kind.COMPACTED_RANGES
                            : grow(Kind.TRANSACTIONS);
                case Command.Alter alter -> addExtras(state.catalog.log(alter.name()));
                case Command.Fence fence -> addExtras(state.catalog.log(fence.name()));
                case Command.Append append -> first(append.items(), this::append);
                case Command.AtomicAppend atomic -> {
                    Kind refused = first(atomic.items(), this::append);
                    yield refused != null
                            ? refused
                            : first(
                                    atomic.moves(),
                                    move -> move(state.byId.get(move.logId()), move.cursor(), move.offset()));
                }
                case Command.CommitCursor commit ->
                    move(state.catalog.log(commit.name()), commit.cursor(), commit.offset());
                case Command.Lease lease -> lease.wholeTopic() ? add(Kind.CURSORS) : lease(lease);
                case Command.Redeliver _ -> grow(Kind.CURSORS);
                case Command.UseQueues use -> first(use.requests(), this::queue);
                case Command.OpenProducer open -> open.remove() ? null : useProducer(open.logId(), open.producerId());
                case Command.ResolveProducer resolve -> resolve(resolve);
                case Command.SkipOffsets skip ->
                    skip.toOffset() > skip.fromOffset()
                            ? add(Kind.COMPACTED_RANGES)
                            : addExtras(state.byId.get(skip.logId()));
                case Command.Compact compact -> compact(compact);
                case Command.Import batches ->
                    batches.items().stream().anyMatch(this::leavesGap) ? add(Kind.COMPACTED_RANGES) : null;
                case Command.ImportState _ -> add(Kind.LOGS);
                case Command.ChangeAccess _ -> null; // the access table has its own limit
                case Command.Seal _,
                        Command.Trim _,
                        Command.Delete _,
                        Command.DeleteSeries _,
                        Command.TrimSeries _,
                        Command.Supersede _,
                        Command.SoftDelete _,
                        Command.Undelete _,
                        Command.Purge _,
                        Command.MarkBackup _,
                        Command.ImportKeys _,
                        Command.FinishRestore _,
                        Command.DeclareTopic _,
                        Command.PinTransaction _,
                        Command.EndTransaction _,
                        Command.ExpireTransactions _,
                        Command.Expire _,
                        Command.Retain _,
                        Command.ForgetProducers _,
                        Command.Rewind _,
                        Command.Archive _,
                        Command.SweepPacks _,
                        Command.AdoptPacks _,
                        Command.ForgetDeletedLogs _,
                        Command.ChangePages _,
                        Command.Upgrade _ -> null;
            };
        }

        private static <T> @Nullable Kind first(List<T> parts, Function<T, @Nullable Kind> check) {
            return parts.stream()
                    .map(check)
                    .filter(Objects::nonNull)
                    .findFirst()
                    .orElse(null);
        }

        private @Nullable Kind add(Kind kind) {
            return usage.of(kind).bytes() >= limitBytes / 20 ? kind : grow(kind);
        }

        private @Nullable Kind grow(Kind kind) {
            return usage.bytes() - limitBytes >= limitBytes / 5 ? kind : null;
        }

        /**
         * Returns whether a log has too many aborted ranges for the heap. An abort cannot be refused, so without this check the ranges
         * would grow until nothing else in the cluster could.
         */
        private boolean isFullOfAborts(long logId) {
            LogState log = state.byId.get(logId);
            return log != null
                    && !log.policy().compactByKey()
                    && log.compaction().removed().size() >= MANY_RANGES
                    && add(Kind.COMPACTED_RANGES) != null;
        }

        private boolean leavesGap(AppendItem item) {
            LogState log = state.byId.get(item.logId());
            return log != null && item.expectedOffset() > log.endOffset();
        }

        private @Nullable Kind create(String name) {
            return state.catalog.log(name) == null ? add(Kind.LOGS) : null;
        }

        private @Nullable Kind configure(Command.ConfigureSeries configure) {
            LogState first = state.catalog.log(configure.series().logName(0));
            String attributes = configure.attributes();
            boolean longer = first != null
                    && attributes != null
                    && attributes.length() > first.attributes().length();
            return longer || seriesBytes(state, configure) > 0 ? grow(Kind.LOGS) : null;
        }

        private @Nullable Kind addExtras(@Nullable LogState log) {
            return log == null || log.hasExtras() ? null : grow(Kind.LOGS);
        }

        @Nullable
        Kind append(AppendItem item) {
            LogState log = state.byId.get(item.logId());
            if (log == null) {
                return null;
            }
            // A later batch of an unknown producer is refused by the log, unless the first one is still on its way.
            if (item.producerId() != 0 && (item.sequence() == 0 || grow(Kind.PRODUCERS) != null)) {
                int window = window(log, item.producerId());
                Kind refused =
                        window < 0 ? add(Kind.PRODUCERS) : window < ProducerState.WINDOW ? grow(Kind.PRODUCERS) : null;
                if (refused != null) {
                    return refused;
                }
            }
            if (item.transactional() && grow(Kind.TRANSACTIONS) != null) {
                return Kind.TRANSACTIONS;
            }
            if (state.version() < StateVersion.INDEX_FILES && grow(Kind.BATCHES) != null) {
                return Kind.BATCHES; // they cannot leave the heap yet
            }
            return item.writerEpoch() == Command.NO_EPOCH ? null : addExtras(log);
        }

        /** Returns the number of batches that are remembered of a producer, or -1 if it is unknown. */
        private static int window(LogState log, long producerId) {
            return log.readProducers(producers -> {
                ProducerState producer = producers.get(producerId);
                return producer == null ? -1 : producer.window.size();
            });
        }

        private @Nullable Kind useProducer(long logId, long producerId) {
            LogState log = state.byId.get(logId);
            return log == null || window(log, producerId) >= 0 ? null : add(Kind.PRODUCERS);
        }

        /** A client must be able to settle an unknown outcome, so this counts as the growth of an existing producer. */
        private @Nullable Kind resolve(Command.ResolveProducer resolve) {
            return useProducer(resolve.logId(), resolve.producerId()) == null ? null : grow(Kind.PRODUCERS);
        }

        private @Nullable Kind move(@Nullable LogState log, String cursor, long offset) {
            return log == null || offset == Command.NO_CURSOR || cursor(log, cursor) != null ? null : add(Kind.CURSORS);
        }

        private @Nullable Kind queue(QueueRequest request) {
            if (!(request instanceof QueueRequest.Configure configure)) {
                return null;
            }
            QueueSettings old = state.queues()
                    .settings(configure.logId(), configure.queue())
                    .orElse(null);
            if (old == null) {
                return add(Kind.CURSORS);
            }
            return configure.settings().deadLetterLog().length()
                            > old.deadLetterLog().length()
                    ? grow(Kind.CURSORS)
                    : null;
        }

        private @Nullable Kind lease(Command.Lease lease) {
            LogState log = state.byId.get(lease.logId());
            if (log == null) {
                return null;
            }
            CursorState cursor = cursor(log, lease.cursor());
            if (cursor == null) {
                return add(Kind.CURSORS);
            }
            return lease.durationMs() > 0
                            && lease.owner().length() > cursor.owner().length()
                    ? grow(Kind.CURSORS)
                    : null;
        }

        private static @Nullable CursorState cursor(LogState log, String name) {
            return log.hasExtras()
                    ? log.<@Nullable CursorState>withCursors(
                            cursors -> cursors.all().get(name))
                    : null;
        }

        /** A compaction that joins as many ranges as it adds is always accepted. */
        private @Nullable Kind compact(Command.Compact compact) {
            LogState log = state.byId.get(compact.logId());
            if (log == null || add(Kind.COMPACTED_RANGES) == null) {
                return null;
            }
            OffsetRanges old = log.compaction().removed();
            return old.union(compact.compaction().removed()).size() > old.size() ? Kind.COMPACTED_RANGES : null;
        }
    }
}
