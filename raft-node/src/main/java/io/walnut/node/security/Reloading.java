package io.walnut.node.security;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A value that is read from files, and again when they have changed. If the new files are wrong, the old value stays. */
final class Reloading<T> {
    private static final Logger LOG = LoggerFactory.getLogger(Reloading.class);

    interface Loader<T> {
        /** Passes each file through {@code watch} before it reads it. */
        T load(UnaryOperator<Path> watch) throws IOException;
    }

    private final String what;
    private final Loader<T> loader;
    private volatile T value;
    private volatile String problem = "";

    // Owned by the thread that looks.
    private final Map<Path, String> stamps = new HashMap<>();
    private boolean due;

    Reloading(String what, Loader<T> loader) throws IOException {
        this.what = what;
        this.loader = loader;
        this.value = loader.load(this::watch);
    }

    T get() {
        return value;
    }

    boolean isStale() {
        return !problem.isEmpty();
    }

    /** Reads changed files once they are the same in two looks, so that none is half written. */
    void look(AuditLog audit) {
        if (hasChanged()) {
            due = true;
        } else if (due) {
            try {
                T loaded = loader.load(this::watch);
                if (!hasChanged()) {
                    value = loaded;
                    due = false;
                    problem = "";
                    LOG.info("reloaded the {}", what);
                    audit.reloaded(what, "ok");
                }
            } catch (IOException | RuntimeException e) {
                // Stays due, because permissions or the time may change while the files do not.
                if (!problem.equals(String.valueOf(e.getMessage()))) {
                    problem = String.valueOf(e.getMessage());
                    LOG.error("cannot reload the {}, so the previous version stays in force: {}", what, problem);
                    audit.reloaded(what, problem);
                }
            }
        }
    }

    private Path watch(Path file) {
        stamps.computeIfAbsent(file, Reloading::stamp);
        return file;
    }

    private boolean hasChanged() {
        Map<Path, String> before = Map.copyOf(stamps);
        stamps.replaceAll((file, _) -> stamp(file));
        return !stamps.equals(before);
    }

    private static String stamp(Path file) {
        try {
            BasicFileAttributes now = Files.readAttributes(file, BasicFileAttributes.class);
            return now.fileKey() + " " + now.lastModifiedTime() + " " + now.size();
        } catch (IOException e) {
            return "missing";
        }
    }
}
