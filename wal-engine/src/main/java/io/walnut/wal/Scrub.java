package io.walnut.wal;

import io.walnut.wal.internal.engine.Scrubber;
import io.walnut.wal.recovery.ScrubCoverage;

/**
 * A running scrub, which verifies the sealed segments of a log again and again in the background. This finds damage while there
 * is still a copy to repair it from. A scrub changes nothing. It ends with {@link #close} and with the log.
 */
public final class Scrub implements AutoCloseable {
    private final Scrubber scrubber;

    Scrub(Scrubber scrubber) {
        this.scrubber = scrubber;
    }

    /** How far the scrub has come. */
    public ScrubCoverage coverage() {
        return scrubber.coverage();
    }

    /** Returns when the scrub no longer uses the log. */
    @Override
    public void close() {
        scrubber.close();
    }
}
