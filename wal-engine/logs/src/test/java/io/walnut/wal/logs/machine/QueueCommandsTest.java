package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.command.Settlement.Outcome;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.JobQueue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The limits and the arithmetic of queues. The simulation tries them together with the other features. */
class QueueCommandsTest {
    private static final long LOG = 1;
    private static final QueueSettings SETTINGS = new QueueSettings(1000, 3, 100, 0, "dead");

    private IndexWithFiles logs;
    private long nowMs = 1_000_000;
    private long receipt;

    @BeforeEach
    void createQueue() throws IOException {
        logs = new IndexWithFiles(1000);
        logs.apply(new Command.Create(nowMs, "jobs"));
        logs.apply(new Command.Append(nowMs, List.of(batch(2_000_000))));
        use(new QueueRequest.Configure(LOG, "q", SETTINGS, 0));
    }

    private static Command.AppendItem batch(int records) {
        return new Command.AppendItem(LOG, 0, 0, 0, records, 0, ByteBuffer.allocate(1));
    }

    private Result.QueueOutcome use(QueueRequest request) {
        return ((Result.Queues) logs.apply(new Command.UseQueues(nowMs, List.of(request))))
                .outcomes()
                .getFirst();
    }

    private List<JobRange> take(int count) {
        return use(new QueueRequest.Take(LOG, "q", 0, ++receipt, count, 1000, Long.MAX_VALUE))
                .taken();
    }

    private static Settlement settlement(JobRange jobs, Outcome outcome) {
        return Settlement.of(LOG, "q", jobs, outcome, Settlement.DEFAULT_DURATION);
    }

    private boolean settle(JobRange jobs, Outcome outcome) {
        return use(new QueueRequest.Settle(List.of(settlement(jobs, outcome)))).rejection() == null;
    }

    private QueueInfo info() {
        return logs.state.queues().info(LOG, "q", nowMs).orElseThrow();
    }

    @Test
    void aStuckJobDoesNotStopTheNextMillionAndTheyTakeNoMemory() {
        JobRange stuck = take(1).getFirst();
        long heapBytes = logs.state.heapUsage().bytes();
        for (int round = 0; round < 1000; round++) {
            JobRange jobs = take(1000).getFirst();
            assertThat(settle(jobs.between(jobs.from() + 1, jobs.to()), Outcome.ACK))
                    .isTrue();
            assertThat(settle(jobs.between(jobs.from(), jobs.from() + 1), Outcome.ACK))
                    .isTrue();
        }
        assertThat(logs.state.heapUsage().bytes()).isEqualTo(heapBytes);
        assertThat(List.of(info().offset(), info().depth())).containsExactly(0L, 1_000_000L);
        settle(stuck, Outcome.ACK);
        assertThat(info().offset()).isEqualTo(1_000_001);
    }

    private JobRange lastAttemptAfterAnUndelete(String name) {
        use(new QueueRequest.Configure(LOG, "q", new QueueSettings(1000, 1, 100, 0, "dead"), 0));
        JobRange job = take(1).getFirst();
        logs.apply(new Command.SoftDelete(nowMs, new LogSeries("jobs", LOG, 0), Command.ANY_OFFSET));
        nowMs += 60_000;
        logs.apply(new Command.Undelete(LOG, name, false, false).renewingLocks(nowMs));
        return job;
    }

    @Test
    void anUndeleteWithATimeNeedsVersionSix() throws Exception {
        var undelete = new Command.Undelete(1, "u", true, false, 5, true);
        byte[] bytes =
                HexFormat.of().parseHex("0146" + "0100000000000000" + "010075" + "0100" + "0500000000000000" + "01");
        assertThat(undelete.encode()).isEqualTo(ByteBuffer.wrap(bytes));
        assertThat(Command.decode(ByteBuffer.wrap(bytes))).isEqualTo(undelete);
        assertThat(undelete.stateVersion()).isEqualTo(6);
    }

    @Test
    void anUndeleteGivesAConsumerTimeToReturn() {
        JobRange job = lastAttemptAfterAnUndelete("jobs");
        nowMs += 999;
        assertThat(info().locked()).isEqualTo(1);
        assertThat(settle(job, Outcome.ACK)).isTrue();
    }

    @Test
    void aLockThatExpiresAfterAnUndeleteUsesNoAttempt() {
        JobRange job = lastAttemptAfterAnUndelete("renamed");
        nowMs += 1000;
        assertThat(logs.state.queues().dead(nowMs, 1)).isEmpty();
        assertThat(take(1)).extracting(JobRange::from, JobRange::attempts).containsExactly(tuple(job.from(), 1));
    }

    @Test
    void theLimitsStopNewJobsButNoRedelivery() {
        JobRange jobs = take(Integer.MAX_VALUE).getFirst();
        assertThat(jobs.size()).isEqualTo(JobQueue.MAX_LOCKED);
        assertThat(take(1)).isEmpty();
        for (int waiting = JobQueue.MAX_LOCKED;
                settle(jobs, Outcome.RELEASE) && waiting < JobQueue.MAX_WAITING;
                waiting += JobQueue.MAX_LOCKED) {
            jobs = take(Integer.MAX_VALUE).getFirst();
        }
        assertThat(take(1)).isEmpty();
        nowMs += 100;
        assertThat(take(1)).extracting(JobRange::from, JobRange::attempts).containsExactly(tuple(0L, 2));
    }

    @Test
    void theBackOffDoublesAndTheLastAttemptIsMadeAlone() {
        JobRange jobs = take(2).getFirst();
        use(new QueueRequest.Reset(LOG, "q", 0, OffsetRanges.NONE)); // refused, because they are locked
        for (long backoffMs : List.of(100L, 200L)) {
            settle(jobs, Outcome.RELEASE);
            assertThat(logs.state
                            .queues()
                            .supply(LOG, "q", nowMs, 1)
                            .orElseThrow()
                            .dueMs())
                    .isEqualTo(nowMs + backoffMs);
            nowMs += backoffMs;
            jobs = take(2).getFirst();
        }
        assertThat(List.of(jobs.size(), (long) jobs.attempts())).containsExactly(1L, 3L);
        assertThat(settle(jobs, Outcome.DEAD_LETTER)).as("while it is locked").isFalse();
        nowMs += 1000;
        assertThat(logs.state.queues().dead(nowMs, 10).getFirst().ranges()).containsExactly(jobs);
        assertThat(QueueSettings.DEFAULT.backoffAfter(QueueSettings.MAX_ATTEMPTS))
                .isEqualTo(15 * 60_000);
    }

    @Test
    void aTakeThatWasPlannedBeforeTheAttemptsWereLoweredToOneGetsOneJob() {
        use(new QueueRequest.Configure(LOG, "q", new QueueSettings(1000, 1, 100, 0, "dead"), 0));
        assertThat(take(5)).singleElement().extracting(JobRange::size).isEqualTo(1L);
    }

    @Test
    void aSupersededReceiptAppendsNothing() {
        JobRange first = take(1).getFirst();
        nowMs += 1000;
        JobRange second = take(1).getFirst();
        for (JobRange each : List.of(first, second, second)) {
            logs.apply(new Command.AtomicAppend(
                    nowMs, List.of(batch(1)), List.of(), List.of(settlement(each, Outcome.ACK))));
        }
        assertThat(logs.state.logs().describe(LOG).orElseThrow().endOffset()).isEqualTo(2_000_001);
    }

    @Test
    void aTrimCountsItsJobsAndEndsTheirResults() {
        JobRange jobs = take(4).getFirst();
        settle(jobs.between(1, 2), Outcome.ACK);
        logs.apply(new Command.Trim("jobs", LOG, 10));
        assertThat(List.of(info().offset(), info().totals().trimmed(), info().locked()))
                .containsExactly(10L, 9L, 0L);
        assertThat(logs.refusal(new Command.AtomicAppend(
                        nowMs, List.of(batch(1)), List.of(), List.of(settlement(jobs.between(1, 2), Outcome.ACK)))))
                .isEqualTo(Result.Reason.LOCK_LOST);
    }

    @Test
    void anImageHasTheTableOfItsMoment() throws Exception {
        JobRange jobs = use(new QueueRequest.Take(LOG, "q", 77, -5, 4, 1000, Long.MAX_VALUE))
                .taken()
                .getFirst();
        use(new QueueRequest.Settle(List.of(
                new Settlement(LOG, "q", 1, 2, -5, Outcome.REJECT, -1, "\u00e4"),
                settlement(jobs.between(2, 3), Outcome.RELEASE))));
        QueueInfo before = info();
        List<JobRange> table = logs.state.queues().unfinished(LOG, "q");
        long heapBytes = logs.state.heapUsage().bytes();
        logs.restart(new Command.UseQueues(
                nowMs, List.of(new QueueRequest.Settle(List.of(settlement(jobs.between(0, 1), Outcome.ACK))))));
        assertThat(info()).isEqualTo(before);
        assertThat(logs.state.queues().unfinished(LOG, "q")).isEqualTo(table).hasSize(4);
        assertThat(logs.state.heapUsage().bytes()).isEqualTo(heapBytes);
        assertThat(use(new QueueRequest.Take(LOG, "q", 77, 6, 4, 1000, Long.MAX_VALUE))
                        .taken())
                .as("a repeat")
                .extracting(JobRange::from, JobRange::receipt, JobRange::attempts)
                .containsExactly(tuple(0L, -5L, 1), tuple(3L, -5L, 1));
    }

    @Test
    void aRewindShortensTheLocksOfAClockThatWasAhead() {
        long rightMs = nowMs;
        nowMs += 86_400_000;
        take(1);
        logs.apply(new Command.Rewind(rightMs));
        nowMs = rightMs + 1000;
        assertThat(take(1)).extracting(JobRange::from, JobRange::attempts).containsExactly(tuple(0L, 2));
    }

    @Test
    void aQueueIsNotMovedOrLeasedLikeACursor() {
        take(1);
        assertThat(Stream.of(
                                new Command.CommitCursor("jobs", LOG, "q", 5),
                                new Command.CommitCursor("jobs", LOG, "q", Command.NO_CURSOR),
                                new Command.Lease(nowMs, LOG, "q", "owner", 1000, 0),
                                new Command.AtomicAppend(
                                        nowMs,
                                        List.of(),
                                        List.of(new Command.CursorMove(LOG, "q", Command.ANY_OFFSET, 5, 0))))
                        .map(logs::refusal))
                .containsOnly(Result.Reason.QUEUE_CONFLICT);
    }

    @Test
    void aRenewedLockHoldsAndThenExpiresWithoutUsingAnAttempt() throws Exception {
        use(new QueueRequest.Configure(LOG, "q", new QueueSettings(1000, 1, 100, 0, "dead"), 0));
        take(1);
        nowMs += 60_000;
        use(new QueueRequest.RenewLocks(LOG, "q"));
        logs.restart(new Command.Create(nowMs, "other"));
        nowMs += 999;
        assertThat(info().locked()).isEqualTo(1);
        nowMs += 1;
        assertThat(logs.state.queues().dead(nowMs, 10)).isEmpty();
        assertThat(take(1))
                .extracting(JobRange::from, JobRange::attempts, JobRange::error)
                .containsExactly(tuple(0L, 1, ""));
    }

    @Test
    void aConsumerThatReturnsAfterAnOutageAnswersForItsAttempt() {
        JobRange jobs = take(3).getFirst();
        nowMs += 60_000;
        use(new QueueRequest.RenewLocks(LOG, "q"));
        assertThat(settle(jobs.between(0, 1), Outcome.ACK)).isTrue();
        assertThat(settle(jobs.between(1, 2), Outcome.RELEASE)).isTrue();
        assertThat(settle(jobs.between(2, 3), Outcome.EXTEND)).isTrue();
        nowMs += 1000;
        assertThat(take(2)).extracting(JobRange::from, JobRange::attempts).containsExactly(tuple(1L, 2), tuple(2L, 2));
    }

    @Test
    void noSettlementMakesJobsLargerThanWhatWasReservedForThem() {
        var limit = new HeapLimit(1 << 30);
        JobRange jobs = take(100).getFirst();
        long reserved = limit.withReserve(logs.state.heapUsage()).bytes();
        String error = "\u20ac".repeat(JobRange.MAX_ERROR_LENGTH);
        for (long offset = 0; offset < 100; offset++) {
            use(new QueueRequest.Settle(
                    List.of(new Settlement(LOG, "q", offset, offset + 1, jobs.receipt(), Outcome.RELEASE, 0, error))));
            use(new QueueRequest.Take(LOG, "q", 1 + offset, ++receipt, 1, 1000, 0));
        }
        assertThat(logs.state.heapUsage().bytes()).isEqualTo(reserved);
    }

    @Test
    void aFullHeapAllowsSettlementsButRestoresNoJobs() {
        JobRange jobs = take(1).getFirst();
        var full = new HeapLimit(1);
        var ack = new QueueRequest.Settle(List.of(settlement(jobs, Outcome.ACK)));
        var reset = new QueueRequest.Reset(
                LOG, "q", 5, new OffsetRanges.Builder().add(0, 1).build());
        assertThat(full.refuses(logs.state, new Command.UseQueues(nowMs, List.of(ack))))
                .isEmpty();
        assertThat(full.refuses(logs.state, new Command.UseQueues(nowMs, List.of(reset))))
                .contains(HeapUsage.Kind.JOBS);
        assertThat(full.roomForJobs(logs.state.heapUsage(), 0)).isZero();
    }
}
