package io.walnut.node.raft.bootstrap;

import io.walnut.node.config.SkipRequest;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.members.StoredMembers;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.repair.OfflineRepair;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.ApplyFailedException;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.SkipRule;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.storage.SnapshotFit;
import io.walnut.node.raft.vote.ConfirmedPack;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.PackCommands;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.statemachine.SnapshotInfo;

/** The latest snapshot of a stopped standby, and the entries that follow it. Not thread-safe. */
final class StandbyLog implements AutoCloseable {
    /** The directory for the standby's files that are kept. It is named like the other directories that only an operator deletes. */
    static final String KEPT = "damaged-standby";

    /** Matches the files that were set aside. They may hold entries that the log lacks, such as those after a damaged entry. */
    private static final Pattern SET_ASIDE = Pattern.compile("(damaged-|dropped).*|.*\\.(quarantined|report)");

    private final String nodeId;
    private final Optional<SkipRequest> skipEntry;
    private final Path group;
    private final SnapshotStore snapshots;
    private final Wal wal;

    /** Whether {@link #skipOnRequest} has accepted {@link #skipEntry}. */
    private boolean skipsTheRest;

    /** Recovers from a crash as a start of the node would. */
    StandbyLog(RaftOptions standby) throws IOException {
        this.nodeId = standby.nodeId();
        this.skipEntry = standby.skipEntry();
        this.group = standby.groupDirectory();
        this.snapshots = OfflineRepair.openSnapshots(group);
        this.wal = Wal.open(group.resolve("wal"), standby.wal());
    }

    private long snapshotIndex() {
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        return snapshot == null ? -1 : snapshot.getIndex();
    }

    /**
     * Returns the last entry, or -1. Entries that are not known to be committed count too: the leader may have acknowledged them just
     * before the link failed.
     */
    long lastIndex() throws IOException {
        if (wal.startLsn() > snapshotIndex() + 1) {
            throw new WalCorruptException("the log begins at entry " + wal.startLsn()
                    + ", but no usable snapshot covers the entries before it");
        }
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        return switch (snapshot == null ? SnapshotFit.CONTINUES : SnapshotFit.of(wal, snapshot.getTermIndex())) {
            case CONTINUES -> wal.endLsn() - 1;
            case DIFFERS -> snapshotIndex(); // received, but not adopted yet
            case UNKNOWN -> throw new WalCorruptException("entry " + snapshotIndex() + " is damaged");
        };
    }

    /** Returns this member according to its latest configuration. Empty if it has not received the entry that added it. */
    Optional<Member> self() throws IOException {
        return configuration().flatMap(entry -> StoredMembers.find(entry, nodeId));
    }

    private Optional<LogEntryProto> configuration() throws IOException {
        return LatestConfiguration.in(snapshots, wal, lastIndex());
    }

    /**
     * Links the snapshot, copies the later entries, and verifies and repairs the result. Files that may have more than the result are
     * linked into {@link #KEPT}, so the standby's directory may be deleted afterwards.
     *
     * @param target the Raft group directory of the member
     */
    void copyTo(RestoredMember member, Path target, boolean allowDamage) throws IOException {
        // This directory holds the copies of the index files.
        link(group.resolve(LogsState.DIRECTORY), target.resolve(LogsState.DIRECTORY), _ -> true);
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        if (snapshot != null) {
            member.load(Objects.requireNonNull(
                    snapshot.getFiles().getFirst().getPath().getParent()));
        }
        List<String> lostFiles = member.repairIndex();
        if (!lostFiles.isEmpty() && !allowDamage) {
            throw noCopy("the index file " + lostFiles.getFirst());
        }
        member.postponeUpgrade(configuration()
                .map(UpgradeSchedule::in)
                .orElse(UpgradeSchedule.NONE)
                .notBeforeMs());
        Optional<PackId> confirmed = ConfirmedPack.read(group);
        SkippedEntries skipped = skipped();
        for (long last = lastIndex(); member.index() < last; ) {
            WalRecord entry = skipped.forReplay(wal.read(member.index() + 1));
            requireReplayable(entry);
            if (EntryBytes.command(entry.payload())
                                    .flatMap(PackCommands::decode)
                                    .orElse(null)
                            instanceof Command.Archive(Pack pack, var _)
                    && confirmed.filter(id -> id.compareTo(pack.id()) < 0).isPresent()) {
                // The pack may never reach this region. Without its extents, the records stay local.
                member.append(new Command.Archive(pack, List.of()));
            } else {
                member.add(entry);
            }
        }
        // Only an intact index can tell which entries are needed.
        OptionalLong lostEntry = lostFiles.isEmpty() ? member.repairEntries(wal, group) : OptionalLong.empty();
        if (lostEntry.isPresent() && !allowDamage) {
            throw noCopy("entry " + lostEntry.getAsLong());
        }
        boolean damaged = !lostFiles.isEmpty() || lostEntry.isPresent();
        link(group, target.resolve(KEPT), damaged ? _ -> true : SET_ASIDE.asMatchPredicate());
    }

    private SkippedEntries skipped() throws IOException {
        SkippedEntries known = configuration().map(SkippedEntries::in).orElse(SkippedEntries.NONE);
        return skipsTheRest
                ? known.with(new SkippedEntries.Range(skipEntry.orElseThrow().index(), lastIndex()))
                : known;
    }

    /**
     * Lets the next {@link #copyTo} skip the commands from the one that has just thrown, if {@code raft.skip-entry} forces that. No leader is
     * left to confirm that they were never acknowledged.
     *
     * @throws ApplyFailedException the given one, if the key does not name that entry
     */
    void skipOnRequest(ApplyFailedException failure) throws IOException {
        long first = failure.index();
        SkipRequest request = skipEntry.filter(given -> given.index() == first).orElseThrow(() -> failure);
        for (long index = lastIndex(); index > first; index--) {
            LogEntryProto entry = EntryBytes.decode(wal.read(index).payload());
            if (entry.hasMetadataEntry() && entry.getMetadataEntry().getCommitIndex() >= first) {
                throw new IOException(
                        "does not skip entry " + first + ": a leader has applied it, so it may have been acknowledged;"
                                + " take over with the release that the cluster ran",
                        failure);
            }
        }
        if (!request.forced()) {
            throw new IOException(
                    "cannot skip entry " + first + ": the leader that wrote it has not reported the failure,"
                            + " so it may have been acknowledged; see " + SkipRule.RUNBOOK,
                    failure);
        }
        skipsTheRest = true;
    }

    private static WalCorruptException noCopy(String what) {
        return new WalCorruptException(
                what + " is damaged, and this node has no good copy (--allow-damage takes over without its records)");
    }

    /** Links each file below {@code from} into {@code to} if {@code wanted} accepts its relative path. */
    private static void link(Path from, Path to, Predicate<String> wanted) throws IOException {
        if (!Files.isDirectory(from)) {
            return;
        }
        try (Stream<Path> paths = Files.walk(from)) {
            for (Path path : paths.map(from::relativize).toList()) {
                if (wanted.test(path.toString()) && Files.isRegularFile(from.resolve(path))) {
                    Files.createDirectories(to.resolve(path).getParent());
                    Path _ = DurableFiles.link(from.resolve(path), to.resolve(path));
                }
            }
        }
    }

    /** The state would skip a command that it does not know, and later records would then get other offsets. */
    private static void requireReplayable(WalRecord entry) throws IOException {
        if (!EntryTag.isOfNode(entry.tag())) {
            throw new WalCorruptException("entry " + entry.lsn() + " is lost");
        }
        Optional<ByteBuffer> command = EntryBytes.command(entry.payload());
        try {
            if (command.isPresent()
                    && Command.decode(command.get()) instanceof Command.Upgrade(long version)
                    && version > StateVersion.latest()) {
                throw new UnsupportedVersionException(
                        "entry " + entry.lsn() + " needs version " + version + " of the state; use a newer Walnut");
            }
        } catch (MalformedException e) {
            throw new IOException(
                    "cannot replay entry " + entry.lsn() + ": " + e.getMessage() + "; use the Walnut that wrote it", e);
        }
    }

    @Override
    public void close() throws IOException {
        wal.close();
    }
}
