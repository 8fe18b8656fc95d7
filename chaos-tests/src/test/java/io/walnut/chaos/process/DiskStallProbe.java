package io.walnut.chaos.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Syncs one block of a file of its own 50 times a second, to show stalls of the disk that all programs on it share. */
final class DiskStallProbe implements AutoCloseable {
    private final FileChannel file;
    private final AtomicLong longestNanos = new AtomicLong();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private final Future<?> writing;

    DiskStallProbe(Path path) throws IOException {
        file = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE, StandardOpenOption.DSYNC);
        writing = timer.scheduleWithFixedDelay(this::write, 0, 20, TimeUnit.MILLISECONDS);
    }

    private void write() {
        long begin = System.nanoTime();
        try {
            file.write(ByteBuffer.allocate(4096), 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        longestNanos.accumulateAndGet(System.nanoTime() - begin, Math::max);
    }

    /** Returns the longest write since the last call. */
    long longestMillis() {
        if (writing.isDone()) {
            throw new IllegalStateException(writing.exceptionNow());
        }
        return TimeUnit.NANOSECONDS.toMillis(longestNanos.getAndSet(0));
    }

    @Override
    public void close() throws IOException {
        timer.close();
        file.close();
    }
}
