package io.walnut.node.service.cursor;

import com.google.common.base.Ascii;
import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.walnut.node.metrics.NodeMetrics.Sample;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.state.CursorState;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the last failure that a worker has reported for each log, in the leader's memory. A worker that keeps failing reports again, so a
 * new leader soon knows it too. Thread-safe.
 */
public final class WorkerFailures {
    private static final int MAX_FAILURES = 2_000;
    private static final int MAX_LISTED = 100;
    private static final int MAX_TYPE_LENGTH = 100;
    private static final int MAX_ERROR_LENGTH = 1_000;

    private final LogReplica replica;
    private final LogLeader leader;
    private final ShareQueues shares;
    private final CallRunner calls;
    private final Cache<Key, Report> reports =
            CacheBuilder.newBuilder().maximumSize(MAX_FAILURES).build();

    /**
     * Why a worker does not get past a record.
     *
     * @param offset that of the record, or of the first of the records that the handler got together
     * @param records the number of those records; 0 if the failure did not concern any
     * @param error empty for a caller that may not read the log, because it can quote the record
     */
    public record Failure(String log, long offset, int records, String error, long firstMs, long lastMs) {}

    private record Key(long logId, String cursor) {}

    /** @param type the class of the error, which quotes no record */
    private record Report(long leaseEpoch, long cursorOffset, long movedMs, String type, Failure failure) {
        /** A failure is over once the cursor has moved, and holds up nothing at the end of the log. */
        boolean holdsAt(LogInfo log, @Nullable CursorState cursor) {
            return cursor != null
                    && cursor.offset() == cursorOffset
                    && cursor.movedMs() == movedMs
                    && cursor.isUnfinished(failure.offset)
                    && failure.offset < log.endOffset();
        }
    }

    public WorkerFailures(LogReplica replica, LogLeader leader, ShareQueues shares, CallRunner calls) {
        this.shares = shares;
        this.replica = replica;
        this.leader = leader;
        this.calls = calls;
    }

    /** Ignores a report that the cursor has already overtaken, or from a lease whose successor works on the log or has failed there. */
    public void report(
            CallContext call,
            String log,
            String cursor,
            long leaseEpoch,
            long offset,
            int records,
            String type,
            String error)
            throws ServiceException {
        boolean _ = calls.run(call, ServiceOperation.LEASE_CURSOR, log, () -> {
            shares.authorize(call, ServiceOperation.LEASE_CURSOR, cursor);
            leader.requireLeader();
            LogInfo found = replica.find(log).orElse(null);
            CursorState state = replica.cursors(log).get(cursor);
            if (found == null || state == null || !state.isUnfinished(offset)) {
                return false;
            }
            long nowMs = leader.nowMs();
            String text = Ascii.truncate(error, MAX_ERROR_LENGTH, "...");
            long epoch = leaseEpoch <= 0 ? state.leaseEpoch() : Math.min(leaseEpoch, state.leaseEpoch());
            if (epoch < state.leaseEpoch() && state.isLeased(nowMs)) {
                return false;
            }
            // A worker whose listener hangs does not learn of new redeliveries.
            long heldUp = records == 0 && offset == found.endOffset() ? state.firstUnfinished() : offset;
            reports.asMap().compute(new Key(found.id(), cursor), (_, before) -> {
                Report valid = before != null && before.holdsAt(found, state) ? before : null;
                if (valid != null && valid.leaseEpoch > epoch) {
                    return valid;
                }
                return new Report(
                        epoch,
                        state.offset(),
                        state.movedMs(),
                        Ascii.truncate(type, MAX_TYPE_LENGTH, "..."),
                        new Failure(log, heldUp, records, text, valid == null ? nowMs : valid.failure.firstMs, nowMs));
            });
            return true;
        });
    }

    /** Returns the offsets of up to {@code limit} failures, with the labels of {@code walnut_worker_failing_offset}. */
    public List<Sample> series(Predicate<String> visibleLog, int limit) {
        List<Sample> series = new ArrayList<>();
        reports.asMap()
                .forEach((key, report) -> replica.find(key.logId)
                        .filter(log -> series.size() < limit && visibleLog.test(log.name()))
                        .ifPresent(log -> {
                            CursorState cursor = replica.cursors(log.name()).get(key.cursor);
                            if (report.holdsAt(log, cursor)) {
                                series.add(
                                        Sample.of((double) report.failure.offset, key.cursor, report.type, log.name()));
                            }
                        }));
        series.add(Sample.of(-1, "", "", "")); // shows that the metric exists
        return series;
    }

    /** Returns the failures in the first 100 logs that have one. */
    public List<Failure> of(CallContext call, ConsumerGroup group) {
        return group.positions().stream()
                .flatMap(position -> of(call, position.log(), group.name()).stream())
                .limit(MAX_LISTED)
                .toList();
    }

    /** Returns the failure at which a cursor stands, if the caller may describe its log. */
    public Optional<Failure> of(CallContext call, String name, String cursor) {
        LogInfo log = replica.find(name)
                .filter(_ -> call.may(ServiceOperation.DESCRIBE, name))
                .orElse(null);
        Report report = log == null ? null : reports.getIfPresent(new Key(log.id(), cursor));
        if (log == null
                || report == null
                || !report.holdsAt(log, replica.cursors(name).get(cursor))) {
            return Optional.empty();
        }
        Failure failure = report.failure;
        return Optional.of(
                call.may(ServiceOperation.READ, log.name())
                        ? failure
                        : new Failure(name, failure.offset, failure.records, "", failure.firstMs, failure.lastMs));
    }
}
