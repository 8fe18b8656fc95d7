package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.walnut.node.batch.RecordPage;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** Reads a log that no node serves, and compares it with the model. */
public final class RestoredRecords {
    public interface PageSource {
        RecordPage read(long offset) throws IOException;
    }

    private RestoredRecords() {}

    public static Map<Long, WrittenRecord> read(LogInfo log, PageSource pages) throws IOException {
        NavigableMap<Long, WrittenRecord> found = new TreeMap<>();
        for (long next = log.startOffset(); next < log.endOffset(); ) {
            RecordPage page = pages.read(next);
            check(page.nextOffset() > next, "every record is readable", log::name);
            for (RecordPage.Run run : page.runs()) {
                long offset = run.baseOffset();
                for (WrittenRecord payload : WrittenRecord.decode(run.bytes())) {
                    found.put(offset++, payload);
                }
            }
            next = page.nextOffset();
        }
        return found.tailMap(log.startOffset());
    }

    /** Demands exactly the records that a log had at an index, without those of the transactions that were open then. */
    static void compare(String rule, Map<Long, WrittenRecord> found, ModelLog log, long index) {
        Map<Long, WrittenRecord> expected = new TreeMap<>();
        log.records.values().stream()
                .filter(record -> !record.open && record.decidedIndex <= index && index < record.removedIndex)
                .forEach(record -> expected.put(record.offset, record.payload));
        check(
                found.equals(expected),
                rule,
                () -> log.name + " and the model at index " + index + " are " + Maps.difference(found, expected));
    }
}
