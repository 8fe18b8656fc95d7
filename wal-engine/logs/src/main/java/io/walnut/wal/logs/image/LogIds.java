package io.walnut.wal.logs.image;

import io.walnut.wal.logs.state.LogsById;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;

/** A set of log ids, as a bit mask for each page of {@link LogsById}. Ids are only added. Thread-safe. */
public final class LogIds {
    private final Map<Long, AtomicLong> masks = new ConcurrentHashMap<>();
    private final AtomicLong size = new AtomicLong();

    public void add(long id) {
        if (!contains(id)) {
            add(LogsById.page(id), 1L << id);
        }
    }

    void addAll(LogIds other) {
        other.masks.forEach((page, mask) -> add(page, mask.get()));
    }

    private void add(long page, long bits) {
        long before = masks.computeIfAbsent(page, _ -> new AtomicLong()).getAndUpdate(mask -> mask | bits);
        size.addAndGet(Long.bitCount(bits & ~before));
    }

    boolean contains(long id) {
        AtomicLong mask = masks.get(LogsById.page(id));
        return mask != null && (mask.get() & (1L << id)) != 0;
    }

    long size() {
        return size.get();
    }

    /** Returns the ids below a limit, in ascending order. */
    long[] below(long limit) {
        return masks.keySet().stream()
                .sorted()
                .flatMapToLong(page -> LongStream.range(page * LogsById.PAGE, (page + 1) * LogsById.PAGE))
                .filter(id -> id < limit && contains(id))
                .toArray();
    }
}
