package io.walnut.node.raft;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads a value from the disk for callers that must answer even while the disk hangs. Uses at most one thread. Thread-safe. */
final class NonBlockingDiskValue<T> {
    private static final Logger LOG = LoggerFactory.getLogger(NonBlockingDiskValue.class);
    private static final Duration READ_TIMEOUT = Duration.ofMillis(250);

    @FunctionalInterface
    interface Read<T> {
        /** Returns null if there is no value. */
        @Nullable
        T get() throws IOException;
    }

    private final Read<T> read;
    private volatile @Nullable T value;
    private @Nullable Thread reading; // guarded by this

    NonBlockingDiskValue(Read<T> read) {
        this.read = read;
    }

    /** Returns the current value, or the previous one if the disk fails or does not answer in time. */
    Optional<T> latest() {
        Thread started = startReading();
        if (started != null) {
            Uninterruptibles.joinUninterruptibly(started, READ_TIMEOUT);
        }
        return Optional.ofNullable(value);
    }

    /** Returns null if a read is still running, so that callers do not queue behind it. */
    private synchronized @Nullable Thread startReading() {
        if (reading != null && reading.isAlive()) {
            return null;
        }
        reading = Thread.ofPlatform().daemon().name("disk-probe").start(this::refresh);
        return reading;
    }

    private void refresh() {
        try {
            value = read.get();
        } catch (IOException | RuntimeException e) { // a newer snapshot may have replaced the files
            LOG.debug("cannot read a value from the disk", e);
        }
    }
}
