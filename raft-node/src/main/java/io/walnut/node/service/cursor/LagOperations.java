package io.walnut.node.service.cursor;

import io.walnut.node.lag.LagMonitor;
import io.walnut.node.lag.LagReport;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.state.CursorState;
import java.time.InstantSource;
import java.util.Optional;

/** Reports how far cursors are behind. Thread-safe. */
public final class LagOperations {
    private final LogReplica replica;
    private final CallRunner calls;
    private final InstantSource clock;
    private final LagMonitor monitor;

    public LagOperations(LogReplica replica, CallRunner calls, InstantSource clock, int namedCursors) {
        this.replica = replica;
        this.calls = calls;
        this.clock = clock;
        this.monitor = new LagMonitor(replica::backlogs, () -> replica.stale().isPresent(), clock, namedCursors);
    }

    /** Returns the monitor, which checks no permissions. A node with an HTTP port starts and closes it. */
    public LagMonitor monitor() {
        return monitor;
    }

    /** Returns the age of the oldest record that a cursor has yet to get, in a log that another operation has returned. May read index files. */
    public long lagMs(LogInfo log, CursorState cursor) {
        return replica.backlogs().of(log, cursor).ageMs(clock.millis());
    }

    /** Returns the latest report, with the logs that the caller may describe. Empty if this node has none. */
    public Optional<LagReport> report(CallContext call) throws ServiceException {
        return calls.run(
                call,
                ServiceOperation.LIST,
                "",
                () -> monitor.latest()
                        .map(report -> report.showingOnly(log -> call.may(ServiceOperation.DESCRIBE, log))));
    }
}
