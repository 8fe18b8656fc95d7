package io.walnut.node.keys;

import com.google.common.collect.Iterables;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes, merges and deletes the {@link KeyFile}s of all logs. One thread calls {@link #step}; the other methods are for any thread.
 * Invariant: the files of a log cover its offsets from 0 on, in order and without gaps.
 */
final class KeyIndexer implements LogStateMachine.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(KeyIndexer.class);

    // A log gets a new file when it has this many records, or bytes, behind its last one.
    private static final int MIN_RECORDS = 256;
    private static final long MIN_BYTES = 1 << 20;
    /** How long one log may be read before the others get their turn. */
    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final long BARRIER_SECONDS = 10;

    private final Environment environment;
    private final PageReader pages;
    private final Path directory;
    private final Supplier<CompletableFuture<?>> readBarrier;
    private final BooleanSupplier isDiskFull;
    private final Map<Long, List<KeyFile>> files = new ConcurrentHashMap<>();
    private final Set<Long> changed = ConcurrentHashMap.newKeySet();
    private final Map<KeyFile, String> damaged = new ConcurrentHashMap<>();
    private final Map<Long, Exception> failures = new ConcurrentHashMap<>();
    private final AtomicBoolean allChanged = new AtomicBoolean(true);
    private final OldKeyFiles old = new OldKeyFiles();
    private boolean loaded;
    private long steps;

    /** The step in which each log with archived records has last failed, unless it has succeeded since. */
    private final Map<Long, Long> failedAtStep = new HashMap<>();

    /** The files of an earlier run that have not been compared with their log yet. */
    private final Map<Long, List<KeyFile>> unchecked = new HashMap<>();

    KeyIndexer(
            PageReader pages,
            Path directory,
            Supplier<CompletableFuture<?>> readBarrier,
            BooleanSupplier isDiskFull,
            Environment environment) {
        this.isDiskFull = isDiskFull;
        this.environment = environment;
        this.pages = pages;
        this.directory = directory;
        this.readBarrier = readBarrier;
    }

    List<KeyFile> files(long logId) {
        return files.getOrDefault(logId, List.of());
    }

    /** Returns the key files of a log up to, but excluding, the first one that lacks the full history of its keys. */
    List<KeyFile> historyFiles(long logId) {
        return files(logId).stream().takeWhile(KeyFile::history).toList();
    }

    /** Returns whether a file is known to have all its keys. */
    boolean isComplete(KeyFile file) {
        return !old.contains(file);
    }

    static long endOffset(List<KeyFile> files) {
        return files.isEmpty() ? 0 : files.getLast().range().toOffset();
    }

    /** Returns why the last attempt to index a log failed, or null if it did not. */
    @Nullable
    Exception failure(long logId) {
        return failures.get(logId);
    }

    @Override
    public void changed(long logId) {
        changed.add(logId);
    }

    @Override
    public void replaced() {
        allChanged.set(true);
    }

    /** Has a file and all later ones of its log rebuilt, unless it is no longer in use. */
    void report(KeyFile.DamagedException damage) {
        damaged.put(damage.file, String.valueOf(damage.getMessage()));
    }

    /** Gives each changed log a turn. Returns whether more work is due at once. */
    boolean step() throws IOException {
        if (!loaded && !load()) {
            return false;
        }
        loaded = true;
        if (allChanged.getAndSet(false)) {
            changed.addAll(files.keySet());
            pages.state().logs().ids().stream().filter(this::isIndexed).forEach(changed::add);
        }
        dropDamaged();
        boolean more = false;
        boolean moreLocal = false;
        boolean archiveFails = false;
        // Local logs go first, so that a hanging store does not hold them up. Archived logs that have failed go last.
        Map<Boolean, List<Long>> byArchive = changed.stream().collect(Collectors.partitioningBy(this::isArchived));
        List<Long> archived = new ArrayList<>(byArchive.getOrDefault(true, List.of()));
        archived.sort(Comparator.comparing(logId -> failedAtStep.getOrDefault(logId, 0L)));
        steps++;
        for (long logId : Iterables.concat(byArchive.getOrDefault(false, List.of()), archived)) {
            if (isArchived(logId) && (archiveFails || (moreLocal && !failedAtStep.isEmpty()))) {
                continue;
            }
            changed.remove(logId);
            try {
                if (update(logId)) {
                    changed.add(logId);
                    more = true;
                    moreLocal |= !isArchived(logId);
                }
                failures.remove(logId);
                failedAtStep.remove(logId);
            } catch (KeyFile.DamagedException e) {
                report(e);
            } catch (LogDeletedException e) {
                changed.add(logId);
            } catch (IOException | UncheckedIOException e) {
                if (Thread.currentThread().isInterrupted()) {
                    return false;
                }
                changed.add(logId);
                if (isArchived(logId)) {
                    archiveFails = true;
                    failedAtStep.put(logId, steps);
                }
                if (failures.put(logId, e) == null) {
                    LOG.warn(
                            "cannot index the keys of the log with the id {}; will try again: {}", logId, e.toString());
                }
            }
        }
        return more;
    }

    private boolean isArchived(long logId) {
        return !pages.state().archive().extents(logId).isEmpty();
    }

    private boolean isIndexed(long logId) {
        LogStateMachine state = pages.state();
        return state.logs().policy(logId).findsKeys()
                || state.keys()
                        .idempotencyLog()
                        .filter(log -> log.id() == logId)
                        .isPresent();
    }

    private void dropDamaged() throws IOException {
        for (KeyFile file : List.copyOf(damaged.keySet())) {
            String problem = damaged.remove(file);
            long logId = file.range().logId();
            int position = files(logId).indexOf(file);
            if (position >= 0) {
                LOG.warn("{}; rebuilding it from the log", problem);
                changed.add(logId);
                publish(logId, files(logId).subList(0, position));
            }
        }
    }

    /** Writes at most one new file, and merges. Returns whether the log needs another turn at once. */
    private boolean update(long logId) throws IOException {
        adopt(logId);
        LiveRecords live = isIndexed(logId) ? LiveRecords.of(pages.state(), logId) : null;
        if (live == null) {
            publish(logId, List.of());
            return false;
        }
        boolean history = pages.state().logs().policy(logId).keepsHistory();
        List<KeyFile> list = new ArrayList<>(history ? historyFiles(logId) : files(logId));
        publish(logId, list);
        long end = pages.state().transactions().stableOffset(logId).orElse(0);
        long beginNanos = environment.nanoTime();
        BooleanSupplier isLate = () -> environment.nanoTime() - beginNanos > TURN_NANOS;
        boolean more = false;
        if (needsFile(live, endOffset(list), end)) {
            if (isDiskFull.getAsBoolean()) { // what is left is needed to store trims and a snapshot
                throw new IOException(
                        "the disk is full; add space, trim other logs, or turn the index of the keys off");
            }
            HeapKeys keys = new HeapKeys(endOffset(list), history);
            keys.extend(new RecordScan(pages, logId), end, isLate);
            list.add(keys.write(directory, live.log()));
            publish(logId, list);
            more = keys.toOffset < end;
        }
        for (KeyMerge merge;
                !isDiskFull.getAsBoolean() && (merge = KeyMerge.due(old.newerThanAll(list), live, history)) != null; ) {
            int position = list.indexOf(merge.inputs().getFirst());
            list.removeAll(merge.inputs());
            list.add(position, merge.run());
            publish(logId, list);
        }
        boolean wasUnchecked = !list.stream().allMatch(this::isComplete);
        old.check(list, live, new RecordScan(pages, logId), isLate);
        return more || wasUnchecked;
    }

    private boolean needsFile(LiveRecords live, long from, long end) {
        long records = live.count(from, end);
        return records >= Threshold.KEY_FILE_RECORDS.or(MIN_RECORDS)
                || (records > 0
                        && from
                                < pages.state()
                                        .archive()
                                        .extents(live.log().id())
                                        .endOffset())
                || (records > 0
                        && pages.state().batches().locate(live.log().id(), from, (int) records).stream()
                                        .mapToLong(BatchLocation::bytes)
                                        .sum()
                                >= MIN_BYTES);
    }

    private void publish(long logId, List<KeyFile> list) throws IOException {
        List<KeyFile> before = files(logId);
        if (list.isEmpty()) {
            files.remove(logId);
        } else {
            files.put(logId, List.copyOf(list));
        }
        for (KeyFile file : before) {
            if (!list.contains(file)) {
                Files.deleteIfExists(file.path());
                old.remove(file);
            }
        }
    }

    /**
     * Finds the files of an earlier run, and deletes the leftovers of a crash. Returns false if that must wait, because the files may be
     * ahead of a node that is still replaying its log.
     */
    private boolean load() throws IOException {
        if (!Files.isDirectory(directory)) {
            return true;
        }
        if (!catchUp()) {
            return false;
        }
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
        found.forEach(file -> unchecked
                .computeIfAbsent(file.range().logId(), _ -> new ArrayList<>())
                .add(file));
        changed.addAll(unchecked.keySet());
        return true;
    }

    /**
     * Adopts the files of an earlier run that match the log, and deletes the others. This may read the archive, so it runs when the indexer
     * gets to that log.
     */
    private void adopt(long logId) throws IOException {
        List<KeyFile> found = unchecked.get(logId);
        if (found == null) {
            return;
        }
        List<KeyFile> list = new ArrayList<>();
        for (KeyFile file : found) {
            if (file.range().fromOffset() == endOffset(list) && Files.exists(file.path()) && matchesLog(file.range())) {
                old.addUnlessComplete(file);
                list.add(file);
            } else {
                Files.deleteIfExists(file.path());
            }
        }
        publish(logId, list);
        unchecked.remove(logId);
    }

    private boolean matchesLog(KeyFile.Range range) {
        LiveRecords live = LiveRecords.of(pages.state(), range.logId());
        if (live == null
                || live.log().createdMs() != range.createdMs()
                || live.log().endOffset() < range.toOffset()) {
            return false;
        }
        long later = pages.offsetAt(range.logId(), range.lastAppendMs() + 1).orElse(0L);
        return live.count(Math.max(later, range.fromOffset()), range.toOffset()) == 0;
    }

    private boolean catchUp() {
        try {
            Object _ = environment.get(readBarrier.get(), TimeUnit.SECONDS.toNanos(BARRIER_SECONDS));
            return true;
        } catch (ExecutionException | TimeoutException e) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
