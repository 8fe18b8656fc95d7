package io.walnut.wal.internal.uring;

import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/**
 * A file that lends descriptors for direct I/O to {@link UringWrites}, which writes whole blocks through a ring. Every other
 * call goes to the wrapped file.
 */
final class UringFile extends ForwardingStorage.ForwardingFile {
    private final Path path;
    private final SystemCalls calls;
    private final ArrayDeque<Descriptor> idle = new ArrayDeque<>(); // guarded by this
    private int lent; // guarded by this
    private boolean pooling = true; // whether returned descriptors are kept for the next write; guarded by this
    private boolean exhausted; // no more descriptors are opened; guarded by this

    UringFile(StorageFile file, Path path, SystemCalls calls) {
        super(file);
        this.path = path;
        this.calls = calls;
    }

    /**
     * Does not use a ring. A thread that waits for a single write is served faster by a system call that writes and syncs in
     * that thread. For a ring the kernel presumably syncs in a worker, which may have to wait for a scheduler tick on a busy
     * processor (ADR 13).
     */
    @Override
    public void writeDurably(ByteBuffer source, long position) throws IOException {
        file().writeDurably(source, position);
    }

    /** Returns whether a write is aligned such that it can bypass the page cache. */
    boolean takes(ByteBuffer source, long position) {
        return source.hasRemaining() && Blocks.areWhole(source, position);
    }

    /** Borrows a descriptor that no other write uses; the caller returns it. Returns null if no more can be opened. */
    synchronized @Nullable Descriptor take() {
        Descriptor descriptor = idle.poll();
        if (descriptor == null && !exhausted) {
            int number = calls.openDirect(path);
            if (number >= 0) {
                descriptor = new Descriptor(this, number);
            } else {
                // If none is lent out, none will be returned: the wrapped file writes instead, or fails with the
                // reason.
                exhausted = lent == 0;
            }
        }
        if (descriptor != null) {
            lent++;
        }
        return descriptor;
    }

    /** Returns whether a descriptor is lent out, so that it will be returned. */
    synchronized boolean lends() {
        return lent > 0;
    }

    synchronized void giveBack(Descriptor descriptor) {
        lent--;
        if (pooling) {
            idle.push(descriptor);
        } else {
            close(descriptor);
        }
    }

    @Override
    public synchronized void endDurableWrites() {
        pooling = false;
        for (Descriptor descriptor = idle.poll(); descriptor != null; descriptor = idle.poll()) {
            close(descriptor);
        }
        super.endDurableWrites();
    }

    private void close(Descriptor descriptor) {
        int _ = calls.close(descriptor.number()); // no error to expect: each write through it was already synced
    }

    /** Closes the file. Writes in flight continue, and their descriptors are closed when they complete. */
    @Override
    public void close() throws IOException {
        synchronized (this) {
            exhausted = true;
            endDurableWrites();
        }
        super.close();
    }

    @Override
    public String toString() {
        return path.toString();
    }
}
