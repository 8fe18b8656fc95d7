package io.walnut.client;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A value that is read from files, and again when they have changed. Thread-safe. */
final class Reloading<T> {
    private static final long CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final Logger LOG = LoggerFactory.getLogger(Walnut.class);

    interface Loader<T> {
        T load() throws IOException;
    }

    private final List<Path> files;
    private final Loader<T> loader;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile T value;
    private volatile long dueNanos = System.nanoTime() + CHECK_NANOS;
    // Guarded by the lock.
    private List<String> loaded;
    private List<String> reported = List.of();

    /** @throws UncheckedIOException if the files cannot be used */
    Reloading(List<Path> files, Loader<T> loader) {
        this.files = files;
        this.loader = loader;
        loaded = files.stream().map(Reloading::version).toList();
        try {
            value = loader.load();
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    /** Returns the last good value, without touching a file. */
    T value() {
        return value;
    }

    /** Makes the next {@link #refresh} check the files, however recent the last check is. */
    void expire() {
        dueNanos = System.nanoTime();
    }

    /** Checks the files, at most once a second. If there is a new value, runs {@code onChange} before any other thread returns. */
    void refresh(Runnable onChange) {
        if (System.nanoTime() - dueNanos < 0) {
            return;
        }
        lock.lock();
        try {
            if (System.nanoTime() - dueNanos >= 0) {
                reload(onChange);
                dueNanos = System.nanoTime() + CHECK_NANOS;
            }
        } finally {
            lock.unlock();
        }
    }

    private void reload(Runnable onChange) {
        List<String> found = files.stream().map(Reloading::version).toList();
        if (found.equals(loaded) || found.contains("")) {
            return;
        }
        try {
            value = loader.load();
            loaded = found;
            onChange.run();
            LOG.info("files={}: reloaded", files);
        } catch (IOException e) {
            if (!found.equals(reported)) {
                reported = found;
                LOG.warn("files={}: keeping their previous contents: {}", files, e.getMessage());
            }
        }
    }

    /** Returns an empty string for a pipe, which can be read only once. */
    private static String version(Path file) {
        try {
            BasicFileAttributes found = Files.readAttributes(file, BasicFileAttributes.class);
            return found.isOther() ? "" : found.fileKey() + " " + found.lastModifiedTime() + " " + found.size();
        } catch (IOException e) {
            return "missing";
        }
    }
}
