package io.walnut.node.service.cursor;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.append.ExpectedLogs;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Has the records of dead letters delivered again to the group that has given them up. Thread-safe. */
public final class RedeliveryOperations {
    /** The most records of one request, and of one answer to a lease. */
    private static final int MAX_RECORDS = 1_000;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final ExpectedLogs expected;
    private final ShareQueues shares;
    private final BoundedWait wait;
    private final CallRunner calls;

    /** Records of one log. A {@code logId} of {@link Command#ANY_LOG} matches every log of the name. */
    public record Records(String log, long logId, List<Long> offsets) {}

    public RedeliveryOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            ShareQueues shares,
            BoundedWait wait,
            CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.expected = new ExpectedLogs(replica, lookup);
        this.shares = shares;
        this.wait = wait;
        this.calls = calls;
    }

    /** Stores the redeliveries, together with a move past their dead letters. */
    public void request(CallContext call, String group, List<Records> records, CursorUpdate move)
            throws ServiceException {
        Result _ = calls.run(call, ServiceOperation.REDELIVER, move.log(), () -> {
            for (Records each : records) {
                call.authorize(ServiceOperation.REDELIVER, each.log);
            }
            ArgumentChecks.checkCursorName(group);
            shares.authorize(call, ServiceOperation.SEEK_GROUP, group);
            shares.authorize(call, ServiceOperation.MOVE_CURSOR, move.cursor());
            move.requireUnrepeatable();
            long count = records.stream()
                    .mapToLong(each -> Math.max(1, each.offsets.size()))
                    .sum();
            if (count > MAX_RECORDS) {
                throw ServiceException.tooLarge("the call names " + count + " records; the limit for one call is "
                        + MAX_RECORDS + ": send fewer at once");
            }
            leader.requireLeader();
            LogInfo letters = expected.find(call, move.log(), move.logId());
            lookup.requireReadable(call, letters, move.offset());
            Command.CursorMove past = move.toMove(letters);
            SortedMap<Long, OffsetRanges> offsets = byLogId(call, records);
            leader.requireStateVersion(StateVersion.REDELIVERIES);
            return wait.forChange(call, leader.apply(new Command.Redeliver(leader.nowMs(), group, offsets, past)));
        });
    }

    private SortedMap<Long, OffsetRanges> byLogId(CallContext call, List<Records> records) throws ServiceException {
        SortedMap<Long, OffsetRanges> byLog = new TreeMap<>();
        for (Records each : records) {
            var offsets = new OffsetRanges.Builder();
            for (long offset : new TreeSet<>(each.offsets)) {
                ArgumentChecks.checkOffset(offset);
                ArgumentChecks.checkOffset(offset + 1);
                offsets.add(offset, offset + 1);
            }
            byLog.merge(expected.find(call, each.log, each.logId).id(), offsets.build(), OffsetRanges::union);
        }
        return byLog;
    }

    /** Returns the first records that the owner of a lease is to process again. Current if this node has just granted or extended it. */
    public List<Long> waitingFor(CallContext call, String log, String cursor, long leaseEpoch) {
        CursorState state = replica.cursors(log).get(cursor);
        if (state == null || state.leaseEpoch() != leaseEpoch || !call.may(ServiceOperation.LEASE_CURSOR, log)) {
            return List.of();
        }
        OffsetRanges offsets = state.redeliveries();
        return IntStream.range(0, offsets.size())
                .boxed()
                .flatMap(range ->
                        LongStream.range(offsets.from(range), offsets.to(range)).boxed())
                .limit(MAX_RECORDS)
                .toList();
    }
}
