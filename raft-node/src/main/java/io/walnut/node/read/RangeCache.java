package io.walnut.node.read;

import io.walnut.node.objects.ObjectStore;
import io.walnut.node.task.Environment;
import io.walnut.units.TimeSpan;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Fetches ranges of packs in threads of its own, and keeps the most recently used ones. Readers of the same range share one request.
 * The capacity includes the requests in progress. Thread-safe.
 *
 * <p>A range is not evicted before its first use, unless it is abandoned. Otherwise many readers would evict each other's read-ahead.
 * A failure is remembered, so that while the store is silent, only the first reader of a range waits for the whole timeout.
 */
final class RangeCache implements AutoCloseable {
    private static final int MAX_REQUESTS = 16;
    private static final int ENTRY_BYTES = 1024;
    private static final long RETRY_PAUSE_NANOS = Duration.ofMillis(100).toNanos();

    /** A failure is remembered for this many timeouts. */
    private static final int FAILURE_TIMEOUTS = 6;

    private final Environment environment;
    private final ObjectStore store;
    private final long capacityBytes;
    private final long timeoutNanos;

    /** Not virtual threads, because a hanging file system would block their carriers, and with them the appends. */
    private final ThreadPoolExecutor requests;

    final LongAdder fetchedBytes = new LongAdder();

    // Guarded by this. Each fetch is in one of the maps.
    private final SequencedMap<Range, Fetch> unread = new LinkedHashMap<>(); // oldest first
    private final SequencedMap<Range, Fetch> evictable = new LinkedHashMap<>(); // least recently used first
    private long unreadBytes;
    private long evictableBytes;
    private CountDownLatch nextRelease = new CountDownLatch(1);
    private @Nullable Fetch lastFailed;

    record Range(Pack pack, int position, int length) {
        long heapBytes() {
            return (long) length + ENTRY_BYTES;
        }
    }

    /** Verifies and decodes the bytes of a range. */
    interface RangeDecoder {
        Object decode(ByteBuffer bytes) throws IOException;
    }

    /** The mutable fields are guarded by the cache. */
    private final class Fetch {
        final Range range;
        final RangeDecoder decoder;
        final long startNanos = environment.nanoTime();
        final CountDownLatch done = new CountDownLatch(1);

        @Nullable
        Object value;
        /** While the request is in progress, the failure of the one before it. */
        @Nullable
        Throwable failure;

        Fetch(Range range, RangeDecoder decoder) {
            this.range = range;
            this.decoder = decoder;
        }

        boolean isDone() {
            return done.getCount() == 0;
        }

        long ageNanos() {
            return environment.nanoTime() - startNanos;
        }

        long evictableBytes() {
            return value == null ? ENTRY_BYTES : range.heapBytes();
        }
    }

    RangeCache(ObjectStore store, long capacityBytes, Duration timeout, Environment environment) {
        this.environment = environment;
        this.requests = new ThreadPoolExecutor(
                MAX_REQUESTS,
                MAX_REQUESTS,
                1,
                TimeUnit.MINUTES,
                new LinkedBlockingQueue<>(),
                environment.threads("tier-read-"));
        this.store = store;
        this.capacityBytes = capacityBytes;
        this.timeoutNanos = timeout.toNanos();
        requests.allowCoreThreadTimeOut(true);
    }

    /**
     * Returns a decoded range.
     *
     * @param patience after this time, the result is null and the request continues. Null to wait for its outcome
     */
    @Nullable
    Object get(Range range, RangeDecoder decoder, @Nullable Duration patience) throws ArchiveUnavailableException {
        try {
            long waitNanos = patience == null ? 2 * timeoutNanos : patience.toNanos();
            long deadlineNanos = environment.nanoTime() + waitNanos;
            Fetch fetch = demand(range, decoder, patience == null ? 0 : RETRY_PAUSE_NANOS, deadlineNanos);
            Object value = null;
            if (fetch != null) {
                boolean _ = environment.await(
                        fetch.done::await,
                        Math.min(
                                deadlineNanos - environment.nanoTime(), isRetry(fetch) ? timeoutNanos / 5 : waitNanos));
                value = take(fetch);
                if (value == null && fetch.isDone()) { // a shared request has failed
                    return get(range, decoder, patience);
                }
            }
            if (value == null && patience == null) {
                throw new ArchiveUnavailableException(
                        "too many reads are waiting for the store; raise tier.cache-size", null);
            }
            return value;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ArchiveUnavailableException("the read was interrupted", e);
        }
    }

    /** Returns null if there was no room before the deadline. */
    private @Nullable Fetch demand(Range range, RangeDecoder decoder, long pauseNanos, long deadlineNanos)
            throws InterruptedException {
        while (true) {
            long leftNanos = deadlineNanos - environment.nanoTime();
            CountDownLatch room;
            synchronized (this) {
                Fetch known = find(range);
                if (known != null
                        && (known.value != null
                                || !known.isDone()
                                || (known.failure != null && known.ageNanos() < pauseNanos))) {
                    return known;
                }
                // Read-ahead must not keep out a range that is larger than the other half.
                if (hasRoom(range.heapBytes(), capacityBytes) || unreadBytes <= prefetchBytes()) {
                    return start(range, decoder);
                }

                if (known != null && known.failure != null) {
                    return known;
                }
                if (leftNanos <= 0) {
                    return null;
                }
                room = nextRelease;
            }
            boolean _ = environment.await(room::await, Math.min(leftNanos, RETRY_PAUSE_NANOS));
        }
    }

    private synchronized boolean isRetry(Fetch fetch) {
        return fetch.failure != null;
    }

    private synchronized @Nullable Object take(Fetch fetch) throws ArchiveUnavailableException {
        Throwable failure = fetch.failure;
        if (failure != null) {
            throw explain(fetch.range, failure);
        }
        if (fetch.value != null) {
            release(fetch);
        }
        return fetch.value;
    }

    /** Begins to fetch a range unless half of the capacity is waiting for readers. Returns the range if it is there already. */
    synchronized @Nullable Object prefetch(Range range, RangeDecoder decoder) {
        Fetch known = find(range);
        if (known == null && hasRoom(range.heapBytes(), prefetchBytes())) {
            Fetch _ = start(range, decoder);
        }
        return known == null ? null : known.value;
    }

    /** Like {@link #prefetch}, but gets the first run of missing ranges with one request. Each range must follow the one before it. */
    synchronized void prefetchAdjacent(SequencedMap<Range, RangeDecoder> ranges) {
        var missing = ranges.entrySet().stream()
                .dropWhile(range -> find(range.getKey()) != null)
                .takeWhile(range -> find(range.getKey()) == null)
                .toList();
        long bytes =
                missing.stream().mapToLong(range -> range.getKey().heapBytes()).sum();
        if (!missing.isEmpty() && hasRoom(bytes, prefetchBytes())) {
            send(missing.stream()
                    .map(range -> register(range.getKey(), range.getValue()))
                    .toList());
        }
    }

    /** Returns the limit for the ranges that wait for their readers, beyond which nothing is prefetched. */
    long prefetchBytes() {
        return capacityBytes / 2;
    }

    private @Nullable Fetch find(Range range) {
        Fetch used = evictable.get(range);
        if (used == null) {
            return unread.get(range);
        }
        evictable.putLast(range, used);
        return used;
    }

    private boolean hasRoom(long bytes, long limitBytes) {
        if (unreadBytes + bytes > limitBytes) {
            unread.values().stream()
                    .takeWhile(fetch -> fetch.ageNanos() > timeoutNanos / 2)
                    .filter(Fetch::isDone)
                    .toList()
                    .forEach(this::release);
        }
        return unreadBytes + bytes <= limitBytes;
    }

    private void release(Fetch fetch) {
        if (unread.remove(fetch.range, fetch)) {
            unreadBytes -= fetch.range.heapBytes();
            evictable.put(fetch.range, fetch);
            evictableBytes += fetch.evictableBytes();
            nextRelease.countDown();
            nextRelease = new CountDownLatch(1);
        }
    }

    private Fetch start(Range range, RangeDecoder decoder) {
        Fetch fetch = register(range, decoder);
        send(List.of(fetch));
        return fetch;
    }

    private Fetch register(Range range, RangeDecoder decoder) {
        var fetch = new Fetch(range, decoder);
        Fetch failed = evictable.remove(range);
        if (failed != null) {
            evictableBytes -= failed.evictableBytes();
            fetch.failure = failed.ageNanos() < FAILURE_TIMEOUTS * timeoutNanos ? failed.failure : null;
        }
        unread.put(range, fetch);
        unreadBytes += range.heapBytes();
        while (unreadBytes + evictableBytes > capacityBytes && !evictable.isEmpty()) {
            evictableBytes -= evictable.pollFirstEntry().getValue().evictableBytes();
        }
        return fetch;
    }

    /** Gets adjacent ranges with one request. */
    private void send(List<Fetch> fetches) {
        Range first = fetches.getFirst().range;
        int length = fetches.stream().mapToInt(fetch -> fetch.range.length).sum();
        var outcome = new CompletableFuture<byte[]>();
        var request = new FutureTask<>(() -> {
            try {
                byte[] bytes = store.get(first.pack.name(), first.position, length);
                fetchedBytes.add(bytes.length);
                return outcome.complete(bytes);
            } catch (IOException | RuntimeException e) {
                return outcome.completeExceptionally(e);
            }
        });
        Future<?> _ = environment
                .orTimeout(outcome, Duration.ofNanos(timeoutNanos))
                .whenComplete((bytes, failure) -> {
                    for (Fetch fetch : fetches) {
                        if (failure == null) {
                            decode(fetch, bytes, fetch.range.position - first.position);
                        } else {
                            // A shared request may fail for its size or for another range, so each is tried again
                            // alone.
                            finish(fetch, null, fetches.size() == 1 ? failure : null);
                        }
                    }
                    if (failure instanceof TimeoutException && !requests.remove(request)) {
                        environment.startVirtual(
                                () -> request.cancel(true)); // an interrupt closes a channel, which may block
                    }
                });
        try {
            requests.execute(request);
        } catch (RejectedExecutionException e) {
            outcome.completeExceptionally(new IOException("this node is stopping", e));
        }
    }

    /** Each range gets an array of its own, so that evicting it frees its memory. The response may be too short. */
    private void decode(Fetch fetch, byte[] response, int at) {
        int from = Math.min(at, response.length);
        int to = Math.min(at + fetch.range.length, response.length);
        try {
            byte[] bytes = to - from == response.length ? response : Arrays.copyOfRange(response, from, to);
            finish(fetch, fetch.decoder.decode(ByteBuffer.wrap(bytes)), null);
        } catch (IOException | RuntimeException | Error e) {
            finish(fetch, null, e);
        }
    }

    private synchronized void finish(Fetch fetch, @Nullable Object value, @Nullable Throwable failure) {
        fetch.value = value;
        fetch.failure = failure;
        if (value == null) {
            lastFailed = failure == null ? lastFailed : fetch;
            release(fetch);
        } else if (lastFailed != null && lastFailed.range.equals(fetch.range)) {
            lastFailed = null;
        }
        fetch.done.countDown();
    }

    private ArchiveUnavailableException explain(Range range, Throwable failure) {
        String why = failure instanceof TimeoutException
                ? "no answer within " + TimeSpan.print(Duration.ofNanos(timeoutNanos))
                : Objects.requireNonNullElse(failure.getMessage(), failure.toString());
        return new ArchiveUnavailableException("cannot read " + range.pack.name() + ": " + why, failure);
    }

    synchronized Optional<Pack> failedPack() {
        return Optional.ofNullable(lastFailed).map(fetch -> fetch.range.pack);
    }

    /** Returns the last failure, until its range has been read or is no longer needed. Repeats that request once in each pause. */
    synchronized Optional<IOException> recheck(Predicate<Pack> needed, Duration pause) {
        Fetch failed = lastFailed;
        if (failed == null || !needed.test(failed.range.pack)) {
            return Optional.empty();
        }
        if (failed.ageNanos() >= pause.toNanos() && !unread.containsKey(failed.range)) {
            Fetch _ = start(failed.range, failed.decoder);
        }
        return Optional.of(explain(failed.range, Objects.requireNonNull(failed.failure)));
    }

    @Override
    public void close() {
        requests.shutdownNow();
    }
}
