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
    private final ModelTopic topic;
    private final String name;
    private final String key;
    private final List<ModelLog> logs;
    private final long beganIndex;
    private final KeyMap map;

    /** For a linearizable read that begins now. */
    HistoryCheck(ModelTopic topic, KeyMap map, String key) {
        this.map = map;
        this.topic = topic;
        this.model = topic.group().model;
        this.name = topic.name();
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
                    !isSkipped(record) && got.stream().noneMatch(earlier -> isSurelyRepeatedBy(earlier, record)),
                    RULE,
                    () -> record + " is a copy");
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
            Stream.concat(
                            all.stream().filter(other -> other.removedIndex <= beganIndex && cutsOff(other, shown)),
                            wentWithTheirPartitions(shown))
                    .forEach(removed -> check(
                            removed.redundant || removed.lost || !isBefore(shown, removed),
                            "a history has no silent gap",
                            () -> removed + " is missing after " + shown));
        }
        for (ModelRecord record : all) {
            boolean due = record.visibleIndex <= beganIndex && !isHeldBack(record, now, all);
            boolean passed = got.stream().anyMatch(later -> isBefore(record, later));
            check(
                    got.contains(record)
                            || !record.isLive()
                            || isSkipped(record)
                            || (record.log.withoutHistoryIndex >= record.appendedIndex
                                    && all.stream().anyMatch(other -> areOneDelete(record, other) && !other.redundant))
                            || !(due || passed)
                            || countsAsTrimmed(record, all)
                            || (!record.log.name.equals(name) && record.wasPassedInAFormerPartition(model))
                            || !wanted.test(record, got.isEmpty() ? null : got.getFirst()),
                    RULE,
                    () -> record + " is missing from " + got);
        }
    }

    private static boolean areOneDelete(ModelRecord one, ModelRecord other) {
        return one.payload.value() == null
                && other.payload.value() == null
                && one.appendedIndex == other.appendedIndex
                && !one.log.equals(other.log);
    }

    /** Before version 6, the state does not store when compaction was switched. */
    private boolean isSurelyRepeatedBy(ModelRecord earlier, ModelRecord later) {
        return areOneDelete(earlier, later)
                && earlier.whileCompacted
                && model.versionAt(earlier.appendedIndex) >= StateVersion.KEY_VERSIONS;
    }

    /** keys.md: a delete that a compacted topic has copied to several partitions "is shown once". */
    private boolean isSkipped(ModelRecord record) {
        return record.redundant && !record.log.name.equals(name);
    }

    /**
     * Returns whether a history must leave out the records before one that has been removed. upgrades.md: the state knows nothing of
     * the removals from before version 6, unless the keys are indexed later. partitions.md: "{@code log undelete --force} accepts the result."
     * Bug: history-ignores-earlier-removals.
     */
    private boolean cutsOff(ModelRecord removed, ModelRecord shown) {
        boolean isKnown = model.versionAt(removed.removedIndex) >= StateVersion.HISTORY_GAPS
                || (removed.log.withoutKeysIndex >= removed.removedIndex
                        && model.versionAt(removed.log.withoutKeysIndex + 1) >= StateVersion.HISTORY_GAPS);
        return removed.removal != ModelRecord.Removal.ABORTED
                && (isKnown
                        ? Math.max(removed.log.namedIndex, shown.log.namedIndex) < removed.appendedIndex
                        : !removed.log.equals(shown.log) && map.cutsOff(removed, shown));
    }

    /** Returns the records of the key in the partitions that the topic of a record has lost while it was declared. */
    private Stream<ModelRecord> wentWithTheirPartitions(ModelRecord shown) {
        return model.allLogs().stream()
                .filter(log -> !shown.log.name.equals(name)
                        && log.deletedIndex <= beganIndex
                        && model.versionAt(log.deletedIndex) >= StateVersion.HISTORY_GAPS
                        && model.topics.isDeclared(shown.log)
                        && Math.max(model.topics.declaredIndex(shown.log), shown.log.namedIndex) < log.namedIndex
                        && topic.partitionsAt(log.deletedIndex - 1).containsAll(List.of(log, shown.log)))
                .flatMap(log -> log.records.values().stream())
                .filter(record -> key.equals(record.payload.key())
                        && record.appendedIndex > record.log.namedIndex
                        && record.removal != ModelRecord.Removal.ABORTED);
    }

    /**
     * keys.md: a history is refused "where it reaches a record from before the topic kept histories", if another partition has removed
     * records or has been deleted. Bug: history-is-refused-after-any-trim.
     */
    boolean mayRefuse() {
        List<ModelLog> family = model.allLogs().stream()
                .filter(log -> log.name.startsWith(name + "/"))
                .toList();
        if (model.version() < StateVersion.HISTORY_GAPS
                || model.find(name).isPresent()
                || family.stream()
                        .noneMatch(log -> EventStore.hasRemovedRecords(log)
                                || log.deletions().findAny().isPresent())) {
            return false;
        }
        long begunIndex = family.stream()
                .mapToLong(
                        log -> Math.max(log.withoutHistoryIndex, log.exists() ? model.topics.declaredIndex(log) : -1))
                .max()
                .orElseThrow();
        return !topic.isDeclared()
                || (begunIndex >= 0
                        && topic.partitions().stream()
                                .flatMap(log -> log.records.values().stream())
                                .anyMatch(record ->
                                        key.equals(record.payload.key()) && !isWellAfter(record, begunIndex)));
    }

    /** A trim that the leader has planned before an entry can be applied soon after it. */
    private boolean isWellAfter(ModelRecord record, long index) {
        return record.appendedIndex > index + 10
                && record.appendedMs > topic.group().entry(index + 10).timeMs() + 2000;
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
