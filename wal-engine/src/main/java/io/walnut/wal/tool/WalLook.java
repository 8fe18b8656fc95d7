package io.walnut.wal.tool;

import io.walnut.wal.LsnRange;
import io.walnut.wal.WalRecord;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryReport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The former name of {@link WalInspector}, to which it forwards.
 *
 * @deprecated use {@link WalInspector}
 */
@Deprecated
public final class WalLook {
    private WalLook() {}

    /** See {@link WalInspector.Verified}. */
    public record Verified(RecoveryReport report, long records, long payloadBytes) {}

    public static boolean isLog(Path directory) throws IOException {
        return WalInspector.isLog(directory);
    }

    public static Verified verify(Path directory) throws IOException {
        return verify(directory, progress -> true);
    }

    public static Verified verify(Path directory, RecoveryListener listener) throws IOException {
        WalInspector.Verified verified = WalInspector.verify(directory, listener);
        return new Verified(verified.report(), verified.records(), verified.payloadBytes());
    }

    public static void each(Path directory, OptionalLong fromLsn, Consumer<LsnRange> lost, Predicate<WalRecord> more)
            throws IOException {
        WalInspector.each(directory, fromLsn, lost, more);
    }
}
