package io.walnut.reload;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A value that is read from files, and read again when they change. If the new files are invalid, the previous value stays in use.
 *
 * <p>The owner decides when to call {@link #detectChange} and {@link #reloadIfDue}, and must call them from one thread at a time. Any
 * thread may call the other methods.
 */
public final class Reloading<T> {
    /** Reads the value. */
    public interface Loader<T> {
        /** Must pass each file through {@code watch} before it reads that file. {@code previous} is null the first time. */
        T load(UnaryOperator<Path> watch, @Nullable T previous) throws IOException;
    }

    /** The result of a reload. */
    public enum Result {
        LOADED,
        /** The new value is in use, but a part of it was taken from the previous one. */
        PARTLY_LOADED,
        /** The previous value stays in use. */
        REJECTED
    }

    private final Loader<T> loader;
    private final Function<T, String> flaw;
    private volatile T value;
    private volatile boolean stale;

    private final Map<Path, String> versions = new HashMap<>();
    /** Stays true after a failure, because file permissions or the time may change while the files do not. */
    private boolean due;

    private @Nullable String reported;

    /**
     * Loads the first value.
     *
     * @param flaw returns why a part of a value had to be taken from the previous one, or an empty string
     */
    public Reloading(Loader<T> loader, Function<T, String> flaw) throws IOException {
        this.loader = loader;
        this.flaw = flaw;
        this.value = loader.load(this::watch, null);
    }

    /** Returns the current value, without touching a file. */
    public T get() {
        return value;
    }

    /** Returns whether the last reload failed, in whole or in part. */
    public boolean isStale() {
        return stale;
    }

    /** Returns whether a file has changed since the last check. If so, a reload is due until one succeeds. */
    public boolean detectChange() {
        Map<Path, String> before = Map.copyOf(versions);
        versions.replaceAll((file, old) -> version(file));
        if (versions.equals(before)) {
            return false;
        }
        due = true;
        reported = null;
        return true;
    }

    /**
     * Reads the files if a reload is due. If they change meanwhile, discards what it has read.
     *
     * @param listener receives the result and the problem, which is empty after a success. A problem is reported only once for each
     *     version of the files
     */
    public void reloadIfDue(BiConsumer<Result, String> listener) {
        if (!due) {
            return;
        }
        T loaded;
        String problem;
        try {
            loaded = loader.load(this::watch, value);
            problem = flaw.apply(loaded);
        } catch (IOException | RuntimeException e) {
            report(Result.REJECTED, String.valueOf(e.getMessage()), listener);
            return;
        }
        if (detectChange()) {
            return;
        }
        if (problem.isEmpty()) {
            value = loaded;
            due = false;
            stale = false;
            listener.accept(Result.LOADED, "");
        } else if (!problem.equals(reported)) {
            value = loaded;
            report(Result.PARTLY_LOADED, problem, listener);
        }
    }

    private void report(Result result, String problem, BiConsumer<Result, String> listener) {
        stale = true;
        if (!problem.equals(reported)) {
            reported = problem;
            listener.accept(result, problem);
        }
    }

    private Path watch(Path file) {
        versions.computeIfAbsent(file, Reloading::version);
        return file;
    }

    private static String version(Path file) {
        try {
            BasicFileAttributes found = Files.readAttributes(file, BasicFileAttributes.class);
            return found.fileKey() + " " + found.lastModifiedTime() + " " + found.size();
        } catch (IOException e) {
            return "missing";
        }
    }
}
