package io.walnut.wal.logs.image;

import io.walnut.wal.logs.image.ImageLayers.Layer;
import io.walnut.wal.logs.index.IndexFile;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.PrimitiveIterator;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state of a {@code LogStateMachine} at one moment, whose image one thread can write while commands are applied. No log is copied up
 * front: a log that is about to change, and has not been written yet, is copied first. It must be closed.
 */
public final class ImageCapture implements AutoCloseable {
    private final Images images;
    private final LogsById byId;
    private final Image.Header header;
    private final IndexFiles files;
    private final ImageLayers.Plan plan;
    private final int logs;
    private final long neededLsn;
    private final Image.Tables tables;

    // Guarded by this.
    private final NavigableMap<Long, LogState> preserved = new TreeMap<>();
    private long writtenId;
    private boolean closed;

    /**
     * @param header without the layers
     * @param files pinned; closing this object releases them
     */
    ImageCapture(
            Images images,
            LogsById byId,
            Image.Header header,
            IndexFiles files,
            ImageLayers.Plan plan,
            long neededLsn,
            Image.Tables tables) {
        this.images = images;
        this.byId = byId;
        this.header = header;
        this.files = files;
        this.plan = plan;
        this.logs = byId.size();
        this.neededLsn = neededLsn;
        this.tables = tables;
    }

    /** Returns an LSN below which the captured state needs no record, or {@code LogStateMachine.NEEDS_NONE}. */
    public long neededLsn() {
        return neededLsn;
    }

    /** Returns the names of the index files without which the image is incomplete. */
    public List<String> files() {
        return Stream.concat(
                        files.list.stream().map(file -> file.name),
                        plan.all().stream().map(layer -> layer.name))
                .toList();
    }

    /** Links the {@link #files} into a directory, after writing the one that is new, if any. The caller syncs that directory. */
    public void linkFilesInto(Path directory) throws IOException {
        for (IndexFile file :
                Stream.concat(files.list.stream(), layers().stream()).toList()) {
            files.directory().linkOut(file, directory);
        }
    }

    /** Writes the image, and the new index file if that has not happened yet. May be called only once. Does not close the stream. */
    public void writeTo(OutputStream target) throws IOException {
        Image.Header whole = header.withLayers(layers());
        Image.Entries entries = plan.added() == null ? entries(new LogIds()) : Image.Entries.NONE;
        try {
            images.layers.imageWritten(Image.write(target, whole, entries, tables));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Returns the files of the layers, after writing the new one. */
    private List<IndexFile> layers() throws IOException {
        Layer added = plan.added();
        if (added != null && added.file == null) {
            Image.Entries entries = entries(added.ids);
            try {
                added.file = LayerFile.write(
                        files.directory(), added.id, entries.count(), out -> Image.writeLayer(out, entries));
            } catch (UncheckedIOException e) {
                throw e.getCause();
            }
        }
        return plan.all().stream().map(Layer::written).toList();
    }

    /** Returns the entries to write. Unless these are all logs, adds their ids to {@code ids}. */
    private Image.Entries entries(LogIds ids) {
        if (plan.kept().isEmpty()) {
            return new Image.Entries(logs, allLogs());
        }
        // This may include logs that changed only after the capture. They are written as they were, which does no harm.
        plan.changed().forEach(ids::addAll);
        long[] sorted = ids.below(header.nextLogId());
        PrimitiveIterator.OfLong next = Arrays.stream(sorted).iterator();
        return new Image.Entries(sorted.length, () -> {
            long id = next.nextLong();
            LogState copy = take(id);
            return new Image.Entry(id, copy == null ? null : settled(copy));
        });
    }

    private Image.Source allLogs() {
        Iterator<LogState> current = byId.storedInOrder(0);
        return new Image.Source() {
            private @Nullable LogState ahead;

            @Override
            public Image.Entry next() {
                while ((ahead == null || ahead.id <= writtenId()) && current.hasNext()) {
                    ahead = current.next();
                }
                LogState copy = takeNext(ahead);
                return new Image.Entry(copy.id, settled(copy));
            }
        };
    }

    private LogState settled(LogState copy) {
        // The files may have been listed while their batches were still being dropped from the heap.
        long _ = copy.moveToFiles(files.endLsn);
        copy.finishRemovals(files);
        return copy;
    }

    private synchronized long writtenId() {
        return writtenId;
    }

    /** Returns the next log. One that was deleted has been preserved before that, so it is found even if {@code live} is past it. */
    private synchronized LogState takeNext(@Nullable LogState live) {
        boolean hasLive = live != null && live.id > writtenId && live.id < header.nextLogId();
        Map.Entry<Long, LogState> first = preserved.firstEntry();
        LogState next;
        if (first != null && (live == null || !hasLive || first.getKey() <= live.id)) {
            next = preserved.pollFirstEntry().getValue();
        } else if (live != null && hasLive) {
            next = live.copy();
        } else {
            throw new IllegalStateException("the image has been written or closed already");
        }
        writtenId = next.id;
        return next;
    }

    /** Returns a log as it was at the capture, or null if it had been deleted by then. */
    private synchronized @Nullable LogState take(long id) {
        if (closed || id <= writtenId) {
            throw new IllegalStateException("the image has been written or closed already");
        }
        writtenId = id;
        LogState copy = preserved.remove(id);
        LogState live = byId.stored(id);
        return copy != null || live == null ? copy : live.copy();
    }

    /** Called before a log is changed or deleted. One that has been deleted already is preserved or was never captured. */
    synchronized void preserve(LogState log) {
        if (!closed && log.id > writtenId && log.id < header.nextLogId() && byId.stored(log.id) != null) {
            preserved.computeIfAbsent(log.id, _ -> log.copy());
        }
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            preserved.clear();
            images.captures.remove(this);
            files.close();
        }
    }
}
