package io.walnut.node.raft.state;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.MalformedException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** The named logs, as the replicated state of the group. */
public final class LogsState implements ReplicatedState {
    private static final Duration LOAD_TIMEOUT = Duration.ofMinutes(10);

    private final List<LogIndex.Listener> listeners = new CopyOnWriteArrayList<>();

    /** Incomplete while an image is being loaded. */
    private volatile CompletableFuture<LogIndex> index = CompletableFuture.completedFuture(observed(new LogIndex()));

    /**
     * Returns the current index. After a snapshot has been installed, this is another object. Blocks while it is being loaded: an
     * empty or partial index would tell readers and the cleaner that records are gone.
     *
     * @throws IllegalStateException if loading has failed, which also stops the member
     */
    public LogIndex index() {
        CompletableFuture<LogIndex> current = index;
        try {
            return current.isDone()
                    ? current.join()
                    : current.copy()
                            .orTimeout(LOAD_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                            .join();
        } catch (CompletionException e) {
            throw new IllegalStateException("the named logs were not loaded from the snapshot: " + e.getCause(), e);
        }
    }

    /** Adds a listener to the current index and all later ones. */
    public void addListener(LogIndex.Listener listener) {
        listeners.add(listener);
    }

    public void removeListener(LogIndex.Listener listener) {
        listeners.remove(listener);
    }

    private LogIndex observed(LogIndex logs) {
        logs.addListener(new LogIndex.Listener() {
            @Override
            public void changed(long logId) {
                listeners.forEach(listener -> listener.changed(logId));
            }

            @Override
            public void removed(long lsn, int bytes) {
                listeners.forEach(listener -> listener.removed(lsn, bytes));
            }
        });
        return logs;
    }

    @Override
    public ByteBuffer apply(long lsn, ByteBuffer command) {
        return index().apply(lsn, command).encode();
    }

    /** Does not block. Until an image is loaded, every entry counts as needed. */
    @Override
    public long neededLsn() {
        CompletableFuture<LogIndex> current = index;
        return current.state() == Future.State.SUCCESS ? current.resultNow().neededLsn() : 0;
    }

    @Override
    public void save(OutputStream out) throws IOException {
        index().save(out);
    }

    @Override
    public void load(ByteBuffer image) throws IOException {
        byte[] bytes = new byte[image.remaining()];
        image.get(bytes);
        load(new ByteArrayInputStream(bytes));
    }

    /** Releases the old index first, because the heap may not have room for two. */
    @Override
    public void load(InputStream image) throws IOException {
        var loading = new CompletableFuture<LogIndex>();
        index = loading;
        try {
            loading.complete(observed(LogIndex.load(image)));
            listeners.forEach(LogIndex.Listener::replaced);
        } catch (MalformedException e) {
            loading.completeExceptionally(e);
            throw new IOException("cannot load the named logs from the snapshot: " + e.getMessage(), e);
        } catch (IOException | RuntimeException | Error e) {
            loading.completeExceptionally(e);
            throw e;
        }
    }
}
