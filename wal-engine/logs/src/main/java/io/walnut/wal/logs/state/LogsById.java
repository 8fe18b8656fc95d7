package io.walnut.wal.logs.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The logs by id. Ids are assigned in order, so the logs are stored in pages of 64 consecutive ids, at five bytes per log. A
 * page is removed with its last log. One thread makes changes, while any thread can read.
 *
 * <p>The {@code DeletedLogs} count for the size, but only the methods with "stored" in their names return them.
 */
public final class LogsById {
    public static final int PAGE = 64;

    private final Map<Long, AtomicReferenceArray<@Nullable LogState>> pages = new ConcurrentHashMap<>();
    private final AtomicInteger size = new AtomicInteger();

    public final HeapMeter heap = new HeapMeter(this);

    private final Observer images;

    /** The logs that the current command has asked for. Used by the applying thread. */
    public final List<LogState> changed = new ArrayList<>();

    /** Is notified before a log changes, so that an image need not copy all logs up front. */
    public interface Observer {
        /** Called just before a log changes. This is the last chance to copy its current state. */
        void preserve(LogState log);

        /** Notes that a command creates, changes or deletes this log. */
        void changed(long logId);

        void allChanged();
    }

    public LogsById(Observer images) {
        this.images = images;
    }

    /** Adds a log that a command has created. */
    public void create(LogState log) {
        changed.add(log);
        images.changed(log.id);
        put(log);
    }

    public void put(LogState log) {
        heap.beforeChange(log.id);
        pages.computeIfAbsent(page(log.id), _ -> new AtomicReferenceArray<>(PAGE))
                .set(place(log.id), log);
        size.incrementAndGet();
    }

    public void remove(LogState log) {
        AtomicReferenceArray<@Nullable LogState> page = Objects.requireNonNull(pages.get(page(log.id)));
        page.set(place(log.id), null);
        if (IntStream.range(0, PAGE).allMatch(i -> page.get(i) == null)) {
            pages.remove(page(log.id));
        }
        size.decrementAndGet();
    }

    public @Nullable LogState get(long id) {
        LogState log = stored(id);
        return log == null || log.deleted ? null : log;
    }

    public @Nullable LogState stored(long id) {
        AtomicReferenceArray<@Nullable LogState> page = pages.get(page(id));
        return page == null ? null : page.get(place(id));
    }

    /** Returns the log with this id, including a deleted log whose deletion can be undone. */
    public @Nullable LogState recoverable(long id) {
        LogState log = stored(id);
        return log == null || (log.deleted && log.deletion() == null) ? null : log;
    }

    /** Returns a log that the applying thread may change. */
    public @Nullable LogState forChange(long id) {
        LogState log = get(id);
        if (log != null) {
            beforeChange(log);
        }
        return log;
    }

    /** Like {@link #forChange}, for the upkeep of the archive, which includes the logs whose deletion can be undone. */
    public @Nullable LogState recoverableForChange(long id) {
        LogState log = recoverable(id);
        if (log != null) {
            beforeChange(log);
        }
        return log;
    }

    public void beforeChange(LogState log) {
        preserve(log);
        changed.add(log);
        images.changed(log.id);
        heap.beforeChange(log.id);
    }

    /** Lets the images that are being written copy a log. Must be called before it changes. */
    public void preserve(LogState log) {
        images.preserve(log);
    }

    /** Changes all logs in a way that does not concern their readers. */
    public void changeAll(Consumer<LogState> change) {
        images.allChanged();
        storedFrom(0)
                .filter(log -> !log.deleted || log.deletion() != null)
                .iterator()
                .forEachRemaining(log -> {
                    preserve(log);
                    heap.beforeChange(log.id);
                    change.accept(log);
                    heap.settle(); // so that it does not collect the ids of all logs
                });
    }

    public int size() {
        return size.get();
    }

    /** Returns all logs, sorted by id. */
    public Iterator<LogState> inOrder() {
        return storedFrom(0).filter(log -> !log.deleted).iterator();
    }

    /** Returns the logs from an id on, sorted by id. */
    public Iterator<LogState> storedInOrder(long fromId) {
        return storedFrom(fromId).iterator();
    }

    private Stream<LogState> storedFrom(long fromId) {
        return pages.keySet().stream()
                .filter(page -> page >= page(fromId))
                .sorted()
                .flatMap(page -> storedInPage(page).stream())
                .filter(log -> log.id >= fromId);
    }

    /** Returns a view of the numbers of the pages that have logs. */
    public Set<Long> pages() {
        return Collections.unmodifiableSet(pages.keySet());
    }

    /** Returns the logs of a page, sorted by id. */
    public List<LogState> inPage(long number) {
        List<LogState> logs = storedInPage(number);
        logs.removeIf(log -> log.deleted);
        return logs;
    }

    private List<LogState> storedInPage(long number) {
        AtomicReferenceArray<@Nullable LogState> page = pages.get(number);
        List<LogState> logs = new ArrayList<>(PAGE);
        for (int i = 0; page != null && i < PAGE; i++) {
            LogState log = page.get(i);
            if (log != null) {
                logs.add(log);
            }
        }
        return logs;
    }

    public static long page(long id) {
        return id / PAGE;
    }

    private static int place(long id) {
        return Math.floorMod(id, PAGE);
    }
}
