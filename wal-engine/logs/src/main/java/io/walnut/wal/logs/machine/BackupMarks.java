package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Rewinds;
import java.util.List;
import java.util.stream.Stream;

/** The marks of the last backups, oldest first. The applying thread makes changes, and any thread may read. */
public final class BackupMarks {
    private volatile List<BackupMark> marks = List.of();

    BackupMarks() {}

    Result apply(long lsn, BackupMark mark) {
        boolean begun = mark.fingerprint() == BackupMark.BEGUN;
        if (mark.index() < 0 || mark.index() >= lsn) {
            return Results.rejected(
                    Reason.MALFORMED, "the backup ends at index " + mark.index() + ", but the cluster is at " + lsn);
        }
        if (!begun
                && marks.stream()
                        .anyMatch(old -> old.location() == mark.location()
                                && old.fingerprint() != BackupMark.BEGUN
                                && old.index() > mark.index())) {
            return Result.applied(); // a late request must not replace the mark of a newer backup
        }
        marks = marks.stream()
                .filter(old -> old.location() != mark.location() || (begun && old.fingerprint() != BackupMark.BEGUN))
                .toList();
        add(begun ? new BackupMark(mark.location(), lsn, BackupMark.BEGUN, mark.keepUntilMs()) : mark);
        return Result.applied();
    }

    void add(BackupMark mark) {
        List<BackupMark> old = marks;
        marks = Stream.concat(old.stream().skip(old.size() < BackupMark.MAX ? 0 : 1), Stream.of(mark))
                .toList();
    }

    /** Moves back the expiry of the marks that were made while the clock was ahead. */
    void rewind(Rewinds.Step step) {
        marks = marks.stream()
                .map(mark -> new BackupMark(
                        mark.location(),
                        mark.index(),
                        mark.fingerprint(),
                        mark.keepUntilMs() > step.fromMs() ? step.apply(mark.keepUntilMs()) : mark.keepUntilMs()))
                .toList();
    }

    public List<BackupMark> all() {
        return marks;
    }

    /** Returns the first entry that the next backups need whole, or {@link Long#MAX_VALUE}. */
    public long keptFrom(long nowMs) {
        return marks.stream()
                .filter(mark -> nowMs < mark.keepUntilMs())
                .mapToLong(BackupMark::index)
                .min()
                .orElse(Long.MAX_VALUE);
    }
}
