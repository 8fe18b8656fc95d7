package io.walnut.node.service.log;

import com.google.common.collect.Comparators;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.machine.DeletedContents;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/** Lists the deleted logs and topics, brings them back, and makes their deletion final. Thread-safe. */
public final class DeletedLogOperations {
    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final CallRunner calls;
    private final PartitionGuard guard;
    private final UndeletePermissions permissions;

    /** The ids whose undelete has been submitted, and has not ended. */
    private final Set<Long> inFlight = ConcurrentHashMap.newKeySet();

    /** A deleted log, and the time until which it is kept unless space runs short. */
    public record Kept(RecoverableLog log, long untilMs) {}

    public DeletedLogOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            BoundedWait wait,
            CallRunner calls,
            PartitionGuard guard,
            TopicNames names,
            ShareQueues shares) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.wait = wait;
        this.calls = calls;
        this.guard = guard;
        this.permissions = new UndeletePermissions(replica, names, shares);
    }

    /** Returns up to {@code limit} deleted logs that the caller may see, sorted by id. */
    public List<Kept> list(CallContext call, String prefix, long afterId, int limit, Consistency consistency)
            throws ServiceException {
        return calls.run(call, ServiceOperation.LIST, "", () -> {
            lookup.barrier(call, consistency);
            long latestMs = leader.purgesEarly() ? replica.environment().millis() : Long.MAX_VALUE;
            return replica
                    .deletedLogs()
                    .recoverableUpTo(Long.MAX_VALUE)
                    .filter(log -> log.id() > afterId && log.name().startsWith(prefix) && maySee(replica, call, log))
                    .collect(Comparators.least(limit, Comparator.comparingLong(RecoverableLog::id)))
                    .stream()
                    .map(log -> new Kept(
                            log, Math.min(latestMs, log.deletedMs() + leader.keepDeletedMs(log.hasArchived()))))
                    .toList();
        });
    }

    static boolean maySee(LogReplica replica, CallContext call, RecoverableLog log) {
        CallContext before = asItWas(replica, call, log);
        LogSeries series = series(log);
        return IntStream.range(0, Math.max(1, series.count()))
                .allMatch(number -> before.may(ServiceOperation.DESCRIBE, series.logName(number)));
    }

    /** Other logs may have taken the names since the deletion, so they must not decide whether a rule for a topic applies. */
    public static CallContext asItWas(LogReplica replica, CallContext call, RecoverableLog log) {
        return call.assumingPartitions(replica.deletedLogs().wasInTopic(log.id()));
    }

    private static LogSeries series(RecoverableLog log) {
        return new LogSeries(log.name(), log.id(), log.partitions());
    }

    /** Refuses a caller that could not have deleted any log or topic of this name. The work must check the deletion that it finds. */
    private <T> T run(CallContext call, ServiceOperation operation, String name, CallRunner.Work<T> work)
            throws ServiceException {
        CallContext widest = call.assumingPartitions(true);
        String first = name + "/0";
        return calls.run(
                widest, operation, !widest.may(operation, name) && widest.may(operation, first) ? first : name, work);
    }

    /**
     * Needs the permissions that {@link UndeletePermissions} checks. Returns the settings that it has removed, because they would have emptied or
     * sealed the log at once.
     */
    public Set<Setting> undelete(
            CallContext call, String name, long logId, String newName, boolean keepExpired, boolean force)
            throws ServiceException {
        return run(call, ServiceOperation.UNDELETE, name, () -> {
            ArgumentChecks.checkLogName(newName);
            catchUp(call, name);
            // Read first: if the deletion is replaced after this, submit() finds other contents.
            DeletedContents contents = replica.deletedLogs().contents(logId).orElse(null);
            RecoverableLog log = find(name, logId).orElse(null);
            if (log == null || contents == null) {
                if (replica.find(logId)
                                .filter(back -> back.name().equals(newName)
                                        || back.name().equals(newName + "/0"))
                                .isPresent()
                        && call.may(ServiceOperation.DESCRIBE, newName)) {
                    return Set.of(); // an earlier attempt has done it
                }
                throw ServiceException.of(
                        ServiceException.Code.LOG_NOT_FOUND,
                        "no deleted log or topic '" + name + "' with the id " + logId
                                + " is kept; see 'walnut log ls --deleted', or restore it from a backup");
            }
            var target = new LogSeries(newName, Command.ANY_LOG, log.partitions());
            long nowMs = leader.nowMs();
            var undelete = new Command.Undelete(
                            logId, newName, keepExpired || log.expiresMs() <= nowMs, log.sealsMs() <= nowMs)
                    .checkingKeys(!force);
            permissions.check(call, log, contents, target, undelete.changes().keySet());
            if (target.logName(0).startsWith(ServiceOperation.INTERNAL_PREFIX)) {
                throw ServiceException.refused("the Kafka port owns the logs below " + ServiceOperation.INTERNAL_PREFIX
                        + "; choose another name");
            }
            CallRunner.Work<CompletableFuture<LogInfo>> submit = () -> submit(undelete, name, contents);
            LogInfo _ = wait.forChange(
                    call,
                    target.count() == 0 && newName.equals(log.name())
                            ? guard.createLog(call.caller(), newName, contents.topic(), submit)
                            : guard.publish(call.caller(), target, submit));
            return undelete.changes().keySet();
        });
    }

    /**
     * Submits an undelete if the deletion is still the one that was checked. The command has only an id, and the log could have come back, got
     * another name or other contents, and been deleted again. That takes another undelete, so only one at a time may be in flight for an id.
     */
    private CompletableFuture<LogInfo> submit(Command.Undelete undelete, String name, DeletedContents checked)
            throws ServiceException {
        long id = undelete.id();
        if (!inFlight.add(id)) {
            throw changing(name);
        }
        try {
            if (find(name, id).isEmpty() || !replica.deletedLogs().contents(id).equals(Optional.of(checked))) {
                throw changing(name);
            }
            boolean renews = replica.supports(StateVersion.RETURNED_LOCKS);
            return leader.change(renews ? undelete.renewingLocks(leader.nowMs()) : undelete)
                    .whenComplete((_, _) -> inFlight.remove(id));
        } catch (ServiceException | RuntimeException e) {
            inFlight.remove(id);
            throw e;
        }
    }

    private static ServiceException changing(String name) {
        return ServiceException.unavailable("another call is bringing back or purging '" + name + "'; try again");
    }

    /** Makes the deletion of a log final. Also succeeds if the log is no longer kept. */
    public void purge(CallContext call, String name, long logId) throws ServiceException {
        boolean _ = run(call, ServiceOperation.PURGE, name, () -> {
            catchUp(call, name);
            RecoverableLog log = find(name, logId).orElse(null);
            if (log != null) {
                LogCatalog.authorize(asItWas(replica, call, log), ServiceOperation.PURGE, series(log), 0);
                // The time keeps the command from purging a later deletion of this log.
                LogInfo _ = wait.forChange(call, leader.change(new Command.Purge(log.deletedMs(), List.of(logId))));
            }
            return true;
        });
    }

    private void catchUp(CallContext call, String name) throws ServiceException {
        ArgumentChecks.checkLogName(name);
        leader.requireLeader();
        lookup.barrier(call, Consistency.LINEARIZABLE);
    }

    private Optional<RecoverableLog> find(String name, long logId) {
        return replica.deletedLogs().find(logId).filter(log -> log.name().equals(name));
    }
}
