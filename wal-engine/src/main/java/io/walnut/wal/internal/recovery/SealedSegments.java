package io.walnut.wal.internal.recovery;

import io.walnut.wal.BackgroundWork;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.segment.FrameIndex;
import io.walnut.wal.internal.segment.FrameReader;
import io.walnut.wal.internal.segment.OpenSegments;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryProgress;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.recovery.Verdict;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import org.jspecify.annotations.Nullable;

/**
 * Opens the segments that a manifest lists, several at once. Header and footer are compared with the manifest. The caller says which
 * offset tables are verified. Frames are read only with full verification, one segment per thread.
 */
public final class SealedSegments {
    /** Opening mostly waits for the disk. */
    private static final int OPENERS = 8;

    private final Storage storage;
    private final OpenSegments openSegments;
    private final boolean inline;

    public SealedSegments(Storage storage, OpenSegments openSegments, WalOptions options) {
        this.openSegments = openSegments;
        this.storage = storage;
        this.inline = options.backgroundWork() == BackgroundWork.INLINE;
    }

    /**
     * A listed segment and its finding.
     *
     * @param segment null if it is missing or wrong
     */
    public record Opened(
            Manifest.Entry entry,
            SegmentFinding finding,
            @Nullable Segment segment) {}

    /**
     * Returns one result per entry, in order. The caller must release the segments. If this fails, none is open.
     *
     * @param tablesFromLsn the offset tables of segments that end at or below this LSN need not be verified
     */
    public List<Opened> open(List<Manifest.Entry> entries, long tablesFromLsn) throws IOException {
        List<Opened> opened = new ArrayList<>();
        try {
            ParallelTasks.each(inline ? 1 : OPENERS, entries.size(), i -> open(entries.get(i), tablesFromLsn), opened);
            return opened;
        } catch (IOException | RuntimeException | Error e) {
            opened.forEach(SealedSegments::release);
            throw e;
        }
    }

    /** Verifies every frame and returns the new findings. Damaged segments are released. If this fails, all are released. */
    public List<Opened> verify(List<Opened> opened, RecoveryListener listener) throws IOException {
        Progress progress = new Progress(
                listener, opened.stream().mapToLong(one -> one.finding.bytes()).sum(), opened.size());
        List<Opened> verified = new ArrayList<>();
        try {
            ParallelTasks.each(
                    inline ? 1 : Runtime.getRuntime().availableProcessors(),
                    opened.size(),
                    i -> progress.add(verify(opened.get(i), progress)),
                    verified);
        } catch (IOException | RuntimeException | Error e) {
            opened.forEach(SealedSegments::release);
            throw e;
        }
        for (int i = 0; i < opened.size(); i++) {
            if (verified.get(i).segment == null) {
                release(opened.get(i));
            }
        }
        return verified;
    }

    /** Counts verified segments and reports the progress to the listener. */
    private static final class Progress {
        private final RecoveryListener listener;
        private final long total;
        private final int segments;
        private final long start = System.nanoTime();
        private long bytes;
        private int done;
        private boolean cancelled;

        Progress(RecoveryListener listener, long total, int segments) {
            this.listener = listener;
            this.total = total;
            this.segments = segments;
        }

        synchronized Opened add(Opened verified) {
            bytes += verified.finding.bytes();
            done++;
            cancelled |= !listener.goOn(new RecoveryProgress(bytes, total, done, segments, System.nanoTime() - start));
            checkNotCancelled();
            return verified;
        }

        synchronized void checkNotCancelled() {
            if (cancelled) {
                throw new CancellationException("the open was cancelled after " + done + " of " + segments
                        + " segments were verified; nothing was changed");
            }
        }
    }

    public static void release(Opened opened) {
        if (opened.segment != null) {
            opened.segment.release();
        }
    }

    private Opened open(Manifest.Entry entry, long tablesFromLsn) throws IOException {
        long start = System.nanoTime();
        String name = Segment.name(entry.segmentId());
        long length = 0;
        try {
            if (!storage.exists(name)) {
                return new Opened(
                        entry,
                        finding(
                                entry,
                                Verdict.MISSING,
                                nothing(entry),
                                0,
                                start,
                                name + " is listed in " + Manifest.NAME + " and not there"),
                        null);
            }
            StorageFile file = storage.open(name, true);
            length = length(file);
            Segment segment = sealed(entry, file, length, entry.endLsn() > tablesFromLsn);
            segment.openOnDemand(openSegments);
            return new Opened(
                    entry,
                    new SegmentFinding(
                            entry.segmentId(),
                            Verdict.SEALED,
                            entry.baseLsn(),
                            entry.endLsn(),
                            entry.endLsn(),
                            segment.endPosition(),
                            length,
                            System.nanoTime() - start,
                            ""),
                    segment);
        } catch (NewerVersionException e) {
            throw new UnsupportedVersionException(
                    storage.describe() + ": " + name + ": " + e.getMessage() + "; nothing was changed", e);
        } catch (IOException e) {
            // An unreadable file is not a damaged one: its bytes may be good, and another attempt may succeed.
            throw new IOException(name + " cannot be read: " + e.getMessage(), e);
        } catch (InvalidBytesException e) {
            return damaged(entry, length, start, e);
        }
    }

    /** Takes ownership of {@code file}, which is closed if this fails. */
    public static long length(StorageFile file) throws IOException {
        try {
            return file.length();
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /**
     * Takes ownership of {@code file}, which is closed if this fails.
     *
     * @param verifyTable false to skip a large offset table if the footer agrees with {@code entry}
     */
    public static Segment sealed(Manifest.Entry entry, StorageFile file, long length, boolean verifyTable)
            throws IOException, InvalidBytesException, NewerVersionException {
        try {
            SegmentTrailer.Footer footer =
                    verifyTable ? SegmentTrailer.check(trailer(file, length)) : footer(entry, file, length);
            SegmentHeader header = header(file);
            if (header.salt() != entry.salt()
                    || footer.salt() != entry.salt()
                    || header.baseLsn() != entry.baseLsn()
                    || footer.endLsn() < entry.endLsn()) {
                throw new InvalidBytesException("it is not the segment that is listed: LSNs " + header.baseLsn()
                        + " to " + footer.endLsn() + ", listed " + entry.baseLsn() + " to " + entry.endLsn());
            }
            Segment segment = Segment.sealed(entry.segmentId(), footer, file, length);
            segment.cut(entry.endLsn());
            return segment;
        } catch (IOException | InvalidBytesException | NewerVersionException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /** Reads the footer. Verifies the table as well if it is small, or if the footer is not exactly what the entry predicts. */
    private static SegmentTrailer.Footer footer(Manifest.Entry entry, StorageFile file, long length)
            throws IOException, InvalidBytesException, NewerVersionException {
        SegmentTrailer.Footer footer =
                SegmentTrailer.plausible(footerBytes(file, length), length).orElse(null);
        if (footer != null
                && length - footer.tablePosition() > Blocks.BYTES
                && footer.baseLsn() == entry.baseLsn()
                && footer.endLsn() == entry.endLsn()
                && footer.salt() == entry.salt()) {
            return footer;
        }
        return SegmentTrailer.check(trailer(file, length));
    }

    private Opened verify(Opened opened, Progress progress) throws IOException {
        progress.checkNotCancelled();
        if (opened.segment == null || !opened.segment.retain()) {
            return opened;
        }
        long start = System.nanoTime();
        try {
            verify(opened.segment);
            return new Opened(opened.entry, opened.finding.after(System.nanoTime() - start), opened.segment);
        } catch (InvalidBytesException e) {
            return damaged(opened.entry, opened.finding.bytes(), start, e);
        } catch (IOException e) {
            throw new IOException(Segment.name(opened.entry.segmentId()) + " cannot be read: " + e.getMessage(), e);
        } finally {
            opened.segment.release();
        }
    }

    /** Verifies every frame that counts. */
    public static void verify(Segment segment) throws IOException, InvalidBytesException {
        long gone = gone(segment);
        if (!segment.isCut() && gone != segment.gone()) {
            throw new InvalidBytesException(
                    "its footer says that " + segment.gone() + " records were compacted away, its frames say " + gone);
        }
    }

    /** Verifies every frame and returns the number of records that were compacted away. */
    public static long gone(Segment segment) throws IOException, InvalidBytesException {
        FrameReader frame = new FrameReader();
        long gone = 0;
        for (long lsn = segment.baseLsn(); lsn < segment.endLsn(); lsn = frame.endLsn()) {
            if (!frame.follow()) {
                frame.enter(segment, lsn);
            }
            gone += frame.gap();
            while (!frame.isLast()) {
                frame.advance();
                gone += frame.gap();
            }
        }
        return gone;
    }

    private Opened damaged(Manifest.Entry entry, long length, long start, InvalidBytesException why)
            throws IOException {
        String name = Segment.name(entry.segmentId());
        return new Opened(
                entry,
                finding(
                        entry,
                        Verdict.SEALED_DAMAGED,
                        validPrefix(entry, name),
                        length,
                        start,
                        name + ": " + why.getMessage()),
                null);
    }

    /** Returns the frames before the first bad one. The manifest has what a lost header would say. */
    private TailScan validPrefix(Manifest.Entry entry, String name) throws IOException {
        try (Arena arena = Arena.ofConfined();
                StorageFile file = storage.open(name, false)) {
            return TailScan.of(TailScan.load(file, arena), entry.salt(), entry.baseLsn());
        }
    }

    private static TailScan nothing(Manifest.Entry entry) {
        return new TailScan(FrameIndex.EMPTY, entry.baseLsn(), 0, entry.baseLsn(), "");
    }

    private static SegmentFinding finding(
            Manifest.Entry entry, Verdict verdict, TailScan good, long length, long start, String detail) {
        return new SegmentFinding(
                entry.segmentId(),
                verdict,
                entry.baseLsn(),
                Math.min(good.endLsn(), entry.endLsn()),
                entry.endLsn(),
                Math.min(good.endPosition(), length),
                length,
                System.nanoTime() - start,
                detail);
    }

    /** Reads the header of a segment file. */
    public static SegmentHeader header(StorageFile file)
            throws IOException, InvalidBytesException, NewerVersionException {
        ByteBuffer block = ByteBuffer.allocate(SegmentHeader.BYTES);
        file.read(block, 0);
        return SegmentHeader.read(block.flip());
    }

    /** Reads table and footer. Only their position is checked. */
    public static ByteBuffer trailer(StorageFile file, long length) throws IOException, InvalidBytesException {
        long table = SegmentTrailer.tablePosition(footerBytes(file, length), length);
        ByteBuffer trailer =
                ByteBuffer.allocate(Math.toIntExact(length - table)).order(ByteOrder.LITTLE_ENDIAN);
        file.read(trailer, table);
        return trailer.flip();
    }

    private static ByteBuffer footerBytes(StorageFile file, long length) throws IOException, InvalidBytesException {
        if (length < SegmentHeader.BYTES + SegmentTrailer.FOOTER_BYTES) {
            throw new InvalidBytesException("it has " + length + " bytes, too few for a sealed segment");
        }
        ByteBuffer footer = ByteBuffer.allocate(SegmentTrailer.FOOTER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        file.read(footer, length - SegmentTrailer.FOOTER_BYTES);
        return footer.flip();
    }
}
