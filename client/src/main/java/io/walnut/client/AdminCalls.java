package io.walnut.client;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.AlterLogRequest;
import io.walnut.protocol.v1.AlterLogResponse;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.CommitCursorRequest;
import io.walnut.protocol.v1.CommitCursorResponse;
import io.walnut.protocol.v1.CompactLogRequest;
import io.walnut.protocol.v1.CompactLogResponse;
import io.walnut.protocol.v1.CreateLogRequest;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.DeleteLogResponse;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.FenceLogRequest;
import io.walnut.protocol.v1.FindOffsetRequest;
import io.walnut.protocol.v1.Freshness;
import io.walnut.protocol.v1.GetRequest;
import io.walnut.protocol.v1.GetResponse;
import io.walnut.protocol.v1.LeaseCursorRequest;
import io.walnut.protocol.v1.LeaseCursorResponse;
import io.walnut.protocol.v1.ListLogsRequest;
import io.walnut.protocol.v1.ListLogsResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.OpenProducerRequest;
import io.walnut.protocol.v1.OpenProducerResponse;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.SealLogRequest;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.TrimLogRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Sends the requests that manage logs and describe the cluster; {@link Walnut} documents them. Thread-safe.
 *
 * <p>Requests that change a log name it by its id, which is looked up before the first attempt. By the time of a later attempt,
 * another log may have the name.
 */
final class AdminCalls {
    private static final int LIST_PAGE = 1_000;

    private final ClusterAccess cluster;
    private final RetryingCaller caller;

    AdminCalls(ClusterAccess cluster) {
        this.cluster = cluster;
        this.caller = new RetryingCaller(cluster);
    }

    LogInfo create(String log, LogSettings settings, boolean ifAbsent) {
        CreateLogRequest request = CreateLogRequest.newBuilder()
                .setName(LogNames.check(log))
                .setIfAbsent(ifAbsent)
                .setRequestId(ifAbsent ? 0 : newRequestId())
                .setSettings(settings.protocol())
                .build();
        if (!settings.equals(LogSettings.KEEP_ALL)) {
            request = request.toBuilder().clearName().setGuardedName(log).build();
        }
        return LogInfo.of(
                caller.call(LogServiceGrpc.getCreateLogMethod(), request).getLog());
    }

    /** Lets a node tell a repeated attempt from the call of another client. */
    static long newRequestId() {
        return UUID.randomUUID().getLeastSignificantBits();
    }

    LogInfo describe(String log) {
        return describe(log, cluster.newDeadline());
    }

    LogInfo describe(String log, Deadline end) {
        DescribeLogRequest request = describeRequest(log, ReadConsistency.READ_CONSISTENCY_LINEARIZABLE);
        return LogInfo.of(
                caller.call(LogServiceGrpc.getDescribeLogMethod(), request, end).getLog());
    }

    LogInfo describeAt(String log, String endpoint) {
        DescribeLogRequest request = describeRequest(log, ReadConsistency.READ_CONSISTENCY_COMMITTED);
        String node = Endpoints.parseOne(endpoint);
        return LogInfo.of(caller.callAt(LogServiceGrpc.getDescribeLogMethod(), request, node)
                .getLog());
    }

    private static DescribeLogRequest describeRequest(String log, ReadConsistency consistency) {
        return DescribeLogRequest.newBuilder()
                .setName(LogNames.check(log))
                .setConsistency(consistency)
                .build();
    }

    LogDetails details(String log) {
        DescribeLogResponse answer = describeWithDetails(log, false);
        return LogDetails.of(answer.getLog(), answer.getDetails());
    }

    List<ConsumerLag> lag(String log) {
        return ConsumerLag.of(describeWithDetails(log, true));
    }

    private DescribeLogResponse describeWithDetails(String log, boolean lagTimes) {
        DescribeLogRequest request = describeRequest(log, ReadConsistency.READ_CONSISTENCY_LINEARIZABLE).toBuilder()
                .setWithDetails(true)
                .setWithLagTimes(lagTimes)
                .build();
        DescribeLogResponse answer = caller.call(LogServiceGrpc.getDescribeLogMethod(), request);
        if (!answer.hasDetails()) {
            throw ClientErrors.oldNode();
        }
        return answer;
    }

    LogDetails alter(String log, LogSettings settings) {
        Deadline end = cluster.newDeadline();
        AlterLogRequest request = AlterLogRequest.newBuilder()
                .setName(log)
                .setLogId(describe(log, end).id())
                .setSettings(settings.protocol())
                .build();
        AlterLogResponse answer = caller.call(LogServiceGrpc.getAlterLogMethod(), request, end);
        return LogDetails.of(answer.getLog(), answer.getDetails());
    }

    LogDetails compact(String log) {
        Deadline end = cluster.newDeadline();
        CompactLogRequest request = CompactLogRequest.newBuilder()
                .setName(log)
                .setLogId(describe(log, end).id())
                .build();
        // A compaction can take longer than an attempt usually may.
        RetryingCaller patient = new RetryingCaller(cluster.withAttemptTimeout(cluster.deadline()));
        CompactLogResponse answer = patient.call(LogServiceGrpc.getCompactLogMethod(), request, end);
        return LogDetails.of(answer.getLog(), answer.getDetails());
    }

    LogInfo fence(String log, long writerEpoch) {
        if (writerEpoch < 1) {
            throw ClientErrors.invalid("the writer epoch is " + writerEpoch + "; expected 1 or more");
        }
        Deadline end = cluster.newDeadline();
        FenceLogRequest request = FenceLogRequest.newBuilder()
                .setName(log)
                .setLogId(describe(log, end).id())
                .setWriterEpoch(writerEpoch)
                .build();
        return LogInfo.of(
                caller.call(LogServiceGrpc.getFenceLogMethod(), request, end).getLog());
    }

    void commitCursor(CursorMove move, boolean remove) {
        Deadline end = cluster.newDeadline();
        CommitCursorRequest.Builder request = CommitCursorRequest.newBuilder()
                .setLog(LogNames.check(move.log()))
                .setCursor(LogNames.checkCursor(move.cursor()))
                .setLogId(
                        move.logId() != 0
                                ? move.logId()
                                : describe(move.log(), end).id())
                .setOffset(move.offset())
                .setLeaseEpoch(move.leaseEpoch())
                .setRemove(remove);
        if (move.expectedOffset() >= 0) {
            request.setExpectedOffset(move.expectedOffset());
        }
        CommitCursorResponse unused = caller.call(
                LogServiceGrpc.getCommitCursorMethod(),
                request.build(),
                end,
                // If the cursor is already at the target and this client holds a lease, only this client can have moved
                // it, so the call has succeeded. Without a lease, another client may have moved it.
                failure -> move.leaseEpoch() != 0
                                && failure instanceof WalnutException.CursorMoved moved
                                && moved.cursorOffset() == move.offset()
                        ? CommitCursorResponse.getDefaultInstance()
                        : null);
    }

    /** @param epoch 0 to take the lease, and otherwise that of the lease to extend or end */
    CursorLease lease(String log, String cursor, String owner, Duration duration, long epoch) {
        return lease(log, cursor, owner, duration, epoch, false).lease();
    }

    /** A lease, and the first records that its owner is to process again. */
    record Leased(CursorLease lease, List<Long> redeliveries) {}

    Leased lease(String log, String cursor, String owner, Duration duration, long epoch, boolean wholeTopic) {
        Deadline end = cluster.newDeadline();
        LeaseCursorRequest request = LeaseCursorRequest.newBuilder()
                .setLog(log)
                .setLogId(epoch == 0 ? describe(log, end).id() : 0) // no other log has a lease of this epoch
                .setCursor(LogNames.checkCursor(cursor))
                .setOwner(owner)
                .setDurationMs(TimeUnit.MILLISECONDS.convert(duration))
                .setEpoch(epoch)
                .setWholeTopic(wholeTopic)
                .build();
        LeaseCursorResponse answer = caller.call(LogServiceGrpc.getLeaseCursorMethod(), request, end);
        var lease = new CursorLease(
                log, cursor, owner, answer.getEpoch(), Instant.ofEpochMilli(answer.getExpiresMs()), answer.getOffset());
        return new Leased(lease, answer.getRedeliveriesList());
    }

    /** A named producer in its new epoch, and the number of records that it has appended to the log with this id. */
    record OpenedProducer(Producer producer, long logId, long appended) {}

    OpenedProducer openProducer(String log, long producerId, int epoch, boolean remove) {
        Deadline end = cluster.newDeadline();
        OpenProducerRequest request = OpenProducerRequest.newBuilder()
                .setLog(log)
                .setLogId(describe(log, end).id())
                .setProducerId(producerId)
                .setEpoch(epoch)
                .setRemove(remove)
                .build();
        OpenProducerResponse opened = caller.call(LogServiceGrpc.getOpenProducerMethod(), request, end);
        return new OpenedProducer(
                new Producer(producerId, opened.getEpoch()), request.getLogId(), opened.getAppended());
    }

    long offsetAt(String log, Instant time) {
        FindOffsetRequest request = FindOffsetRequest.newBuilder()
                .setLog(LogNames.check(log))
                .setTimestampMs(time.toEpochMilli())
                .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE)
                .build();
        return caller.call(LogServiceGrpc.getFindOffsetMethod(), request).getOffset();
    }

    List<LogInfo> list(String prefix) {
        List<LogInfo> logs = new ArrayList<>();
        String after = "";
        while (true) {
            ListLogsResponse page = caller.call(
                    LogServiceGrpc.getListLogsMethod(),
                    ListLogsRequest.newBuilder()
                            .setPrefix(prefix)
                            .setAfter(after)
                            .setLimit(LIST_PAGE)
                            .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE)
                            .build());
            page.getLogsList().forEach(log -> logs.add(LogInfo.of(log)));
            if (!page.getMore() || page.getLogsCount() == 0) {
                return logs;
            }
            after = page.getLogs(page.getLogsCount() - 1).getName();
        }
    }

    LogInfo seal(String log) {
        Deadline end = cluster.newDeadline();
        SealLogRequest request = SealLogRequest.newBuilder()
                .setName(log)
                .setLogId(describe(log, end).id())
                .build();
        return LogInfo.of(
                caller.call(LogServiceGrpc.getSealLogMethod(), request, end).getLog());
    }

    LogInfo trim(String log, long beforeOffset) {
        if (beforeOffset < 0) {
            throw ClientErrors.invalid("offset is " + beforeOffset + "; expected 0 or more");
        }
        Deadline end = cluster.newDeadline();
        TrimLogRequest request = TrimLogRequest.newBuilder()
                .setName(log)
                .setLogId(describe(log, end).id())
                .setBeforeOffset(beforeOffset)
                .build();
        return LogInfo.of(
                caller.call(LogServiceGrpc.getTrimLogMethod(), request, end).getLog());
    }

    void delete(String log, boolean force) {
        Deadline end = cluster.newDeadline();
        DeleteLogRequest request = DeleteLogRequest.newBuilder()
                .setForce(force)
                .setName(log)
                .setLogId(describe(log, end).id())
                .build();
        DeleteLogResponse unused = caller.call(
                LogServiceGrpc.getDeleteLogMethod(),
                request,
                end,
                // An earlier attempt of this call may have deleted the log. It is gone, which is all that was asked
                // for.
                failure -> failure.code() == ErrorCode.ERROR_CODE_LOG_NOT_FOUND
                        ? DeleteLogResponse.getDefaultInstance()
                        : null);
    }

    ClusterStatus status() {
        return ClusterStatus.of(caller.call(ClusterServiceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance()));
    }

    ClusterStatus statusOf(String endpoint) {
        String node = Endpoints.parseOne(endpoint);
        return ClusterStatus.of(
                caller.callAt(ClusterServiceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance(), node));
    }

    VersionedValue get(String log, boolean partitionsFirst, byte[] key, ReadOptions options) {
        boolean linearizable = options.endpoint().isEmpty() && options.freshness.equals(Freshness.getDefaultInstance());
        GetRequest request = GetRequest.newBuilder()
                .setLog(LogNames.check(log))
                .setPartitionsFirst(partitionsFirst)
                .setKey(ByteString.copyFrom(key))
                .setFreshness(options.freshness)
                .setConsistency(
                        linearizable
                                ? ReadConsistency.READ_CONSISTENCY_LINEARIZABLE
                                : ReadConsistency.READ_CONSISTENCY_COMMITTED)
                .build();
        GetResponse answer = options.endpoint()
                .map(node -> caller.callAt(LogServiceGrpc.getGetMethod(), request, node))
                .orElseGet(() -> caller.call(LogServiceGrpc.getGetMethod(), request));
        String holder = answer.getPartitionLog().isEmpty() ? log : answer.getPartitionLog();
        Optional<TopicRecord> newest = answer.hasRecord()
                ? BatchCodec.decode(holder, answer.getRecord()).stream()
                        .findFirst()
                        .map(record -> new TopicRecord(holder, record, answer.getKeyVersion()))
                : Optional.empty();
        return new VersionedValue(newest, answer.getKeyVersion());
    }
}
