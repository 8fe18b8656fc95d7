package io.walnut.simulation.workload;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.read.ReadSink;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Collects the pages of a read or a tail, and has the model check each one. */
public final class Scan implements ReadSink {
    public final NavigableMap<Long, WrittenRecord> records = new TreeMap<>();
    private final ReadCheck check;
    private final long maxRecords;

    /** The log as the last page has described it. */
    public LogInfo log;

    public long nextOffset;
    boolean cancelled;
    boolean paused;
    int lastBatchRecords;
    private long lastBatchOffset = -1;

    /** Is called for each page, with whether the page has advanced the reader. */
    Consumer<Boolean> onPage = _ -> {};

    /** Selects the records that the reader has asked for. */
    Predicate<WrittenRecord> filter = _ -> true;

    /** Whether the reader also reads the other partitions of the log's topic. */
    boolean wholeTopic;

    /** Whether the read may end early because of its size. */
    boolean limitsBytes;

    /** A {@code maxRecords} of 0 means no limit. */
    Scan(ReadCheck check, long from, long maxRecords) {
        this.check = check;
        this.nextOffset = from;
        this.maxRecords = maxRecords;
    }

    /** Returns the reasons for which a read may fail at the offset that it has reached. */
    Reasons reasons(Scene scene, String name) {
        return scene.reasons()
                .log(name)
                .may(Code.OFFSET_TRIMMED, name, found -> found.start > nextOffset)
                .may(Code.OFFSET_BEYOND_END, name, found -> found.end < nextOffset);
    }

    @Override
    public boolean isReady() {
        return !paused;
    }

    @Override
    public boolean isCancelled() {
        return cancelled;
    }

    @Override
    public void send(LogInfo described, RecordPage page, boolean atEnd) {
        BrokenRule.check(!paused, "a reader that is not ready gets no page", page::toString);
        NavigableMap<Long, WrittenRecord> found = new TreeMap<>();
        for (RecordPage.Run run : page.runs()) {
            long offset = run.baseOffset();
            for (WrittenRecord payload : WrittenRecord.decode(run.bytes())) {
                found.put(offset++, payload);
            }
        }
        found.headMap(nextOffset).clear(); // clients skip the start of a batch
        ModelLog expected = check.model().log(described.id());
        Predicate<ModelRecord> wanted = record -> filter.test(record.payload);
        if (wholeTopic) {
            check.pageOfTopic(expected, nextOffset, page.nextOffset(), found, wanted);
        } else {
            check.page(expected, nextOffset, page.nextOffset(), found, wanted);
        }
        for (RecordPage.Run run : page.runs()) {
            // A filter splits a batch into several runs.
            long batchOffset = expected.records.get(run.baseOffset()).batchOffset;
            lastBatchRecords = run.count() + (batchOffset == lastBatchOffset ? lastBatchRecords : 0);
            lastBatchOffset = batchOffset;
            check.timestamp(expected, run.baseOffset() + run.count() - 1, run.timestampMs());
        }
        boolean advanced = page.nextOffset() > nextOffset;
        records.putAll(found);
        log = described;
        nextOffset = page.nextOffset();
        onPage.accept(advanced);
        if (atEnd && !limitsBytes && (maxRecords == 0 || records.size() < maxRecords)) {
            check.end(expected, nextOffset);
        }
    }
}
