package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.recovery.SealedSegments;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Verifies and syncs segments from elsewhere, before anything of the log is deleted. */
final class AdoptedSegments {
    private AdoptedSegments() {}

    /** Verifies a file that was linked in, and returns its LSNs. Durable on return, except for its final name. */
    static Manifest.Entry verify(Storage storage, long id, Path path, boolean readFrames)
            throws IOException, InvalidBytesException, NewerVersionException {
        StorageFile file = storage.open(Segment.name(id) + FileNames.ADOPTED, true);
        try {
            return verify(id, path, file, readFrames);
        } catch (IOException | InvalidBytesException | NewerVersionException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    private static Manifest.Entry verify(long id, Path path, StorageFile file, boolean readFrames)
            throws IOException, InvalidBytesException, NewerVersionException {
        long length = file.length();
        SegmentTrailer.Footer footer = SegmentTrailer.check(SealedSegments.trailer(file, length));
        SegmentHeader header = SealedSegments.header(file);
        if (header.salt() != footer.salt() || header.baseLsn() != footer.baseLsn()) {
            throw new InvalidBytesException(path + ": header and footer disagree");
        }
        Segment segment = Segment.sealed(id, footer, file, length);
        try {
            if (readFrames) {
                SealedSegments.verify(segment);
            }
            file.sync(); // the program that wrote the file may not have synced it
        } finally {
            segment.release();
        }
        return new Manifest.Entry(id, footer.baseLsn(), footer.endLsn(), footer.salt());
    }

    /** Checks that the segments follow each other and reach {@code end}, and cuts each where the next one begins. */
    static void checkAdopted(List<Manifest.Entry> adopted, long end) throws InvalidBytesException {
        if (adopted.isEmpty()
                || end <= adopted.getFirst().baseLsn()
                || end > adopted.getLast().endLsn()) {
            throw new InvalidBytesException("they do not reach LSN " + end);
        }
        for (int i = 1; i < adopted.size(); i++) {
            if (adopted.get(i).baseLsn() <= adopted.get(i - 1).baseLsn()) {
                throw new InvalidBytesException("LSN " + adopted.get(i).baseLsn() + " begins a segment that comes after"
                        + " the one that begins at " + adopted.get(i - 1).baseLsn());
            }
            // A truncated segment holds more records than count. The next one's first LSN shows where it ends.
            if (adopted.get(i).baseLsn() > adopted.get(i - 1).endLsn()) {
                throw new InvalidBytesException("LSNs " + adopted.get(i - 1).endLsn() + " to "
                        + adopted.get(i).baseLsn() + " are missing");
            }
            Manifest.Entry before = adopted.get(i - 1);
            adopted.set(
                    i - 1,
                    new Manifest.Entry(
                            before.segmentId(), before.baseLsn(), adopted.get(i).baseLsn(), before.salt()));
        }
    }
}
