package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.simulation.BrokenRule;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Checks the records against the answers that their writers have received. Each record is identified by its unique value. */
public final class Promises {
    private final Model model;
    private final Map<String, List<ModelRecord>> byValue = new HashMap<>();
    private final Map<String, Consumer<ModelRecord>> conditions = new HashMap<>();

    Promises(Model model) {
        this.model = model;
    }

    void appending(ModelRecord record) {
        String value = record.payload.value();
        if (value != null) {
            conditions.getOrDefault(value, _ -> {}).accept(record);
            byValue.computeIfAbsent(value, _ -> new ArrayList<>()).add(record);
        }
    }

    /** Returns each place where a value was appended. Always empty for a delete. */
    public List<ModelRecord> copies(WrittenRecord payload) {
        return byValue.getOrDefault(payload.value(), List.of());
    }

    /** Runs a check just before a record with this value enters its log. */
    public void whenAppended(WrittenRecord payload, Consumer<ModelRecord> condition) {
        conditions.merge(payload.value(), condition, Consumer::andThen);
    }

    /** Demands that no log gets these records twice. */
    public void atMostOnce(List<WrittenRecord> batch) {
        batch.forEach(payload -> whenAppended(
                payload,
                record -> check(
                        copies(payload).stream().noneMatch(copy -> copy.log.equals(record.log)),
                        "a record is stored once",
                        () -> record + " repeats " + copies(payload))));
    }

    /** Demands that these records are in no log, and never will be. */
    public void refused(List<WrittenRecord> batch) {
        for (WrittenRecord payload : batch) {
            check(
                    copies(payload).isEmpty(),
                    "a refused record is not appended",
                    () -> copies(payload).toString());
            whenAppended(payload, record -> {
                throw new BrokenRule("a refused record is not appended", record.toString());
            });
        }
    }

    /** Demands that these records are committed, from an offset on, and returns their log. */
    public ModelLog acknowledged(String name, long offset, List<WrittenRecord> batch) {
        return acknowledged(name, 0, offset, batch);
    }

    /** The same for an answer with the id of its log, or 0. Logs that have had the name can have the same records at one offset. */
    public ModelLog acknowledged(String name, long logId, long offset, List<WrittenRecord> batch) {
        return model.partitionSince(name, -1)
                .filter(log -> logId == 0 || log.id == logId)
                .filter(log -> log.records.subMap(offset, offset + batch.size()).values().stream()
                        .map(record -> record.payload)
                        .toList()
                        .equals(batch))
                .max(Comparator.comparingLong(log -> log.namedIndex))
                .orElseThrow(() -> new BrokenRule(
                        "an acknowledged record is at its offset", batch + " is not at " + offset + " of " + name));
    }
}
