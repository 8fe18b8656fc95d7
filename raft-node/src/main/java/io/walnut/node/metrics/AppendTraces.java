package io.walnut.node.metrics;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/** The traces of entries that are not committed yet, by index. Empty unless JFR records them. Thread-safe. */
public final class AppendTraces {
    private final ConcurrentSkipListMap<Long, AppendTrace> traces = new ConcurrentSkipListMap<>();

    public void add(long index, @Nullable AppendTrace trace) {
        if (trace != null) {
            trace.logged(index);
            traces.put(index, trace);
        }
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
