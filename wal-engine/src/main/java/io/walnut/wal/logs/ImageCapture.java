package io.walnut.wal.logs;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state of a {@link LogIndex} at one moment, whose image any thread can write while commands are applied. Nothing is copied up
 * front: a log that is about to change, and has not been written yet, is copied first. It must be closed.
 */
public final class ImageCapture implements AutoCloseable {
    private final LogsById byId;
    private final Image.Header header;
    private final IndexFiles files;
    private final int logs;
    private final long neededLsn;

    // Guarded by this.
    private final NavigableMap<Long, LogState> preserved = new TreeMap<>();
    private long writtenId;
    private boolean closed;

    /** @param files pinned; closing this object releases them */
    ImageCapture(LogsById byId, Image.Header header, IndexFiles files, long neededLsn) {
        this.byId = byId;
        this.header = header;
        this.files = files;
        this.logs = byId.size();
        this.neededLsn = neededLsn;
    }

    /** Returns an LSN below which the captured state needs no record, or {@link LogIndex#NEEDS_NONE}. */
    public long neededLsn() {
        return neededLsn;
    }

    /** Returns the names of the index files without which the image is incomplete. */
    public List<String> files() {
        return files.list.stream().map(file -> file.name).toList();
    }

    /** Links the {@link #files} into a directory. The caller syncs that directory. */
    public void linkFilesInto(Path directory) throws IOException {
        for (IndexFile file : files.list) {
            files.directory().linkOut(file, directory);
        }
    }

    /** Writes the image. May be called only once. Does not close the stream. */
    public void writeTo(OutputStream target) throws IOException {
        Iterator<LogState> current = byId.inOrder();
        Image.Source source = new Image.Source() {
            private @Nullable LogState ahead;

            @Override
            public LogState next() {
                while ((ahead == null || ahead.id <= writtenId()) && current.hasNext()) {
                    ahead = current.next();
                }
                LogState copy = take(ahead);
                // The files may have been listed while their batches were still being dropped from the heap.
                long _ = copy.moveToFiles(files.endLsn);
                copy.finishRemovals(files);
                return copy;
            }
        };
        try {
            Image.write(target, header, source, logs);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private synchronized long writtenId() {
        return writtenId;
    }

    /** Returns the next log. One that was deleted has been preserved before that, so it is found even if {@code live} is past it. */
    private synchronized LogState take(@Nullable LogState live) {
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

    /** Called before a log is changed or deleted. One that has been deleted already is preserved or was never captured. */
    synchronized void preserve(LogState log) {
        if (!closed && log.id > writtenId && log.id < header.nextLogId() && byId.get(log.id) != null) {
            preserved.computeIfAbsent(log.id, _ -> log.copy());
        }
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            preserved.clear();
            byId.captures.remove(this);
            files.close();
        }
    }
}
