package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.state.LogState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds the extents in some packs. The state keeps extents by log, so this may read all pages. It therefore works in steps, and serves many
 * packs at once. For one thread.
 */
public final class ExtentSearch {
    private static final int STEP_EXTENTS = 250_000;

    /** Above this many results, the search drops the newest of the packs that it is looking for. */
    private static final int MAX_RESULTS = 50_000;

    private final NavigableMap<PackId, List<Extent>> found = new TreeMap<>();
    private int results;
    private long logId;
    private long offset;
    private Optional<IOException> failure = Optional.empty();

    public ExtentSearch(Collection<PackId> packs) {
        packs.forEach(pack -> found.put(pack, new ArrayList<>()));
    }

    /** Returns whether the search has ended. */
    public boolean step(ExtentReader reader) {
        int left = STEP_EXTENTS;
        for (Iterator<LogState> logs = reader.state().byId.storedInOrder(logId); !found.isEmpty() && logs.hasNext(); ) {
            LogState log = logs.next();
            offset = log.id == logId ? offset : 0;
            logId = log.id;
            for (List<ArchivedRange> rest = log.archived().from(offset);
                    (!log.deleted || log.deletion() != null) && !rest.isEmpty();
                    rest = log.archived().from(offset)) {
                if (left <= 0) {
                    return false;
                }
                left -= search(reader, log, rest.getFirst());
            }
        }
        return true;
    }

    /** Searches one range, and returns the number of extents examined. */
    private int search(ExtentReader reader, LogState log, ArchivedRange range) {
        boolean older =
                range instanceof PagedExtents paged && paged.newestPack().compareTo(found.firstKey()) < 0;
        try {
            long start = Math.max(offset, log.startOffset());
            for (Extent extent : older ? List.<Extent>of() : reader.read(range)) {
                List<Extent> inPack = found.get(extent.pack());
                if (inPack != null && extent.toOffset() > start) {
                    inPack.add(extent);
                    results++;
                }
            }
        } catch (IOException e) {
            if (!log.archived().has(range)) {
                return 1; // the caller's next iteration finds the ranges that have replaced the page
            }
            failure = Optional.of(e);
        }
        while (results > MAX_RESULTS && found.size() > 1) {
            results -= found.pollLastEntry().getValue().size();
        }
        offset = range.toOffset();
        return older ? 1 : range.count();
    }

    /** Returns the extents of each pack that was not given up, sorted by log and offset. Some may have left their logs since. */
    public NavigableMap<PackId, List<Extent>> found() {
        return found;
    }

    /** Returns why a page was left out, if one was. */
    public Optional<IOException> failure() {
        return failure;
    }
}
