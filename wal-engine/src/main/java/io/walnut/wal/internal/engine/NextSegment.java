package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares the file of the next segment before it is needed, and assigns segment ids. The file is reserved or filled with
 * zeros, and both the file and its directory entry are synced. If there is a spare file of a trimmed segment, it is recycled,
 * because writing over allocated blocks makes a sync fast.
 *
 * <p>Called with the log's mutex, except for {@link #prepare}.
 */
final class NextSegment {
    private static final Logger LOG = LoggerFactory.getLogger(NextSegment.class);
    private static final int ZEROS_BYTES = 1 << 20;

    /**
     * A segment file that is ready.
     *
     * @param recycled whether it holds old frames, which have another salt
     */
    record Prepared(long id, StorageFile file, boolean recycled) {}

    private final EngineState state;
    private final Deque<String> spares = new ArrayDeque<>();
    private @Nullable Prepared prepared;
    private boolean preparing;
    private @Nullable IOException failure;
    private long nextId;

    NextSegment(EngineState state, long nextId) {
        this.state = state;
        this.nextId = nextId;
    }

    /** Null while it is not ready. */
    @Nullable
    Prepared prepared() {
        return prepared;
    }

    boolean isPreparing() {
        return preparing;
    }

    /** Why the last attempt failed; null if it did not. */
    @Nullable
    IOException failure() {
        return failure;
    }

    /** The file becomes a segment. */
    Prepared take() {
        Prepared taken = prepared;
        if (taken == null) {
            throw new IllegalStateException("no segment is prepared");
        }
        prepared = null;
        return taken;
    }

    /** An id above all others. */
    long newId() {
        return nextId++;
    }

    /** The id that {@link #newId} would return. */
    long freeId() {
        return nextId;
    }

    /** Id of the file in which the next segment begins. */
    long fileId() {
        return prepared != null ? prepared.id : nextId;
    }

    /** Whether a compaction, repair or adoption has used an id above that of the prepared file. */
    boolean isOvertaken() {
        return prepared != null && prepared.id + 1 < nextId;
    }

    /** Returns the id for {@link #prepare}, or -1 if there is nothing to do. */
    long beginPreparing() {
        if (prepared != null || preparing || state.lifecycle.isClosed()) {
            return -1;
        }
        preparing = true;
        return nextId;
    }

    void cannotPrepare(Throwable refused) {
        preparing = false;
        failure = new IOException("no thread to prepare a segment: " + refused, refused);
    }

    /** Called without the mutex. */
    void prepare(long id) {
        String spare;
        state.mutex.lock();
        try {
            if (state.lifecycle.isClosed()) { // the directory may belong to another log by now
                preparing = false;
                state.changed.signalAll();
                return;
            }
            spare = spares.pollFirst();
        } finally {
            state.mutex.unlock();
        }
        StorageFile file = null;
        IOException error = null;
        try {
            file = spare != null ? recycle(spare, Segment.name(id)) : create(Segment.name(id));
        } catch (IOException e) {
            error = e;
        } catch (RuntimeException | OutOfMemoryError e) {
            error = new IOException("preparing a segment failed: " + e, e);
        } finally {
            state.mutex.lock();
            try {
                preparing = false;
                failure = error;
                if (file != null) {
                    prepared = new Prepared(id, file, spare != null);
                    // Used up only now, because a file with a higher id proves that those below were prepared in full.
                    nextId++;
                }
                state.changed.signalAll();
            } finally {
                state.mutex.unlock();
            }
        }
    }

    private StorageFile recycle(String spare, String name) throws IOException {
        try {
            deleteFailedAttempt(name);
            // First, because under this name an open deletes a file that still has the header of another.
            state.storage.rename(spare, name);
        } catch (IOException e) {
            SmallFiles.deleteIfThere(state.storage, spare, e); // no longer in the list of spares
            throw e;
        }
        return filled(name, state.storage.open(name, true), file -> {
            file.write(ByteBuffer.allocateDirect(SegmentHeader.BYTES), 0);
            long length = file.length();
            if (length > state.options.segmentBytes()) {
                file.setLength(state.options.segmentBytes());
            } else {
                zero(file, length);
            }
        });
    }

    private StorageFile create(String name) throws IOException {
        deleteFailedAttempt(name);
        return filled(name, state.storage.create(name), file -> {
            if (!file.reserve(state.options.segmentBytes())) {
                zero(file, 0);
            }
        });
    }

    private void deleteFailedAttempt(String name) throws IOException {
        if (state.storage.exists(name)) {
            state.storage.delete(name);
        }
    }

    private interface Filling {
        void of(StorageFile file) throws IOException;
    }

    /** The file and its entry are durable on return. If this fails, the file is deleted. */
    private StorageFile filled(String name, StorageFile file, Filling filling) throws IOException {
        try {
            filling.of(file);
            file.sync();
            state.storage.syncDirectory();
            return file;
        } catch (IOException | RuntimeException | Error e) {
            try (file) {
                state.storage.delete(name);
            } catch (IOException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
    }

    private void zero(StorageFile file, long from) throws IOException {
        long segmentBytes = state.options.segmentBytes();
        ByteBuffer zeros = ByteBuffer.allocateDirect((int) Math.min(ZEROS_BYTES, segmentBytes));
        for (long at = from; at < segmentBytes; at += zeros.limit()) {
            zeros.clear().limit((int) Math.min(zeros.capacity(), segmentBytes - at));
            file.write(zeros, at);
        }
    }

    /** After a failure the disk may be full and need the space more. */
    boolean wantsSpare() {
        return spares.size() < state.options.spareSegments() && failure == null;
    }

    /** Keeps the file of a trimmed segment, which is closed, to recycle it. Returns false if it should be deleted. */
    boolean keep(Segment segment) {
        String name = Segment.name(segment.id());
        try {
            if (wantsSpare() && !state.storage.isShared(name)) {
                spares.add(name);
                return true;
            }
        } catch (IOException e) {
            LOG.debug("cannot check whether {} has other links", name, e);
        }
        return false;
    }

    /**
     * To be called before a truncation, reset or adoption. A recycled file holds frames above the new end of the log, which
     * would look as if they had been durable. Durable on return.
     */
    void dropRecycled() throws IOException {
        if (prepared != null && prepared.recycled) {
            drop();
            state.storage.syncDirectory();
        }
        dropSpares();
    }

    void dropSpares() {
        for (String spare = spares.pollFirst(); spare != null; spare = spares.pollFirst()) {
            SmallFiles.deleteQuietly(state.storage, spare);
        }
    }

    /** Deletes the prepared file. The next one gets an id above all others. */
    void drop() {
        Prepared dropped = prepared;
        if (dropped != null) {
            prepared = null;
            String name = Segment.name(dropped.id);
            try {
                dropped.file.close();
            } catch (IOException e) {
                LOG.debug("closing {}", name, e);
            }
            SmallFiles.deleteQuietly(state.storage, name);
        }
    }

    /** Closes the file. Called when the log is closed. */
    void close() throws IOException {
        if (prepared != null) {
            prepared.file.close();
        }
    }
}
