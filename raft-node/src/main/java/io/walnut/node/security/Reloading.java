package io.walnut.node.security;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A value that is read from files, and again when they have changed. If the new files are wrong, the old value stays. */
final class Reloading<T> {
    private static final Logger LOG = LoggerFactory.getLogger(Reloading.class);

    interface Loader<T> {
        /** Passes each file through {@code watch} before it reads it. {@code previous} is null the first time. */
        T load(UnaryOperator<Path> watch, @Nullable T previous) throws IOException;
    }

    private final String what;
    private final Loader<T> loader;
    private final Function<T, String> flaw;
    private volatile T value;
    private volatile boolean stale;

    // Owned by the thread that looks.
    private final Map<Path, String> stamps = new HashMap<>();
    private boolean due;
    private String reported = "";

    /** @param flaw says why a part of a value is still that of the previous one, or returns the empty text */
    Reloading(String what, Loader<T> loader, Function<T, String> flaw) throws IOException {
        this.what = what;
        this.loader = loader;
        this.flaw = flaw;
        this.value = loader.load(this::watch, null);
    }

    T get() {
        return value;
    }

    /** Says that the files are wrong, without the reason, which may quote them. */
    Optional<String> warning() {
        return stale ? Optional.of("this node cannot reload its " + what + "; its log says why") : Optional.empty();
    }

    /** Reads changed files once they are the same in two looks, so that none is half written. */
    void look(AuditLog audit) {
        if (hasChanged()) {
            due = true;
            reported = "";
        } else if (due) { // stays so after a failure, because permissions or the time may change while the files do not
            try {
                reload(audit);
            } catch (IOException | RuntimeException e) {
                report(audit, "the previous version stays in force: " + e.getMessage());
            }
        }
    }

    private void reload(AuditLog audit) throws IOException {
        T loaded = loader.load(this::watch, value);
        String problem = flaw.apply(loaded);
        if (hasChanged()) {
            reported = "";
        } else if (problem.isEmpty()) {
            value = loaded;
            due = false;
            stale = false;
            LOG.info("reloaded the {}", what);
            audit.reloaded(what, "ok");
        } else if (!problem.equals(reported)) {
            value = loaded;
            report(audit, problem);
        }
    }

    private void report(AuditLog audit, String problem) {
        stale = true;
        if (!problem.equals(reported)) {
            reported = problem;
            LOG.error("cannot reload the {}; {}", what, problem);
            audit.reloaded(what, problem);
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
