package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * The manual's promises about queues. The model keeps every job separately and for ever, whereas the state keeps ranges and forgets finished
 * jobs.
 */
public final class ModelQueues {
    private static final long LONGEST_BACKOFF_MS = 15 * 60_000;

    private final Model model;
    private final Map<Key, Queue> queues = new LinkedHashMap<>();

    private record Key(long logId, String name) {}

    private static final class Queue {
        final Map<Long, Job> jobs = new HashMap<>();
        QueueSettings settings;

        /** Below this offset, only the records in {@link #jobs} are jobs. */
        long start;

        long renewedTerm;

        // The totals after the previous entry, and the number of retries that the current entry has begun.
        QueueInfo.Totals totals = QueueInfo.Totals.NONE;
        long laterAttempts;

        long configuredMs;
        long earlierDelayMs;

        /** A take that was planned before the settings changed may still have the old delay. */
        long shortestDelayMs(long nowMs) {
            return nowMs - configuredMs < 2000 ? Math.min(earlierDelayMs, settings.delayMs()) : settings.delayMs();
        }
    }

    private static final class Job {
        int attempts;
        long receipt;
        boolean locked;
        boolean rejected;

        /** There has been an outage during the lock, and its consumer has not been heard from since. */
        boolean excused;

        long dueMs;
        long dueIndex;
        long requestId;
        String error = "";
        long lockTerm;
        long endedIndex = ModelRecord.NEVER;

        @Override
        public String toString() {
            return "attempts=" + attempts + " locked=" + locked + " rejected=" + rejected + " due=" + dueMs
                    + (endedIndex == ModelRecord.NEVER ? "" : " ended");
        }
    }

    ModelQueues(Model model) {
        this.model = model;
    }

    /** Returns the names of the queues of a log. */
    public List<String> of(ModelLog log) {
        return queues.keySet().stream()
                .filter(key -> key.logId == log.id)
                .map(Key::name)
                .toList();
    }

    public QueueInfo info(ModelLog log, String name, long nowMs) {
        return model.replica
                .queues()
                .info(log.id, name, nowMs)
                .orElseThrow(() -> new BrokenRule("a queue stays until it is deleted", name));
    }

    public QueueSettings settings(ModelLog log, String name) {
        return queues.get(new Key(log.id, name)).settings;
    }

    public boolean mayHaveLocks(ModelLog log, String name) {
        Queue queue = queues.get(new Key(log.id, name));
        return queue != null
                && queue.jobs.values().stream()
                        .anyMatch(job ->
                                job.locked && job.endedIndex == ModelRecord.NEVER && !isSurelyDue(job, model.nowMs));
    }

    /** Returns whether a record is an unfinished job of a queue for which retention waits. */
    boolean keeps(ModelRecord record) {
        return queues.entrySet().stream()
                .filter(queue -> queue.getKey().logId == record.log.id
                        && queue.getValue().settings.keepsUnfinished())
                .anyMatch(queue -> unfinished(queue.getKey()).anyMatch(record::equals));
    }

    /** Returns whether the log's first record is a job that retention must not pass. */
    public boolean mayHoldRetention(ModelLog log) {
        return log.live().findFirst().filter(this::keeps).isPresent();
    }

    /** Returns the jobs that a take must be able to get at a time. */
    public List<ModelRecord> ready(ModelLog log, String name, long timeMs) {
        long delayMs = settings(log, name).delayMs();
        return ready(
                new Key(log.id, name),
                timeMs,
                record -> delayMs == 0
                        || record.appendedMs + delayMs + model.clocks.slackSince(record.appendedIndex) < timeMs);
    }

    private List<ModelRecord> ready(Key key, long timeMs, Predicate<ModelRecord> isOldEnough) {
        return unfinished(key)
                .filter(_ -> !queues.get(key).settings.paused())
                .filter(record -> {
                    Job job = queues.get(key).jobs.get(record.offset);
                    return job == null
                            ? record.offset < record.log.stableOffset() && isOldEnough.test(record)
                            : !isSpent(key, job) && isSurelyDue(job, timeMs);
                })
                .toList();
    }

    /** Returns whether the current entry has finished a job. */
    public boolean hasJustEnded(long logId, String name, long offset) {
        return job(new Key(logId, name), offset).endedIndex == model.index();
    }

    /** A job that has been delivered. The receipt is that of its last delivery. */
    public record JobState(int attempts, long receipt, boolean locked, boolean rejected, boolean ended, long dueMs) {}

    /** Returns nothing for a job that was never delivered, or whose queue is gone. */
    public Optional<JobState> stateOf(long logId, String name, long offset) {
        return Optional.ofNullable(queues.get(new Key(logId, name)))
                .map(queue -> queue.jobs.get(offset))
                .map(job -> new JobState(
                        job.attempts,
                        job.receipt,
                        job.locked,
                        job.rejected,
                        job.endedIndex != ModelRecord.NEVER,
                        job.dueMs));
    }

    private Job job(Key key, long offset) {
        return queues.get(key).jobs.computeIfAbsent(offset, _ -> new Job());
    }

    void apply(Command.UseQueues command, Result.Queues result) {
        for (int i = 0; i < command.requests().size(); i++) {
            Result.QueueOutcome outcome = result.outcomes().get(i);
            QueueRequest request = command.requests().get(i);
            grounds(request, command.timestampMs())
                    .and(model.ofOlderState())
                    .judge(model.noteRefusal(outcome.rejection()), request);
            if (outcome.rejection() == null) {
                switch (request) {
                    case QueueRequest.Configure configure -> {
                        configure(configure);
                        model.topics.queueConfigured(model.log(configure.logId()), configure.queue());
                    }
                    case QueueRequest.Reset reset -> reset(reset);
                    case QueueRequest.Take take -> take(take, outcome.taken(), command.timestampMs());
                    case QueueRequest.Settle settle -> settle(settle.settlements(), List.of(), command.timestampMs());
                    case QueueRequest.RenewLocks renew ->
                        renew(new Key(renew.logId(), renew.queue()), command.timestampMs());
                }
            }
        }
    }

    private Grounds grounds(QueueRequest request, long timeMs) {
        return switch (request) {
            case QueueRequest.Configure configure ->
                model.cursors
                        .unleased(configure.logId(), configure.queue(), timeMs)
                        .must(!model.log(configure.logId()).exists(), Reason.LOG_NOT_FOUND);
            case QueueRequest.Reset reset ->
                exists(reset.logId(), reset.queue())
                        .and(unlocked(reset.logId(), reset.queue(), timeMs))
                        .may(reset.nextOffset() > model.log(reset.logId()).stableOffset(), Reason.OFFSET_BEYOND_END);
            case QueueRequest.Take take -> exists(take.logId(), take.queue());
            case QueueRequest.RenewLocks renew -> exists(renew.logId(), renew.queue());
            case QueueRequest.Settle settle -> grounds(settle.settlements(), false, timeMs);
        };
    }

    private Grounds exists(long logId, String name) {
        return new Grounds()
                .must(!model.log(logId).exists(), Reason.LOG_NOT_FOUND)
                .must(!queues.containsKey(new Key(logId, name)), Reason.QUEUE_NOT_FOUND);
    }

    /** Returns the grounds for refusing to move or remove a queue. */
    Grounds unlocked(long logId, String name, long timeMs) {
        var key = new Key(logId, name);
        var grounds = new Grounds();
        if (queues.containsKey(key)) {
            queues.get(key).jobs.forEach((offset, job) -> {
                boolean locked = job.locked && job.endedIndex == ModelRecord.NEVER;
                grounds.must(locked && isLive(key, offset) && !isDue(job, timeMs), Reason.QUEUE_CONFLICT)
                        .may(locked && !isSurelyDue(job, timeMs), Reason.QUEUE_CONFLICT);
            });
        }
        return grounds;
    }

    Grounds grounds(List<Settlement> settlements, boolean withRecords, long timeMs) {
        var grounds = new Grounds();
        for (Settlement settlement : settlements) {
            if (settlement.endsRedelivery()) {
                grounds.and(model.redeliveries.grounds(settlement, timeMs));
                continue;
            }
            var key = new Key(settlement.logId(), settlement.queue());
            grounds.and(exists(key.logId, key.name));
            for (long offset = settlement.from(); offset < settlement.to() && queues.containsKey(key); offset++) {
                Job job = queues.get(key).jobs.get(offset);
                boolean dead = settlement.outcome() == Settlement.Outcome.DEAD_LETTER;
                boolean valid = job != null
                        && job.endedIndex == ModelRecord.NEVER
                        && job.receipt == settlement.receipt()
                        && (job.locked || dead);
                grounds.must(isLive(key, offset) ? !valid : withRecords, Reason.LOCK_LOST)
                        .may(
                                !isLive(key, offset) || (valid && dead && !isSurelyDead(key, job, timeMs)),
                                Reason.LOCK_LOST);
            }
        }
        return grounds;
    }

    private boolean isSpent(Key key, Job job) {
        return job.rejected
                || job.attempts - (job.excused ? 1 : 0)
                        >= queues.get(key).settings.maxAttempts();
    }

    private boolean isSurelyDead(Key key, Job job, long timeMs) {
        return isSpent(key, job) && isSurelyDue(job, timeMs);
    }

    private void renew(Key key, long timeMs) {
        Queue queue = queues.get(key);
        queue.renewedTerm = model.term();
        for (Job job : queue.jobs.values()) {
            if (job.locked && job.endedIndex == ModelRecord.NEVER) {
                job.excused = true;
                job.dueMs = Math.max(job.dueMs, timeMs + Math.min(queue.settings.lockMs(), 30_000));
            }
        }
    }

    /** queues.md: "An undelete renews the locks in the same way." */
    void undeleted(ModelLog log, long timeMs) {
        if (timeMs != 0) {
            of(log).forEach(name -> renew(new Key(log.id, name), timeMs));
            return;
        }
        // upgrades.md: before version 6, "An undelete renews no locks". Bug: undelete-renews-no-locks.
        check(model.versionAtElection() < 6, "an undelete renews all locks", () -> log.name);
        of(log).forEach(name -> queues.get(new Key(log.id, name)).renewedTerm = model.term());
    }

    /** Judges the expiry of a lock. */
    private void expire(Key key, Job job, long timeMs, Supplier<String> found) {
        // upgrades.md: "Until the upgrade is finalized, a change of leader can cost a job an attempt". Bug:
        // locks-not-renewed.
        check(
                job.lockTerm == model.term()
                        || queues.get(key).renewedTerm == model.term()
                        || timeMs - model.clocks.slackSince(model.index())
                                <= model.electedMs // planned before the election
                        || model.versionAtElection() < 5,
                "a new leader renews all locks",
                found);
        job.attempts -= job.excused ? 1 : 0;
    }

    void configure(QueueRequest.Configure configure) {
        ModelLog log = model.log(configure.logId());
        model.cursors.becameQueue(log.id, configure.queue());
        Queue before = queues.get(new Key(log.id, configure.queue()));
        if (before != null) {
            before.earlierDelayMs = before.shortestDelayMs(model.nowMs);
        }
        queues.computeIfAbsent(new Key(log.id, configure.queue()), _ -> {
                            var queue = new Queue();
                            queue.start = Math.min(
                                    log.stableOffset(),
                                    log.cursors.getOrDefault(configure.queue(), configure.startOffset()));
                            return queue;
                        })
                        .settings =
                configure.settings();
        queues.get(new Key(log.id, configure.queue())).configuredMs = model.nowMs;
        model.redeliveries.becameQueue(log, configure.queue());
    }

    void reset(QueueRequest.Reset reset) {
        var key = new Key(reset.logId(), reset.queue());
        Queue queue = queues.get(key);
        queue.start = Math.min(reset.nextOffset(), model.log(reset.logId()).stableOffset());
        queue.jobs.clear();
        for (int i = 0; i < reset.unfinished().size(); i++) {
            LongStream.range(
                            reset.unfinished().from(i),
                            Math.min(reset.unfinished().to(i), queue.start))
                    .forEach(offset -> job(key, offset));
        }
    }

    /** queues.md: a redelivered job "gets all its attempts again". One that is not finished stays as it is. */
    void redeliver(ModelLog log, String name, long offset) {
        var key = new Key(log.id, name);
        if (isLive(key, offset) && unfinished(key).noneMatch(record -> record.offset == offset)) {
            queues.get(key).jobs.put(offset, new Job());
        }
    }

    /** Returns the number of jobs that have been delivered, or are to be delivered again, and have not ended. */
    long open(ModelLog log, String name) {
        return queues.get(new Key(log.id, name)).jobs.values().stream()
                .filter(job -> job.endedIndex == ModelRecord.NEVER)
                .count();
    }

    /** For a command that has set or removed a cursor. */
    void moved(Command.CursorMove move) {
        queues.remove(new Key(move.logId(), move.cursor()));
    }

    private boolean isLive(Key key, long offset) {
        ModelRecord record = model.log(key.logId).records.get(offset);
        return record != null && record.isLive();
    }

    private boolean isDue(Job job, long timeMs) {
        return job.dueMs <= timeMs + model.clocks.slackSince(job.dueIndex);
    }

    private boolean isSurelyDue(Job job, long timeMs) {
        return job.dueMs <= timeMs - model.clocks.slackSince(job.dueIndex);
    }

    private void take(QueueRequest.Take take, List<JobRange> taken, long timeMs) {
        var key = new Key(take.logId(), take.queue());
        Queue queue = queues.get(key);
        boolean repeats = take.requestId() != 0
                && queue.jobs.values().stream().anyMatch(job -> job.requestId == take.requestId());
        List<ModelRecord> ready = ready(key, timeMs, record -> record.offset < take.belowOffset());
        long count = taken.stream().mapToLong(JobRange::size).sum();
        // queues.md: the last attempt "is delivered alone". Bug: waiting-job-holds-up-new-ones.
        boolean anyLastAttempt = Stream.concat(
                        queue.jobs.values().stream()
                                .filter(job -> job.endedIndex == ModelRecord.NEVER && isDue(job, timeMs)),
                        ready.stream().map(record -> queue.jobs.getOrDefault(record.offset, new Job())))
                .anyMatch(job -> job.attempts + 1 >= queue.settings.maxAttempts());
        boolean tookLastAttempt = taken.stream().anyMatch(range -> range.attempts() >= queue.settings.maxAttempts());
        long delivered = count
                + queue.jobs.values().stream()
                        .filter(job -> job.endedIndex == ModelRecord.NEVER)
                        .count();
        // queues.md: at its limits, "a queue delivers no new job". Bug: waiting-job-holds-up-new-ones.
        boolean limited = delivered >= Math.min(model.limits.maxLockedJobs, model.limits.maxWaitingJobs);
        long least = limited
                ? 0
                : Math.min(
                        Math.min(ready.size(), take.count()), anyLastAttempt || tookLastAttempt ? 1 : Long.MAX_VALUE);
        check(
                repeats || (least <= count && count <= take.count()),
                "a take gets the jobs that are ready",
                () -> take + " gets " + taken + " of " + ready + ", and leaves "
                        + model.replica.queues().unfinished(key.logId, key.name));
        taken.forEach(range -> take(take, range, timeMs));
    }

    private Stream<ModelRecord> unfinished(Key key) {
        Queue queue = queues.get(key);
        return model.log(key.logId)
                .live()
                .filter(record -> queue.jobs.containsKey(record.offset)
                        ? queue.jobs.get(record.offset).endedIndex == ModelRecord.NEVER
                        : record.offset >= queue.start);
    }

    private void take(QueueRequest.Take take, JobRange range, long timeMs) {
        var key = new Key(take.logId(), take.queue());
        Queue queue = queues.get(key);
        ModelLog log = model.log(take.logId());
        for (long offset = range.from(); offset < range.to(); offset++) {
            String name = key + " offset " + offset;
            check(
                    isLive(key, offset)
                            && offset < log.stableOffset()
                            && (offset >= queue.start || queue.jobs.containsKey(offset)),
                    "a job is a readable record",
                    () -> name);
            ModelRecord record = log.records.get(offset);
            check(
                    queue.jobs.containsKey(offset)
                            || model.mayHaveReached(
                                    record.appendedMs + queue.shortestDelayMs(model.nowMs), record.appendedIndex),
                    "a delay holds",
                    () -> name);
            Job job = job(key, offset);
            Supplier<String> found = () -> name + " " + job + ", taken as " + range;
            check(job.endedIndex == ModelRecord.NEVER && !job.rejected, "a job ends once", found);
            if (!job.locked || job.receipt != range.receipt()) {
                check(!queue.settings.paused(), "a paused queue delivers no job", found);
                // A take can be committed after a command with a later time.
                check(isDue(job, Math.max(timeMs, model.nowMs)), job.locked ? "a lock holds" : "a delay holds", found);
                check(
                        range.error().equals(job.locked && !job.excused ? JobRange.LOCK_EXPIRED : job.error),
                        "a job has the error of its last attempt",
                        found);
                job.error = range.error();
                if (job.locked) {
                    expire(key, job, timeMs, found);
                }
                check(
                        range.attempts() == ++job.attempts && job.attempts <= queue.settings.maxAttempts(),
                        "attempts are counted",
                        found);
                queue.laterAttempts += job.attempts > 1 ? 1 : 0;
                check(
                        job.attempts < queue.settings.maxAttempts()
                                || range.size() == 1
                                || (job.attempts == 1 && model.version() < StateVersion.SINGLE_ATTEMPTS),
                        "the last attempt is made alone",
                        found);
            } else {
                check(
                        take.requestId() != 0 && range.requestId() == take.requestId(),
                        "only a repeat gets the same receipt",
                        found);
            }
            // A repeat never shortens a lock.
            if (!job.locked || job.receipt != range.receipt() || job.dueMs < timeMs + take.lockMs()) {
                job.dueMs = timeMs + take.lockMs();
                job.dueIndex = model.index();
            }
            job.locked = true;
            job.excused = false;
            job.lockTerm = model.term();
            job.receipt = range.receipt();
            job.requestId = take.requestId();
        }
    }

    /** The headers of a letter take less than 300 bytes here. */
    private boolean mayExceedLetterLimit(Key key, ModelRecord record) {
        return model.logsOf(queues.get(key).settings.deadLetterLog()).stream()
                .anyMatch(log -> record.payload.exceeds(log.setting(Setting.MAX_RECORD_BYTES), 300));
    }

    /** Judges settlements that were applied, together with these records. */
    void settle(List<Settlement> settlements, List<WrittenRecord> appended, long timeMs) {
        List<String> letters = new ArrayList<>();
        List<Boolean> mayLackValue = new ArrayList<>();
        for (Settlement settlement : settlements) {
            if (settlement.endsRedelivery()) {
                model.redeliveries.finish(settlement);
                continue;
            }
            var key = new Key(settlement.logId(), settlement.queue());
            for (long offset = settlement.from(); offset < settlement.to(); offset++) {
                if (isLive(key, offset)) {
                    settle(key, offset, settlement, timeMs);
                } else {
                    check(appended.isEmpty(), "a superseded receipt changes nothing", settlement::toString);
                }
                if (settlement.outcome() == Settlement.Outcome.DEAD_LETTER && isLive(key, offset)) {
                    ModelRecord record = model.log(key.logId).records.get(offset);
                    letters.add(record.payload.value());
                    // storage.md: lost jobs become "dead letters without a record". consumers.md: if a letter is too
                    // large, "only the added headers are stored". Bug: dead-letter-without-its-record.
                    mayLackValue.add(model.isLost(record) || mayExceedLetterLimit(key, record));
                }
            }
        }
        if (!letters.isEmpty()) {
            Settlement first = settlements.getFirst();
            model.say("The leader gives up " + letters.size() + " jobs of " + model.log(first.logId()).name + ".");
            List<String> values = appended.stream().map(WrittenRecord::value).toList();
            check(
                    values.size() == letters.size()
                            ? IntStream.range(0, values.size())
                                    .allMatch(i -> ("".equals(values.get(i))
                                                    && (letters.get(i) == null || mayLackValue.get(i)))
                                            || Objects.equals(values.get(i), letters.get(i)))
                            : values.isEmpty()
                                    && queues.get(new Key(first.logId(), first.queue()))
                                            .settings
                                            .deadLetterLog()
                                            .isEmpty(),
                    "each failed job has one dead letter",
                    () -> values + " for " + letters);
        }
    }

    private void settle(Key key, long offset, Settlement settlement, long timeMs) {
        QueueSettings settings = queues.get(key).settings;
        Job job = job(key, offset);
        Supplier<String> found = () -> settlement + " at " + job;
        boolean dead = settlement.outcome() == Settlement.Outcome.DEAD_LETTER;
        check(job.endedIndex == ModelRecord.NEVER, "a job ends once", found);
        check(
                job.receipt == settlement.receipt() && (job.locked || dead),
                "a superseded receipt changes nothing",
                found);
        if (dead && job.locked) {
            expire(key, job, timeMs, found);
        }
        job.excused = false;
        job.lockTerm = model.term();
        job.dueIndex = model.index();
        boolean spent = job.rejected || job.attempts >= settings.maxAttempts();
        check(
                !dead || (spent && (!job.locked || isDue(job, timeMs))),
                "only a failed job becomes a dead letter",
                found);
        long given = settlement.durationMs();
        job.locked = settlement.outcome() == Settlement.Outcome.EXTEND;
        boolean ends = switch (settlement.outcome()) {
            case ACK, DEAD_LETTER -> true;
            case REDELIVERED -> throw new IllegalArgumentException("not a settlement of a job");
            case EXTEND -> {
                job.dueMs = timeMs + (given < 0 ? settings.lockMs() : given);
                yield false;
            }
            case RELEASE -> {
                job.dueMs = spent ? 0 : timeMs + (given < 0 ? backoffMs(settings, job.attempts) : given);
                job.error = settlement.error();
                yield spent && settings.deadLetterLog().isEmpty();
            }
            case REJECT -> {
                job.rejected = true;
                yield settings.deadLetterLog().isEmpty();
            }
            case UNDO, DEFER -> {
                job.dueMs = timeMs + Math.max(0, given);
                yield --job.attempts >= settings.maxAttempts()
                        && settings.deadLetterLog().isEmpty();
            }
        };
        job.endedIndex = ends ? model.index() : ModelRecord.NEVER;
    }

    private static long backoffMs(QueueSettings settings, int attempts) {
        long delayMs = settings.backoffMs();
        for (int attempt = 1; attempt < attempts && delayMs < LONGEST_BACKOFF_MS; attempt++) {
            delayMs = Math.min(2 * delayMs, LONGEST_BACKOFF_MS);
        }
        return delayMs;
    }

    /** Checks the description of a queue at a time. */
    public void compare(ModelLog log, String name, QueueInfo found, long timeMs) {
        var key = new Key(log.id, name);
        Queue queue = queues.get(key);
        List<Job> delivered = unfinished(key)
                .map(record -> queue.jobs.get(record.offset))
                .filter(Objects::nonNull)
                .toList();
        boolean exact = delivered.stream().allMatch(job -> isDue(job, timeMs) == isSurelyDue(job, timeMs));
        long locked = delivered.stream()
                .filter(job -> job.locked && !isDue(job, timeMs))
                .count();
        long dead = delivered.stream()
                .filter(job -> isSpent(key, job) && (!job.locked || isDue(job, timeMs)))
                .count();
        check(
                found.settings().equals(queue.settings)
                        && found.fresh() == unfinished(key).count() - delivered.size()
                        && (!exact || (found.locked() == locked && found.dead() == dead)),
                "a queue counts its jobs",
                () -> key + " " + found + ", expected " + delivered + " at " + timeMs);
    }

    /** After each entry, every queue has exactly the jobs that have not ended, and its cursor has passed none of them. */
    void compare() {
        queues.keySet().removeIf(key -> !model.log(key.logId).exists() && !model.log(key.logId).recoverable);
        queues.forEach((key, queue) -> {
            ModelLog log = model.log(key.logId);
            if (!log.exists()) {
                return;
            }
            List<ModelRecord> unfinished = unfinished(key).toList();
            QueueInfo info = info(log, key.name, model.nowMs);
            long cursor = model.replica.logs().cursors(log.name).get(key.name).offset();
            check(
                    info.depth() == unfinished.size()
                            && cursor == info.offset()
                            && (unfinished.isEmpty() || cursor <= unfinished.getFirst().offset),
                    "no job is lost",
                    () -> key + " " + info + ", expected " + unfinished);
            compare(log, key.name, info, model.nowMs);
            for (JobRange range : model.replica.queues().unfinished(log.id, key.name)) {
                Job job = queue.jobs.get(range.from());
                check(!range.isLocked() || isDue(job, range.dueMs()), "a lock holds", () -> range + " for " + job);
            }
            QueueInfo.Totals totals = info.totals();
            check(
                    totals.redeliveries() >= queue.totals.redeliveries() + queue.laterAttempts
                            && totals.deadLetters() >= queue.totals.deadLetters()
                            && totals.trimmed() >= queue.totals.trimmed(),
                    "a queue counts its jobs",
                    () -> key + " has " + totals + " after " + queue.totals);
            queue.totals = totals;
            queue.laterAttempts = 0;
            log.cursors.put(key.name, cursor);
        });
    }
}
