package io.walnut.node.keys;

import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link KeyFile}s of an earlier run, until they have been compared with their logs. For one thread. */
final class FoundKeyFiles {
    private static final Logger LOG = LoggerFactory.getLogger(FoundKeyFiles.class);

    private final PageReader pages;
    private final Map<Long, OfLog> logs = new HashMap<>();

    private static final class OfLog {
        final Deque<KeyFile> waiting = new ArrayDeque<>();
        final List<KeyFile> adopted = new ArrayList<>();

        /** The unfinished check of the first waiting file. */
        @Nullable
        KeyFileCheck check;
    }

    FoundKeyFiles(PageReader pages) {
        this.pages = pages;
    }

    /** Finds the files, deletes the leftovers of a crash, and returns the ids of the logs that have files. */
    Set<Long> list(Path directory) throws IOException {
        List<KeyFile> found = new ArrayList<>();
        try (DirectoryStream<Path> paths = Files.newDirectoryStream(directory, "*.{keys,history,tmp}")) {
            for (Path path : paths) {
                KeyFile file = KeyFile.parse(directory, path.getFileName().toString());
                if (file != null) {
                    found.add(file);
                } else {
                    Files.delete(path);
                }
            }
        }
        // The result of a merge comes before its inputs.
        found.sort(Comparator.comparingLong((KeyFile file) -> file.range().fromOffset())
                .thenComparingLong(file -> -file.range().toOffset())
                .thenComparingLong(KeyFile::entries));
        for (KeyFile file : found) {
            logs.computeIfAbsent(file.range().logId(), _ -> new OfLog()).waiting.add(file);
        }
        return Set.copyOf(logs.keySet());
    }

    boolean has(long logId) {
        return logs.containsKey(logId);
    }

    /**
     * Returns the files that match the log, and deletes the others. Returns null if it has become late, and must be called again. This may
     * read the archive, so it runs when the indexer gets to that log.
     */
    @Nullable
    List<KeyFile> adopt(long logId, BooleanSupplier isLate) throws IOException {
        OfLog log = Objects.requireNonNull(logs.get(logId));
        for (KeyFile file; (file = log.waiting.peek()) != null; log.waiting.remove()) {
            LiveRecords live = LiveRecords.of(pages.state(), logId);
            boolean usable = false;
            if (live != null
                    && file.range().fromOffset() == KeyIndexer.endOffset(log.adopted)
                    && matches(file.range(), live)) {
                KeyFileCheck.Result result = check(log, file, live, isLate);
                if (result == KeyFileCheck.Result.UNFINISHED) {
                    return null;
                }
                usable = result == KeyFileCheck.Result.COMPLETE;
            }
            log.check = null;
            if (usable) {
                log.adopted.add(file);
            } else {
                Files.deleteIfExists(file.path());
            }
        }
        logs.remove(logId);
        return log.adopted;
    }

    private boolean matches(KeyFile.Range range, LiveRecords live) {
        if (live.log().createdMs() != range.createdMs() || live.log().endOffset() < range.toOffset()) {
            return false;
        }
        long later = pages.offsetAt(range.logId(), range.lastAppendMs() + 1).orElse(0L);
        return live.count(Math.max(later, range.fromOffset()), range.toOffset()) == 0;
    }

    private KeyFileCheck.Result check(OfLog log, KeyFile file, LiveRecords live, BooleanSupplier isLate)
            throws IOException {
        try {
            if (file.isMarkedComplete()) {
                return KeyFileCheck.Result.COMPLETE;
            }
            KeyFileCheck check = log.check == null ? new KeyFileCheck(file, live) : log.check;
            log.check = check;
            // A rebuild could not get past lost records, so they must not cost the file.
            KeyFileCheck.Result result =
                    check.proceed(new RecordScan(pages, live.log().id()).skippingLosses(), isLate);
            if (result == KeyFileCheck.Result.COMPLETE) {
                file.markComplete();
            } else if (result == KeyFileCheck.Result.LACKS_KEYS) {
                LOG.warn(
                        "{} lacks keys of the log {}; rebuilding it",
                        file.path(),
                        live.log().name());
            }
            return result;
        } catch (KeyFile.DamagedException e) {
            LOG.warn("{}; rebuilding it from the log", e.getMessage());
            return KeyFileCheck.Result.LACKS_KEYS;
        }
    }
}
