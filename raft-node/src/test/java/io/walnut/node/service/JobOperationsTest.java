package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement.Outcome;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.record.BatchWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What failing consumers and outages do to queues, at a leader whose state may take 10 MiB. */
class JobOperationsTest {
    private static final long HOUR_MS = 3_600_000;
    private static final String LONGEST_ERROR = "\u20ac".repeat(JobRange.MAX_ERROR_LENGTH);

    private final InMemoryGroup group;
    private final NodeService service;

    JobOperationsTest() throws Exception {
        group = new InMemoryGroup(44 << 20);
        service = group.service(group.config, new NodeMetrics());
    }

    @AfterEach
    void close() throws Exception {
        service.close();
        group.close();
    }

    @Test
    void aConsumerThatReleasesEveryJobLeavesHalfOfTheLimitAndStopsNoOtherQueue() throws Exception {
        for (int log = 0; log < 4; log++) {
            String name = "failing-" + log;
            createQueue(name, 20_000, 1000);
            for (var jobs = take(name, 1000, HOUR_MS); !jobs.isEmpty(); jobs = take(name, 1000, HOUR_MS)) {
                // A job that is due again must not bring new ones with it.
                int dueAtOnce = jobs.size() > 1 ? 1 : 0;
                settle(name, jobs.subList(dueAtOnce, jobs.size()), Outcome.RELEASE, HOUR_MS);
                if (dueAtOnce > 0) {
                    settle(name, jobs.subList(0, 1), Outcome.RELEASE, 0);
                }
            }
        }
        assertThat(group.leader.heap().usage().jobs().bytes()).isBetween(3L << 20, 5L << 20);

        createQueue("healthy", 1000, 5);
        for (var jobs = take("healthy", 100, HOUR_MS); !jobs.isEmpty(); jobs = take("healthy", 100, HOUR_MS)) {
            settle("healthy", jobs, Outcome.ACK, -1);
        }
        assertThat(info("healthy").depth()).isZero();
    }

    @Test
    void takesThatAreNotAppliedYetCountAgainstTheHeap() throws Exception {
        long log = createQueue("jobs", 20_000, 5);
        assertThat(take("jobs", 1, HOUR_MS)).hasSize(1);
        group.member.hold();
        List<CompletableFuture<?>> takes = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            takes.add(group.leader.useQueue(new QueueRequest.Take(log, "q", 0, i, 1000, HOUR_MS, Long.MAX_VALUE)));
        }
        group.member.release();
        takes.forEach(CompletableFuture::join);
        assertThat(info("jobs").locked()).isBetween(1000L, (5L << 20) / JobQueue.MAX_JOB_BYTES);
    }

    @Test
    void aLeaderThatMayBeDeposedDoesNotCallAReceiptOfAnUnknownLogLost() throws Exception {
        createQueue("jobs", 1, 5);
        createQueue("newer", 1, 5);
        List<Delivery.Job> jobs = take("newer", 1, HOUR_MS);
        assertThatThrownBy(() -> settle("jobs", jobs, Outcome.ACK, -1))
                .hasFieldOrPropertyWithValue("code", ServiceException.Code.LOCK_LOST);

        group.member.failBarriers("no majority");

        assertThatThrownBy(() -> settle("jobs", jobs, Outcome.ACK, -1))
                .hasFieldOrPropertyWithValue("code", ServiceException.Code.UNAVAILABLE);
    }

    @Test
    void anOnlyAttemptIsMadeAlone() throws Exception {
        createQueue("jobs", 5, 1);
        assertThat(take("jobs", 5, HOUR_MS)).hasSize(1);
    }

    @Test
    void aNewLeaderLeavesAJobWithItsConsumerAlthoughTheLockHasExpired() throws Exception {
        createQueue("jobs", 1, 5);
        List<Delivery.Job> jobs = take("jobs", 1, 1);
        await("the lock has expired", () -> info("jobs").locked() == 0);
        group.member.follow("n1");
        assertThat(take("jobs", 1, HOUR_MS)).isEmpty();
        settle("jobs", jobs, Outcome.ACK, -1);
        assertThat(info("jobs").depth()).isZero();
    }

    @Test
    void aLastAttemptWhoseLockExpiresWithoutALeaderIsNoDeadLetter() throws Exception {
        createQueue("jobs", 1, 1);
        assertThat(take("jobs", 1, 500)).hasSize(1);
        group.member.follow("n2");
        await("the lock has expired", () -> info("jobs").dead() == 1);
        group.member.follow("n1");
        await("the leader has looked for dead letters", () -> info("jobs").dead() == 0);
        assertThat(List.of(info("jobs").locked(), info("jobs").totals().deadLetters()))
                .containsExactly(1L, 0L);
    }

    @Test
    void aLeaderThatWasPausedRenewsTheLocks() throws Exception {
        createQueue("jobs", 1, 5);
        assertThat(take("jobs", 1, 1)).hasSize(1);
        await("the lock has expired", () -> info("jobs").locked() == 0);
        group.leader.locks().step(group.leader.nowMs() - 60_000);
        assertThat(take("jobs", 1, HOUR_MS)).isEmpty();
    }

    @Test
    void aShortPauseRenewsOnlyTheLocksThatItMayHaveCost() throws Exception {
        long lasting = createQueue("lasting", 1, 5);
        assertThat(take("lasting", 1, HOUR_MS)).hasSize(1);
        createQueue("jobs", 1, 5);
        assertThat(take("jobs", 1, 1)).hasSize(1);
        await("the lock has expired", () -> info("jobs").locked() == 0);
        group.leader.locks().step(group.leader.nowMs() - 3_000);
        assertThat(take("jobs", 1, HOUR_MS)).isEmpty();
        assertThat(group.replica.queues().unfinished(lasting, "q").toString()).contains("LOCKED");
    }

    private long createQueue(String log, int jobs, int maxAttempts) throws ServiceException {
        long id = service.logs().create(CALL, log, Map.of(), false).log().id();
        var batch = new BatchWriter();
        for (int i = 0; i < jobs; i++) {
            batch.put(new byte[1]);
        }
        service.appends()
                .append(CALL, NewBatch.of(log, batch.bytes(), jobs, ""))
                .join();
        var none = OptionalLong.empty();
        var changes = new QueueOperations.Changes(none, OptionalLong.of(maxAttempts), none, none, Optional.empty());
        service.queues().configure(CALL, log, "q", changes, OffsetSpec.START);
        return id;
    }

    private List<Delivery.Job> take(String log, int count, long lockMs) throws ServiceException {
        Delivery delivery = service.jobs()
                .take(CALL, log, "q", new JobOperations.Demand(count, JobOperations.MAX_BYTES, lockMs, 0))
                .orElse(null);
        return delivery == null ? List.of() : delivery.jobs();
    }

    private void settle(String log, List<Delivery.Job> jobs, Outcome outcome, long delayMs) throws ServiceException {
        var answers = jobs.stream()
                .map(job -> new JobOperations.Answer(job.receipt().toString(), outcome, delayMs, LONGEST_ERROR))
                .toList();
        service.jobs().settle(CALL, log, "q", answers, List.of());
    }

    private QueueInfo info(String log) {
        return group.replica
                .queues()
                .info(group.replica.find(log).orElseThrow().id(), "q", System.currentTimeMillis())
                .orElseThrow();
    }
}
