package io.walnut.node.service.append;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import java.util.function.Function;

/** Finds the log that a change is meant for, at the leader, and refuses the change if another log has its name now. See ADR 56. Thread-safe. */
public record ExpectedLogs(LogReplica replica, LogLookup lookup) {
    /** Returns the log with that name and id, where {@link Command#ANY_LOG} matches every id. */
    public LogInfo find(CallContext call, String name, long logId) throws ServiceException {
        return find(
                call,
                name,
                logId,
                found -> ServiceException.of(
                        Code.LOG_NOT_FOUND,
                        difference(found, logId) + "; read the present log, or see 'walnut log ls --deleted'"));
    }

    /** A producer can go on in the new log, so it gets another error than a condition does. */
    LogInfo find(CallContext call, NewBatch batch) throws ServiceException {
        long stamped = batch.stampedLogId();
        Function<LogInfo, ServiceException> restart =
                found -> ServiceException.stampedForAnotherLog(difference(found, stamped), found);
        if (batch.logId() == Command.ANY_LOG) {
            return find(call, batch.log(), stamped, restart);
        }
        LogInfo log = find(call, batch.log(), batch.logId());
        if (!batch.fits(log)) {
            throw restart.apply(log);
        }
        return log;
    }

    private LogInfo find(CallContext call, String name, long logId, Function<LogInfo, ServiceException> refusal)
            throws ServiceException {
        try {
            return lookup.atLeader(call, name, logId);
        } catch (ServiceException e) {
            throw replica.find(name)
                    .filter(found -> e.code() == Code.LOG_NOT_FOUND && logId != Command.ANY_LOG && found.id() != logId)
                    .map(refusal)
                    .orElse(e);
        }
    }

    private static String difference(LogInfo found, long logId) {
        return "log '" + found.name() + "' has the id " + found.id() + ", but the request is for the log with the id "
                + Long.toUnsignedString(logId) + ", which was deleted or has another name";
    }
}
