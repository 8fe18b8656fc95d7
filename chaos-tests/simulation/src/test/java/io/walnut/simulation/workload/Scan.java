package io.walnut.simulation.workload;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.ReadSink;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import java.util.NavigableMap;
import java.util.TreeMap;

/** Collects the pages of a read or a tail, and has the model check each one. */
public final class Scan implements ReadSink {
    public final NavigableMap<Long, WrittenRecord> records = new TreeMap<>();
    private final ReadCheck check;
    private final long maxRecords;

    /** The log as the last page has described it. */
    public LogInfo log;

    public long nextOffset;
    boolean cancelled;

    /** A {@code maxRecords} of 0 means no limit. */
    Scan(ReadCheck check, long from, long maxRecords) {
        this.check = check;
        this.nextOffset = from;
        this.maxRecords = maxRecords;
    }

    @Override
    public boolean isReady() {
        return true;
    }

    @Override
    public boolean isCancelled() {
        return cancelled;
    }

    @Override
    public void send(LogInfo described, RecordPage page, boolean atEnd) {
        NavigableMap<Long, WrittenRecord> found = new TreeMap<>();
        for (RecordPage.Run run : page.runs()) {
            long offset = run.baseOffset();
            for (WrittenRecord payload : WrittenRecord.decode(run.bytes())) {
                found.put(offset++, payload);
            }
        }
        found.headMap(nextOffset).clear(); // clients skip the start of a batch
        ModelLog expected = check.model().log(described.id());
        check.page(expected, nextOffset, page.nextOffset(), found);
        records.putAll(found);
        log = described;
        nextOffset = page.nextOffset();
        if (atEnd && (maxRecords == 0 || records.size() < maxRecords)) {
            check.end(expected, nextOffset);
        }
    }
}
