package io.walnut.wal.logs.state;

import io.walnut.wal.logs.Rewinds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;

/**
 * Finds the logs for which some work is due, without looking at the others. It remembers the earliest due time of each page of
 * {@link LogsById}, and looks at a page again only when that time has come or one of its logs has changed. A timer per page instead
 * of per log takes about two bytes for each log. Thread-safe.
 */
public final class DueLogs {
    /** The due time of a log for which nothing becomes due unless it changes. */
    public static final long NEVER = Long.MAX_VALUE;

    private final LogsById byId;
    private final Set<Long> changedPages = ConcurrentHashMap.newKeySet();

    /** False until the first search, so that a follower records no changes. If false, the next search looks at all logs. */
    private volatile boolean tracking;

    // Guarded by this.
    private final Map<Long, Timer> timers = new HashMap<>();
    private final NavigableSet<Timer> earliestFirst =
            new TreeSet<>(Comparator.comparingLong(Timer::dueMs).thenComparingLong(Timer::page));
    private long searchedMs;
    private Rewinds searchedWith = Rewinds.NONE;

    private record Timer(long dueMs, long page) {}

    public DueLogs(LogsById byId) {
        this.byId = byId;
    }

    /** Must be called after a log has been created, changed or deleted. Does not block. */
    public void changed(long logId) {
        if (tracking && changedPages.add(LogsById.page(logId)) && changedPages.size() > byId.size() + LogsById.PAGE) {
            tracking = false; // logs come and go, but the searches have stopped
        }
    }

    /** Must be called after a change of all logs. */
    public void allChanged() {
        tracking = false;
    }

    /**
     * Returns the ids of the logs that are due, in ascending order.
     *
     * @param dueMs returns at most {@code nowMs} for a log that is due, and otherwise a time before which it will not be
     */
    public synchronized List<Long> search(long nowMs, Rewinds rewinds, ToLongFunction<LogState> dueMs) {
        NavigableSet<Long> pages = new TreeSet<>();
        if (!tracking || nowMs < searchedMs || !rewinds.equals(searchedWith)) {
            tracking = true;
            timers.clear();
            earliestFirst.clear();
            pages.addAll(byId.pages());
        }
        searchedMs = Long.MAX_VALUE; // if this search fails, the next one looks at all logs
        searchedWith = rewinds;
        for (Iterator<Long> changed = changedPages.iterator(); changed.hasNext(); ) {
            pages.add(changed.next());
            changed.remove(); // before the page is read, so that a later change is noted again
        }
        earliestFirst.headSet(new Timer(nowMs, Long.MAX_VALUE)).forEach(timer -> pages.add(timer.page));

        List<Long> due = new ArrayList<>();
        for (long page : pages) {
            long earliestMs = NEVER;
            for (LogState log : byId.inPage(page)) {
                long logMs = dueMs.applyAsLong(log);
                earliestMs = Math.min(earliestMs, logMs);
                if (logMs <= nowMs && logMs != NEVER) {
                    due.add(log.id);
                }
            }
            setTimer(page, earliestMs);
        }
        searchedMs = nowMs;
        return due;
    }

    private void setTimer(long page, long dueMs) {
        Timer old = timers.remove(page);
        if (old != null) {
            earliestFirst.remove(old);
        }
        if (dueMs != NEVER) {
            var timer = new Timer(dueMs, page);
            timers.put(page, timer);
            earliestFirst.add(timer);
        }
    }
}
