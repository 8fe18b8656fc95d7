package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.LiveEntries;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.storage.TermHistory;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Verifies the files of a member that does not run, and repairs them from the copies on its own disk. Not thread-safe. */
public final class OfflineRepair {
    private final Wal wal;
    private final Wal oldWal;
    private final Path oldGroup;
    private final TermHistory terms;
    private long firstLost = Long.MAX_VALUE;

    /** The first readable entry after the last one that needed a copy. */
    private @Nullable WalRecord following;

    /** Prepares the repair of a WAL that was built from the files of {@code oldGroup}. Those files are not changed. */
    public OfflineRepair(Wal wal, Wal oldWal, Path oldGroup) throws IOException {
        this.wal = wal;
        this.oldWal = oldWal;
        this.oldGroup = oldGroup;
        this.terms = new TermHistory(oldGroup);
        terms.open(Long.MAX_VALUE);
    }

    /** Opens the snapshots, and uses the spare image if none of them is usable. */
    public static SnapshotStore openSnapshots(Path group) throws IOException {
        SnapshotStore snapshots = new SnapshotStore(group);
        snapshots.open();
        if (snapshots.latest().isEmpty() && new SnapshotFiles(group).restoreSpare()) {
            snapshots.open();
        }
        return snapshots;
    }

    /** Repairs the index files and their copies from each other. Returns the names of those that stay damaged. */
    public static List<String> repairIndex(LogsState state) throws IOException {
        IndexMaintenance files = state.maintenance().orElse(null);
        if (files == null) {
            return List.of();
        }
        files.files().forEach(name -> files.verify(name, _ -> {}));
        files.repairFromCopies();
        return files.lostFiles();
    }

    /** Reads all sealed segments, and rewrites the damaged ones. Returns the first entry that the state needs and no file has. */
    public OptionalLong repairEntries(LogsState state) throws IOException {
        List<Part> parts = wal.sealedFiles().parts();
        LiveEntries needed = new LiveEntries(state, wal.endLsn() - 1, parts);
        for (Part part : parts) {
            if (!isIntact(part, needed)) {
                try (SetAsideFiles setAside = new SetAsideFiles(oldGroup, part.lsns())) {
                    long end = part.lsns().to();
                    long _ = wal.sealedFiles()
                            .replace(part.lsns(), from -> first(within(needed, from, end), setAside), null)
                            .orElseThrow();
                }
            }
        }
        return firstLost == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(firstLost);
    }

    /** Checksums do not show the entries that an earlier repair had to leave out. */
    private boolean isIntact(Part part, LiveEntries needed) {
        LsnRange lsns = part.lsns();
        return wal.sealedFiles().verify(part, _ -> {}).isEmpty()
                && (!part.hasGaps()
                        || within(needed, lsns.from(), lsns.to())
                                .allMatch(index -> read(wal, index).isPresent()));
    }

    private static LongStream within(LiveEntries needed, long from, long to) {
        return LongStream.iterate(needed.next(from, to), index -> index < to, index -> needed.next(index + 1, to));
    }

    private @Nullable WalRecord first(LongStream indexes, SetAsideFiles setAside) throws IOException {
        for (var next = indexes.iterator(); next.hasNext(); ) {
            long index = next.nextLong();
            Optional<WalRecord> entry = read(wal, index);
            if (entry.isEmpty()) {
                entry = Stream.concat(read(oldWal, index).stream(), setAside.find(index).stream())
                        .filter(this::belongsToLog)
                        .findFirst();
            }
            if (entry.isPresent()) {
                return entry.get();
            }
            firstLost = Math.min(firstLost, index);
        }
        return null;
    }

    /** A copy may come from a deposed leader. A log that has an entry of a term also has all earlier entries of that term. */
    private boolean belongsToLog(WalRecord copy) {
        long index = copy.lsn();
        long term = EntryTag.term(copy.tag());
        for (long at = index + 1; (following == null || following.lsn() <= index) && at < wal.endLsn(); at++) {
            following = read(wal, at)
                    .filter(entry -> EntryTag.isOfNode(entry.tag()))
                    .orElse(null);
        }
        return EntryTag.isOfNode(copy.tag())
                && ((following != null && following.lsn() > index && EntryTag.term(following.tag()) == term)
                        || terms.around(index, index).stream()
                                .anyMatch(known -> known.getIndex() >= index && known.getTerm() == term));
    }

    private static Optional<WalRecord> read(Wal wal, long index) {
        try {
            return Optional.of(wal.read(index));
        } catch (WalException e) {
            return Optional.empty();
        }
    }
}
