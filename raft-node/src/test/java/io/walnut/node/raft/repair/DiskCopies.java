package io.walnut.node.raft.repair;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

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
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.apache.ratis.server.protocol.TermIndex;

/** Finds the copies of entries by searching the members' files for their bytes, and damages any copy but the last good one. */
final class DiskCopies {
    /** The first byte of every entry. */
    private static final int TERM_FIELD = 8;

    private final ScriptedRaft raft;
    private final Scheduler scheduler;

    /** Where each entry was last seen, so that most checks need no search. */
    private final Map<TermIndex, Rot.Spot> lastSeen = new HashMap<>();

    /** @param starts the positions at which an entry may begin */
    private record Content(Path file, String bytes, List<Integer> starts) {
        static Content of(Path file) throws IOException {
            String bytes = Files.readString(file, ISO_8859_1);
            List<Integer> starts = new ArrayList<>();
            for (int at = bytes.indexOf(TERM_FIELD); at >= 0; at = bytes.indexOf(TERM_FIELD, at + 1)) {
                starts.add(at);
            }
            return new Content(file, bytes, starts);
        }
    }

    DiskCopies(ScriptedRaft raft, Scheduler scheduler) {
        this.raft = raft;
        this.scheduler = scheduler;
    }

    /** Whether a member has the entry in its log, a quarantined file or a dropped segment, which are the sources of a repair. */
    boolean exists(Proposal entry) throws IOException {
        if (lastSeen.containsKey(entry.id()) && isAt(entry, lastSeen.get(entry.id()))) {
            return true;
        }
        for (SimulatedMember member : raft.members) {
            for (String directory : List.of("wal", DroppedSegments.DIRECTORY)) {
                List<Rot.Spot> spots = find(entry, read(member.directory.resolve(directory), ""));
                if (!spots.isEmpty()) {
                    lastSeen.put(entry.id(), spots.getFirst());
                    return true;
                }
            }
        }
        return false;
    }

    private static boolean isAt(Proposal entry, Rot.Spot spot) throws IOException {
        try (FileChannel file = FileChannel.open(spot.file())) {
            ByteBuffer bytes = ByteBuffer.allocate(entry.bytes().length());
            return file.read(bytes, spot.position()) == bytes.capacity()
                    && new String(bytes.array(), ISO_8859_1).equals(entry.bytes());
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Flips a bit of an entry in a member's log. */
    void rot(SimulatedMember member, Proposal entry) throws IOException {
        List<Rot.Spot> spots = find(entry, segments(member));
        if (!spots.isEmpty() && wouldNotice(member, entry.index()) && canSpare(member, List.of(entry))) {
            scheduler.say("A bit flips in " + member + "'s entry " + entry.index() + ".");
            for (Rot.Spot spot : spots) {
                new Rot.Spot(spot.file(), spot.position() + entry.bytes().length() - 1).flip();
            }
        }
    }

    /** Damages a whole file of a member that is down. Its next start may give up its whole log. */
    void wreck(SimulatedMember member, RandomGenerator random) throws IOException {
        List<Content> segments = segments(member);
        List<Proposal> entries = raft.history.proposed().stream()
                .filter(entry -> !find(entry, segments).isEmpty())
                .toList();
        if (entries.isEmpty() || !wouldNotice(member, entries.getLast().index()) || !canSpare(member, entries)) {
            return;
        }
        Proposal entry = entries.get(random.nextInt(entries.size()));
        Rot.Spot spot = find(entry, segments).getFirst();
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
                List<Content> segments = segments(other);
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

    private static List<Content> segments(SimulatedMember member) throws IOException {
        return read(member.directory.resolve("wal"), ".seg");
    }

    private static List<Content> read(Path directory, String ending) throws IOException {
        List<Content> files = new ArrayList<>();
        if (Files.exists(directory)) {
            for (Path file : Rot.files(directory, ending)) {
                files.add(Content.of(file));
            }
        }
        return files;
    }

    private static List<Rot.Spot> find(Proposal entry, List<Content> files) {
        List<Rot.Spot> spots = new ArrayList<>();
        for (Content content : files) {
            for (int start : content.starts) {
                if (content.bytes.startsWith(entry.bytes(), start)) {
                    spots.add(new Rot.Spot(content.file, start));
                }
            }
        }
        return spots;
    }
}
