package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.protobuf.ByteString;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.repair.OfflineRepair;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.read.ArchiveReader;
import io.walnut.node.read.PageReader;
import io.walnut.node.task.Environment;
import io.walnut.simulation.cluster.MemberDisk;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.Wal;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.command.ReducedEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;

/** The first member of a new cluster, as a restore or a takeover has written it. */
public final class Successor {
    private final Scene scene;
    private final RaftOptions member;
    private final long index;
    private final MemberDisk.Snapshot snapshot;
    private final NavigableMap<Long, ByteBuffer> commands = new TreeMap<>();

    /** Starts the nodes of a group, and moves all activities to it. */
    public interface Handover {
        void continueOn(ScriptedGroup group) throws IOException;
    }

    /** @param index the last entry that comes from the old cluster */
    Successor(Scene scene, RaftOptions member, long index) throws IOException {
        this.scene = scene;
        this.member = member;
        this.index = index;
        Path file = OfflineRepair.openSnapshots(member.groupDirectory())
                .getLatestSnapshot()
                .getFiles()
                .getFirst()
                .getPath();
        SnapshotImage image = SnapshotImage.readHeader(file);
        this.snapshot = new MemberDisk.Snapshot(
                image.index(),
                image.neededLsn(),
                SnapshotImage.readState(file, ByteString::readFrom),
                file.getParent(),
                image.indexFiles());
        try (Wal wal = Wal.open(member.groupDirectory().resolve("wal"), member.wal())) {
            for (long lsn = wal.startLsn(); lsn < wal.endLsn(); lsn++) {
                try {
                    WalRecord entry = wal.read(lsn);
                    EntryBytes.command(entry.payload())
                            .ifPresent(command -> commands.put(entry.lsn(), command.slice()));
                } catch (WalGapException e) {
                    // A read fails if it needs this entry.
                }
            }
        }
    }

    /** Returns an id that no earlier cluster of this run has. */
    static UUID nextId(Scene scene) {
        return new UUID(0, UUID.fromString(scene.group.history).getLeastSignificantBits() + 1);
    }

    /**
     * Reads all logs before any job can change them, and compares them with the old cluster's model. Returns whether all records were
     * readable.
     */
    boolean verify(String rule, ObjectStore packs, RestoredRecords.Losses losses) throws IOException {
        boolean whole = true;
        try (var replicated = new LogsState(member.groupDirectory(), Long.MAX_VALUE);
                var archive = new ArchiveReader(packs, Environment.system())) {
            replicated.load(snapshot.image().newInput(), snapshot.files());
            var pages = new PageReader(replicated::state, this::command, archive);
            for (ModelLog log : scene.model.allLogs()) {
                Optional<LogInfo> found = replicated.state().logs().describe(log.id);
                check(found.isPresent() == log.existsAt(index), rule, () -> "found " + found + " for " + log.name);
                if (found.isPresent()) {
                    RestoredRecords records =
                            RestoredRecords.read(found.get(), offset -> read(pages, found.get(), offset));
                    records.compare(rule, log, index, losses);
                    whole &= records.unreadable().isEmpty();
                }
            }
            new RestoredState(scene, index).compareCluster(rule, replicated.state());
        }
        return whole;
    }

    /** Returns the packs that the new cluster needs. */
    List<Pack> neededPacks() throws IOException {
        try (var replicated = new LogsState(member.groupDirectory(), Long.MAX_VALUE)) {
            replicated.load(snapshot.image().newInput(), snapshot.files());
            return replicated.state().archive().neededPacks();
        }
    }

    private static RecordPage read(PageReader pages, LogInfo log, long offset) throws IOException {
        try {
            return pages.read(log.id(), new PageReader.Query(offset, log.endOffset(), 1000, 1 << 20, null))
                    .orElseThrow();
        } catch (PageReader.UnreadableException e) {
            throw new RestoredRecords.LostRecordsException(e.endOffset, e);
        }
    }

    private ByteBuffer command(long lsn) throws IOException {
        return Optional.ofNullable(commands.get(lsn))
                .orElseThrow(() -> new IOException("entry " + lsn + " is missing"))
                .duplicate();
    }

    /** Stops the old cluster for good, and continues the run on three nodes that have this member's data. */
    void replaceCluster(Handover handover) throws IOException {
        scene.scheduler.say("The operator stops the old cluster, starts the new one, and restarts all clients.");
        ScriptedGroup old = scene.group;
        old.store.undoDamage();
        old.close();
        List<ScriptedGroup.Committed> past = new ArrayList<>();
        for (long lsn = 0; lsn <= snapshot.index(); lsn++) {
            // The member's own entries count, because a restore replaces those that name a pack which no backup has.
            ScriptedGroup.Committed entry = old.entry(Math.min(lsn, index));
            ByteBuffer own = commands.get(lsn);
            past.add(new ScriptedGroup.Committed(
                    entry.term(),
                    entry.timeMs(),
                    own != null && !ReducedEntry.isIn(own) ? own : lsn <= index ? entry.command() : null,
                    null));
        }
        ScriptedGroup next = old.fork(nextId(scene).toString(), past);
        next.nodes.forEach(node -> node.disk.install(snapshot, commands));
        handover.continueOn(next);
    }
}
