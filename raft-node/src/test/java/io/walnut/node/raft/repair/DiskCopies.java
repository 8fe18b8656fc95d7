package io.walnut.node.raft.repair;

import io.walnut.node.raft.Rot;
import io.walnut.node.raft.repair.EntryHistory.Proposal;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.node.raft.vote.AckWatermark;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.simulation.Scheduler;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.apache.ratis.server.protocol.TermIndex;

/** Finds the copies of entries by searching the members' files for their bytes, and damages any copy but the last good one. */
final class DiskCopies {
    private final ScriptedRaft raft;
    private final Scheduler scheduler;

    /** Where each entry was last seen, so that most checks need no search. */
    private final Map<TermIndex, StoredFrame> lastSeen = new HashMap<>();

    DiskCopies(ScriptedRaft raft, Scheduler scheduler) {
        this.raft = raft;
        this.scheduler = scheduler;
    }

    /** Whether a member has the entry in its log, a quarantined file or a dropped segment, which are the sources of a repair. */
    boolean exists(Proposal entry) throws IOException {
        if (lastSeen.containsKey(entry.id()) && lastSeen.get(entry.id()).isStillThere()) {
            return true;
        }
        for (SimulatedMember member : raft.members) {
            for (String directory : List.of("wal", DroppedSegments.DIRECTORY)) {
                List<StoredFrame> spots = find(entry, read(member.directory.resolve(directory), ""));
                if (!spots.isEmpty()) {
                    lastSeen.put(entry.id(), spots.getFirst());
                    return true;
                }
            }
        }
        return false;
    }

    /** Flips a bit of an entry in a member's log, which also damages the entries that share its frame. */
    void rot(SimulatedMember member, Proposal entry) throws IOException {
        List<StoredFrame> frames = find(entry, segments(member));
        List<Proposal> victims = raft.history.proposed().stream()
                .filter(other -> !find(other, frames).isEmpty())
                .toList();
        if (!frames.isEmpty() && wouldNotice(member, victims.getLast().index()) && canSpare(member, victims)) {
            scheduler.say("A bit flips in " + member + "'s entries "
                    + victims.stream().map(Proposal::index).toList() + ".");
            for (StoredFrame frame : frames) {
                frame.spot().flip();
            }
        }
    }

    /** Damages a whole file of a member that is down. Its next start may give up its whole log. */
    void wreck(SimulatedMember member, RandomGenerator random) throws IOException {
        List<StoredFrame> segments = segments(member);
        List<Proposal> entries = raft.history.proposed().stream()
                .filter(entry -> !find(entry, segments).isEmpty())
                .toList();
        if (entries.isEmpty()
                || !wouldNotice(member, entries.getLast().index())
                || !canSpare(member, entries)
                || !canSpare(member, setAside(member))) {
            return;
        }
        Proposal entry = entries.get(random.nextInt(entries.size()));
        Rot.Spot spot = find(entry, segments).getFirst().spot();
        String segment = member + "'s segment with entry " + entry.index();
        switch (random.nextInt(6)) {
            case 0 -> {
                scheduler.say(segment + " disappears.");
                Files.delete(spot.file());
            }
            case 1 -> {
                scheduler.say(segment + " is cut off there.");
                try (FileChannel file = FileChannel.open(spot.file(), StandardOpenOption.WRITE)) {
                    file.truncate(spot.position());
                }
            }
            case 2 -> flip("the header of " + segment, spot.file(), 20);
            case 3 -> flip("the end of " + segment, spot.file(), -20);
            case 4 -> flip(member + "'s manifest", member.directory.resolve("wal/MANIFEST"), 20);
            default -> {
                for (Path snapshot : Rot.files(member.directory.resolve("snapshots"), "")) {
                    flip(
                            member + "'s snapshot " + snapshot.getFileName(),
                            snapshot.resolve(SnapshotImage.FILE_NAME),
                            20);
                }
            }
        }
    }

    /** Returns the live entries in a member's dropped and quarantined segments. It gives those up with its log. */
    private List<Proposal> setAside(SimulatedMember member) throws IOException {
        List<StoredFrame> frames = read(member.directory.resolve(DroppedSegments.DIRECTORY), "");
        frames.addAll(read(member.directory.resolve("wal"), ".quarantined"));
        return raft.history.live().stream()
                .filter(entry -> !find(entry, frames).isEmpty())
                .toList();
    }

    private void flip(String what, Path file, long position) throws IOException {
        scheduler.say("A bit flips in " + what + ".");
        new Rot.Spot(file, position).flip();
    }

    /** Damage in the last write looks like a power cut, so recovery drops the rest of that write. Only the watermark reveals the loss. */
    private static boolean wouldNotice(SimulatedMember member, long index) throws IOException {
        Path file = member.directory.resolve(LostEntryDetector.FILE_NAME);
        return index < member.lastWriteFrom
                || (index >= member.log.wal().endLsn() - 1
                        && Files.exists(file)
                        && index
                                <= AckWatermark.decode(ByteBuffer.wrap(Files.readAllBytes(file)))
                                        .orElseThrow()
                                        .end()
                                        .getIndex());
    }

    /** Whether each entry is intact in the log of another member, or no longer needed. */
    private boolean canSpare(SimulatedMember member, List<Proposal> entries) throws IOException {
        EntryHistory history = raft.history;
        List<Proposal> left = new ArrayList<>(entries);
        left.removeIf(entry -> history.isDecided(entry.index()) && !history.isCommitted(entry.id()));
        for (SimulatedMember other : raft.members) {
            if (!other.equals(member)) {
                List<StoredFrame> segments = other.hasUnfinishedFiles ? List.of() : segments(other);
                long end = Math.min(
                        raft.promisedBy(other).getIndex() + 1, other.log.wal().endLsn());
                left.removeIf(
                        entry -> entry.index() < end && !find(entry, segments).isEmpty());
                left.removeIf(entry -> entry.index() <= other.snapshot().getIndex()
                        && !history.live().contains(entry));
            }
        }
        return left.isEmpty();
    }

    private static List<StoredFrame> segments(SimulatedMember member) throws IOException {
        return read(member.directory.resolve("wal"), ".seg");
    }

    private static List<StoredFrame> read(Path directory, String ending) throws IOException {
        List<StoredFrame> files = new ArrayList<>();
        if (Files.exists(directory)) {
            for (Path file : Rot.files(directory, ending)) {
                files.addAll(StoredFrame.allIn(file));
            }
        }
        return files;
    }

    private List<StoredFrame> find(Proposal entry, List<StoredFrame> frames) {
        Set<String> records = raft.history.liveValues(entry);
        List<StoredFrame> found = new ArrayList<>();
        for (StoredFrame frame : frames) {
            for (StoredFrame.StoredEntry stored : frame.entries()) {
                if (stored.isCopy(entry, records)) {
                    found.add(frame);
                }
            }
        }
        return found;
    }
}
