package io.walnut.wal.internal.recovery;

import io.walnut.wal.LsnRange;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.recovery.RecoveryWriter.Part;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * Copies of segments, from a checkpoint or a backup, that replace what is damaged or lost.
 *
 * <p>A frame is used if it is good, belongs to the same log, and has the salt of the damaged segment. Every segment has a salt of
 * its own, so a copy does not match if its LSNs were truncated and written again later. The salt of an old hole is that of the
 * file that was set aside.
 */
final class RepairSource {
    private final Storage from;
    private final Storage damaged;
    private final UUID log;
    private final Arena arena;

    RepairSource(Storage from, Storage damaged, UUID log, Arena arena) {
        this.from = from;
        this.damaged = damaged;
        this.log = log;
        this.arena = arena;
    }

    private record Copy(int salt, ByteBuffer bytes) {}

    /** Completes damaged parts and adds parts for old holes. */
    void fill(List<Part> parts, long startLsn, long endLsn) throws IOException {
        List<LsnRange> holes = holes(parts, startLsn, endLsn);
        List<QuarantinedSegment> quarantined = holes.isEmpty() ? List.of() : QuarantinedSegment.in(damaged, arena);
        Set<Integer> salts =
                quarantined.stream().map(QuarantinedSegment::salt).collect(Collectors.toCollection(HashSet::new));
        for (Part part : parts) {
            if (part instanceof Part.Damaged damaged) {
                salts.add(damaged.found().salt());
            }
        }
        List<Copy> copies = salts.isEmpty() ? List.of() : copies(salts);
        for (int i = 0; i < parts.size(); i++) {
            if (parts.get(i) instanceof Part.Damaged(var finding, var found, long end)) {
                long to = Math.min(end, Math.max(endLsn, finding.corruptToLsn()));
                parts.set(i, new Part.Damaged(finding, filled(found, finding.baseLsn(), to, copies), end));
            }
        }
        for (QuarantinedSegment one : quarantined) {
            holes = restored(holes, one, copies, parts);
        }
        parts.sort(Comparator.comparingLong(Part::baseLsn));
    }

    /** Adds what copies of one segment have of the holes, and returns the holes that remain for the next one. */
    private static List<LsnRange> restored(
            List<LsnRange> holes, QuarantinedSegment of, List<Copy> copies, List<Part> parts) {
        List<LsnRange> left = new ArrayList<>();
        for (LsnRange hole : holes) {
            long to = Math.min(hole.to(), of.belowLsn());
            Salvage.Found found = new Salvage.Found(of.salt(), List.of());
            if (to > hole.from()) {
                found = filled(found, hole.from(), to, copies);
            }
            if (!found.pieces().isEmpty()) {
                parts.add(new Part.Restored(found, found.pieces().getFirst().baseLsn(), to));
            }
            found.missing(hole.from(), hole.to()).forEach(missing -> addWithout(of.held(), missing, left));
        }
        return left;
    }

    /** LSNs that a newer file held are left out, because older files have outdated records for them. */
    private static void addWithout(LsnRange held, LsnRange missing, List<LsnRange> left) {
        long before = Math.min(missing.to(), held.from());
        if (missing.from() < before) {
            left.add(new LsnRange(missing.from(), before));
        }
        long after = Math.max(missing.from(), held.to());
        if (after < missing.to()) {
            left.add(new LsnRange(after, missing.to()));
        }
    }

    private static Salvage.Found filled(Salvage.Found found, long fromLsn, long toLsn, List<Copy> copies) {
        Salvage.Found best = found;
        for (Copy copy : copies) {
            if (copy.salt != found.salt()) {
                continue;
            }
            for (LsnRange missing : best.missing(fromLsn, toLsn)) {
                best = best.with(Salvage.find(copy.bytes, found.salt(), missing.from(), missing.to())
                        .pieces());
            }
        }
        return best;
    }

    /** Returns the LSNs between the parts, where nothing was listed. */
    private static List<LsnRange> holes(List<Part> parts, long startLsn, long endLsn) {
        List<LsnRange> holes = new ArrayList<>();
        long lsn = startLsn;
        for (Part part : parts) {
            if (part.baseLsn() > lsn) {
                holes.add(new LsnRange(lsn, part.baseLsn()));
            }
            lsn = Math.max(
                    lsn,
                    switch (part) {
                        case Part.Sealed(Segment segment) -> segment.endLsn();
                        case Part.Unsealed unsealed ->
                            unsealed.classification().scan().endLsn();
                        case Part.Damaged damaged -> Math.min(damaged.endLsn(), endLsn);
                        case Part.Restored restored -> restored.endLsn();
                    });
        }
        if (lsn < endLsn) {
            holes.add(new LsnRange(lsn, endLsn));
        }
        return holes;
    }

    /** Returns the logs that wrote the segments of this one: an adopted segment keeps its header. */
    private Set<UUID> logs() throws IOException {
        Set<UUID> logs = new HashSet<>(Set.of(log));
        for (String name : damaged.list()) {
            if (QuarantinedSegment.id(name) >= 0) {
                try {
                    QuarantinedSegment.header(damaged, name).ifPresent(header -> logs.add(header.log()));
                } catch (IOException e) {
                    // Unreadable, or trimmed meanwhile. The other segments show their logs.
                }
            }
        }
        return logs;
    }

    private List<Copy> copies(Set<Integer> salts) throws IOException {
        Set<UUID> logs = logs();
        List<Copy> copies = new ArrayList<>();
        for (String name : from.list().stream().sorted().toList()) {
            if (Segment.id(name) < 0) {
                continue;
            }
            try (StorageFile file = from.open(name, false)) {
                SegmentHeader header = SealedSegments.header(file);
                if (logs.contains(header.log()) && salts.contains(header.salt())) {
                    copies.add(new Copy(header.salt(), TailScan.load(file, arena)));
                }
            } catch (InvalidBytesException | NewerVersionException e) {
                // not a usable copy; what remains missing is reported at the end
            }
        }
        return copies;
    }
}
