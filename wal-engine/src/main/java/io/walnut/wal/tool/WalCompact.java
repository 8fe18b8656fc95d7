package io.walnut.wal.tool;

import io.walnut.wal.Compaction;
import io.walnut.wal.CompactionFilter;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.recovery.RecoveryListener;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/** Compacts the log of a directory that no process has open. */
public final class WalCompact {
    private WalCompact() {}

    /**
     * Merges small segments, and optionally removes records that were replaced by newer ones of the same key. After a crash,
     * each step is either completely done or not at all. The log is closed in an orderly way.
     *
     * @param byKey how long deletes are kept in a compaction by key; empty to remove no records
     * @throws io.walnut.wal.WalCorruptException if durable bytes are damaged
     * @throws io.walnut.wal.WalLockedException if a process has the log open
     * @throws IOException also if there is no log, or if a compaction by key finds records that are not of the record codec
     */
    public static Compaction run(Path directory, Optional<Duration> byKey, RecoveryListener listener)
            throws IOException, InterruptedException {
        WalInspector.requireLog(directory);
        try (Wal wal = Wal.open(FileChannelStorage.at(directory), WalOptions.defaults())) {
            CompactionFilter filter = byKey.isPresent()
                    ? CompactionByKey.of(wal, byKey.get(), System.currentTimeMillis())
                    : record -> true;
            return wal.compact(Long.MAX_VALUE, filter, listener);
        }
    }
}
