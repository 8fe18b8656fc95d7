package io.walnut.wal.internal.segment;

import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.UnknownOutcomeException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A segment of the log. While it is active, one thread writes it; then it is sealed. Readers retain a segment while they use it.
 *
 * <p>After {@link #openOnDemand}, the file of a sealed segment may be closed whenever no reader has retained it, and the next reader
 * opens it again by its name. That name stays valid until the log calls {@link #retire}, which opens the file for the remaining
 * readers. The file is closed and unmapped for good when the log and the last reader have released the segment.
 */
public final class Segment {
    private static final Logger LOG = LoggerFactory.getLogger(Segment.class);
    private static final String SUFFIX = ".seg";
    private static final int ID_DIGITS = 20;

    /**
     * While segments are being closed to make room for others, a segment is mapped only after so many frames were looked up in it.
     * Unmapping involves all threads of the JVM, and costs far more than a few reads through the file.
     */
    private static final int LOOKUPS_BEFORE_MAPPING = 64;

    private final long id;
    private final long baseLsn;
    private final int salt;
    private final AtomicInteger holders = new AtomicInteger(1); // the log itself is the first one
    private volatile @Nullable StorageFile file; // null while it is closed; changed with the monitor held
    private volatile @Nullable OpenSegments openSegments; // null if the file stays open
    private volatile boolean used; // whether it was retained since the last attempt to close it
    private volatile boolean retired; // set with the monitor held
    private int lookupsUntilMapping; // not exact, because readers count without a lock
    private volatile FrameIndex index; // empty if the segment is sealed, because the file then has an offset table
    private volatile long endLsn;
    private volatile long endPosition;
    private volatile boolean sealed;
    private long length; // of the file, once the segment is sealed
    private boolean cut; // accessed only by changes of the segment list
    private volatile @Nullable Mapping mapping; // null until a reader needs it, and while mapping is not possible
    private volatile boolean unmappable;
    private volatile boolean followed; // whether a reader has followed the end of the active segment
    private volatile @Nullable RecentFrames recent; // not null while the active segment is followed
    private int gone; // number of LSNs whose records were removed by a compaction

    /** Creates an active segment, whose frames end at {@code endPosition} of the file. */
    public Segment(long id, long baseLsn, int salt, StorageFile file, FrameIndex index, long endLsn, long endPosition) {
        this.id = id;
        this.baseLsn = baseLsn;
        this.salt = salt;
        this.file = file;
        this.index = index;
        this.endLsn = endLsn;
        this.endPosition = endPosition;
    }

    /**
     * Creates a sealed segment from its footer. It is mapped when a reader needs it.
     *
     * @param length length of the file
     */
    public static Segment sealed(long id, SegmentTrailer.Footer footer, StorageFile file, long length) {
        Segment segment = new Segment(
                id, footer.baseLsn(), footer.salt(), file, FrameIndex.EMPTY, footer.endLsn(), footer.tablePosition());
        segment.length = length;
        segment.gone = footer.gone();
        segment.sealed = true;
        return segment;
    }

    /** The mapped file of a sealed segment. */
    private record Mapping(Arena arena, ByteBuffer bytes, OffsetTable table) {}

    public static String name(long id) {
        String digits = Long.toString(id); // String.format would take longer than opening the file
        return "0".repeat(ID_DIGITS - digits.length()) + digits + SUFFIX;
    }

    /** Returns the id in the name of a segment file, or -1 if it is not the name of one. */
    public static long id(String name) {
        if (name.length() != ID_DIGITS + SUFFIX.length() || !name.endsWith(SUFFIX)) {
            return -1;
        }
        try {
            long id = Long.parseLong(name.substring(0, ID_DIGITS));
            return id >= 0 && name.equals(name(id)) ? id : -1; // parseLong accepts a sign
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    public long id() {
        return id;
    }

    public long baseLsn() {
        return baseLsn;
    }

    /** Returns the LSN after the last record that belongs to the log. */
    public long endLsn() {
        return endLsn;
    }

    public int salt() {
        return salt;
    }

    public long endPosition() {
        return endPosition;
    }

    public boolean sealed() {
        return sealed;
    }

    /** Returns the length of the file of a sealed segment, including offset table and footer. */
    public long fileBytes() {
        return length;
    }

    /** Returns the file of a segment that is not sealed yet. */
    public StorageFile file() {
        StorageFile open = file;
        if (open == null) {
            throw new IllegalStateException(name(id) + " is closed");
        }
        return open;
    }

    /**
     * Returns the file, and opens it if necessary. The caller must have retained the segment.
     *
     * @throws InvalidBytesException if the file is missing
     */
    public StorageFile fileToRead() throws IOException, InvalidBytesException {
        StorageFile open = file;
        if (open != null) {
            return open;
        }
        OpenSegments others = Objects.requireNonNull(openSegments);
        try {
            open = reopen(others);
        } catch (IOException e) {
            if (!retired && !others.exists(id)) {
                throw new InvalidBytesException("the file is missing");
            }
            if (!others.freeDescriptors()) {
                throw e;
            }
            open = reopen(others);
        }
        others.closeExcess();
        return open;
    }

    private synchronized StorageFile reopen(OpenSegments others) throws IOException {
        StorageFile open = file;
        if (open == null) {
            if (retired) {
                throw new IOException(name(id) + " has left the log and could not be kept open");
            }
            open = others.openFile(id);
            opened(others);
            file = open;
        }
        return open;
    }

    private void opened(OpenSegments others) {
        lookupsUntilMapping = others.isFull() ? LOOKUPS_BEFORE_MAPPING : 0;
        others.add(this);
    }

    /** Counts the segment among {@code others} once it is sealed. Its file must have its final name. */
    public void openOnDemand(OpenSegments others) {
        if (openSegments == null) {
            openSegments = others;
            if (sealed) {
                opened(others);
                others.closeExcess();
            }
        }
    }

    /** Closes the file unless a reader has retained the segment, now or since the last call. Returns whether it did. */
    boolean closeIfIdle() {
        if (used) {
            used = false;
            return false;
        }
        return holders.get() == 1 && closeUnlessRetained();
    }

    private synchronized boolean closeUnlessRetained() {
        StorageFile open = file;
        Mapping mapped = mapping;
        if (retired || open == null) {
            return false;
        }
        // A reader first retains the segment and then reads these fields. So either it is seen below, or it finds them
        // empty and waits for the monitor.
        file = null;
        mapping = null;
        if (holders.get() > 1) {
            mapping = mapped;
            file = open;
            return false;
        }
        close(open, mapped);
        return true;
    }

    private void close(@Nullable StorageFile open, @Nullable Mapping mapped) {
        OpenSegments others = openSegments;
        if (others != null) {
            others.remove(this);
        }
        try (open) {
            if (mapped != null) {
                mapped.arena.close();
            }
        } catch (IOException e) {
            // nothing is lost, because all bytes that belong to the log were synced
        }
    }

    /** Returns the index of the frames; empty if the segment is sealed. */
    public FrameIndex index() {
        return index;
    }

    /** Makes newly written frames visible to readers. */
    public void publish(FrameIndex newIndex, long newEndLsn, long newEndPosition) {
        index = newIndex;
        endLsn = newEndLsn;
        endPosition = newEndPosition;
    }

    /**
     * Returns the buffer to which the write at {@code position} and all later writes must also copy their bytes, or null if
     * no reader follows the end of the segment. Must be called in the order of the positions.
     */
    public @Nullable RecentFrames recentFrom(long position, long segmentBytes) {
        if (followed && recent == null) {
            try {
                recent = new RecentFrames(position, segmentBytes);
            } catch (OutOfMemoryError e) {
                followed = false; // readers use the file instead
            }
        }
        return recent;
    }

    /** Copies recently written bytes to {@code target}. Returns false if the caller has to read them from the file. */
    boolean copyRecent(long position, byte[] target, int length) {
        if (!followed) {
            followed = true;
        }
        RecentFrames buffer = recent;
        return buffer != null && buffer.copy(position, target, length);
    }

    /**
     * Truncates the segment in memory: records from {@code newEndLsn} on no longer belong to the log. The file does not
     * change.
     */
    public void cut(long newEndLsn) {
        cut |= newEndLsn < endLsn;
        endLsn = Math.min(endLsn, newEndLsn);
    }

    /**
     * Returns the number of LSNs whose records were removed by a compaction. If {@link #isCut}, this includes LSNs beyond the
     * end of the segment.
     */
    public int gone() {
        return gone;
    }

    /** Returns whether the file has frames after the last record that belongs to the log. */
    public boolean isCut() {
        return cut;
    }

    /**
     * Seals the segment: writes the offset table and the footer after the frames, truncates the file there, syncs it, and
     * maps it if possible. The sealed segment is durable on return.
     *
     * @throws UnknownOutcomeException if a sync failed; the file must not be written to any more. After any other failure the
     *     segment is unchanged, and can be appended to or sealed later
     */
    public void seal() throws IOException {
        seal(0);
    }

    /** Seals a segment that a compaction has written, in which {@code goneLsns} LSNs have no record any more. */
    public void seal(int goneLsns) throws IOException {
        gone = goneLsns;
        FrameIndex frames = index.below(endLsn);
        long table = Blocks.roundUp(endPosition);
        ByteBuffer trailer =
                new SegmentTrailer(baseLsn, endLsn, salt, table, frames.firstLsns(), frames.positions(), gone).encode();
        long length = table + trailer.remaining();
        // The trailer is durable before the file gets shorter. Recovery can therefore treat a shortened file without a
        // trailer as damaged.
        file().write(trailer, table);
        sync();
        file().setLength(length);
        sync();
        becomeSealed(length);
    }

    /** Seals a segment whose file already contains its trailer: truncates the file after the trailer and syncs it. */
    public void keepSealed(long lengthWithTrailer) throws IOException {
        file().setLength(lengthWithTrailer);
        sync();
        becomeSealed(lengthWithTrailer);
    }

    /** Switches from the index in memory to the offset table in the file. */
    private void becomeSealed(long lengthWithTrailer) {
        file().endDurableWrites();
        length = lengthWithTrailer;
        OpenSegments others = openSegments;
        if (others == null || !others.isFull()) {
            mapping = map(file());
        }
        sealed = true;
        index = FrameIndex.EMPTY;
        recent = null;
        if (others != null) {
            used = true;
            opened(others);
            others.closeExcess();
        }
    }

    private void sync() throws IOException {
        try {
            file().sync();
        } catch (IOException e) {
            throw new UnknownOutcomeException("sync of " + name(id) + " failed: " + e, e);
        }
    }

    /** Maps the file. Returns null if that is not possible; readers then use the file. */
    private @Nullable Mapping map(StorageFile open) {
        if (unmappable || !Mappings.OF_PROCESS.take()) {
            return null;
        }
        @SuppressWarnings("MustBeClosed") // the mapping owns it
        Arena shared = Arena.ofShared();
        try {
            ByteBuffer bytes = open.map(shared, 0, length).asByteBuffer();
            return new Mapping(shared, bytes, OffsetTable.mapped(bytes, shape()));
        } catch (IOException | OutOfMemoryError e) {
            shared.close();
            unmappable = !Mappings.OF_PROCESS.refused(open, e);
            return null;
        } catch (RuntimeException e) {
            shared.close();
            throw e;
        }
    }

    OffsetTable.Shape shape() {
        long table = Blocks.roundUp(endPosition);
        long frames = (length - SegmentTrailer.FOOTER_BYTES - table) / SegmentTrailer.ROW_BYTES;
        return new OffsetTable.Shape(table, (int) frames, baseLsn, endLsn);
    }

    /** Returns the offset table of a sealed segment, and maps the file if that is due. The caller must have retained it. */
    OffsetTable table() throws IOException, InvalidBytesException {
        Mapping current = mapping;
        if (current != null) {
            return current.table;
        }
        StorageFile open = fileToRead();
        int left = lookupsUntilMapping;
        if (left > 0) {
            lookupsUntilMapping = left - 1;
        } else if (!unmappable) {
            synchronized (this) {
                if (mapping == null) {
                    mapping = map(open);
                }
                current = mapping;
            }
        }
        return current == null ? OffsetTable.unmapped(open, shape()) : current.table;
    }

    /** Returns whether the segment currently has an open file descriptor. */
    public boolean isOpen() {
        return file != null;
    }

    /** Keeps the segment readable until {@link #release}. Returns false if it has been closed for good. */
    public boolean retain() {
        for (int now = holders.get(); now > 0; now = holders.get()) {
            if (holders.compareAndSet(now, now + 1)) {
                if (!used) {
                    used = true;
                }
                return true;
            }
        }
        return false;
    }

    /** Ends the use of the segment by a reader, or by its owner if it has no readers. The last user closes the file. */
    public void release() {
        OpenSegments others = openSegments;
        if (!dropReference() && others != null) {
            others.closeExcess();
        }
    }

    /**
     * Ends the use of the segment by the log, which may then delete or rename the file. Readers that have retained the segment can
     * still read it.
     *
     * @return true if there are no such readers; the file is then closed and unmapped
     */
    public synchronized boolean retire() {
        boolean last = dropReference();
        OpenSegments others = openSegments;
        if (!last && others != null) {
            try {
                StorageFile _ = reopen(others);
            } catch (IOException e) {
                LOG.warn("cannot keep {} open for its readers, which will fail: {}", name(id), e.toString());
            }
        }
        retired = true;
        return last;
    }

    private boolean dropReference() {
        if (holders.decrementAndGet() != 0) {
            return false;
        }
        synchronized (this) {
            StorageFile open = file;
            Mapping mapped = mapping;
            file = null;
            mapping = null;
            close(open, mapped);
        }
        return true;
    }

    /** Returns the length of the frame that contains a record. The caller must have retained the segment. */
    public long frameBytes(long lsn) throws IOException, InvalidBytesException {
        Place place = place(lsn);
        return place.end - place.position;
    }

    /** The position of a frame in the file, and that of the next one. */
    record Place(long position, long end) {}

    /** Returns the place of the frame that contains a record. */
    Place place(long lsn) throws IOException, InvalidBytesException {
        FrameIndex frames = index; // read before sealed, because sealing empties it
        Place place;
        if (sealed) {
            OffsetTable table = table();
            int ordinal = table.ordinal(lsn);
            if (ordinal < 0) {
                throw new InvalidBytesException("the offset table has no frame for LSN " + lsn);
            }
            place = new Place(table.position(ordinal), table.position(ordinal + 1));
        } else {
            int ordinal = frames.ordinal(lsn);
            long end = ordinal + 1 < frames.count() ? frames.position(ordinal + 1) : endPosition;
            place = new Place(frames.position(ordinal), end);
        }
        if (place.position < SegmentHeader.BYTES
                || place.end <= place.position
                || place.end > Blocks.roundUp(endPosition)) {
            throw new InvalidBytesException(
                    "wrong offset for LSN " + lsn + ": " + place + ", but the frames end at " + endPosition);
        }
        return place;
    }

    /** Returns the whole mapped file, or null if it is not mapped. The caller must have retained the segment. */
    @Nullable
    ByteBuffer mappedFile() {
        Mapping mapped = mapping;
        return mapped == null ? null : mapped.bytes;
    }
}
