package io.walnut.cli.backup;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.storage.EntryBytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Compares the entries that two successive backups both have. Copies of a cluster share their history id, and can repeat terms and indexes, so
 * only the commands tell them apart.
 */
final class BackupOverlap {
    /** How many of the earlier backup's last entries are compared. That is enough, because histories stay different once they diverge. */
    private static final int ENTRIES = 1_000;

    private BackupOverlap() {}

    /**
     * The result of a comparison.
     *
     * @param proven whether both backups have the same entries from the last timestamped entry onward. That proves a common history,
     *     because two histories do not repeat such an entry
     */
    record Comparison(OptionalLong differingEntry, boolean proven) {}

    static Comparison compare(Archive archive, BackupId earlier, Backup later)
            throws IOException, InterruptedException {
        Backup first = archive.read(earlier);
        Path scratch = Files.createTempDirectory("walnut-restore-");
        try (var own = new BackupEntries(archive, scratch.resolve("earlier"));
                var other = new BackupEntries(archive, scratch.resolve("later"))) {
            boolean proven = earlier.index() < ENTRIES;
            for (long lsn = Math.max(0, earlier.index() + 1 - ENTRIES); lsn <= earlier.index(); lsn++) {
                try {
                    Optional<ByteBuffer> command = command(other, later, lsn);
                    if (!command.equals(command(own, first, lsn))) {
                        return new Comparison(OptionalLong.of(lsn), false);
                    }
                    proven |= command.isPresent() && BackupEntries.timeMs(BackupEntries.decode(command.get())) > 0;
                } catch (BackupEntries.MissingEntryException e) {
                    proven = false; // a node has trimmed or reduced it
                }
            }
            return new Comparison(OptionalLong.empty(), proven);
        } catch (DamagedBackupException e) {
            return new Comparison(OptionalLong.empty(), false); // a restore fails later if it needs that segment
        } finally {
            DurableFiles.deleteTree(scratch);
        }
    }

    private static Optional<ByteBuffer> command(BackupEntries entries, Backup backup, long lsn)
            throws IOException, InterruptedException {
        return EntryBytes.command(entries.read(backup, lsn).payload());
    }
}
