package io.walnut.node.tier;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.machine.ExtentReader;
import io.walnut.wal.logs.machine.ExtentSearch;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Finds the extents in damaged packs. It remembers them, because a search may read all pages, and a pack never gains an extent.
 * Thread-safe.
 */
final class DamagedExtents {
    private static final int MAX_REMEMBERED = 50_000;

    private final Supplier<ExtentReader> reader;
    private final TierProblems problems;
    private final Cache<PackId, List<Extent>> known = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(MAX_REMEMBERED)
            .<PackId, List<Extent>>weigher((_, extents) -> 1 + extents.size())
            .build();

    DamagedExtents(Supplier<ExtentReader> reader, TierProblems problems) {
        this.reader = reader;
        this.problems = problems;
    }

    /** Returns the live extents of a pack, sorted by log and offset. */
    List<Extent> in(PackId pack) throws IOException {
        ExtentReader extents = reader.get();
        if (extents.state().archive().pack(pack).isEmpty()) {
            return List.of(); // after a restart, the state may not have reached the pack yet
        }
        List<Extent> found = known.getIfPresent(pack);
        List<Extent> live = new ArrayList<>();
        for (Extent extent : found != null ? found : search(extents, pack)) {
            if (extents.isLive(extent)) {
                live.add(extent);
            }
        }
        return Collections.unmodifiableList(live);
    }

    private List<Extent> search(ExtentReader extents, PackId pack) throws IOException {
        var search = new ExtentSearch(Stream.concat(
                        Stream.of(pack),
                        problems.findings().keySet().stream()
                                .map(Pack::id)
                                .filter(other -> other.compareTo(pack) > 0
                                        && extents.state().archive().pack(other).isPresent()))
                .toList());
        while (!search.step(extents)) {
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedIOException("this node is stopping");
            }
        }
        if (search.failure().isEmpty()) {
            known.putAll(search.found());
        }
        return Objects.requireNonNull(search.found().get(pack));
    }
}
