package io.walnut.wal.internal.recovery;

import io.walnut.wal.BackgroundWork;
import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.internal.format.CleanMarker;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.recovery.RecoveryWriter.Part;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.OpenSegments;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.recovery.Hole;
import io.walnut.wal.recovery.RecoveryPolicy;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.recovery.Verdict;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * Opens a directory in whatever state it is. First it reads and classifies everything, and throws if durable bytes are wrong,
 * without changing anything. Then {@link RecoveryWriter} seals the tail and deletes files that are not part of the log.
 */
public final class Recovery {
    /** Files of the tail are read by one thread each. There are rarely more than two. */
    private static final int TAIL_READERS = 2;

    /** {@link WalOptions.Verification#RECENT_TABLES} covers so many LSNs. Their tables have at most 8 MiB. */
    private static final long RECENT_LSNS = 1 << 20;

    private final Storage storage;
    private final OpenSegments openSegments;
    private final WalOptions options;
    private final RecoveryPolicy policy;
    private final SealedSegments sealed;
    private final boolean inline;
    private final long start = System.nanoTime();
    private final List<SegmentFinding> findings = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();
    private final List<String> emptyTailFiles = new ArrayList<>(); // files of the tail without valid records

    public Recovery(Storage storage, WalOptions options) {
        this.storage = storage;
        this.options = options;
        this.policy = options.recovery();
        this.openSegments = new OpenSegments(storage, options.openSegments());
        this.sealed = new SealedSegments(storage, openSegments, options);
        this.inline = options.backgroundWork() == BackgroundWork.INLINE;
    }

    /**
     * A consistent log, in which all segments are sealed.
     *
     * @param mappings of the files that were read. Closing them takes a while, and only then does the operating system free the
     *     space of deleted files
     */
    public record Recovered(
            UUID log,
            long startLsn,
            long endLsn,
            long nextSegmentId,
            List<Segment> segments,
            OpenSegments openSegments,
            RecoveryReport report,
            Arena mappings) {}

    public Recovered run() throws IOException, WalException {
        // What a process left behind when it died may be in the page cache only.
        storage.syncDirectory();
        List<String> names = storage.list();
        Manifest manifest = names.contains(Manifest.NAME) ? readManifest() : create(names);
        Optional<CleanMarker> clean = readMarker(names, manifest);
        RecoveryWriter writer = new RecoveryWriter(storage, manifest, nextSegmentId(manifest, names));
        @SuppressWarnings("MustBeClosed") // the result owns it
        Arena arena = Arena.ofShared();
        try {
            openListed(manifest, arena);
            long foundLsn = scanTail(manifest, names, clean, arena);
            if (policy.copies().isPresent()) {
                new RepairSource(policy.copies().get(), storage, manifest.log(), arena)
                        .fill(parts, manifest.startLsn(), foundLsn);
            }
            check(foundLsn, clean, manifest);
            long endLsn = policy.endLsn().orElse(foundLsn);
            drop(endLsn);
            keepUnlisted(manifest, names);
            writer.run(parts, emptyTailFiles, endLsn);
            writer.segments().forEach(segment -> segment.openOnDemand(openSegments));
            List<Hole> holes = holes(writer.segments(), manifest.startLsn(), endLsn);
            return new Recovered(
                    manifest.log(),
                    manifest.startLsn(),
                    endLsn,
                    writer.nextId(),
                    writer.segments(),
                    openSegments,
                    report(clean.isPresent(), manifest, endLsn, holes),
                    arena);
        } catch (IOException | RuntimeException | Error e) {
            arena.close();
            Set<Segment> segments = new HashSet<>(writer.segments());
            for (Part part : parts) {
                if (part instanceof Part.Sealed(Segment segment)) {
                    segments.add(segment);
                }
            }
            segments.forEach(Segment::release);
            throw e;
        }
    }

    /**
     * If a segment is missing, the manifest may be outdated, and a file that it does not list may be the one that has replaced the
     * segment. Such files may also hold truncated records, so they get a name that no repair reads.
     */
    private void keepUnlisted(Manifest manifest, List<String> names) throws IOException {
        if (findings.stream().noneMatch(finding -> finding.verdict() == Verdict.MISSING)) {
            return;
        }
        Set<Long> explained = findings.stream()
                .filter(finding -> finding.verdict() != Verdict.COPY)
                .map(SegmentFinding::segmentId)
                .collect(Collectors.toSet());
        for (String name : names) {
            long id = Segment.id(name);
            if (id >= manifest.tailId() && !explained.contains(id) && !names.contains(name + FileNames.REPORT)) {
                String kept = name + ".unlisted" + FileNames.QUARANTINED;
                storage.rename(name, kept);
                emptyTailFiles.remove(name);
                notes.add(name + " is not listed, but may have missing records, and is kept as " + kept);
            }
        }
        storage.syncDirectory();
    }

    private RecoveryReport report(boolean clean, Manifest manifest, long endLsn, List<Hole> holes) {
        return new RecoveryReport(
                clean, manifest.startLsn(), endLsn, findings, holes, notes, System.nanoTime() - start);
    }

    /** Throws if durable bytes are wrong, unless the policy says how to handle that. */
    private void check(long endLsn, Optional<CleanMarker> clean, Manifest manifest) throws WalException {
        long wanted = policy.endLsn().orElse(Long.MAX_VALUE);
        if (policy.endLsn().isPresent() && wanted > endLsn) {
            throw new WalRangeException(wanted, endLsn);
        }
        if (wanted < manifest.startLsn()) {
            throw new WalTrimmedException(wanted, manifest.startLsn());
        }
        if (clean.isPresent()
                && clean.get().endLsn() != endLsn
                && wanted > Math.min(endLsn, clean.get().endLsn())) {
            throw corrupt(
                    "the log in " + storage.describe() + " was closed in order at LSN "
                            + clean.get().endLsn() + " and now ends at " + endLsn,
                    endLsn,
                    clean.get().endLsn(),
                    manifest,
                    true);
        }
        Optional<SegmentFinding> damage = findings.stream()
                .filter(finding ->
                        finding.verdict().corrupt() && finding.endLsn() < wanted && !isFilled(finding, endLsn))
                .findFirst();
        if (damage.isPresent() && policy.onCorruption() == RecoveryPolicy.OnCorruption.FAIL) {
            SegmentFinding bad = damage.get();
            throw corrupt(
                    "durable bytes are wrong: segment " + bad.segmentId() + " of " + storage.describe() + ", "
                            + bad.verdict().text() + ": " + bad.detail(),
                    bad.endLsn(),
                    bad.corruptToLsn(),
                    manifest,
                    clean.isPresent());
        }
    }

    /** Whether all records of the damaged segment were found, in it or in a copy. */
    private boolean isFilled(SegmentFinding finding, long endLsn) {
        return parts.stream()
                .anyMatch(part -> part instanceof Part.Damaged(SegmentFinding of, Salvage.Found found, long end)
                        && of.equals(finding)
                        && found.missing(of.baseLsn(), Math.min(end, Math.max(endLsn, of.corruptToLsn())))
                                .isEmpty());
    }

    /** Removes parts that are beyond the end. */
    private void drop(long endLsn) {
        for (Part part : parts) {
            if (part.baseLsn() >= endLsn && part instanceof Part.Sealed(Segment segment)) {
                segment.release();
            }
        }
        parts.removeIf(part -> part.baseLsn() >= endLsn && !(part instanceof Part.Damaged));
    }

    private static List<Hole> holes(List<Segment> segments, long startLsn, long endLsn) {
        List<Hole> holes = new ArrayList<>();
        long lsn = startLsn;
        for (Segment segment : segments) {
            if (segment.baseLsn() > lsn) {
                holes.add(new Hole(lsn, segment.baseLsn()));
            }
            lsn = Math.max(lsn, segment.endLsn());
        }
        if (endLsn > lsn) {
            holes.add(new Hole(lsn, endLsn));
        }
        return holes;
    }

    private WalCorruptException corrupt(String message, long from, long to, Manifest manifest, boolean clean) {
        return new WalCorruptException(
                message + "; nothing was changed. " + WalCorruptException.ADVICE,
                List.of(new LsnRange(from, Math.max(from, to))),
                Optional.of(report(clean, manifest, from, List.of())));
    }

    private Manifest create(List<String> names) throws IOException, WalException {
        for (String name : names) {
            if (Segment.id(name) >= 0) {
                throw new WalCorruptException(
                        storage.describe() + " has segments but no " + Manifest.NAME + "; nothing was changed. "
                                + WalCorruptException.ADVICE,
                        List.of(),
                        Optional.empty());
            }
        }
        Manifest manifest =
                new Manifest(options.identity().get(), options.firstLsn(), 0, options.firstLsn(), List.of());
        SmallFiles.replace(storage, Manifest.TEMPORARY_NAME, Manifest.NAME, manifest.encode());
        return manifest;
    }

    private Manifest readManifest() throws IOException, WalException {
        try {
            return Manifest.read(SmallFiles.read(storage, Manifest.NAME));
        } catch (InvalidBytesException e) {
            throw new WalCorruptException(
                    Manifest.NAME + " of " + storage.describe() + " is damaged: " + e.getMessage()
                            + "; nothing was changed. " + WalCorruptException.ADVICE,
                    List.of(),
                    Optional.empty());
        } catch (NewerVersionException e) {
            throw newer(Manifest.NAME, e);
        }
    }

    private UnsupportedVersionException newer(String name, NewerVersionException e) {
        return new UnsupportedVersionException(
                storage.describe() + ": " + name + ": " + e.getMessage() + "; nothing was changed", e);
    }

    private Optional<CleanMarker> readMarker(List<String> names, Manifest manifest) throws IOException {
        if (!names.contains(CleanMarker.NAME)) {
            return Optional.empty();
        }
        try {
            CleanMarker marker = CleanMarker.read(SmallFiles.read(storage, CleanMarker.NAME));
            if (marker.log().equals(manifest.log())) {
                return Optional.of(marker);
            }
            notes.add(CleanMarker.NAME + " is another log's and was ignored");
        } catch (NewerVersionException e) {
            throw newer(CleanMarker.NAME, e);
        } catch (InvalidBytesException e) {
            notes.add(CleanMarker.NAME + " is damaged and was ignored: " + e.getMessage());
        }
        return Optional.empty();
    }

    private void openListed(Manifest manifest, Arena arena) throws IOException {
        // An open that may repair must find what a read or a scrub has found.
        boolean recent = options.verification() == WalOptions.Verification.RECENT_TABLES && !mayRepair();
        List<SealedSegments.Opened> listed =
                sealed.open(manifest.segments(), recent ? manifest.tailLsn() - RECENT_LSNS : -1);
        if (options.verification() == WalOptions.Verification.FULL) {
            listed = sealed.verify(listed, policy.listener());
        }
        for (SealedSegments.Opened opened : listed) {
            findings.add(opened.finding());
            if (opened.segment() != null) {
                parts.add(new Part.Sealed(opened.segment()));
            }
        }
        if (mayRepair()) {
            for (SealedSegments.Opened opened : listed) {
                if (opened.segment() == null) {
                    parts.add(damaged(opened, arena));
                }
            }
            parts.sort(Comparator.comparingLong(Part::baseLsn));
        }
    }

    private boolean mayRepair() {
        return policy.onCorruption() == RecoveryPolicy.OnCorruption.QUARANTINE
                || policy.endLsn().isPresent()
                || policy.copies().isPresent();
    }

    private Part damaged(SealedSegments.Opened opened, Arena arena) throws IOException {
        Manifest.Entry entry = opened.entry();
        if (opened.finding().verdict() == Verdict.MISSING) {
            return new Part.Damaged(opened.finding(), new Salvage.Found(entry.salt(), List.of()), entry.endLsn());
        }
        try (StorageFile file = storage.open(Segment.name(entry.segmentId()), false)) {
            ByteBuffer bytes = TailScan.load(file, arena);
            Salvage.Found found = Salvage.find(bytes, entry.salt(), entry.baseLsn(), entry.endLsn());
            return new Part.Damaged(opened.finding(), found, entry.endLsn());
        }
    }

    /** Classifies the segments that the manifest does not list. Returns the end of the log. */
    private long scanTail(Manifest manifest, List<String> names, Optional<CleanMarker> clean, Arena arena)
            throws IOException {
        Set<Long> listed =
                manifest.segments().stream().map(Manifest.Entry::segmentId).collect(Collectors.toSet());
        List<String> tail = names.stream()
                .filter(name -> Segment.id(name) >= manifest.tailId() && !listed.contains(Segment.id(name)))
                .sorted()
                .toList();
        List<TailFile> files = new ArrayList<>();
        ParallelTasks.each(
                inline ? 1 : TAIL_READERS, tail.size(), i -> TailFile.load(storage, tail.get(i), arena), files);
        for (TailFile foreign :
                files.stream().filter(file -> file.isForeign(manifest.log())).toList()) {
            notes.add(foreign.name() + " was linked in by an adoption that did not complete");
            files.remove(foreign);
        }
        long wanted = clean.map(CleanMarker::endLsn).orElse(-1L);
        long lsn = manifest.tailLsn();
        for (int i = 0; i < files.size(); i++) {
            lsn = classify(files.get(i), files.subList(i + 1, files.size()), lsn, i == files.size() - 1 ? wanted : -1);
        }
        return mayRepair() ? Math.max(lsn, wanted) : lsn;
    }

    /**
     * Classifies one file of the tail.
     *
     * @param wanted LSN that it must reach, or -1
     * @return the LSN at which the next file should begin
     */
    private long classify(TailFile file, List<TailFile> later, long lsn, long wanted) throws IOException {
        long from = System.nanoTime();
        SegmentHeader header = file.header();
        if (header != null && header.baseLsn() > lsn && mayRepair()) {
            findings.add(missing(file, lsn, header.baseLsn()));
            return classify(file, later, header.baseLsn(), wanted);
        }
        TailFile.Classification classification = file.classify(lsn, later, policy.durableLsn());
        TailScan scan = classification.scan();
        Verdict verdict = scan.endLsn() < wanted ? Verdict.CORRUPT : classification.verdict();
        SegmentFinding finding = new SegmentFinding(
                file.id(),
                verdict,
                lsn,
                scan.endLsn(),
                Math.max(scan.endLsn(), Math.max(classification.provenLsn(), wanted)),
                Math.min(scan.endPosition(), file.bytes().limit()),
                file.bytes().limit(),
                System.nanoTime() - from,
                classification.detail());
        findings.add(finding);
        if (verdict.corrupt() && mayRepair()) {
            long next = TailFile.nextBase(later);
            Salvage.Found found = Salvage.find(
                    file.bytes(),
                    header == null ? null : Integer.valueOf(header.salt()),
                    lsn,
                    next < 0 ? Long.MAX_VALUE : next);
            parts.add(new Part.Damaged(finding, found, next < 0 ? Long.MAX_VALUE : next));
            return Math.max(found.endLsn(lsn), next < 0 ? classification.provenLsn() : next);
        }
        if (verdict == Verdict.WHOLE || verdict == Verdict.TORN) {
            parts.add(new Part.Unsealed(file, classification, lsn));
            return scan.endLsn();
        }
        emptyTailFiles.add(file.name());
        return lsn;
    }

    /** The finding for LSNs before a file of which nothing is left. */
    private static SegmentFinding missing(TailFile before, long fromLsn, long toLsn) {
        return new SegmentFinding(
                before.id(),
                Verdict.MISSING,
                fromLsn,
                fromLsn,
                toLsn,
                0,
                0,
                0,
                before.name() + " begins at LSN " + toLsn + ", expected LSN " + fromLsn);
    }

    /**
     * Returns an id above all others, including those of quarantined files. If such an id were used again, the next open would
     * apply the old report to the new file.
     */
    private static long nextSegmentId(Manifest manifest, List<String> names) {
        long next = manifest.tailId();
        for (String name : names) {
            String segment = name.replace(FileNames.QUARANTINED, "").replace(FileNames.REPORT, "");
            next = Math.max(next, Segment.id(segment) + 1);
        }
        return next;
    }
}
