package io.walnut.node.service;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Moves, removes and leases cursors. A {@code logId} of {@link Command#ANY_LOG} matches every log of the name. Thread-safe. */
public final class CursorOperations {
    private static final int MAX_OWNER_BYTES = 255;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final CallRunner calls;

    CursorOperations(LogReplica replica, LogLeader leader, LogLookup lookup, BoundedWait wait, CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.wait = wait;
        this.calls = calls;
    }

    /** Creates or moves a cursor, and returns its log. */
    public LogInfo commit(CallContext call, long logId, CursorUpdate update) throws ServiceException {
        return calls.run(call, ServiceOperation.MOVE_CURSOR, update.log(), () -> {
            LogInfo log = lookup.atLeader(call, update.log(), logId);
            lookup.requireReadable(call, log, update.offset());
            return move(call, log, update.toMove(log));
        });
    }

    /** Removes a cursor under the conditions of an update, whose offset is ignored. Returns the log. */
    public LogInfo remove(CallContext call, long logId, CursorUpdate update) throws ServiceException {
        return calls.run(call, ServiceOperation.REMOVE_CURSOR, update.log(), () -> {
            LogInfo log = lookup.atLeader(call, update.log(), logId);
            return move(call, log, update.toRemoval(log));
        });
    }

    private LogInfo move(CallContext call, LogInfo log, Command.CursorMove move) throws ServiceException {
        boolean conditional = move.expectedOffset() != Command.ANY_OFFSET || move.leaseEpoch() != Command.NO_EPOCH;
        if (!conditional && replica.stateVersion() < StateVersion.SETTINGS) {
            return wait.forChange(
                    call, leader.change(new Command.CommitCursor(log.name(), log.id(), move.cursor(), move.offset())));
        }
        Result _ =
                wait.forChange(call, leader.apply(new Command.Transaction(leader.nowMs(), List.of(), List.of(move))));
        return replica.find(log.name()).orElse(log);
    }

    /**
     * Acquires, renews or ends the lease of a cursor.
     *
     * @param durationMs 0 to end the lease
     * @param epoch the epoch of the lease to renew or end, or {@link Command#NO_EPOCH}
     */
    public Result.Leased lease(
            CallContext call, String name, long logId, String cursor, String owner, long durationMs, long epoch)
            throws ServiceException {
        return calls.run(call, ServiceOperation.LEASE_CURSOR, name, () -> {
            LogInfo log = lookup.atLeader(call, name, logId);
            int ownerBytes = owner.getBytes(StandardCharsets.UTF_8).length;
            if (ownerBytes == 0 || ownerBytes > MAX_OWNER_BYTES || durationMs < 0) {
                throw ServiceException.invalid("the owner has " + ownerBytes + " bytes, and the lease takes "
                        + Long.toUnsignedString(durationMs) + " ms; expected 1 to " + MAX_OWNER_BYTES
                        + " bytes and at most " + Long.MAX_VALUE + " ms");
            }
            long nowMs = leader.nowMs();
            ArgumentChecks.checkCursorName(cursor);
            ArgumentChecks.checkLeaseEpoch(epoch);
            Command lease = new Command.Lease(nowMs, log.id(), cursor, owner, durationMs, epoch);
            return (Result.Leased) wait.forChange(call, leader.apply(lease));
        });
    }
}
