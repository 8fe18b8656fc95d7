package io.walnut.cli.backup;

import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.grpc.admin.BackupSource;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.raft.RaftOptions;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.operator.RestoredRecords;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.NullUnmarked;

/** Gives the simulation the code behind the backup commands, on a directory. */
@NullUnmarked
public final class BackupLocation {
    private final Archive archive;

    /** What {@code restore-log} would copy, and the index that it prints. */
    public record FoundLog(long id, long index, Map<Long, WrittenRecord> records) {}

    public BackupLocation(Path directory, InstantSource clock) {
        this.archive = new Archive(new DirectoryObjectStore(directory), clock);
    }

    /** Returns the packs that the backup lacks. */
    public List<Pack> create(BackupSource source) throws IOException, InterruptedException {
        try (var run = new BackupRun(archive, false)) {
            run.store(source, List.of());
            return run.lostPacks();
        }
    }

    public void prune(int keep) throws IOException, InterruptedException {
        archive.prune(keep, Instant.MAX, false);
    }

    /** Returns the restored index, or empty if the command refuses because an entry is missing. A time that is not null replaces the index. */
    public OptionalLong restore(long index, Instant time, RaftOptions member, ObjectStoreConfig tier, Path scratch)
            throws IOException, InterruptedException {
        try (var copies = new PackCopies(Optional.of(tier), member.groupId(), new PrintWriter(Writer.nullWriter()))) {
            copies.keep();
            return OptionalLong.of(
                    new Restore(archive, archive.ids(), index, time).into(member, scratch, copies, false));
        } catch (BackupEntries.MissingEntryException e) {
            return OptionalLong.empty();
        }
    }

    /** Reads the last state of a log that the backups have. */
    public FoundLog readLog(String name, boolean onlyDeleted, Path scratch) throws IOException, InterruptedException {
        try (BackupState state =
                new Restore(archive, archive.ids(), -1, null).stateWith(name, true, onlyDeleted, scratch)) {
            LogInfo log = state.logs().describe(name).orElseThrow();
            return new FoundLog(log.id(), state.index(), RestoredRecords.read(log, offset -> state.read(log, offset)));
        }
    }
}
