package io.walnut.client;

import io.walnut.reload.Reloading;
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

/** Holds a client's certificates or token. A client has no thread for {@link Reloading} them, so its calls do that. Thread-safe. */
final class CredentialFiles<T> {
    private static final long CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final Logger LOG = LoggerFactory.getLogger(Walnut.class);

    private final List<Path> files;
    private final Reloading<T> current;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile long dueNanos = System.nanoTime() + CHECK_NANOS;

    interface Parser<T> {
        T parse() throws IOException;
    }

    /** @throws UncheckedIOException if the files cannot be used */
    CredentialFiles(List<Path> files, Parser<T> parser) {
        this.files = files;
        try {
            current = new Reloading<>(
                    (watch, previous) -> {
                        for (Path file : files) {
                            Path unused = watch.apply(file);
                        }
                        return parser.parse();
                    },
                    value -> "");
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    /** Returns the last good value, without touching a file. */
    T value() {
        return current.get();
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
        if (files.stream().anyMatch(CredentialFiles::isPipe)) {
            return; // it can be read only once
        }
        boolean unused = current.detectChange();
        current.reloadIfDue((result, problem) -> {
            if (result == Reloading.Result.LOADED) {
                onChange.run();
                LOG.info("files={}: reloaded", files);
            } else {
                LOG.warn("files={}: keeping their previous contents: {}", files, problem);
            }
        });
    }

    private static boolean isPipe(Path file) {
        try {
            return Files.readAttributes(file, BasicFileAttributes.class).isOther();
        } catch (IOException e) {
            return false;
        }
    }
}
