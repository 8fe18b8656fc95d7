package io.walnut.node.metrics;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/** The traces of entries that are not committed yet, by index. Empty unless JFR or tracing is on. Thread-safe. */
public final class AppendTraces {
    private final ConcurrentSkipListMap<Long, AppendTrace> traces = new ConcurrentSkipListMap<>();

    public void add(long index, @Nullable AppendTrace trace) {
        if (trace != null) {
            trace.logged(index);
            traces.put(index, trace);
        }
    }

    /** Returns the parents for the spans of a follower that is about to be sent these entries. Both indexes are inclusive. */
    public List<String> traceparents(long first, long last) {
        return traces.isEmpty() || last < first
                ? List.of()
                : traces.subMap(first, true, last, true).values().stream()
                        .flatMap(trace -> trace.traced().stream())
                        .limit(Tracing.MAX_PARENTS)
                        .map(TracedAppend::replicating)
                        .filter(Objects::nonNull)
                        .toList();
    }

    /** All entries up to {@code index} have reached a step. */
    public void reached(AppendTrace.Step step, long index) {
        if (!traces.isEmpty()) {
            Map<Long, AppendTrace> passed = traces.headMap(index, true);
            passed.values().forEach(trace -> trace.reached(step));
            if (step == AppendTrace.Step.COMMIT) {
                passed.clear();
            }
        }
    }
}
