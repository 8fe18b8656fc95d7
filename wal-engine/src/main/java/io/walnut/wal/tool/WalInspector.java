package io.walnut.wal.tool;

import io.walnut.wal.Cursor;
import io.walnut.wal.Gap;
import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalRecord;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryPolicy;
import io.walnut.wal.recovery.RecoveryReport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Reads and verifies the log of a directory that no process has open. Needs only read permission and changes nothing. */
public final class WalInspector {
    private static final int MAX_NAMES = 5;

    private WalInspector() {}

    /**
     * The result of a verification.
     *
     * @param report what an open would find and do
     * @param records number of records that were read and verified
     * @param payloadBytes total length of their payloads
     */
    public record Verified(RecoveryReport report, long records, long payloadBytes) {}

    /** Returns whether a directory contains a log or parts of one. */
    public static boolean isLog(Path directory) throws IOException {
        try (Storage storage = FileChannelStorage.existing(directory)) {
            return storage.list().stream().anyMatch(name -> name.equals(Manifest.NAME) || Segment.id(name) >= 0);
        }
    }

    /**
     * Reads and verifies the whole log.
     *
     * @throws WalCorruptException if durable bytes are damaged; contains the ranges and the report
     * @throws io.walnut.wal.WalLockedException if a process has the log open
     * @throws IOException also if there is no log
     */
    public static Verified verify(Path directory) throws IOException {
        return verify(directory, progress -> true);
    }

    /**
     * Verifies the log like {@link #verify(Path)}. The listener receives the progress on sealed segments, and may stop it.
     */
    public static Verified verify(Path directory, RecoveryListener listener) throws IOException {
        long[] seen = new long[2];
        try (Wal wal = Wal.open(
                overlay(directory),
                WalOptions.defaults()
                        .withVerification(WalOptions.Verification.FULL)
                        .withRecovery(RecoveryPolicy.defaults().withListener(listener)))) {
            try (Cursor cursor = wal.cursorOverGaps(wal.startLsn(), gap -> {})) {
                while (cursor.next()) {
                    seen[0]++;
                    seen[1] += cursor.record().payload().remaining();
                }
            }
            return new Verified(wal.recoveryReport(), seen[0], seen[1]);
        }
    }

    /**
     * Passes the verified records to {@code more}, in order, as long as it returns true. Continues after holes.
     *
     * @param fromLsn first LSN to read; empty for the start of the log
     * @param lost receives each hole in the range that is read
     * @throws WalCorruptException if durable bytes are damaged. The good records before the damage have been passed on by
     *     then
     * @throws io.walnut.wal.WalRangeException if the log ends before {@code fromLsn}
     * @throws io.walnut.wal.WalTrimmedException if the log starts after {@code fromLsn}
     * @throws io.walnut.wal.WalLockedException if a process has the log open
     * @throws IOException also if there is no log
     */
    public static void each(Path directory, OptionalLong fromLsn, Consumer<LsnRange> lost, Predicate<WalRecord> more)
            throws IOException {
        Wal opened;
        try {
            opened = Wal.open(overlay(directory), WalOptions.defaults());
        } catch (WalCorruptException e) {
            if (e.report().isPresent()) {
                eachBefore(e.report().get(), directory, fromLsn, lost, more);
            }
            throw e;
        }
        try (Wal wal = opened) {
            read(wal, fromLsn.orElse(wal.startLsn()), wal.endLsn(), lost, more);
        }
    }

    private static void eachBefore(
            RecoveryReport report,
            Path directory,
            OptionalLong fromLsn,
            Consumer<LsnRange> lost,
            Predicate<WalRecord> more)
            throws IOException {
        OverlayStorage storage = overlay(directory);
        ValidPrefix.keep(storage, report);
        try (Wal wal = Wal.open(storage, WalOptions.defaults())) {
            long from = fromLsn.orElse(wal.startLsn());
            if (from < report.endLsn()) {
                read(wal, from, report.endLsn(), lost, more);
            }
        }
    }

    private static void read(Wal wal, long fromLsn, long endLsn, Consumer<LsnRange> lost, Predicate<WalRecord> more)
            throws WalException {
        Consumer<Gap> gaps = gap -> {
            if (gap.kind() == Gap.Kind.LOST) {
                lost.accept(gap.lsns());
            }
        };
        try (Cursor cursor = wal.cursorOverGaps(fromLsn, gaps)) {
            while (cursor.nextLsn() < endLsn && cursor.next() && more.test(cursor.record())) {
                // the predicate does the work
            }
        }
    }

    static OverlayStorage overlay(Path directory) throws IOException {
        requireLog(directory);
        return new OverlayStorage(FileChannelStorage.existing(directory));
    }

    /** Fails if a directory contains no log, because opening it would create one. */
    static void requireLog(Path directory) throws IOException {
        if (!isLog(directory)) {
            throw new IOException("no log in " + directory + ": expected " + Manifest.NAME + " and segments such as "
                    + Segment.name(0) + ", found " + found(directory) + "; specify the directory that contains them");
        }
    }

    private static String found(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            List<String> names = entries.map(path -> String.valueOf(path.getFileName()))
                    .sorted()
                    .limit(MAX_NAMES + 1)
                    .toList();
            return names.isEmpty()
                    ? "nothing"
                    : String.join(", ", names.subList(0, Math.min(names.size(), MAX_NAMES)))
                            + (names.size() > MAX_NAMES ? ", ..." : "");
        }
    }
}
