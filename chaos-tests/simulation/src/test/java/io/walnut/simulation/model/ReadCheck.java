package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.ServiceException;
import java.util.SortedMap;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * Judges what one reader receives, through any protocol. An answer may reflect any index from the one that the reader must see up to the last
 * committed one.
 *
 * @param entitled -1 for a local read
 */
public record ReadCheck(Model model, long entitled) {
    /** For a linearizable read that begins now. */
    public ReadCheck(Model model) {
        this(model, model.index());
    }

    /** Checks that these are the records from one offset up to, but not including, another. */
    public void page(ModelLog log, long from, long to, SortedMap<Long, WrittenRecord> found) {
        page(log, from, to, found, _ -> true);
    }

    /** For a reader that wants only the records that match a filter. */
    public void page(
            ModelLog log, long from, long to, SortedMap<Long, WrittenRecord> found, Predicate<ModelRecord> filter) {
        found.forEach((offset, payload) -> {
            ModelRecord record = log.records.get(offset);
            check(
                    record != null && record.payload.equals(payload),
                    "records are unaltered",
                    () -> "found " + payload + " at " + offset + ", expected " + record);
            check(
                    record.visibleIndex <= model.index() && record.removedIndex > entitled && filter.test(record),
                    "a reader gets only visible records",
                    record::toString);
        });
        for (ModelRecord record : log.records.subMap(from, Math.max(from, to)).values()) {
            check(
                    found.containsKey(record.offset)
                            || !filter.test(record)
                            || record.removal == ModelRecord.Removal.ABORTED
                            || record.removal == ModelRecord.Removal.COMPACTED,
                    "a reader skips only gaps",
                    record::toString);
        }
    }

    /** For a reader that also reads the other partitions of the log's topic. */
    public void pageOfTopic(
            ModelLog log, long from, long to, SortedMap<Long, WrittenRecord> found, Predicate<ModelRecord> filter) {
        var tables = new TopicTables(model);
        page(
                log,
                from,
                to,
                found,
                record -> filter.test(record)
                        && !record.redundant
                        && (found.containsKey(record.offset) || !tables.maySkip(record, entitled)));
        found.keySet().stream()
                .map(log.records::get)
                .forEach(record -> check(
                        !tables.mustSkip(record, entitled),
                        "a reader of a topic gets no value of an absent key",
                        record::toString));
    }

    public void timestamp(ModelLog log, long offset, long timestampMs) {
        ModelRecord record = log.records.get(offset);
        check(
                record != null
                        && Math.abs(record.appendedMs - timestampMs) <= model.clocks.slackSince(record.appendedIndex),
                "records are unaltered",
                () -> "found the timestamp " + timestampMs + " for " + record);
    }

    /** Checks that a read may end at an offset. */
    public void end(ModelLog log, long offset) {
        log.live()
                .filter(record -> record.offset >= offset)
                .forEach(record ->
                        check(record.visibleIndex > entitled, "a read sees what was acknowledged", record::toString));
    }

    /** Returns whether a log of this name has met a condition at one of the possible indexes. */
    public boolean everHeld(String name, BiPredicate<ModelLog, Long> condition) {
        return model.partitionSince(name, -1)
                .anyMatch(log -> LongStream.rangeClosed(
                                Math.max(entitled, log.createdIndex), Math.min(model.index(), log.deletedIndex))
                        .anyMatch(index -> condition.test(log, index)));
    }

    /** Checks that the log has a reason for an error. */
    public void failure(String name, long offset, ServiceException failure) {
        boolean explained = switch (failure.code()) {
            case LOG_NOT_FOUND ->
                model.find(name).filter(log -> log.namedIndex <= entitled).isEmpty();
            case OFFSET_TRIMMED -> everHeld(name, (log, _) -> log.start > offset);
            case OFFSET_BEYOND_END ->
                everHeld(
                        name,
                        (log, index) -> log.records.tailMap(offset - 1).values().stream()
                                .allMatch(record -> record.appendedIndex > index));
            default -> true;
        };
        check(explained, "each error has a reason", failure::getMessage);
    }
}
