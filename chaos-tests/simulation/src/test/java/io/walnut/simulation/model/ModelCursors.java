package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import java.util.HashMap;
import java.util.Map;

/** Who may move a cursor. See "Cursors" in docs/develop/consumers.md, and {@code LeaseCursor} in the protocol. */
final class ModelCursors {
    private final Model model;
    private final Map<Key, Lease> leases = new HashMap<>();

    private record Key(long logId, String cursor) {}

    /** The owner is empty after the lease has been ended. */
    private record Lease(String owner, long epoch, long expiresMs, long index) {}

    ModelCursors(Model model) {
        this.model = model;
    }

    Grounds grounds(Command.CursorMove move, long timeMs) {
        ModelLog log = model.log(move.logId());
        boolean removes = move.offset() == Command.NO_CURSOR;
        Grounds grounds = leaseGrounds(new Key(log.id, move.cursor()), "", move.leaseEpoch(), timeMs)
                .must(!log.exists(), Reason.LOG_NOT_FOUND)
                .may(model.limits.lacksRoom(log, move.cursor()), Reason.TOO_MANY_CURSORS)
                .must(move.offset() > log.end, Reason.OFFSET_BEYOND_END)
                .must(
                        move.expectedOffset() != Command.ANY_OFFSET
                                && move.expectedOffset() != log.cursors.getOrDefault(move.cursor(), 0L),
                        Reason.CURSOR_MOVED);
        return model.queues.of(log).contains(move.cursor())
                ? grounds.must(!removes, Reason.QUEUE_CONFLICT)
                        .and(model.queues.unlocked(log.id, move.cursor(), timeMs))
                : grounds;
    }

    Grounds grounds(Command.Lease lease) {
        ModelLog log = model.log(lease.logId());
        return leaseGrounds(new Key(log.id, lease.cursor()), lease.owner(), lease.epoch(), lease.timestampMs())
                .must(!log.exists(), Reason.LOG_NOT_FOUND)
                .may(model.limits.lacksRoom(log, lease.cursor()), Reason.TOO_MANY_CURSORS)
                .must(model.queues.of(log).contains(lease.cursor()), Reason.QUEUE_CONFLICT);
    }

    private Grounds leaseGrounds(Key key, String owner, long epoch, long timeMs) {
        Lease held = leases.get(key);
        if (epoch != Command.NO_EPOCH) {
            return new Grounds()
                    .must(held == null || held.epoch != epoch, Reason.FENCED)
                    .may(
                            held != null && (held.owner.isEmpty() || (!owner.isEmpty() && !held.owner.equals(owner))),
                            Reason.FENCED);
        }
        if (held == null || held.owner.isEmpty() || held.owner.equals(owner)) {
            return new Grounds();
        }
        long slackMs = model.clocks.slackSince(held.index);
        return new Grounds()
                .must(timeMs + slackMs < held.expiresMs, Reason.CURSOR_LEASED)
                .may(timeMs - slackMs < held.expiresMs, Reason.CURSOR_LEASED);
    }

    void move(Command.CursorMove move) {
        ModelLog log = model.log(move.logId());
        model.queues.moved(move);
        model.redeliveries.moved(move);
        if (move.offset() == Command.NO_CURSOR) {
            log.cursors.remove(move.cursor());
            log.cursorRemovals.put(move.cursor(), model.index());
            model.topics.cursorRemoved(log, move.cursor());
            leases.remove(new Key(log.id, move.cursor()));
        } else {
            log.cursors.put(move.cursor(), move.offset());
        }
    }

    void lease(Command.Lease lease, Result.Leased result) {
        ModelLog log = model.log(lease.logId());
        var key = new Key(log.id, lease.cursor());
        Lease before = leases.get(key);
        log.cursors.putIfAbsent(lease.cursor(), 0L);
        if (lease.wholeTopic()) {
            model.topics.extend(log, lease.cursor());
        }
        check(
                result.offset() == log.cursors.get(lease.cursor())
                        && (lease.durationMs() == 0 || result.expiresMs() == lease.timestampMs() + lease.durationMs())
                        && (lease.epoch() == Command.NO_EPOCH
                                ? before == null || result.epoch() > before.epoch
                                : result.epoch() == lease.epoch()),
                "a lease has a new epoch and the time that was asked for",
                () -> result + " after " + before);
        leases.put(
                key,
                new Lease(
                        lease.durationMs() == 0 ? "" : lease.owner(),
                        result.epoch(),
                        result.expiresMs(),
                        model.index()));
    }

    boolean isLeased(ModelLog log) {
        return leases.entrySet().stream()
                .anyMatch(lease -> lease.getKey().logId == log.id && lease.getValue().expiresMs > model.nowMs);
    }

    /** A queue has no lease. */
    void becameQueue(long logId, String cursor) {
        leases.remove(new Key(logId, cursor));
    }

    /** Returns the grounds for refusing a change that only the owner of a lease may make. */
    Grounds leased(long logId, String cursor, long epoch, long timeMs) {
        return leaseGrounds(new Key(logId, cursor), "", epoch, timeMs).must(epoch == Command.NO_EPOCH, Reason.FENCED);
    }

    /** Returns the grounds for refusing a change by a caller without a lease. */
    Grounds unleased(long logId, String cursor, long timeMs) {
        return leaseGrounds(new Key(logId, cursor), "", Command.NO_EPOCH, timeMs);
    }
}
