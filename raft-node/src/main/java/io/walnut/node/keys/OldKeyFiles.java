package io.walnut.node.keys;

import io.walnut.node.read.RecordScan;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * The {@link KeyFile}s of earlier releases that still await their {@link KeyFileCheck}. Lookups must not rely on them. Any thread may call
 * {@link #contains}, and one thread the other methods.
 */
final class OldKeyFiles {
    private final Set<KeyFile> unchecked = ConcurrentHashMap.newKeySet();
    private final Map<KeyFile, KeyFileCheck> begun = new HashMap<>();

    boolean contains(KeyFile file) {
        return unchecked.contains(file);
    }

    /** Call this before a file of an earlier run is used. */
    void addUnlessComplete(KeyFile file) throws IOException {
        if (!file.isMarkedComplete()) {
            unchecked.add(file);
        }
    }

    /** Call this when the file has been deleted. */
    void remove(KeyFile file) {
        unchecked.remove(file);
        begun.remove(file);
    }

    /** Returns the files that follow the last unchecked one. */
    List<KeyFile> newerThanAll(List<KeyFile> files) {
        return files.reversed().stream()
                .takeWhile(file -> !contains(file))
                .toList()
                .reversed();
    }

    /**
     * Checks the files of a log until it is late. The newest comes first, because a lookup stops at the first file that has its key.
     *
     * @throws KeyFile.DamagedException if a file lacks keys
     */
    void check(List<KeyFile> files, LiveRecords live, RecordScan scan, BooleanSupplier isLate) throws IOException {
        for (KeyFile file : files.reversed()) {
            if (contains(file)) {
                KeyFileCheck check = begun.get(file);
                if (check == null) {
                    check = new KeyFileCheck(file, live);
                    begun.put(file, check);
                }
                // A rebuild could not get past lost records, so they must not cost the file.
                if (!check.proceed(scan.skippingLosses(), isLate)) {
                    return;
                }
                file.markComplete();
                remove(file);
            }
        }
    }
}
