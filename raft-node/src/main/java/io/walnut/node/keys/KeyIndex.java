package io.walnut.node.keys;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the records of a key in a log that is compacted or indexes its keys, or in the internal log of idempotency keys. A background thread
 * indexes these logs in files. A lookup itself indexes the few records behind the last file of its log, the tail, in a cache of bounded size. Thread-safe.
 */
public final class KeyIndex implements AutoCloseable {
    private static final Duration INTERVAL = Duration.ofSeconds(1);
    private static final Duration RETRY_PAUSE = Duration.ofMillis(10);
    private static final Duration STOP_TIME = Duration.ofSeconds(2);

    /** The cache has space for this many full tails, or for all of a topic with 1,000 partitions, which one get searches. */
    private static final int CACHED_TAILS = 9;
    /** An empty tail takes as much memory as this many keys. */
    private static final int TAIL_OVERHEAD_KEYS = 5;

    private final Environment environment;
    private final PageReader pages;
    private final KeyIndexer indexer;
    private final Semaphore wake = new Semaphore(0);
    private final ExecutorService thread;
    /** Each guards the tails of some logs. Their number limits how many tails can be outside of the cache. */
    private final List<ReentrantLock> tailLocks =
            Stream.generate(ReentrantLock::new).limit(8).toList();

    // Guarded by this. The tail that was used last is at the end.
    private final SequencedMap<Long, HeapKeys> tails = new LinkedHashMap<>();
    private long cachedKeys;

    /**
     * Starts the thread. The caller must register {@link #listener}.
     *
     * @param readBarrier its future completes when this node has applied all committed entries
     */
    public KeyIndex(
            PageReader pages,
            Path directory,
            Supplier<CompletableFuture<?>> readBarrier,
            BooleanSupplier isDiskFull,
            Environment environment) {
        this.environment = environment;
        this.pages = pages;
        this.indexer = new KeyIndexer(pages, directory, readBarrier, isDiskFull, environment);
        this.thread = Executors.newSingleThreadExecutor(environment.threads("key-index"));
        thread.execute(this::index);
    }

    public LogStateMachine.Listener listener() {
        return indexer;
    }

    private void index() {
        var step = new PeriodicTask("index the keys of logs", () -> {
            try {
                if (indexer.step()) {
                    wake.release();
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        try {
            while (true) {
                boolean _ = environment.await(wake::tryAcquire, INTERVAL.toNanos());
                wake.drainPermits();
                step.run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Returns the newest record of a key below the stable offset, as of some moment during the call. Empty if there is none, if it
     * deletes the key, or if the log is gone.
     *
     * @throws TimeoutException if the log has not been indexed by the deadline
     */
    public Optional<RecordPage.Run> newest(long logId, ByteBuffer key, long deadlineNanos)
            throws IOException, TimeoutException, InterruptedException {
        return newest(logId, key, false, deadlineNanos);
    }

    /** Like {@link #newest(long, ByteBuffer, long)}, but can also return a record that deletes the key. */
    public Optional<RecordPage.Run> newest(long logId, ByteBuffer key, boolean withDeletes, long deadlineNanos)
            throws IOException, TimeoutException, InterruptedException {
        KeyHash hash = KeyHash.of(key);
        do {
            LiveRecords before = LiveRecords.of(pages.state(), logId);
            if (before == null) {
                return Optional.empty();
            }
            try {
                long[] offset = find(before, List.of(hash), deadlineNanos);
                if (offset == null) {
                    wake.release();
                    environment.sleep(RETRY_PAUSE);
                    continue;
                }
                Optional<RecordPage.Run> record = read(logId, offset[0], key, withDeletes);
                // A record that was removed meanwhile may have a successor that this attempt has not seen.
                if (record.isPresent() || !hasLostRecords(before)) {
                    return record;
                }
            } catch (PageReader.UnreadableException e) {
                if (!hasLostRecords(before)) {
                    throw e;
                }
            }
        } while (environment.nanoTime() - deadlineNanos < 0);
        throw notIndexed(logId);
    }

    /**
     * Returns the newest indexed offset of each key, or {@link KeyChecks#ABSENT}. The record there may be gone, or have another key with the
     * same hash. Quickest if the keys are sorted.
     */
    public long[] newestOffsets(long logId, List<KeyHash> keys, long deadlineNanos)
            throws IOException, TimeoutException, InterruptedException {
        do {
            LiveRecords live = LiveRecords.of(pages.state(), logId);
            long[] offsets = live == null ? absent(keys.size()) : find(live, keys, deadlineNanos);
            if (offsets != null) {
                return offsets;
            }
            wake.release();
            environment.sleep(RETRY_PAUSE);
        } while (environment.nanoTime() - deadlineNanos < 0);
        throw notIndexed(logId);
    }

    /**
     * A search for the records of a key in a log that {@linkplain LogPolicy#keepsHistory keeps its history}.
     *
     * @param toOffset at most the stable offset
     * @param backwards whether to begin at {@code toOffset}
     */
    public record Search(KeyHash key, long fromOffset, long toOffset, boolean backwards, int limit) {}

    /**
     * Returns the offsets in the order of the search, without those of removed records. Returns none if the log is gone.
     *
     * @throws TimeoutException if the log has not been indexed by the deadline
     */
    public List<Long> offsets(long logId, Search search, long deadlineNanos)
            throws IOException, TimeoutException, InterruptedException {
        while (true) {
            LiveRecords live = LiveRecords.of(pages.state(), logId);
            List<Long> offsets = live == null ? List.of() : find(live, search, deadlineNanos);
            if (offsets != null) {
                return offsets;
            }
            wake.release();
            if (environment.nanoTime() - deadlineNanos >= 0) {
                throw notIndexed(logId);
            }
            environment.sleep(RETRY_PAUSE);
        }
    }

    /** Returns null if the index is not ready. */
    private @Nullable List<Long> find(LiveRecords live, Search search, long deadlineNanos)
            throws IOException, InterruptedException {
        long logId = live.log().id();
        long from = Math.max(search.fromOffset, live.log().startOffset());
        ReentrantLock lock = tailLocks.get(Math.floorMod(logId, tailLocks.size()));
        if (!environment.await(lock::tryLock, deadlineNanos - environment.nanoTime())) {
            return null;
        }
        List<KeyFile> files;
        List<Long> inTail;
        try {
            files = indexer.historyFiles(logId);
            HeapKeys tail = completeTail(live, KeyIndexer.endOffset(files), true, deadlineNanos);
            if (tail == null || tail.toOffset < search.toOffset) {
                return null;
            }
            inTail = tail.offsets(search.key)
                    .takeWhile(offset -> offset >= from)
                    .filter(offset -> offset < search.toOffset && live.contains(offset))
                    .boxed()
                    .toList();
        } finally {
            lock.unlock();
        }
        List<Long> found = new ArrayList<>(search.backwards ? inTail : List.of());
        for (KeyFile file : search.backwards ? files.reversed() : files) {
            if (found.size() < search.limit
                    && file.range().toOffset() > from
                    && file.range().fromOffset() < search.toOffset) {
                if (!indexer.isComplete(file)) {
                    return null;
                }
                try (KeyFile.Reader reader = file.open()) {
                    reader.visit(search.key, from, search.toOffset, search.backwards, offset -> {
                        if (live.contains(offset)) {
                            found.add(offset);
                        }
                        return found.size() < search.limit;
                    });
                } catch (KeyFile.DamagedException e) { // or a merge has replaced it
                    indexer.report(e);
                    return null;
                }
            }
        }
        found.addAll(search.backwards ? List.of() : inTail.reversed());
        return found.subList(0, Math.min(found.size(), search.limit));
    }

    private static long[] absent(int keys) {
        long[] offsets = new long[keys];
        Arrays.fill(offsets, KeyChecks.ABSENT);
        return offsets;
    }

    private TimeoutException notIndexed(long logId) {
        Exception failure = indexer.failure(logId);
        var timeout = new TimeoutException("it has reached offset " + KeyIndexer.endOffset(indexer.files(logId))
                + (failure == null ? "" : ", and then failed with " + failure));
        timeout.initCause(failure);
        return timeout;
    }

    private boolean hasLostRecords(LiveRecords before) {
        LiveRecords now = LiveRecords.of(pages.state(), before.log().id());
        return now == null || now.removals() != before.removals();
    }

    /** Returns the newest indexed offset of each key, or {@link KeyChecks#ABSENT}. Null if the index is not ready. */
    private long @Nullable [] find(LiveRecords live, List<KeyHash> keys, long deadlineNanos)
            throws IOException, InterruptedException {
        long logId = live.log().id();
        ReentrantLock lock = tailLocks.get(Math.floorMod(logId, tailLocks.size()));
        if (!environment.await(lock::tryLock, deadlineNanos - environment.nanoTime())) {
            return null;
        }
        List<KeyFile> files;
        long[] offsets;
        try {
            files = indexer.files(logId);
            // Use the log's policy although only the newest offset is needed, so that all lookups share one tail.
            boolean history = pages.state().logs().policy(logId).keepsHistory();
            HeapKeys tail = completeTail(live, KeyIndexer.endOffset(files), history, deadlineNanos);
            if (tail == null) {
                return null;
            }
            offsets = keys.stream().mapToLong(tail::newest).toArray();
        } finally {
            lock.unlock();
        }
        for (KeyFile file : files.reversed()) {
            if (Arrays.stream(offsets).noneMatch(offset -> offset == KeyChecks.ABSENT)) {
                break;
            }
            if (!indexer.isComplete(file)) {
                return null;
            }
            try (KeyFile.Reader reader = file.open()) {
                for (int i = 0; i < offsets.length; i++) {
                    offsets[i] = offsets[i] == KeyChecks.ABSENT ? reader.find(keys.get(i)) : offsets[i];
                }
            } catch (KeyFile.DamagedException e) { // or a merge has replaced it
                indexer.report(e);
                return null;
            }
        }
        return offsets;
    }

    /** Returns the keys from an offset up to the stable offset. Null if they are too many, or the log has just been deleted. */
    private @Nullable HeapKeys completeTail(LiveRecords live, long from, boolean history, long deadlineNanos)
            throws IOException {
        long logId = live.log().id();
        long end = pages.state().transactions().stableOffset(logId).orElse(-1);
        if (end < 0) {
            return null;
        }
        HeapKeys tail = takeTail(logId, from, history);
        if (tail.size() == HeapKeys.maxKeys() && live.count(from, end) < HeapKeys.maxKeys()) {
            // The tail is full of removed records, so rebuild it. The live records may be too few for the indexer to
            // ever write a file.
            tail = new HeapKeys(from, history);
        }
        try {
            if (live.count(tail.toOffset, end) <= HeapKeys.maxKeys()) {
                tail.extend(new RecordScan(pages, logId), end, () -> environment.nanoTime() - deadlineNanos > 0);
            }
            return tail.toOffset >= end ? tail : null;
        } catch (LogDeletedException e) {
            return null;
        } finally {
            putTail(logId, tail);
        }
    }

    private synchronized HeapKeys takeTail(long logId, long from, boolean history) {
        HeapKeys tail = tails.remove(logId);
        cachedKeys -= tail == null ? 0 : weight(tail);
        return tail != null && tail.fromOffset == from && tail.history == history ? tail : new HeapKeys(from, history);
    }

    private synchronized void putTail(long logId, HeapKeys tail) {
        tails.put(logId, tail);
        cachedKeys += weight(tail);
        while (cachedKeys > (long) CACHED_TAILS * HeapKeys.maxKeys()) {
            cachedKeys -= weight(tails.pollFirstEntry().getValue());
        }
    }

    private static int weight(HeapKeys tail) {
        return tail.size() + TAIL_OVERHEAD_KEYS;
    }

    private Optional<RecordPage.Run> read(long logId, long offset, ByteBuffer key, boolean withDeletes)
            throws IOException {
        if (offset == KeyChecks.ABSENT) {
            return Optional.empty();
        }
        var query = new PageReader.Query(
                offset, offset + 1, 1, 0, record -> (withDeletes || !record.deletes()) && key.equals(record.key()));
        return new RecordScan(pages, logId)
                .read(query)
                .flatMap(page -> page.runs().stream()
                        .filter(run -> run.baseOffset() == offset)
                        .findFirst());
    }

    /**
     * Returns whether a key has a record between an offset and the described end, also where an open transaction hides it from readers. Reads
     * all of those records.
     */
    public boolean hasRecordFrom(LogInfo log, long offset, ByteBuffer key, long deadlineNanos)
            throws IOException, TimeoutException {
        long end = log.endOffset();
        boolean[] found = {false};
        RecordScan.Visitor goesOn = (_, record, _) -> {
            found[0] = key.equals(record.key());
            return !found[0] && environment.nanoTime() - deadlineNanos < 0;
        };
        if (new RecordScan(pages, log.id()).visit(offset, end, goesOn) < end && !found[0]) {
            throw new TimeoutException("there is no time left to read the records that it hides");
        }
        return found[0];
    }

    @Override
    public void close() {
        thread.shutdownNow();
        try {
            boolean _ = environment.await(thread::awaitTermination, STOP_TIME.toNanos());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
