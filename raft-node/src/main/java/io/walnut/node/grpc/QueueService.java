package io.walnut.node.grpc;

import static io.walnut.node.grpc.AppendMessages.optional;

import com.google.protobuf.UnsafeByteOperations;
import io.grpc.BindableService;
import io.grpc.Context;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.StreamObserver;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.protocol.v1.ConfigureQueueRequest;
import io.walnut.protocol.v1.ConfigureQueueResponse;
import io.walnut.protocol.v1.DeleteQueueRequest;
import io.walnut.protocol.v1.DeleteQueueResponse;
import io.walnut.protocol.v1.DescribeQueueRequest;
import io.walnut.protocol.v1.DescribeQueueResponse;
import io.walnut.protocol.v1.JobSettlement;
import io.walnut.protocol.v1.QueueOptions;
import io.walnut.protocol.v1.QueueServiceGrpc;
import io.walnut.protocol.v1.QueueState;
import io.walnut.protocol.v1.SettleJobsRequest;
import io.walnut.protocol.v1.SettleJobsResponse;
import io.walnut.protocol.v1.TakeJobsRequest;
import io.walnut.protocol.v1.TakeJobsResponse;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.command.Settlement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Translates the gRPC calls on queues into operations of the service layer. All handlers run in virtual threads. */
final class QueueService implements QueueServiceGrpc.AsyncService, BindableService {
    private final QueueOperations queues;
    private final JobOperations jobs;
    private final GrpcErrors errors;

    QueueService(NodeService service, GrpcErrors errors) {
        this.queues = service.queues();
        this.jobs = service.jobs();
        this.errors = errors;
    }

    @Override
    public ServerServiceDefinition bindService() {
        return QueueServiceGrpc.bindService(this);
    }

    @Override
    public void configureQueue(ConfigureQueueRequest request, StreamObserver<ConfigureQueueResponse> client) {
        errors.answer(client, () -> {
            QueueOptions options = request.getOptions();
            var changes = new QueueOperations.Changes(
                    optional(options.hasLockMs(), options.getLockMs()),
                    optional(options.hasMaxAttempts(), Integer.toUnsignedLong(options.getMaxAttempts())),
                    optional(options.hasBackoffMs(), options.getBackoffMs()),
                    optional(options.hasDelayMs(), options.getDelayMs()),
                    Optional.of(options.getDeadLetterLog()).filter(_ -> options.hasDeadLetterLog()),
                    Optional.of(options.getPaused()).filter(_ -> options.hasPaused()),
                    Optional.of(options.getKeepUnfinished()).filter(_ -> options.hasKeepUnfinished()));
            return ConfigureQueueResponse.newBuilder()
                    .addAllLogs(states(queues.configure(
                            CallContexts.current(request),
                            request.getLog(),
                            request.getQueue(),
                            changes,
                            LogMessages.offsetSpec(request.getStart()))))
                    .build();
        });
    }

    @Override
    public void describeQueue(DescribeQueueRequest request, StreamObserver<DescribeQueueResponse> client) {
        errors.answer(
                client,
                () -> DescribeQueueResponse.newBuilder()
                        .addAllLogs(
                                states(queues.describe(CallContexts.current(), request.getLog(), request.getQueue())))
                        .build());
    }

    @Override
    public void deleteQueue(DeleteQueueRequest request, StreamObserver<DeleteQueueResponse> client) {
        errors.answer(client, () -> {
            queues.delete(CallContexts.current(request), request.getLog(), request.getQueue());
            return DeleteQueueResponse.getDefaultInstance();
        });
    }

    @Override
    public void takeJobs(TakeJobsRequest request, StreamObserver<TakeJobsResponse> client) {
        errors.answer(client, () -> {
            var demand = new JobOperations.Demand(
                    request.getMaxJobs() == 0 ? 1 : request.getMaxJobs(),
                    JobOperations.MAX_BYTES,
                    duration(request.getLockMs() != 0, request.getLockMs()),
                    request.getRequestId());
            Duration wait = Duration.ofMillis(Integer.toUnsignedLong(request.getWaitMs()));
            Delivery delivery = jobs.take(
                            CallContexts.current(),
                            request.getLog(),
                            request.getQueue(),
                            demand,
                            wait,
                            Context.current()::isCancelled)
                    .orElse(null);
            return delivery == null ? TakeJobsResponse.getDefaultInstance() : response(delivery);
        });
    }

    private static TakeJobsResponse response(Delivery delivery) throws ServiceException {
        var response =
                TakeJobsResponse.newBuilder().setLog(delivery.log().name()).setLockMs(delivery.lockMs());
        for (Delivery.Job job : delivery.jobs()) {
            RecordPage.Run record = job.record();
            response.addJobsBuilder()
                    .setReceipt(job.receipt().toString())
                    .setAttempt(job.attempt())
                    .setLastError(job.lastError())
                    .setSuspect(job.suspect())
                    .getRecordBuilder()
                    .setBaseOffset(record.baseOffset())
                    .setTimestampMs(record.timestampMs())
                    .getBatchBuilder()
                    .setRecords(UnsafeByteOperations.unsafeWrap(record.bytes()))
                    .setCount(1)
                    .setCrc32C(record.crc32c());
        }
        return response.build();
    }

    @Override
    public void settleJobs(SettleJobsRequest request, StreamObserver<SettleJobsResponse> client) {
        errors.answer(client, () -> {
            List<JobOperations.Answer> answers = new ArrayList<>();
            for (JobSettlement each : request.getSettlementsList()) {
                answers.add(new JobOperations.Answer(
                        each.getReceipt(),
                        outcome(each),
                        duration(each.hasDurationMs(), each.getDurationMs()),
                        each.getError()));
            }
            List<NewBatch> results =
                    request.getResultsList().stream().map(AppendMessages::batch).toList();
            return SettleJobsResponse.newBuilder()
                    .addAllResults(
                            jobs
                                    .settle(
                                            CallContexts.current(),
                                            request.getLog(),
                                            request.getQueue(),
                                            answers,
                                            results)
                                    .stream()
                                    .map(AppendMessages::response)
                                    .toList())
                    .build();
        });
    }

    /**
     * Converts an unsigned duration. A value beyond the signed range is never valid. It is capped, so that the largest unsigned value is
     * not mistaken for the default.
     */
    private static long duration(boolean present, long durationMs) {
        return !present ? Settlement.DEFAULT_DURATION : durationMs < 0 ? Long.MAX_VALUE : durationMs;
    }

    private static Settlement.Outcome outcome(JobSettlement settlement) throws ServiceException {
        return switch (settlement.getOutcome()) {
            case JOB_OUTCOME_ACK -> Settlement.Outcome.ACK;
            case JOB_OUTCOME_RELEASE -> Settlement.Outcome.RELEASE;
            case JOB_OUTCOME_EXTEND -> Settlement.Outcome.EXTEND;
            case JOB_OUTCOME_REJECT -> Settlement.Outcome.REJECT;
            case JOB_OUTCOME_RETURN -> Settlement.Outcome.UNDO;
            case JOB_OUTCOME_UNSPECIFIED, UNRECOGNIZED ->
                throw ServiceException.invalid("the outcome is " + settlement.getOutcomeValue()
                        + "; expected JOB_OUTCOME_ACK, _RELEASE, _EXTEND, _REJECT or _RETURN");
        };
    }

    private static List<QueueState> states(List<QueueOperations.Status> logs) {
        return logs.stream().map(QueueService::state).toList();
    }

    static QueueState state(QueueOperations.Status status) {
        QueueInfo queue = status.queue();
        QueueSettings settings = queue.settings();
        return QueueState.newBuilder()
                .setLog(status.log())
                .setOptions(QueueOptions.newBuilder()
                        .setLockMs(settings.lockMs())
                        .setMaxAttempts(settings.maxAttempts())
                        .setBackoffMs(settings.backoffMs())
                        .setDelayMs(settings.delayMs())
                        .setDeadLetterLog(settings.deadLetterLog())
                        .setPaused(settings.paused())
                        .setKeepUnfinished(settings.keepsUnfinished()))
                .setOffset(queue.offset())
                .setDepth(queue.depth())
                .setOldestMs(status.oldestMs())
                .setLocked(queue.locked())
                .setRetrying(queue.retrying())
                .setScheduled(queue.scheduled())
                .setDeadPending(queue.dead())
                .setRedeliveries(queue.totals().redeliveries())
                .setDeadLetters(queue.totals().deadLetters())
                .setTrimmed(queue.totals().trimmed())
                .build();
    }
}
