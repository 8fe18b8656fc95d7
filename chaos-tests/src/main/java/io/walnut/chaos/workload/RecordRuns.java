package io.walnut.chaos.workload;

import static io.walnut.chaos.history.Fact.COMPACTED;

import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.client.Gap;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Collects records in the order in which they arrive, and merges those with consecutive offsets and ids into one run. */
public final class RecordRuns {
    private final List<Run> runs = new ArrayList<>();
    private long compacted;
    private boolean keyed;
    private long records;
    private long to;

    void add(StoredRecord record) {

        keyed |= record.key().isPresent();
        add(record.offset(), Payload.idOf(record.record()));
    }

    public void add(long offset, long id) {
        records++;
        to = offset + 1;
        Run last = runs.isEmpty() ? null : runs.getLast();
        if (last != null
                && id != Ids.ALTERED
                && last.firstId() != Ids.ALTERED
                && last.endOffset() == offset
                && last.firstId() + last.count() == id) {
            runs.set(runs.size() - 1, new Run(last.offset(), last.firstId(), last.count() + 1));
        } else {
            runs.add(new Run(offset, id, 1));
        }
    }

    /** Adds everything that a read returns. */
    void read(Walnut walnut, String log, ReadOptions options) {
        to = options.from();
        try (LogReader reader = walnut.read(log, options.onGap(this::skip))) {
            reader.forEach(this::add);
        }
    }

    private void skip(Gap gap) {
        compacted += gap.toOffset() - gap.fromOffset();
        to = gap.toOffset();
    }

    /** Returns the offset after the last record or gap. */
    long to() {
        return to;
    }

    public long records() {
        return records;
    }

    /** Returns the facts of the read. It has none unless its log is compacted by key. */
    Map<Fact, Long> facts() {
        return keyed || compacted > 0 ? Map.of(COMPACTED, compacted) : Map.of();
    }

    boolean isEmpty() {
        return runs.isEmpty() && compacted == 0;
    }

    public List<Run> list() {
        return runs;
    }
}
