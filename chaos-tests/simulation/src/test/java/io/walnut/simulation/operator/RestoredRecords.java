package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.walnut.node.batch.RecordPage;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** The records of a log that no node serves, and the offsets that could not be read. */
public record RestoredRecords(Map<Long, WrittenRecord> found, RangeSet<Long> unreadable) {
    public interface PageSource {
        RecordPage read(long offset) throws IOException;
    }

    /** Says which records may be unreadable. */
    interface Losses {
        boolean explain(long logId, long offset);
    }

    /** A reader may continue at {@code endOffset}. */
    public static final class LostRecordsException extends IOException {
        private static final long serialVersionUID = 1;
        private final long endOffset;

        public LostRecordsException(long endOffset, IOException cause) {
            super(cause);
            this.endOffset = endOffset;
        }
    }

    public static RestoredRecords read(LogInfo log, PageSource pages) throws IOException {
        NavigableMap<Long, WrittenRecord> found = new TreeMap<>();
        RangeSet<Long> unreadable = TreeRangeSet.create();
        for (long next = log.startOffset(); next < log.endOffset(); ) {
            long from = next;
            try {
                RecordPage page = pages.read(from);
                for (RecordPage.Run run : page.runs()) {
                    long offset = run.baseOffset();
                    for (WrittenRecord payload : WrittenRecord.decode(run.bytes())) {
                        found.put(offset++, payload);
                    }
                }
                next = page.nextOffset();
            } catch (LostRecordsException e) {
                next = e.endOffset;
                unreadable.add(Range.closedOpen(from, Math.max(from, next)));
            }
            check(next > from, "every record is readable", log::name);
        }
        return new RestoredRecords(found.tailMap(log.startOffset()), unreadable);
    }

    /** Demands exactly the records that a log had at an index, without those of the transactions that were open then. */
    void compare(String rule, ModelLog log, long index, Losses losses) {
        Map<Long, WrittenRecord> expected = new TreeMap<>();
        for (ModelRecord record : log.records.values()) {
            if (!record.open && record.decidedIndex <= index && index < record.removedIndex) {
                if (unreadable.contains(record.offset)) {
                    check(losses.explain(log.id, record.offset), rule, () -> record + " is unreadable");
                } else {
                    expected.put(record.offset, record.payload);
                }
            }
        }
        check(
                found.equals(expected),
                rule,
                () -> log.name + " and the model at index " + index + " are " + Maps.difference(found, expected));
    }
}
