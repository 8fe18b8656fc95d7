package io.walnut.wal.tool;

import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.files.SealedSegments;
import io.walnut.wal.format.InvalidBytesException;
import io.walnut.wal.format.Manifest;
import io.walnut.wal.format.NewerVersionException;
import io.walnut.wal.format.SegmentTrailer;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.segment.Segment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;

/** Checks a sealed segment outside its log, such as a copy. */
public final class SegmentFile {
    private SegmentFile() {}

    /**
     * Verifies the header, the trailer and every frame, and returns the LSNs in the file. Nothing stays mapped.
     *
     * @throws WalCorruptException if the file is damaged
     */
    public static LsnRange verify(Path path) throws IOException {
        return read(path, true);
    }

    /** Like {@link #verify}, without reading the frames. */
    public static LsnRange range(Path path) throws IOException {
        return read(path, false);
    }

    private static LsnRange read(Path path, boolean frames) throws IOException {
        try (Storage storage = FileChannelStorage.existing(
                        Objects.requireNonNull(path.toAbsolutePath().getParent()));
                StorageFile file = storage.open(String.valueOf(path.getFileName()), false)) {
            long length = file.length();
            SegmentTrailer.Footer footer = SegmentTrailer.check(SealedSegments.trailer(file, length));
            Segment segment = SealedSegments.sealed(
                    new Manifest.Entry(0, footer.baseLsn(), footer.endLsn(), footer.salt()), file, length);
            try {
                if (frames) {
                    SealedSegments.verify(segment);
                }
            } finally {
                segment.release();
            }
            return new LsnRange(footer.baseLsn(), footer.endLsn());
        } catch (InvalidBytesException e) {
            throw new WalCorruptException(path.getFileName() + " is damaged: " + e.getMessage());
        } catch (NewerVersionException e) {
            throw new UnsupportedVersionException(path.getFileName() + ": " + e.getMessage(), e);
        }
    }
}
