package io.walnut.wal.io;

import io.walnut.wal.internal.format.Blocks;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * A file that is read and written through a {@link FileChannel} and survives interrupts.
 *
 * <p>If a thread is interrupted while it uses a {@code FileChannel}, the channel is closed for all its users. A log must not
 * fail because one caller was cancelled, so this class reopens the channel, repeats the call, and sets the interrupt flag
 * again at the end.
 *
 * <p>Two kinds of calls are not repeated, because the interrupted call may have consumed an error that the repeated one would
 * not get. Syncs use a channel that an interrupt does not close. Durable writes throw {@link StorageInterruptedException},
 * and the caller writes the bytes again.
 */
final class FileChannelFile implements StorageFile {
    private final Path path;
    private final boolean writable;
    private volatile FileChannel channel;
    private volatile boolean closed;
    private volatile @Nullable ZerosAhead zeros; // null unless the file was reserved

    private final DurableChannels synced;
    private final @Nullable DurableChannels direct; // null if no write may bypass the page cache
    private final boolean pastPageCache; // whether every write does so, if it can
    private final @Nullable DirectPhase directPhase; // has an effect only if the file was reserved
    private volatile boolean directUnsupported; // by the file system
    /**
     * The channel for syncs. Opened before the first write: a channel that is opened after a write-back failure does not get
     * that error if another channel has already reported it.
     */
    private volatile @Nullable AsynchronousFileChannel syncs;

    FileChannelFile(
            Path path,
            FileChannel channel,
            boolean writable,
            boolean pastPageCache,
            @Nullable DirectPhase directPhase) {
        this.path = path;
        this.channel = channel;
        this.writable = writable;
        this.pastPageCache = pastPageCache;
        this.directPhase = directPhase;
        this.synced = new DurableChannels(path);
        this.direct = pastPageCache || directPhase != null
                ? DirectOption.INSTANCE
                        .map(option -> new DurableChannels(path, option))
                        .orElse(null)
                : null;
    }

    static FileChannelFile open(Path path, boolean writable, boolean pastPageCache) throws IOException {
        return new FileChannelFile(path, openChannel(path, writable), writable, pastPageCache, null);
    }

    private static FileChannel openChannel(Path path, boolean writable) throws IOException {
        try {
            return writable
                    ? FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)
                    : FileChannel.open(path, StandardOpenOption.READ);
        } catch (FileSystemException e) {
            throw IoErrors.typed(e, path);
        }
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        endDirectPhase();
        int start = target.position();
        uninterrupted(current -> {
            target.position(start);
            while (target.hasRemaining()) {
                int read = current.read(target, position + target.position() - start);
                if (read < 0) {
                    return;
                }
            }
        });
        return target.position() - start;
    }

    @Override
    public int readPastCache(ByteBuffer target, long position) throws IOException {
        if (!Blocks.areWhole(target, position) || DirectOption.INSTANCE.isEmpty()) {
            return read(target, position);
        }
        int start = target.position();
        try (FileChannel direct = FileChannel.open(path, StandardOpenOption.READ, DirectOption.INSTANCE.get())) {
            while (target.hasRemaining() && (target.position() - start) % Blocks.BYTES == 0) {
                if (direct.read(target, position + target.position() - start) < 0) {
                    break;
                }
            }
            return target.position() - start;
        } catch (UnsupportedOperationException | FileSystemException | ClosedByInterruptException e) {
            // The file system does not support direct I/O, or the file was deleted and can only be read through the
            // open channel.
            target.position(start);
            return read(target, position);
        }
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        endDirectPhase();
        touch(position + source.remaining());
        int start = source.position();
        try {
            AsynchronousFileChannel _ = syncs();
            uninterrupted(current -> {
                source.position(start);
                while (source.hasRemaining()) {
                    current.write(source, position + source.position() - start);
                }
            });
        } catch (IOException e) {
            throw IoErrors.typed(e, path);
        }
    }

    @Override
    public void writeDurably(ByteBuffer source, long position) throws IOException {
        checkOpen();
        ZerosAhead ahead = zeros;
        if (ahead == null) {
            if (pastPageCache && tryDirectWrite(source, position)) {
                return;
            }
        } else if (directPhase != null
                && directPhase.tryWrite(source.remaining(), () -> tryDirectWrite(source, position))) {
            return;
        } else {
            ahead.beforeDurable(
                    position, source.remaining(), (bytes, at) -> writeDurably(synced, synced.take(), bytes, at));
        }
        writeDurably(synced, synced.take(), source, position);
    }

    /** Returns false, without having written, if the write cannot bypass the page cache. */
    private boolean tryDirectWrite(ByteBuffer source, long position) throws IOException {
        if (direct == null || directUnsupported || !Blocks.areWhole(source, position)) {
            return false;
        }
        FileChannel channel = takeDirect(direct);
        if (channel == null) {
            return false;
        }
        touch(position + source.remaining());
        writeDurably(direct, channel, source, position);
        return true;
    }

    /** Borrows a channel for direct I/O, or returns null if none can be opened. */
    private @Nullable FileChannel takeDirect(DurableChannels channels) throws IOException {
        try {
            return channels.take();
        } catch (UnsupportedOperationException | FileSystemException e) {
            directUnsupported = !channels.hasOpened();
            return null;
        }
    }

    private void writeDurably(DurableChannels from, FileChannel channel, ByteBuffer source, long position)
            throws IOException {
        try {
            from.write(channel, source, position);
        } catch (ClosedByInterruptException e) {
            Thread.interrupted();
            throw new StorageInterruptedException("interrupted while writing " + path, e);
        } catch (IOException e) {
            throw IoErrors.typed(e, path);
        } finally {
            from.giveBack(channel);
        }
    }

    @Override
    public void endDurableWrites() {
        synced.close();
        DurableChannels channels = direct;
        if (channels != null) {
            channels.close();
        }
        synchronized (this) {
            AsynchronousFileChannel channel = syncs;
            if (channel != null) {
                syncs = null;
                DurableChannels.close(channel);
            }
        }
    }

    @Override
    public void sync() throws IOException {
        syncs().force(false);
    }

    private AsynchronousFileChannel syncs() throws IOException {
        AsynchronousFileChannel opened = syncs;
        return opened != null ? opened : openSyncs();
    }

    private synchronized AsynchronousFileChannel openSyncs() throws IOException {
        checkOpen();
        AsynchronousFileChannel opened = syncs;
        if (opened == null) {
            opened = AsynchronousFileChannel.open(path, StandardOpenOption.READ);
            syncs = opened;
        }
        return opened;
    }

    private void checkOpen() throws IOException {
        if (closed) {
            throw new IOException(path + " is closed");
        }
    }

    /** Not if all writes bypass the page cache. Direct writes to reserved blocks do not run in parallel on every file system. */
    @Override
    public boolean reserve(long bytes) {
        if ((pastPageCache && direct != null) || !LinuxFiles.reserve(path, bytes)) {
            return false;
        }
        zeros = new ZerosAhead(bytes);
        return true;
    }

    private void endDirectPhase() {
        if (directPhase != null) {
            directPhase.end();
        }
    }

    private void touch(long end) {
        ZerosAhead ahead = zeros;
        if (ahead != null) {
            ahead.touch(end);
        }
    }

    @Override
    public void setLength(long bytes) throws IOException {
        endDirectPhase();
        touch(Long.MAX_VALUE);
        try {
            uninterrupted(current -> {
                long length = current.size();
                if (length > bytes) {
                    current.truncate(bytes);
                } else if (length < bytes) {
                    current.write(ByteBuffer.allocate(1), bytes - 1);
                }
            });
        } catch (IOException e) {
            throw IoErrors.typed(e, path);
        }
    }

    @Override
    public long length() throws IOException {
        long[] length = new long[1];
        uninterrupted(current -> length[0] = current.size());
        return length[0];
    }

    @Override
    public MemorySegment map(Arena arena, long position, long bytes) throws IOException {
        endDirectPhase();
        MemorySegment[] mapped = new MemorySegment[1];
        uninterrupted(current -> mapped[0] = current.map(MapMode.READ_ONLY, position, bytes, arena));
        return mapped[0];
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        endDurableWrites();
        channel.close();
    }

    @Override
    public String toString() {
        return path.toString();
    }

    private interface Call {
        void on(FileChannel channel) throws IOException;
    }

    /** Runs the call, and repeats it on a reopened channel as long as an interrupt has closed the channel. */
    private void uninterrupted(Call call) throws IOException {
        boolean interrupted = false;
        try {
            while (true) {
                FileChannel current = channel;
                try {
                    call.on(current);
                    return;
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                    reopen(current);
                } catch (ClosedChannelException e) {
                    reopen(current);
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    @SuppressWarnings("ReferenceEquality") // another thread may have reopened the channel already
    private synchronized void reopen(FileChannel broken) throws IOException {
        checkOpen();
        if (channel == broken) {
            channel = openChannel(path, writable);
        }
    }
}
