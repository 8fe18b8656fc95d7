package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.wal.logs.StateVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.stream.Stream;

/** Judges one reader of the history of a key. See "The history of a key" in docs/develop/keys.md. */
final class HistoryCheck {
    private static final String RULE = "a history has each record of its key once, in order";

    private final Model model;
    private final String name;
    private final String key;
    private final List<ModelLog> logs;
    private final long beganIndex;
    private final KeyMap map;

    /** For a linearizable read that begins now. */
    HistoryCheck(Model model, KeyMap map, String name, String key) {
        this.map = map;
        this.model = model;
        this.name = name;
        this.key = key;
        this.logs = model.logsOf(name);
        this.beganIndex = model.index();
    }

    /**
     * @param found the oldest first
     * @param after the record that the reader had already, or null
     * @param now the partitions at the end of the read
     * @param wanted says whether the reader has asked for a record, given the first record that it has received
     */
    void judge(
            List<KeyMap.Found> found,
            ModelRecord after,
            List<ModelLog> now,
            BiPredicate<ModelRecord, ModelRecord> wanted) {
        if (logs.isEmpty()
                || now.size() < logs.size()
                || !now.subList(0, logs.size()).equals(logs)) {
            return; // the name now refers to other logs
        }
        List<ModelRecord> all = now.stream()
                .flatMap(log -> log.records.values().stream())
                .filter(record -> key.equals(record.payload.key()))
                .toList();
        List<ModelRecord> got = new ArrayList<>();
        for (KeyMap.Found each : found) {
            ModelRecord record = all.stream()
                    .filter(candidate -> KeyMap.isAt(candidate, each))
                    .findAny()
                    .orElse(null);
            check(
                    record != null && record.visibleIndex <= model.index() && record.removedIndex > beganIndex,
                    "a reader gets only visible records",
                    each::toString);
            check(
                    got.stream()
                            .noneMatch(earlier -> earlier.equals(record)
                                    || isBefore(record, earlier)
                                    || wasShownBefore(record, earlier)),
                    RULE,
                    () -> record + " follows " + got);
            for (ModelRecord earlier : got) {
                if (earlier.appendedIndex == record.appendedIndex) {
                    earlier.shownBefore.put(record, beganIndex);
                    if (model.version() < StateVersion.ARCHIVED_SLOTS
                            && Math.max(earlier.log.withoutKeysIndex, record.log.withoutKeysIndex)
                                    >= record.appendedIndex) {
                        earlier.mayChangePlaces.add(record);
                    }
                }
            }
            got.add(record);
        }
        for (ModelRecord shown :
                Stream.concat(Stream.ofNullable(after), got.stream()).toList()) {
            for (ModelRecord removed : all) {
                check(
                        removed.log.equals(shown.log)
                                || removed.removedIndex > beganIndex
                                || !map.cutsOff(removed, shown),
                        "a history has no silent gap",
                        () -> removed + " is missing after " + shown);
            }
        }
        for (ModelRecord record : all) {
            boolean due = record.visibleIndex <= beganIndex && !isHeldBack(record, now, all);
            boolean passed = got.stream().anyMatch(later -> isBefore(record, later));
            check(
                    got.contains(record)
                            || !record.isLive()
                            || !(due || passed)
                            || countsAsTrimmed(record, all)
                            || (!record.log.name.equals(name) && record.wentWithAPartition(model))
                            || !wanted.test(record, got.isEmpty() ? null : got.getFirst()),
                    RULE,
                    () -> record + " is missing from " + got);
        }
    }

    /**
     * A history keeps the order that it has once shown, for as long as the keys stay indexed. upgrades.md: before version 6, records "can
     * change places" in the archive if the index is switched on after their append. Bug: history-goes-by-partition.
     */
    private static boolean wasShownBefore(ModelRecord one, ModelRecord other) {
        return one.shownBefore.getOrDefault(other, -1L) > Math.max(one.log.withoutKeysIndex, other.log.withoutKeysIndex)
                && !(one.mayChangePlaces.contains(other) && (one.isArchived() || other.isArchived()));
    }

    /** Within one entry, only the records of one partition have an order that the model knows. */
    static boolean isBefore(ModelRecord one, ModelRecord other) {
        return one.log.equals(other.log) ? one.offset < other.offset : one.appendedIndex < other.appendedIndex;
    }

    /**
     * keys.md: "An open Kafka transaction that hides a record of the key holds back the newer records of all partitions." Bug:
     * transaction-holds-back-older-records.
     */
    private boolean isHeldBack(ModelRecord record, List<ModelLog> partitions, List<ModelRecord> all) {
        return partitions.stream()
                .filter(log -> all.stream()
                        .anyMatch(other -> other.log.equals(log)
                                && other.visibleIndex > beganIndex
                                && other.removedIndex > beganIndex))
                .flatMap(log -> log.records.values().stream())
                .anyMatch(other -> other.visibleIndex > beganIndex
                        && other.removedIndex > beganIndex
                        && other.appendedIndex <= record.appendedIndex);
    }

    /**
     * keys.md: if trims "remove records of a key, its older ones in other partitions count as removed, too". Bug:
     * trim-hides-newer-records.
     */
    static boolean countsAsTrimmed(ModelRecord record, List<ModelRecord> all) {
        return all.stream()
                .anyMatch(other -> !other.log.equals(record.log)
                        && other.offset < other.log.start
                        && other.removal != ModelRecord.Removal.ABORTED
                        && other.appendedIndex >= record.appendedIndex);
    }
}
