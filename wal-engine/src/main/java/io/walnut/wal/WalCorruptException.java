package io.walnut.wal;

import io.walnut.wal.recovery.RecoveryReport;
import java.util.List;
import java.util.Optional;

/**
 * Durable bytes are damaged. Nothing was changed on disk. Replace the damaged files by good ones, from a copy or another member,
 * and open the log again. A crash never causes this.
 */
public final class WalCorruptException extends WalException {
    private static final long serialVersionUID = 1;

    /** Where operators find what to do. */
    public static final String ADVICE = "What to do: docs/operate/operations.md, \"A damaged log\"";

    private final transient List<LsnRange> ranges;
    private final transient Optional<RecoveryReport> report;

    /** For a file that no longer shows its LSNs. */
    public WalCorruptException(String message) {
        this(message, List.of(), Optional.empty());
    }

    public WalCorruptException(String message, List<LsnRange> ranges, Optional<RecoveryReport> report) {
        super(message);
        this.ranges = List.copyOf(ranges);
        this.report = report;
    }

    public WalCorruptException(String message, LsnRange range, Throwable cause) {
        super(message, cause);
        this.ranges = List.of(range);
        this.report = Optional.empty();
    }

    /** The LSNs that cannot be read, as far as they are known. */
    public List<LsnRange> ranges() {
        return ranges;
    }

    /** The report of the recovery, if the damage was found by an open. */
    public Optional<RecoveryReport> report() {
        return report;
    }
}
