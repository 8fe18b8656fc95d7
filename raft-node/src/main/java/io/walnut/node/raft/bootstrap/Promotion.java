package io.walnut.node.raft.bootstrap;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.members.HistoryId;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.repair.OfflineRepair;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.PromotionMark;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Turns a stopped embedded Raft group into the first member of a cluster. The segments stay as they are; the log gets one more entry,
 * which names the members, and a snapshot that ends with it.
 *
 * <p>Meanwhile the directory has the name of {@link RaftGroupKind#PROMOTING}, on which nothing starts. Every step can be repeated, so
 * after a crash the promotion simply runs again, with the same members or others.
 */
public final class Promotion {
    /** One part of the work, durable on return. */
    @FunctionalInterface
    public interface Step {
        void run() throws IOException;
    }

    private Promotion() {}

    /**
     * Returns what to do, in order. The caller must hold the lock of the data directory.
     *
     * @param from the group that is in the directory now
     * @param to the options with which the member will be started
     * @param announce records the new identity for the operator, before the member can be started
     * @throws IOException if the group cannot be promoted
     */
    public static List<Step> steps(UUID from, RaftOptions to, Step announce) throws IOException {
        Path source = to.directory().resolve(from.toString());
        Path work = to.directory().resolve(RaftGroupKind.PROMOTING_ID.toString());
        boolean inCluster = switch (RaftGroupKind.of(from)) {
            case EMBEDDED, PROMOTING -> false;
            // Before its first election no other member has anything, and a wrong address can still be corrected.
            case PROMOTED -> !VoteStore.lastVote(source).equals(RaftGroupKind.EMBEDDED_MEMBER);
            case ORDINARY -> true;
        };
        if (inCluster) {
            throw new IOException(source + " already belongs to a member of a cluster; expected embedded logs."
                    + " Start it with 'walnut server'");
        }
        return List.of(
                () -> rename(source, work, to.directory()),
                () -> appendMembers(work, to),
                () -> snapshot(work, to),
                () -> VoteStore.reassign(work, to.groupId(), to.nodeId()),
                announce,
                () -> rename(work, to.groupDirectory(), to.directory()));
    }

    private static void rename(Path from, Path to, Path parent) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        DurableFiles.syncDirectory(parent);
    }

    private static void appendMembers(Path group, RaftOptions to) throws IOException {
        SnapshotStore snapshots = OfflineRepair.openSnapshots(group);
        try (Wal wal = Wal.open(group.resolve("wal"), to.wal())) {
            SkippedEntries skipped = LatestConfiguration.in(snapshots, wal, wal.endLsn() - 1)
                    .map(SkippedEntries::in)
                    .orElse(SkippedEntries.NONE);
            appendMembers(wal, to, "", skipped, 0);
        }
    }

    /**
     * Durably ends the log with an entry that names the members of the new cluster.
     *
     * @param history its history id, or empty to let its first leader choose one
     * @param skipped the entries of this log that still have their skipped commands, which the new cluster's backups must not replay
     * @param postponedUntilMs until when an operator has postponed the switch to a newer version of the state, or 0
     */
    static void appendMembers(Wal wal, RaftOptions to, String history, SkippedEntries skipped, long postponedUntilMs)
            throws IOException {
        String attributes =
                (history.isEmpty() ? "" : HistoryId.attributes(history, wal.endLsn()) + ";") + skipped.attribute() + ";"
                        + UpgradeSchedule.NONE.postponedUntil(postponedUntilMs).attribute();
        RaftConfigurationProto.Builder members = RaftConfigurationProto.newBuilder();
        RaftGroup.valueOf(
                        RaftGroupId.valueOf(to.groupId()),
                        to.peers().stream()
                                .map(peer -> RaftPeer.newBuilder()
                                        .setId(peer.id())
                                        .setAddress(peer.host() + ":" + peer.port())
                                        .setAdminAddress(attributes)
                                        .build())
                                .toList())
                .getPeers()
                .forEach(peer -> members.addPeers(peer.getRaftPeerProto()));
        LogEntryProto entry = LogEntryProto.newBuilder()
                .setTerm(EntryTag.term(wal.tag(wal.endLsn() - 1)))
                .setIndex(wal.endLsn())
                .setConfigurationEntry(members)
                .build();
        wal.awaitDurable(wal.enqueue(Batch.of(EntryTag.of(entry), ByteBuffer.wrap(entry.toByteArray()))));
    }

    /** Applies the whole log: what is on the disk of a group's only member is committed. */
    private static void snapshot(Path group, RaftOptions to) throws IOException {
        SnapshotStore snapshots = OfflineRepair.openSnapshots(group);
        try (LogsState state = new LogsState(group, to.snapshots().heapBatches());
                Wal wal = Wal.open(group.resolve("wal"), to.wal())) {
            Optional<SnapshotImage> latest = snapshots.loadLatest(state);
            List<String> _ = OfflineRepair.repairIndex(state); // lost files stay, and the node reports them
            long last = wal.endLsn() - 1;
            long first = latest.map(SnapshotImage::index).orElse(-1L) + 1;
            SkippedEntries skipped = SkippedEntries.in(wal.read(last).payload());
            for (long lsn = first; lsn < last; lsn++) {
                Optional<ByteBuffer> command =
                        EntryBytes.command(skipped.forReplay(wal.read(lsn)).payload());
                if (command.isPresent()) {
                    ByteBuffer _ = state.apply(lsn, command.get());
                }
            }
            snapshots.take(
                    TermIndex.valueOf(EntryTag.term(wal.tag(last)), last),
                    wal.read(last).payload(),
                    state,
                    wal);
            PromotionMark.write(group, last);
        }
        // An older snapshot lacks records, and must never be sent in place of this one.
        snapshots.keepLatest();
    }
}
