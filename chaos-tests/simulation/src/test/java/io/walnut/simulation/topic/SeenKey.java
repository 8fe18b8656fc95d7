package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import java.util.List;
import java.util.stream.Stream;

/**
 * The version of a key that a linearizable read has returned. In the model, a key has a counter of its writes, and the version stands for the
 * log or topic and that counter. See "Compare and set" in docs/develop/keys.md.
 *
 * @param first the log, or partition 0, when the read ended. Null if the name changed its meaning during the read
 * @param starts the start offsets of all logs of the model when the read began, in their order
 */
record SeenKey(
        ModelTopic topic,
        String key,
        String version,
        boolean present,
        ModelLog first,
        long beganIndex,
        long endedIndex,
        List<Long> starts) {

    /** A read that is under way. */
    record Reading(ModelTopic topic, String key, long beganIndex, List<Long> starts) {
        Reading(ModelTopic topic, String key) {
            this(
                    topic,
                    key,
                    topic.group().model.index(),
                    topic.group().model.allLogs().stream().map(log -> log.start).toList());
        }

        SeenKey returned(String version, boolean present) {
            ModelLog first = topic.logs().stream()
                    .findFirst()
                    .filter(log -> log.namedIndex <= beganIndex)
                    .orElse(null);
            return new SeenKey(
                    topic,
                    key,
                    version,
                    present,
                    first,
                    beganIndex,
                    topic.group().model.index(),
                    starts);
        }
    }

    /** Demands that a record is appended only if the counter has not moved. */
    void guards(WrittenRecord guarded, List<WrittenRecord> batch) {
        topic.group().model.promises.whenAppended(guarded, _ -> {
            List<ModelRecord> unseen = records()
                    .filter(record -> record.visibleIndex > endedIndex
                            && record.visibleIndex != ModelRecord.NEVER
                            && record.removal != ModelRecord.Removal.ABORTED
                            && !record.lost
                            && !batch.contains(record.payload)
                            && wasWrittenToThisTopic(record))
                    .toList();
            check(
                    first == null || (first.equals(topic.logs().getFirst()) && unseen.isEmpty()),
                    "a version holds only while its key is unchanged",
                    () -> guarded + " has not seen " + unseen + " of " + key + " since index " + endedIndex);
        });
    }

    /** An earlier topic of the name can have returned under another one, and the end of a transaction can make records visible there. */
    private boolean wasWrittenToThisTopic(ModelRecord record) {
        List<ModelLog> then = topic.logsAt(record.appendedIndex);
        return then.contains(record.log)
                && (then.getFirst().equals(first) || topic.logs().contains(record.log));
    }

    /** "Writers of different keys do not conflict." */
    boolean mustHold() {
        List<ModelLog> all = List.copyOf(topic.group().model.allLogs());
        List<ModelLog> logs = topic.logs();
        return first != null
                && !logs.isEmpty()
                && topic.group().model.topics.declaredIndex(first) <= beganIndex
                && (logs.size() == 1 || topic.hasAlwaysBeenDeclared())
                && all.stream()
                        .filter(log -> log.hasHadName(topic.name(), beganIndex)
                                || log.name.startsWith(topic.partition(0).replaceFirst("0$", ""))
                                || log.equals(first))
                        .allMatch(log -> log.deletions().allMatch(index -> index <= beganIndex)
                                && (log.namedIndex <= beganIndex || log.namedIndex == log.createdIndex)
                                && (log.withoutKeysIndex < beganIndex || !log.exists()))
                && records()
                        .filter(record -> logs.contains(record.log))
                        .allMatch(record -> record.decidedIndex <= beganIndex
                                && (record.isLive()
                                        ? record.visibleIndex <= beganIndex && !record.payload.expires()
                                        : record.removedIndex <= beganIndex))
                && (present || logs.stream().allMatch(log -> remembers(log, all.indexOf(log))));
    }

    /**
     * keys.md: the version of an absent key also fails if a log "has since removed records, and has no later one left from before the read, and from
     * before the Kafka transactions that were open during it". Bug: any-trim-ends-a-version.
     */
    private boolean remembers(ModelLog log, int position) {
        long removedEnd = log.records.values().stream()
                .filter(record -> !record.isLive())
                .mapToLong(record -> record.offset + 1)
                .max()
                .orElse(0);
        boolean removes = log.start > (position < starts.size() ? starts.get(position) : 0)
                || log.records.values().stream()
                        .anyMatch(record -> !record.isLive() && record.removedIndex > beganIndex);
        long before = topic.logs().stream()
                .flatMap(each -> each.records.values().stream())
                .filter(record -> Math.min(record.visibleIndex, record.removedIndex) > beganIndex)
                .mapToLong(record -> record.appendedIndex - 1)
                .reduce(beganIndex, Math::min);
        return !removes || log.live().anyMatch(record -> record.offset >= removedEnd && record.appendedIndex <= before);
    }

    private Stream<ModelRecord> records() {
        return topic.group().model.allLogs().stream()
                .flatMap(log -> log.records.values().stream())
                .filter(record -> key.equals(record.payload.key()));
    }
}
