package io.walnut.cli.bench.cluster;

import io.walnut.client.LogReader;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Reads a log from start to end, again and again, in a thread of its own. One thread calls the methods. */
final class ReadLoad implements AutoCloseable {
    private final AtomicLong bytes = new AtomicLong();
    private final Thread thread;
    private volatile boolean closed;
    private volatile @Nullable RuntimeException failure;
    private long sampledNanos = System.nanoTime();

    ReadLoad(Walnut client, String log) {
        thread = Thread.ofPlatform().daemon().name("bench-read").start(() -> run(client, log));
    }

    /** Returns the rate of the records' values since the last call. */
    double megabytesPerSecond() {
        long from = sampledNanos;
        sampledNanos = System.nanoTime();
        return bytes.getAndSet(0) * 1e3 / (sampledNanos - from);
    }

    private void run(Walnut client, String log) {
        try {
            while (!closed) {
                try (LogReader reader = client.read(log, 0)) {
                    for (StoredRecord record = reader.next(); record != null && !closed; record = reader.next()) {
                        bytes.addAndGet(record.value().length);
                    }
                }
            }
        } catch (RuntimeException e) {
            failure = e;
        } catch (OutOfMemoryError e) {
            failure = new IllegalStateException("the reader has stopped: " + e, e);
        }
    }

    /** Throws if a read has failed. */
    @Override
    public void close() {
        closed = true;
        AppendLoad.awaitEnd(thread);
        RuntimeException failed = failure;
        if (failed != null) {
            throw failed;
        }
    }
}
