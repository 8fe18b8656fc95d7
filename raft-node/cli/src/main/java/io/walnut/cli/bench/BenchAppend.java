package io.walnut.cli.bench;

import io.walnut.cli.bench.cluster.AppendLoop;
import io.walnut.client.Walnut;

/** Appends records of one size, with a limit on how many are unacknowledged. */
public final class BenchAppend implements BenchRun.Workload {
    private final String log;
    private final int recordSize;
    private final int inFlight;

    public BenchAppend(String log, int recordSize, int inFlight) {
        this.log = log;
        this.recordSize = recordSize;
        this.inFlight = inFlight;
    }

    @Override
    public void run(Walnut client, BenchRun.Meter meter) {
        try {
            new AppendLoop(recordSize, inFlight, Double.POSITIVE_INFINITY)
                    .run(client, log, meter::isOver, (added, now) -> {
                        for (long start : added) {
                            meter.done(start, now, recordSize);
                        }
                    });
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
