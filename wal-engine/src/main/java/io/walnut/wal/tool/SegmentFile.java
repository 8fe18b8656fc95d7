package io.walnut.wal.tool;

import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.recovery.SealedSegments;
import io.walnut.wal.internal.segment.FrameReader;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;

/** Checks and reads a sealed segment outside its log, such as a copy. */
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

    /**
     * Opens a segment to read single records, some of which may be damaged.
     *
     * @throws WalCorruptException if the header or the trailer is damaged
     */
    public static Reader open(Path path) throws IOException {
        Storage storage = FileChannelStorage.existing(
                Objects.requireNonNull(path.toAbsolutePath().getParent()));
        try {
            return new Reader(storage, sealed(storage, path));
        } catch (IOException | RuntimeException | Error e) {
            try (storage) {
                throw e;
            }
        }
    }

    /** An open segment. For one thread. */
    public static final class Reader implements Closeable {
        private final Storage storage;
        private final Segment segment;
        private final FrameReader frame = new FrameReader();
        private boolean closed;

        private Reader(Storage storage, Segment segment) {
            this.storage = storage;
            this.segment = segment;
        }

        /** Returns a copy of a record, or nothing if the file does not have it, or if it is damaged or unreadable. */
        public Optional<WalRecord> find(long lsn) {
            if (closed) {
                throw new IllegalStateException("the reader is closed");
            }
            if (lsn < segment.baseLsn() || lsn >= segment.endLsn()) {
                return Optional.empty();
            }
            try {
                frame.enter(segment, lsn);
                return frame.isOnRecord()
                        ? Optional.of(new WalRecord(lsn, frame.tag(), frame.copyOfPayload()))
                        : Optional.empty();
            } catch (IOException | InvalidBytesException e) {
                return Optional.empty();
            }
        }

        @Override
        public void close() throws IOException {
            if (!closed) {
                closed = true;
                frame.forget();
                segment.release();
                storage.close();
            }
        }
    }

    private static LsnRange read(Path path, boolean frames) throws IOException {
        try (Reader reader = open(path)) {
            if (frames) {
                SealedSegments.verify(reader.segment);
            }
            return new LsnRange(reader.segment.baseLsn(), reader.segment.endLsn());
        } catch (InvalidBytesException e) {
            throw damaged(path, e);
        }
    }

    private static Segment sealed(Storage storage, Path path) throws IOException {
        StorageFile file = storage.open(String.valueOf(path.getFileName()), false);
        try {
            try {
                long length = file.length();
                SegmentTrailer.Footer footer = SegmentTrailer.check(SealedSegments.trailer(file, length));
                return SealedSegments.sealed(
                        new Manifest.Entry(0, footer.baseLsn(), footer.endLsn(), footer.salt()), file, length, true);
            } catch (IOException | InvalidBytesException | NewerVersionException | RuntimeException | Error e) {
                file.close();
                throw e;
            }
        } catch (InvalidBytesException e) {
            throw damaged(path, e);
        } catch (NewerVersionException e) {
            throw new UnsupportedVersionException(path.getFileName() + ": " + e.getMessage(), e);
        }
    }

    private static WalCorruptException damaged(Path path, InvalidBytesException why) {
        return new WalCorruptException(path.getFileName() + " is damaged: " + why.getMessage());
    }
}
