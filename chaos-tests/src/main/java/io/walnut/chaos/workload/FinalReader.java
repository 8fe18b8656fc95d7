package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.client.LogInfo;
import io.walnut.client.ReadOptions;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Duration;

/** Reads each log completely from each node, at the end of the run, when all faults are healed. */
public final class FinalReader {
    private static final int PIECE = 10_000;
    private static final long RETRY_MS = 100;

    private final Walnut walnut;
    private final Recorder recorder;
    private final Duration timeout;

    /**
     * Creates a reader that records what it reads.
     *
     * @param timeout how long a node may take to catch up with the cluster
     */
    public FinalReader(Walnut walnut, Recorder recorder, Duration timeout) {
        this.walnut = walnut;
        this.recorder = recorder;
        this.timeout = timeout;
    }

    /**
     * Waits until the node has caught up, then reads the whole log from it. If the node does not catch up in time, what it has is
     * recorded, and the checker reports what is missing.
     */
    public void read(String log, Cluster.Node node) throws InterruptedException {
        LogInfo wanted = walnut.describe(log);
        long deadline = System.nanoTime() + timeout.toNanos();
        LogInfo info = describe(log, node.endpoint(), deadline);
        while (isBehind(info, wanted) && System.nanoTime() - deadline < 0) {
            Thread.sleep(RETRY_MS);
            info = describe(log, node.endpoint(), deadline);
        }
        long from = info.startOffset();
        do {
            long invoked = recorder.now();
            RecordRuns runs = new RecordRuns();
            runs.read(walnut, log, ReadOptions.from(from).max(PIECE).at(node.endpoint()));
            Operation.Read read = new Operation.Read(
                    Call.ok(0, log, invoked, recorder.now()).with(runs.facts()),
                    Mode.FINAL,
                    node.id(),
                    from,
                    runs.list(),
                    info.startOffset(),
                    info.endOffset());
            recorder.add(read);
            if (runs.isEmpty()) {
                return;
            }
            from = read.to();
        } while (from < info.endOffset());
    }

    private static boolean isBehind(LogInfo info, LogInfo wanted) {
        return info.endOffset() < wanted.endOffset() || info.startOffset() < wanted.startOffset();
    }

    private LogInfo describe(String log, String endpoint, long deadline) throws InterruptedException {
        while (true) {
            try {
                return walnut.describe(log, endpoint);
            } catch (WalnutException e) {
                if (System.nanoTime() - deadline > 0) {
                    throw e;
                }
                Thread.sleep(RETRY_MS);
            }
        }
    }
}
