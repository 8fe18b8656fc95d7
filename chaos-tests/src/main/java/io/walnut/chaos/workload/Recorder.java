package io.walnut.chaos.workload;

import io.walnut.chaos.history.HistoryWriter;
import io.walnut.chaos.history.Operation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;

/** Records the operations of a run, with times of one clock. Thread-safe. */
public final class Recorder {
    private final HistoryWriter history;
    private final long start = System.nanoTime();
    private final LongAdder operations = new LongAdder();
    private final LongAdder acknowledged = new LongAdder();
    private final AtomicInteger processes = new AtomicInteger();
    private final AtomicInteger groups = new AtomicInteger();
    private final Map<String, Long> lastProgress = new ConcurrentHashMap<>();

    public Recorder(HistoryWriter history) {
        this.history = history;
    }

    /** Returns the nanoseconds since the recorder was created. */
    public long now() {
        return System.nanoTime() - start;
    }

    /** Returns a number that no other process of the run has. It also identifies the records that the process appends. */
    public int newProcess() {
        return processes.incrementAndGet();
    }

    /** Returns a number that no other atomic call or transaction of the run has. */
    public int newGroup() {
        return groups.incrementAndGet();
    }

    public void add(Operation operation) {
        operations.increment();
        if (operation instanceof Operation.Append append && append.call().ok()) {
            acknowledged.add(append.count());
        }
        try {
            history.write(operation);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the history", e);
        }
    }

    /** Notes that one of the {@link Workload#activities} has just succeeded. */
    public void progress(String activity) {
        lastProgress.put(activity, now());
    }

    /** Returns whether an activity has succeeded since this time. */
    public boolean progressedSince(String activity, long time) {
        return lastProgress.getOrDefault(activity, Long.MIN_VALUE) >= time;
    }

    public long operations() {
        return operations.sum();
    }

    /** Returns the number of acknowledged records. */
    public long acknowledged() {
        return acknowledged.sum();
    }
}
