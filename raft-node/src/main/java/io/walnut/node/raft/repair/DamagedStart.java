package io.walnut.node.raft.repair;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.node.raft.storage.SnapshotFit;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.recovery.RecoveryPolicy;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.recovery.Verdict;
import io.walnut.wal.tool.ManifestRebuild;
import io.walnut.wal.tool.SegmentFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Collection;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.util.ProtoUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens a member's snapshots and WAL. If there are other members, it does so despite damage. As many entries as possible stay
 * in the log, because the others may be damaged too. Each step can be repeated after a crash.
 */
public final class DamagedStart {
    private static final Logger LOG = LoggerFactory.getLogger(DamagedStart.class);

    private final Path group;
    private final Path directory;
    private final WalOptions options;
    private final SnapshotStore snapshots;
    private final Opener opener;
    private boolean rebuilt;

    /** Lets the simulation put the WAL on a storage that fails. */
    public interface Opener {
        Wal open(Path directory, WalOptions options) throws IOException;
    }

    public DamagedStart(Path group, WalOptions options, SnapshotStore snapshots) {
        this(group, options, snapshots, Wal::open);
    }

    public DamagedStart(Path group, WalOptions options, SnapshotStore snapshots, Opener opener) {
        this.opener = opener;
        this.group = group;
        this.directory = group.resolve("wal");
        this.options = options;
        this.snapshots = snapshots;
    }

    /** Returns the WAL, and reports its holes to {@code damage}. The snapshots must be open, and may change. */
    public Wal open(Damage damage, RaftPeerId self, Collection<RaftPeer> configured) throws IOException {
        if (snapshots.latest().isEmpty() && new SnapshotFiles(group).restoreSpare()) {
            snapshots.open();
            snapshots.outdate(); // the copy may name segments that have been replaced
        }
        boolean alone = snapshots
                .configuration()
                .map(LogEntryProto::getConfigurationEntry)
                .map(members -> isAlone(self, ProtoUtils.toRaftPeers(members.getPeersList())))
                .orElseGet(() -> isAlone(self, configured));
        damage.setRepairable(!alone);
        damage.logOpened();
        if (alone) {
            return opener.open(directory, options);
        }
        try {
            Wal wal = fitToSnapshot(salvage());
            wal.sealedFiles().parts().stream()
                    .filter(part -> part.isHole() && part.lsns().to() > wal.startLsn())
                    .forEach(hole -> damage.add(hole.lsns(), "entries " + hole.lsns() + " were in a damaged file"));
            return wal;
        } catch (WalCorruptException e) {
            setAllAside(e);
            return opener.open(directory, options);
        }
    }

    /** The only voter can never catch up with another leader, so it must not give up entries or its vote. */
    private static boolean isAlone(RaftPeerId self, Collection<RaftPeer> voters) {
        return voters.stream().map(RaftPeer::getId).toList().equals(List.of(self));
    }

    private Wal salvage() throws IOException {
        RecoveryPolicy policy = options.recovery().withDurableLsn(LostEntryDetector.durableEnd(group));
        try {
            return opener.open(directory, options.withRecovery(policy));
        } catch (WalCorruptException e) {
            LOG.warn("repairing the log: {}", e.getMessage());
            RecoveryReport report = e.report().orElse(null);
            if (report == null || ManifestRebuild.isOutdated(directory, report)) {
                if (rebuilt) {
                    throw e;
                }
                ManifestRebuild.run(directory);
                rebuilt = true;
                return salvage();
            }
            if (report.segments().stream().anyMatch(DamagedStart::hidesTheEnd)) {
                LostEntryDetector.forfeitVote(group);
            }
            return opener.open(
                    directory, options.withRecovery(policy.withOnCorruption(RecoveryPolicy.OnCorruption.QUARANTINE)));
        }
    }

    /** Whether a file of the tail was cut short, so that nothing shows how far the log reached. */
    private static boolean hidesTheEnd(SegmentFinding file) {
        return file.verdict() == Verdict.CORRUPT && file.corruptToLsn() == file.endLsn();
    }

    /** Makes the WAL continue the latest snapshot. Closes it if that fails. */
    private Wal fitToSnapshot(Wal wal) throws IOException {
        try {
            keepSegmentsForHoles(wal);
            TermIndex snapshot = snapshots.latest().orElse(null);
            long needed = snapshot == null ? 0 : rebuilt ? snapshots.trimFloor() : snapshot.getIndex() + 1;
            if (wal.startLsn() > needed) {
                throw new WalCorruptException("the log begins at entry " + wal.startLsn()
                        + ", but the usable snapshots need entry " + needed);
            }
            SnapshotFit fit = SnapshotFit.atStart(wal, snapshots, group);
            if (fit == SnapshotFit.UNKNOWN) {
                LostEntryDetector.forfeitVote(group);
            }
            if (fit != SnapshotFit.CONTINUES) {
                snapshots.adoptInto(wal);
                if (SnapshotFit.atStart(wal, snapshots, group) != SnapshotFit.CONTINUES) {
                    throw new WalCorruptException("neither the log nor its snapshot has entry " + snapshot);
                }
            }
            return wal;
        } catch (IOException | RuntimeException e) {
            try (wal) {
                throw e;
            }
        }
    }

    /** A snapshot may have the last link to a file that the WAL has lost, and the next snapshot would delete it. */
    private void keepSegmentsForHoles(Wal wal) throws IOException {
        List<LsnRange> holes = wal.sealedFiles().parts().stream()
                .filter(SealedFiles.Part::isHole)
                .map(SealedFiles.Part::lsns)
                .toList();
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        if (holes.isEmpty() || snapshot == null) {
            return;
        }
        for (FileInfo file : snapshot.getFiles()) {
            LsnRange range;
            try {
                range = SegmentFile.range(file.getPath());
            } catch (IOException e) {
                continue; // not a segment, or of no use to a repair
            }
            if (holes.stream().anyMatch(hole -> hole.from() < range.to() && range.from() < hole.to())) {
                new DroppedSegments(group).keep(file.getPath(), range);
            }
        }
    }

    private void setAllAside(WalCorruptException cause) throws IOException {
        LostEntryDetector.forfeitVote(group);
        Path quarantine = Files.createTempDirectory(group, "damaged-");
        LOG.error(
                "the log cannot be repaired in place and is moved to {}; the leader sends everything again: {}",
                quarantine,
                cause.getMessage());
        for (String name : List.of(DroppedSegments.DIRECTORY, "snapshots", "wal", LogsState.DIRECTORY)) {
            if (Files.exists(group.resolve(name))) {
                Files.move(group.resolve(name), quarantine.resolve(name), StandardCopyOption.ATOMIC_MOVE);
                DurableFiles.syncDirectory(quarantine);
                DurableFiles.syncDirectory(group);
            }
        }
        snapshots.open();
    }
}
