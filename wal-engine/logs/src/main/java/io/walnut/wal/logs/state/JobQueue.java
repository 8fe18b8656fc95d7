package io.walnut.wal.logs.state;

import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;

/**
 * The deliveries of a queue in one log. Below {@link #nextOffset}, every job is finished unless it is in a range of the table. There are no
 * timers: a range is due when the time of a command has reached its {@code dueMs}. Guarded by the monitor of the log.
 */
public final class JobQueue {
    /** No new job is delivered while this many are locked. */
    public static final int MAX_LOCKED = 10_000;

    /** No new job is delivered while this many wait for their due time, for a further attempt, or to become dead letters. */
    public static final int MAX_WAITING = 100_000;

    /** After an outage, a lock holds for at least this long, or for the lock time of its queue if that is shorter. */
    private static final long GRACE_MS = 30_000;

    private static final int QUEUE_BYTES = 400;
    private static final int RANGE_BYTES = 168;
    private static final int REQUEST_BYTES = 64;

    /** The most heap that an unfinished job can come to take: in a range of its own, with a request id and the longest error. */
    public static final int MAX_JOB_BYTES =
            RANGE_BYTES + REQUEST_BYTES + HeapMeter.stringBytes("\u20ac".repeat(JobRange.MAX_ERROR_LENGTH));

    private static final Comparator<JobRange> BY_DUE_TIME =
            Comparator.comparingLong(JobRange::dueMs).thenComparingLong(JobRange::from);

    private final NavigableMap<Long, JobRange> byOffset = new TreeMap<>();

    // Each range is in one of these two sets, depending on whether it will be delivered again when it is due, or will
    // become dead letters.
    private final NavigableSet<JobRange> retries = new TreeSet<>(BY_DUE_TIME);
    private final NavigableSet<JobRange> failures = new TreeSet<>(BY_DUE_TIME);

    /** The number of locked ranges of each request id. */
    private final Map<Long, Integer> requests = new TreeMap<>();

    private QueueSettings settings;
    private QueueInfo.Totals totals;
    private long nextOffset;
    private long locked;
    private long waiting;
    private long rangeBytes;

    /** The ranges must not overlap, and must lie below {@code nextOffset}. */
    public JobQueue(QueueSettings settings, long nextOffset, QueueInfo.Totals totals, Collection<JobRange> ranges) {
        this.settings = settings;
        this.nextOffset = nextOffset;
        this.totals = totals;
        ranges.forEach(this::add);
    }

    JobQueue copy() {
        return new JobQueue(settings, nextOffset, totals, byOffset.values());
    }

    public QueueSettings settings() {
        return settings;
    }

    public QueueInfo.Totals totals() {
        return totals;
    }

    public long nextOffset() {
        return nextOffset;
    }

    /** Returns the lowest unfinished offset. */
    public long offset() {
        return byOffset.isEmpty() ? nextOffset : byOffset.firstKey();
    }

    /** Returns a copy of the table, sorted by offset. */
    public List<JobRange> ranges() {
        return List.copyOf(byOffset.values());
    }

    /** Returns the number of jobs in the table. */
    public long unfinished() {
        return locked + waiting;
    }

    long waiting() {
        return waiting;
    }

    /** Returns whether there is a lock whose expiry time, past or future, matches {@code expiryMs}. */
    public boolean hasLock(LongPredicate expiryMs) {
        return locked > 0
                && byOffset.values().stream().anyMatch(range -> range.isLocked() && expiryMs.test(range.dueMs()));
    }

    /** Returns the heap that the queue takes without its table. */
    long heapBytes() {
        return (long) QUEUE_BYTES + HeapMeter.stringBytes(settings.deadLetterLog());
    }

    long tableBytes() {
        return rangeBytes + (long) REQUEST_BYTES * requests.size();
    }

    private void add(JobRange range) {
        byOffset.put(range.from(), range);
        (isSpent(range) ? failures : retries).add(range);
        count(range, 1);
    }

    private void remove(JobRange range) {
        byOffset.remove(range.from());
        (isSpent(range) ? failures : retries).remove(range);
        count(range, -1);
    }

    private void count(JobRange range, int sign) {
        rangeBytes += (long) sign * (RANGE_BYTES + HeapMeter.stringBytes(range.error()));
        if (range.isLocked()) {
            locked += sign * range.size();
        } else {
            waiting += sign * range.size();
        }
        if (range.requestId() != 0) {
            requests.merge(range.requestId(), sign, (before, change) -> before + change == 0 ? null : before + change);
        }
    }

    /** Returns whether the jobs get no further attempt. */
    private boolean isSpent(JobRange range) {
        return range.status() == JobRange.Status.REJECTED || range.usedAttempts() >= settings.maxAttempts();
    }

    /** Returns the ranges that have some of these offsets. */
    private List<JobRange> overlapping(long from, long to) {
        Map.Entry<Long, JobRange> before = byOffset.lowerEntry(from);
        long first = before != null && before.getValue().to() > from ? before.getKey() : from;
        return List.copyOf(byOffset.subMap(first, to).values());
    }

    /** Removes these offsets from the table, and returns the parts of ranges that had them. */
    private List<JobRange> cut(long from, long to) {
        List<JobRange> parts = new ArrayList<>();
        for (JobRange range : overlapping(from, to)) {
            remove(range);
            if (range.from() < from) {
                add(range.between(range.from(), from));
            }
            if (range.to() > to) {
                add(range.between(to, range.to()));
            }
            parts.add(range.between(Math.max(from, range.from()), Math.min(to, range.to())));
        }
        return parts;
    }

    public void configure(QueueSettings changed) {
        List<JobRange> ranges = changed.maxAttempts() == settings.maxAttempts() ? List.of() : ranges();
        ranges.forEach(this::remove);
        settings = changed;
        ranges.forEach(this::add);
    }

    /** Replaces the table with jobs that have never been delivered. */
    public void reset(long newNextOffset, List<JobRange> unfinished) {
        ranges().forEach(this::remove);
        nextOffset = newNextOffset;
        unfinished.forEach(this::add);
    }

    /** Makes finished jobs new ones again. Each offset must have a record. */
    void redeliver(OffsetRanges offsets) {
        OffsetRanges delivered = offsets.within(0, nextOffset);
        for (int i = 0; i < delivered.size(); i++) {
            long from = delivered.from(i);
            for (JobRange unfinished : overlapping(from, delivered.to(i))) {
                if (from < unfinished.from()) {
                    add(JobRange.fresh(from, unfinished.from()));
                }
                from = unfinished.to();
            }
            if (from < delivered.to(i)) {
                add(JobRange.fresh(from, delivered.to(i)));
            }
        }
    }

    public boolean hasRequest(long requestId) {
        return requests.containsKey(requestId);
    }

    /** Locks jobs for a take, and returns them. Jobs that were never delivered are taken only from below {@code endOffset}. */
    public List<JobRange> take(QueueRequest.Take take, long nowMs, OffsetRanges gaps, long endOffset) {
        long untilMs = Compaction.after(nowMs, take.lockMs());
        if (hasRequest(take.requestId())) {
            return repeat(take.requestId(), untilMs);
        }
        List<JobRange> taken = new ArrayList<>();
        long left = settings.paused() ? 0 : take.count();
        while (left > 0 && retryDueMs() <= nowMs && nowMs < untilMs) {
            JobRange due = retries.first();
            // The last attempt is made alone, so that a record that kills its consumer does not take its neighbours
            // with it.
            boolean alone = due.attempts() > 0 && due.usedAttempts() + 1 == settings.maxAttempts();
            if (alone && !taken.isEmpty()) {
                break;
            }
            long size = Math.min(due.size(), alone ? 1 : left);
            taken.add(lock(cut(due.from(), due.from() + size).getFirst(), take, untilMs));
            left = alone ? 0 : left - size;
        }
        left = Math.min(left, room());
        for (long from = gaps.skip(nextOffset); left > 0 && from < endOffset; from = gaps.skip(nextOffset)) {
            nextOffset = Math.min(from + left, Math.min(endOffset, gaps.next(from)));
            taken.add(lock(JobRange.fresh(from, nextOffset), take, untilMs));
            left -= nextOffset - from;
        }
        taken.sort(Comparator.comparingLong(JobRange::from));
        return taken;
    }

    private List<JobRange> repeat(long requestId, long untilMs) {
        List<JobRange> renewed = new ArrayList<>();
        for (JobRange range : ranges()) {
            if (range.requestId() == requestId) {
                remove(range);
                renewed.add(range.lockedUntil(JobRange.Status.LOCKED, Math.max(range.dueMs(), untilMs)));
                add(renewed.getLast());
            }
        }
        return renewed;
    }

    /**
     * Renews the locks after an outage, during which no consumer could extend its lock. A consumer that returns in time keeps its job. If
     * the consumer does not return, the job may not be to blame, so the attempt does not count.
     */
    public void renewLocks(long nowMs) {
        renewUntil(Compaction.after(nowMs, Math.min(settings.lockMs(), GRACE_MS)));
    }

    /** Lets the locks expire without using an attempt, because their consumers cannot return. */
    public void excuseLocks() {
        renewUntil(Long.MIN_VALUE);
    }

    private void renewUntil(long untilMs) {
        for (JobRange range : ranges()) {
            if (range.isLocked()) {
                remove(range);
                add(range.lockedUntil(JobRange.Status.RENEWED, Math.max(range.dueMs(), untilMs)));
            }
        }
    }

    private JobRange lock(JobRange jobs, QueueRequest.Take take, long untilMs) {
        var range = new JobRange(
                jobs.from(),
                jobs.to(),
                JobRange.Status.LOCKED,
                jobs.usedAttempts() + 1,
                untilMs,
                take.receipt(),
                take.requestId(),
                jobs.failure());
        add(range);
        totals = totals.plus(jobs.attempts() > 0 ? jobs.size() : 0, 0, 0);
        return range;
    }

    /** Returns how many new jobs the limits allow. Those that are due again are always delivered. */
    public long room() {
        return waiting >= Threshold.WAITING_JOBS.or(MAX_WAITING)
                ? 0
                : Math.max(0, Threshold.LOCKED_JOBS.or(MAX_LOCKED) - locked);
    }

    /** Returns the number of jobs that a settlement would change, which is less than it names if its receipt is no longer valid. */
    public long matches(Settlement settlement, long nowMs) {
        long jobs = 0;
        for (JobRange range : overlapping(settlement.from(), settlement.to())) {
            boolean allowed = settlement.outcome() == Settlement.Outcome.DEAD_LETTER
                    ? isSpent(range) && range.dueMs() <= nowMs
                    : range.isLocked();
            if (allowed && range.receipt() == settlement.receipt()) {
                jobs += Math.min(range.to(), settlement.to()) - Math.max(range.from(), settlement.from());
            }
        }
        return jobs;
    }

    /** Applies a settlement that {@link #matches} all of its jobs that are in the table. */
    public void settle(Settlement settlement, long nowMs) {
        for (JobRange jobs : cut(settlement.from(), settlement.to())) {
            long given = settlement.durationMs();
            boolean byDefault = given == Settlement.DEFAULT_DURATION;
            switch (settlement.outcome()) {
                case ACK -> {}
                case REDELIVERED -> throw new IllegalArgumentException("not a settlement of jobs: " + settlement);
                case DEAD_LETTER -> totals = totals.plus(0, jobs.size(), 0);
                case EXTEND ->
                    add(jobs.lockedUntil(
                            JobRange.Status.LOCKED, Compaction.after(nowMs, byDefault ? settings.lockMs() : given)));
                case RELEASE ->
                    unlock(
                            jobs,
                            JobRange.Status.RELEASED,
                            jobs.attempts(),
                            Compaction.after(nowMs, byDefault ? settings.backoffAfter(jobs.attempts()) : given),
                            settlement.error());
                case REJECT -> unlock(jobs, JobRange.Status.REJECTED, jobs.attempts(), 0, settlement.error());
                case UNDO ->
                    unlock(
                            jobs,
                            JobRange.Status.RELEASED,
                            jobs.attempts() - 1,
                            given > 0 ? Compaction.after(nowMs, given) : 0,
                            jobs.error());
                case DEFER ->
                    unlock(
                            jobs,
                            JobRange.Status.SCHEDULED,
                            jobs.attempts() - 1,
                            Compaction.after(nowMs, Math.max(0, given)),
                            jobs.error());
            }
        }
    }

    private void unlock(JobRange jobs, JobRange.Status status, int attempts, long dueMs, String error) {
        var range = new JobRange(jobs.from(), jobs.to(), status, attempts, dueMs, jobs.receipt(), 0, error);
        if (!isSpent(range)) {
            add(range);
        } else if (settings.deadLetterLog().isEmpty()) {
            totals = totals.plus(0, jobs.size(), 0);
        } else {
            add(range.dueAt(0));
        }
    }

    /** Forgets the jobs below {@code startOffset}. {@code gaps} are the gaps that the log had there, which do not count as trimmed jobs. */
    void trim(long startOffset, OffsetRanges gaps) {
        long jobs = cut(0, startOffset).stream().mapToLong(JobRange::size).sum();
        if (nextOffset < startOffset) {
            jobs += startOffset
                    - nextOffset
                    - gaps.within(nextOffset, startOffset).offsets();
            nextOffset = startOffset;
        }
        totals = totals.plus(0, 0, jobs);
    }

    /** Forgets the jobs whose records have become gaps. */
    void forget(OffsetRanges removed) {
        OffsetRanges delivered = removed.within(offset(), nextOffset);
        for (int i = 0; i < delivered.size(); i++) {
            List<JobRange> _ = cut(delivered.from(i), delivered.to(i));
        }
    }

    /** See {@link Cursors#rewind}. */
    void rewind(Rewinds.Step step) {
        for (JobRange range : ranges()) {
            if (range.dueMs() > step.toMs() + step.distanceMs() / 2) {
                remove(range);
                add(range.dueAt(step.apply(range.dueMs())));
            }
        }
    }

    /** Returns when the next job is to be delivered again, or {@link DueLogs#NEVER}. */
    public long retryDueMs() {
        return retries.isEmpty() ? DueLogs.NEVER : retries.first().dueMs();
    }

    /** Returns the number of jobs that are to be delivered again now, but stops counting at {@code most}. */
    public long dueJobs(long nowMs, long most) {
        long jobs = 0;
        for (JobRange range : retries) {
            if (range.dueMs() > nowMs || jobs >= most) {
                break;
            }
            jobs += range.size();
        }
        return jobs;
    }

    /** Returns when the next job is to become a dead letter, or {@link DueLogs#NEVER}. */
    long deadDueMs() {
        return failures.isEmpty() ? DueLogs.NEVER : failures.first().dueMs();
    }

    /** Returns up to {@code limit} ranges that are to become dead letters now. */
    public List<JobRange> dead(long nowMs, int limit) {
        return failures.stream()
                .takeWhile(range -> range.dueMs() <= nowMs)
                .limit(limit)
                .toList();
    }

    /** Counts the jobs, in time linear in the size of the table. */
    public QueueInfo info(long nowMs, long fresh) {
        long held = 0;
        long dead = 0;
        long scheduled = 0;
        for (JobRange range : byOffset.values()) {
            if (range.isLocked() && range.dueMs() > nowMs) {
                held += range.size();
            } else if (isSpent(range)) {
                dead += range.size();
            } else if (range.status() == JobRange.Status.SCHEDULED) {
                scheduled += range.size();
            }
        }
        return new QueueInfo(
                settings,
                offset(),
                nextOffset,
                fresh,
                held,
                locked + waiting - held - dead - scheduled,
                dead,
                totals,
                scheduled);
    }

    /** Checks the invariants that can be checked in constant time. */
    void checkBounds(Violations violations, long startOffset, long stableOffset) {
        violations.checkWithin(offset(), startOffset, nextOffset, "a queue lies within its log");
        violations.checkWithin(nextOffset, startOffset, stableOffset, "a queue lies within its log");
        violations.checkEqual(
                retries.size() + failures.size(), byOffset.size(), "each range of jobs waits for one thing");
        violations.check(locked >= 0 && waiting >= 0, "the jobs of a queue are counted");
        violations.checkWithin(unfinished(), byOffset.size(), nextOffset - offset(), "the jobs of a queue are counted");
    }

    /** Compares the collections and the counters with the table. */
    void checkInvariants(Violations violations, OffsetRanges gaps) {
        Map<Long, Integer> byRequest = new TreeMap<>();
        long lockedJobs = 0;
        long jobs = 0;
        long bytes = 0;
        long next = 0;
        for (JobRange range : byOffset.values()) {
            violations.check(
                    next <= range.from() && range.from() < range.to() && range.to() <= nextOffset,
                    "ranges of jobs are delivered and do not overlap");
            violations.check(gaps.next(range.from()) >= range.to(), "each job has a record");
            violations.check(
                    range.equals((isSpent(range) ? failures : retries).floor(range)),
                    "each range of jobs waits for one thing");
            violations.check(
                    range.isLocked() ? range.attempts() > 0 : range.attempts() >= 0 && range.requestId() == 0,
                    "only a locked job has a request, and it has an attempt");
            if (range.requestId() != 0) {
                byRequest.merge(range.requestId(), 1, Integer::sum);
            }
            lockedJobs += range.isLocked() ? range.size() : 0;
            jobs += range.size();
            bytes += RANGE_BYTES + HeapMeter.stringBytes(range.error());
            next = range.to();
        }
        violations.checkEqual(locked, lockedJobs, "the jobs of a queue are counted");
        violations.checkEqual(waiting, jobs - lockedJobs, "the jobs of a queue are counted");
        violations.checkEqual(rangeBytes, bytes, "the heap of jobs is counted");
        violations.check(requests.equals(byRequest), "the requests of a queue are those of its locks");
    }
}
