package io.walnut.node.service.key;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.DeletedLogOperations;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.machine.DeletedLogs;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Checks a condition that names the offset of a key, but not the id of its log. The caller may have seen that offset in an earlier log of the
 * same name. See ADR 55. Thread-safe.
 */
record DeletedNamesakes(LogReplica replica) {
    /**
     * Throws if a deleted log that is still kept may have had another value of a key at the offset of its newest record. Ignores the logs that
     * the caller may not read: it cannot have seen them, and must not learn what they have. Of the logs that are not kept, only the ends are known.
     *
     * @param name the log, partition or topic in which the caller says that it has seen the offset
     */
    void requireUnambiguous(
            CallContext call, String name, RecordPage.Run newest, boolean keepsHistory, long deadlineNanos)
            throws ServiceException {
        long offset = newest.baseOffset();
        DeletedLogs all = replica.deletedLogs();
        for (RecoverableLog deleted : Stream.concat(all.recoverableAs(name), all.recoverablePartitionsOf(name))
                .toList()) {
            boolean isOnePartition = !deleted.name().equals(name) && deleted.partitions() > 0;
            CallContext before = DeletedLogOperations.asItWas(replica, call, deleted);
            for (LogInfo log : all.describeLogs(deleted.id())) {
                if (replica.environment().nanoTime() - deadlineNanos > 0) {
                    throw ServiceException.unavailable("the search of the deleted logs with the name '" + name
                            + "' takes too long; " + TopicKeys.USE_A_VERSION);
                }
                if (offset < log.endOffset()
                        && (!isOnePartition || log.name().equals(name))
                        && before.may(ServiceOperation.READ, log.name())
                        && mayDiffer(log, newest, keepsHistory)) {
                    throw ServiceException.refused("the key is at offset " + offset + " of '" + name
                            + "', and may have had another value at that offset in the deleted log '" + log.name()
                            + "' (id "
                            + deleted.id()
                            + "); " + TopicKeys.USE_A_VERSION);
                }
            }
        }
        // Last, because a purge can overtake the search.
        if (offset < replica.keys().formerEnd(name)) {
            throw ServiceException.refused("the key is at offset " + offset + " of '" + name
                    + "', and may have had the same offset in an earlier log of that name; " + TopicKeys.USE_A_VERSION);
        }
    }

    /** In a history, equal events can follow different ones, so only a copy of the same append counts. A restore keeps its time. */
    private boolean mayDiffer(LogInfo deleted, RecordPage.Run newest, boolean keepsHistory) {
        RecordPage.Run old =
                replica.readDeleted(deleted.id(), newest.baseOffset()).orElse(null);
        if (old == null) {
            return true;
        }
        try {
            BatchView then = new BatchView().over(old.bytes().duplicate());
            BatchView now = new BatchView().over(newest.bytes().duplicate());
            return !then.next()
                    || !now.next()
                    || (!then.deletes()
                            && Objects.equals(then.key(), now.key())
                            && (!then.value().equals(now.value())
                                    || (keepsHistory && old.timestampMs() != newest.timestampMs())));
        } catch (MalformedRecordException e) {
            return true;
        }
    }
}
