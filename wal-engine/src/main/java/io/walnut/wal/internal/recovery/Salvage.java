package io.walnut.wal.internal.recovery;

import io.walnut.wal.LsnRange;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.segment.FrameIndex;
import io.walnut.wal.internal.segment.TailScan;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds the good frames of a damaged segment, as runs of consecutive frames. */
final class Salvage {
    /** Each run becomes a segment. The smallest runs of a badly damaged file are left out; they remain in the file. */
    static final int MAX_RUNS = 256;

    private final ByteBuffer bytes;
    private final long toLsn;
    private final List<TailScan> runs = new ArrayList<>();
    private @Nullable Integer salt;
    private FrameIndex run = FrameIndex.EMPTY;
    private long lsn;

    private Salvage(ByteBuffer bytes, @Nullable Integer salt, long fromLsn, long toLsn) {
        this.bytes = bytes;
        this.salt = salt;
        this.lsn = fromLsn;
        this.toLsn = toLsn;
    }

    /** A run of good frames, and the contents of its file. */
    record Piece(ByteBuffer bytes, TailScan run) {
        long baseLsn() {
            return run.index().firstLsns()[0];
        }

        long endLsn() {
            return run.endLsn();
        }
    }

    /**
     * The good frames of a segment.
     *
     * @param salt of the frames; meaningless if there are none
     * @param pieces in order
     */
    record Found(int salt, List<Piece> pieces) {
        /** Returns the end of the last run, or {@code otherwise} if there is none. */
        long endLsn(long otherwise) {
            return pieces.isEmpty() ? otherwise : pieces.getLast().endLsn();
        }

        /** Returns these runs and those of another file. */
        Found with(List<Piece> more) {
            return new Found(
                    salt,
                    Stream.concat(pieces.stream(), more.stream())
                            .sorted(Comparator.comparingLong(Piece::baseLsn))
                            .toList());
        }

        /** Returns the parts of a range that no run covers. */
        List<LsnRange> missing(long fromLsn, long toLsn) {
            List<LsnRange> missing = new ArrayList<>();
            long lsn = fromLsn;
            for (Piece piece : pieces) {
                if (piece.baseLsn() > lsn) {
                    missing.add(new LsnRange(lsn, Math.min(toLsn, piece.baseLsn())));
                }
                lsn = Math.max(lsn, piece.endLsn());
            }
            if (lsn < toLsn) {
                missing.add(new LsnRange(lsn, toLsn));
            }
            return missing;
        }
    }

    /**
     * Searches a file. A frame counts if it has the salt, if its LSNs follow those before it, and if it is not inside the records
     * of a bad frame with a credible header.
     *
     * @param salt null if the header that has it is lost. It is then taken from the first good frame at the beginning of a block
     * @param fromLsn first LSN that may be in the file
     * @param toLsn end of the LSNs that may be in it (exclusive)
     */
    static Found find(ByteBuffer bytes, @Nullable Integer salt, long fromLsn, long toLsn) {
        Salvage salvage = new Salvage(bytes, salt, fromLsn, toLsn);
        salvage.scan();
        List<TailScan> runs = salvage.runs;
        if (runs.size() > MAX_RUNS) {
            Comparator<TailScan> byRecords = Comparator.comparingLong(one -> one.endLsn() - firstLsn(one));
            runs = runs.stream()
                    .sorted(byRecords.reversed())
                    .limit(MAX_RUNS)
                    .sorted(Comparator.comparingLong(Salvage::firstLsn))
                    .toList();
        }
        return new Found(
                salvage.salt == null ? 0 : salvage.salt,
                runs.stream().map(run -> new Piece(bytes, run)).toList());
    }

    private static long firstLsn(TailScan scan) {
        return scan.index().firstLsns()[0];
    }

    private void scan() {
        int at = SegmentHeader.BYTES;
        while (at <= bytes.limit() - FrameFormat.HEADER_BYTES && lsn < toLsn) {
            FrameFormat.Header frame = frameAt(at);
            if (frame == null) {
                end(at);
                at += Math.max(FrameFormat.ALIGNMENT, TailScan.plausibleBytes(bytes, at, lsn, salt));
                continue;
            }
            if (frame.firstLsn() != lsn) {
                end(at);
            }
            salt = frame.salt();
            run = run.with(frame.firstLsn(), at);
            lsn = frame.endLsn();
            at += frame.length();
        }
        end(at);
    }

    private FrameFormat.@Nullable Header frameAt(int at) {
        if (salt != null && FrameFormat.salt(bytes, at) != salt) {
            return null;
        }
        FrameFormat.Header frame = TailScan.candidate(bytes, at, salt);
        boolean fits = frame != null
                && frame.firstLsn() >= lsn
                && frame.firstLsn() < toLsn
                && frame.durableLsn() <= frame.firstLsn();
        return fits ? frame : null;
    }

    private void end(int at) {
        if (run.count() > 0) {
            runs.add(new TailScan(run, lsn, at, run.firstLsn(0), ""));
            run = FrameIndex.EMPTY;
        }
    }
}
