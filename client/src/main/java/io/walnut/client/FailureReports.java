package io.walnut.client;

import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.ReportFailureRequest;
import io.walnut.protocol.v1.ReportFailureResponse;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells the leader why a {@link Worker} does not get past a record. Nothing waits for that, and a report may be lost. Thread-safe. */
final class FailureReports {
    private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

    /** From this version of the state on, every node knows the call. */
    private static final int STATE_VERSION = 6;

    private final Walnut walnut;
    private final String group;

    /** The latest report for each log, until it is sent. */
    private final Map<String, ReportFailureRequest> waiting = new ConcurrentHashMap<>();

    private final AtomicBoolean sending = new AtomicBoolean();

    FailureReports(Walnut walnut, String group) {
        this.walnut = walnut;
        this.group = group;
    }

    /** @param records how many records from the offset on the handler got; 0 if the failure did not concern any */
    void add(CursorLease lease, long offset, int records, String type, String error) {
        waiting.put(
                lease.log(),
                ReportFailureRequest.newBuilder()
                        .setLog(lease.log())
                        .setCursor(group)
                        .setLeaseEpoch(lease.epoch())
                        .setOffset(offset)
                        .setRecords(records)
                        .setErrorType(type)
                        .setError(error)
                        .build());
        if (sending.compareAndSet(false, true)) {
            ClientThreads.light("walnut-failures-" + group, this::sendAll).start();
        }
    }

    private void sendAll() {
        do {
            waiting.keySet().forEach(this::send);
            sending.set(false);
        } while (!waiting.isEmpty() && sending.compareAndSet(false, true));
    }

    private void send(String log) {
        ReportFailureRequest report = waiting.remove(log);
        try {
            if (report != null && walnut.versions.hasReached(STATE_VERSION)) {
                ReportFailureResponse unused =
                        new RetryingCaller(walnut.cluster).call(GroupServiceGrpc.getReportFailureMethod(), report);
            }
        } catch (RuntimeException e) {
            LOG.debug("group={} log={}: cannot report a failure", group, log, e);
        }
    }
}
