package io.walnut.wal.metrics;

import io.walnut.wal.Wal;
import io.walnut.wal.WalStats;
import java.time.Duration;
import java.util.Optional;

/** The statistics of a log for metrics, which must answer while the disk hangs. They keep their last values meanwhile. Thread-safe. */
final class LatestStats {
    private static final Duration PATIENCE = Duration.ofMillis(100);

    private final Wal wal;
    private volatile WalStats latest;

    /** After a timeout, the other metrics of a scrape do not wait again. */
    private volatile boolean timedOut;

    LatestStats(Wal wal) {
        this.wal = wal;
        this.latest = wal.stats();
    }

    WalStats get() {
        Optional<WalStats> current = wal.tryStats(timedOut ? Duration.ZERO : PATIENCE);
        timedOut = current.isEmpty();
        current.ifPresent(stats -> latest = stats);
        return latest;
    }
}
