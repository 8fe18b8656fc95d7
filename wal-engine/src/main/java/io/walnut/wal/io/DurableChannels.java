package io.walnut.wal.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channel;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A pool of channels to one file, for writes that are durable when they return. Each channel serves one write at a time.
 *
 * <p>On Linux, O_DSYNC makes a write durable. On macOS it only hands the bytes to the drive, which may keep them in its cache;
 * {@link FileChannel#force} flushes that cache with F_FULLFSYNC. So on every system but Linux, {@link #write} also forces.
 *
 * <p>When Linux fails to write back a page, it reports the error once per open file description, to whichever caller syncs
 * first. If two writes shared a channel, the successful one could get the error and the failed one could be reported as
 * durable. With a channel for each write both get the error, which is one report too many but harmless.
 *
 * <p>{@code SharedFailureTest} shows the problem: with one shared descriptor, 983 of 3,000 writes through the page cache were
 * reported as durable although they could not reach the disk (ext4, Linux 6.18), and with a descriptor each, none was. If no more
 * descriptors can be opened, a write waits for that of another write. For the same reason, syncs use a channel that an interrupt
 * does not close: a reopened file does not report the error.
 */
final class DurableChannels {
    private static final Logger LOG = LoggerFactory.getLogger(DurableChannels.class);

    private final Path path;
    private final Set<OpenOption> options;
    private final boolean needsForce;
    private final Lock lock = new ReentrantLock();
    private final Condition returned = lock.newCondition();
    private final ArrayDeque<FileChannel> idle = new ArrayDeque<>(); // guarded by lock, like the fields below
    private int lent;
    private boolean opened; // whether a channel was ever opened
    private boolean pooling = true; // whether returned channels are kept for the next write

    DurableChannels(Path path, OpenOption... more) {
        this(System.getProperty("os.name", ""), path, more);
    }

    /** @param system the name of the operating system, as in {@code os.name} */
    DurableChannels(String system, Path path, OpenOption... more) {
        this.path = path;
        this.needsForce = !system.equals("Linux");
        var all = new HashSet<OpenOption>(Set.of(more));
        all.add(StandardOpenOption.WRITE);
        all.add(StandardOpenOption.DSYNC);
        this.options = Set.copyOf(all);
    }

    /**
     * Borrows a channel that no other write uses; the caller returns it with {@link #giveBack}. If no more channels can be
     * opened, for example at the limit of file descriptors, this waits for one to be returned, and fails if none is lent out.
     */
    FileChannel take() throws IOException {
        lock.lock();
        try {
            FileChannel channel = idle.poll();
            while (channel == null) {
                channel = openOrAwait();
            }
            lent++;
            return channel;
        } finally {
            lock.unlock();
        }
    }

    @SuppressWarnings("WaitNotInLoop") // the caller loops
    private @Nullable FileChannel openOrAwait() throws IOException {
        try {
            FileChannel channel = FileChannel.open(path, options);
            opened = true;
            return channel;
        } catch (FileSystemException e) {
            if (lent == 0) {
                throw e;
            }
            returned.awaitUninterruptibly();
            return idle.poll();
        }
    }

    /** Writes all remaining bytes through a borrowed channel. They are durable on return. */
    void write(FileChannel channel, ByteBuffer source, long position) throws IOException {
        int start = source.position();
        while (source.hasRemaining()) {
            channel.write(source, position + source.position() - start);
        }
        if (needsForce) {
            channel.force(false);
        }
    }

    /** Returns whether a channel was ever opened, which shows that the file system supports the options. */
    boolean hasOpened() {
        lock.lock();
        try {
            return opened;
        } finally {
            lock.unlock();
        }
    }

    /** Returns a channel to the pool. It may be closed, by an interrupt for example. */
    void giveBack(FileChannel channel) {
        lock.lock();
        try {
            lent--;
            if (pooling && channel.isOpen()) {
                idle.push(channel);
            } else {
                close(channel);
            }
            returned.signalAll(); // with signal(), others would keep waiting if the one that wakes up throws
        } finally {
            lock.unlock();
        }
    }

    /** Closes the idle channels, and from now on each borrowed channel when it is returned. Borrowing still works. */
    void close() {
        lock.lock();
        try {
            pooling = false;
            for (FileChannel channel = idle.poll(); channel != null; channel = idle.poll()) {
                close(channel);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Closes a channel and ignores a failure: every write through it was already synced or reported as failed. */
    static void close(Channel channel) {
        try {
            channel.close();
        } catch (IOException e) {
            LOG.debug("closing a channel failed; all its writes were already synced or reported as failed", e);
        }
    }
}
