package io.walnut.node.service.queue;

import com.google.common.util.concurrent.RateLimiter;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.append.AppendMeter;
import io.walnut.node.service.batch.BatchCheck;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.TopicNames;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.machine.Queues;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeoutException;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns the jobs that are rejected or have used up their attempts into dead letters, while this node leads. One command appends the letters
 * and finishes their jobs. If that fails, the jobs stay in their queue, where the metrics show them.
 */
public final class DeadLetters implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DeadLetters.class);
    private static final Duration INTERVAL = Duration.ofMillis(500);
    private static final Duration RETRY_PAUSE = Duration.ofSeconds(5);
    private static final int MAX_LETTERS = 100;

    private final LogReplica replica;
    private final LogLeader leader;
    private final TopicNames names;
    private final NodeConfig config;
    private final AppendMeter meter;
    private final Environment environment;
    private final ScheduledExecutorService timer;
    private final RateLimiter warnings = RateLimiter.create(1.0 / 60);

    /** When to try again, by the id of the log and the name of the queue. Used only by the timer. */
    private final Map<String, Long> pausedUntilNanos = new HashMap<>();

    public DeadLetters(LogReplica replica, LogLeader leader, TopicNames names, NodeConfig config, AppendMeter meter) {
        this.replica = replica;
        this.leader = leader;
        this.names = names;
        this.config = config;
        this.meter = meter;
        this.environment = replica.environment();
        this.timer = environment.newTimer("dead-letters");
        new PeriodicTask("write dead letters", this::writeAll).schedule(timer, INTERVAL, INTERVAL);
    }

    private void writeAll() {
        try {
            leader.requireLeader();
            for (boolean more = true; more && !timer.isShutdown(); ) {
                pausedUntilNanos.values().removeIf(until -> environment.nanoTime() - until >= 0);
                more = false;
                for (Queues.Dead dead : replica.queues().dead(leader.nowMs(), MAX_LETTERS)) {
                    more |= tryToWrite(dead);
                }
            }
        } catch (ServiceException e) {
            pausedUntilNanos.clear(); // this node does not lead
        }
    }

    private boolean tryToWrite(Queues.Dead dead) {
        String key = dead.logId() + " " + dead.queue();
        LogInfo log = replica.find(dead.logId()).orElse(null);
        if (log == null || pausedUntilNanos.containsKey(key)) {
            return false;
        }
        try {
            write(log, dead);
            return true;
        } catch (ServiceException e) {
            // These two codes mean that a consumer or a trim got to the jobs first.
            if (e.code() != Code.LOCK_LOST && e.code() != Code.OFFSET_TRIMMED) {
                pausedUntilNanos.put(key, environment.nanoTime() + RETRY_PAUSE.toNanos());
                // After an outage, the jobs may turn out to be alive.
                if (e.code() != Code.UNAVAILABLE && e.code() != Code.NOT_LEADER && warnings.tryAcquire()) {
                    LOG.warn(
                            "queue={} log={}: cannot write dead letters to '{}', and keeps their jobs: {}",
                            dead.queue(),
                            log.name(),
                            dead.settings().deadLetterLog(),
                            e.getMessage());
                }
            }
            return false;
        }
    }

    private void write(LogInfo log, Queues.Dead dead) throws ServiceException {
        List<JobRange> ranges = dead.ranges().stream()
                .sorted(Comparator.comparingLong(JobRange::from))
                .toList();
        List<AppendItem> items = List.of();
        int bytes = 0;
        if (!dead.settings().deadLetterLog().isEmpty()) {
            LogInfo target = target(log, dead.settings().deadLetterLog());
            LogPolicy policy = replica.logs().policy(target.id());

            List<JobRange> written = new ArrayList<>();
            ByteBuffer letters = letters(log, ranges, dead.queue(), policy, written);
            if (written.isEmpty()) {
                return; // a compaction has removed the records, and their jobs
            }
            ranges = written;
            bytes = letters.remaining();
            items = List.of(item(target, policy, letters, written.size()));
        }
        List<Settlement> settlements = ranges.stream()
                .map(range -> Settlement.of(
                        log.id(), dead.queue(), range, Settlement.Outcome.DEAD_LETTER, Settlement.DEFAULT_DURATION))
                .toList();
        var command = new Command.AtomicAppend(leader.nowMs(), items, List.of(), settlements);
        if (items.isEmpty()) {
            Result _ = apply(command);
        } else {
            Result _ = meter.measure(bytes, () -> apply(command));
            meter.appended(settlements.size(), bytes);
        }
    }

    private Result apply(Command.AtomicAppend command) throws ServiceException {
        try {
            var result = (Result.Appends) environment
                    .orTimeout(leader.apply(command), config.append().timeout())
                    .join();
            if (!result.outcomes().isEmpty()
                    && result.outcomes().getFirst() instanceof Result.NotAppended(Result.Rejection why)) {
                throw ServiceException.rejected(why);
            }
            return result;
        } catch (CompletionException e) {
            throw e.getCause() instanceof TimeoutException
                    ? ServiceException.unavailable("no majority answered in time")
                    : ServiceException.from(e);
        }
    }

    /** The letters of one log all go to the same partition of a topic. */
    private LogInfo target(LogInfo source, String name) throws ServiceException {
        LogInfo target = names.resolve(name)
                .flatMap(series ->
                        replica.find(series.logName(Math.floorMod(source.id(), Math.max(1, series.count())))))
                .orElseThrow(() -> ServiceException.notFound(name));
        checkTarget(replica, target);
        return target;
    }

    static void checkTarget(LogReplica replica, LogInfo target) throws ServiceException {
        String problem = replica.logs().policy(target.id()).compactByKey()
                ? "is compacted by key, which would remove dead letters"
                : target.sealed()
                        ? "is sealed"
                        : replica.logs().writerEpoch(target.id()) != Command.NO_EPOCH
                                ? "accepts only a writer with an epoch"
                                : "";
        if (!problem.isEmpty()) {
            throw ServiceException.refused(
                    "the dead-letter log '" + target.name() + "' " + problem + "; choose another log");
        }
    }

    /** A dead job. It has no record if that is lost for good. */
    private record Source(long offset, RecordPage.@Nullable Run record) {}

    /** Reads the records of the first jobs in these ranges, up to a size limit. */
    private List<Source> read(LogInfo log, List<JobRange> ranges) throws ServiceException {
        var reader = new JobReader(replica, log, config.limits().batchBytes() / 2);
        try {
            reader.read(ranges);
        } catch (ServiceException.Damaged e) {
            if (!e.accepted) {
                throw e;
            }
            if (reader.runs().isEmpty()) {
                return JobOperations.within(ranges, e.startOffset, e.endOffset).stream()
                        .flatMapToLong(range -> LongStream.range(range.from(), range.to()))
                        .limit(MAX_LETTERS)
                        .mapToObj(offset -> new Source(offset, null))
                        .toList();
            }
        }
        return new Delivery(log, ranges, reader.runs(), 0, 0)
                .jobs().stream()
                        .map(job -> new Source(job.receipt().offset(), job.record()))
                        .toList();
    }

    /** Returns as many letters as fit into a batch, and adds their jobs to {@code written}. */
    private ByteBuffer letters(
            LogInfo log, List<JobRange> ranges, String queue, LogPolicy policy, List<JobRange> written)
            throws ServiceException {
        List<ByteBuffer> letters = new ArrayList<>();
        int bytes = 0;
        for (Source source : read(log, ranges)) {
            long offset = source.offset;
            JobRange range = ranges.stream()
                    .filter(each -> each.to() > offset)
                    .findFirst()
                    .orElseThrow();
            ByteBuffer letter = letter(log.name(), queue, range, source, policy);
            if (!letters.isEmpty()
                    && (letters.size() == MAX_LETTERS
                            || bytes + letter.remaining() > config.limits().batchBytes())) {
                break;
            }
            letters.add(letter);
            bytes += letter.remaining();
            written.add(range.between(offset, offset + 1));
        }
        ByteBuffer batch = ByteBuffer.allocate(bytes);
        letters.forEach(batch::put);
        return batch.flip();
    }

    /** If the record is lost, or too large for the dead-letter log, the letter has only the headers, with as much of the error as fits. */
    private ByteBuffer letter(String log, String queue, JobRange job, Source source, LogPolicy policy)
            throws ServiceException {
        String error = job.failure();
        for (RecordPage.Run record = source.record; ; record = null) {
            List<Header> headers = LetterHeaders.of(log, source.offset, queue, job.attempts(), error, record != null);
            ByteBuffer letter = record != null
                    ? LetterHeaders.replace(record, headers)
                    : new BatchWriter()
                            .add(null, ByteBuffer.allocate(0), headers, BatchWriter.BATCH_TIME)
                            .bytes();
            try {
                RecordTimes _ = check(policy, letter, 1);
                return letter;
            } catch (ServiceException e) {
                if (record == null && error.isEmpty()) {
                    throw e;
                }
            }
            error = record != null ? error : error.substring(0, error.length() / 2);
        }
    }

    /** The cluster has accepted these records before, so the configured limits do not apply again. */
    private RecordTimes check(LogPolicy policy, ByteBuffer batch, int count) throws ServiceException {
        return new BatchCheck(config.largestBatchBytes(), policy).check(batch, count, BatchCheck.crc32c(batch));
    }

    private AppendItem item(LogInfo target, LogPolicy policy, ByteBuffer letters, int count) throws ServiceException {
        RecordTimes times = check(policy, letters, count);
        ByteBuffer stored = BatchCompression.compress(letters.asReadOnlyBuffer(), policy.codec());
        return new AppendItem(target.id(), 0, 0, 0, count, BatchCheck.crc32c(letters), stored).withRecordTimes(times);
    }

    @Override
    public void close() {
        timer.shutdown(); // an interrupt would close the file that it is reading
    }
}
