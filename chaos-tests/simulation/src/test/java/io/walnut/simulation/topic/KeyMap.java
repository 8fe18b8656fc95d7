package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.key.GetOperations;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.StateVersion;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Through its name, a topic's keys are one map: the last write of a key counts, in whichever partition it is, and also after a compaction,
 * a trim or retention has removed it. See "Keys" in docs/develop/partitions.md.
 */
public final class KeyMap {
    private final Scene scene;
    private final Model model;
    private final ModelTopic topic;

    /** The records that were written by the topic's name. Each has an event time of its own, so that deletes can be told apart. */
    private final Map<WrittenRecord, Write> writes = new HashMap<>();

    /** The answer to a get. */
    public record Found(String log, long offset, WrittenRecord record) {
        public static Found of(GetOperations.Found found) {
            return new Found(
                    found.log(),
                    found.record().baseOffset(),
                    WrittenRecord.decode(found.record().bytes()).getFirst());
        }
    }

    /** A call that writes by the topic's name. */
    static final class Write {
        final long beganIndex;

        /** The caller has known the topic as it was at this index, or later. */
        final long knownIndex;

        Write(long beganIndex, long knownIndex) {
            this.beganIndex = beganIndex;
            this.knownIndex = knownIndex;
        }
    }

    public KeyMap(Scene scene, String name) {
        this.scene = scene;
        this.model = scene.model;
        this.topic = new ModelTopic(scene.group, name);
    }

    void sending(List<WrittenRecord> records, Write write) {
        records.forEach(record -> writes.putIfAbsent(record, write));
    }

    /** Judges a linearizable get that began at a time. No entry may have been committed since. */
    public void judge(String key, Reply<Optional<Found>> reply, long beganMs) {
        List<ModelRecord> lasts = lastOfEachPartition(key, model.index());
        if (!reply.isFinal() || model.find(topic.name()).isPresent()) { // Reading judges the gets in a single log
            return;
        }
        List<ModelLog> partitions = topic.partitions();
        Code error = partitions.isEmpty()
                ? Code.LOG_NOT_FOUND
                : partitions.stream().allMatch(ModelLog::findsKeys) ? null : Code.INVALID_ARGUMENT;
        if (error != null || !reply.ok()) {
            check(
                    reply.code() == error || (reply.code() == Code.REFUSED && mayRefuse()),
                    "each error has a reason",
                    () -> "a get of " + key + " in " + lasts + " has " + reply + ", expected " + error);
            return;
        }
        List<ModelRecord> counting = counting(key);
        Found found = reply.value().orElse(null);
        check(
                found == null
                        ? counting.isEmpty() || counting.stream().anyMatch(this::mayBeAbsent)
                        : counting.stream().anyMatch(record -> isAt(record, found) && mayBePresent(record, beganMs)),
                "a topic's keys are one map",
                () -> "found " + reply.value() + " for " + key + ", whose last records are " + lasts);
    }

    /** partitions.md: for numbered logs, a call "is refused if one of them may have removed a newer record". Bug: numbered-logs-refuse-gets. */
    boolean mayRefuse() {
        return model.version() >= StateVersion.KEY_VERSIONS
                && !topic.isDeclared()
                && topic.partitions().size() > 1
                && topic.partitions().stream()
                        .anyMatch(log ->
                                log.start > 0 || log.records.values().stream().anyMatch(record -> !record.isLive()));
    }

    /** Returns whether a history must leave out a record, because a trim of another partition has removed a later one. */
    boolean cutsOff(ModelRecord newer, ModelRecord older) {
        return newer.removal == ModelRecord.Removal.TRIMMED
                && newer.appendedIndex > older.appendedIndex
                && Stream.of(newer.log, older.log)
                        .allMatch(log ->
                                log.namedIndex < newer.appendedIndex && wasRemovedAfter(newer, log.keepDeletesIndex))
                && hides(newer, older);
    }

    static boolean isAt(ModelRecord record, Found found) {
        return record.log.name.equals(found.log)
                && record.offset == found.offset
                && record.payload.equals(found.record);
    }

    boolean mayBeAbsent(ModelRecord record) {
        return !record.isLive()
                || record.wasPassedInAFormerPartition(model)
                || record.payload.value() == null
                || record.expiresMs() - model.clocks.slackSince(record.appendedIndex) <= scene.scheduler.millis();
    }

    boolean mayBePresent(ModelRecord record, long sinceMs) {
        return record.isLive()
                && record.payload.value() != null
                && record.expiresMs() >= sinceMs - model.clocks.slackSince(record.appendedIndex);
    }

    /** Includes removed records. */
    List<ModelRecord> lastOfEachPartition(String key, long index) {
        return topic.partitions().stream()
                .flatMap(log -> log.newest(key, index).stream())
                .toList();
    }

    /** Returns the last write of a key, and the earlier writes that a documented exception allows a get to return instead. */
    List<ModelRecord> counting(String key) {
        List<ModelRecord> lasts = lastOfEachPartition(key, model.index());
        return lasts.stream()
                .filter(record -> lasts.stream().noneMatch(other -> isAfter(other, record) && hides(other, record)))
                .toList();
    }

    /** Within one entry, only the records of one call have an order. */
    private boolean isAfter(ModelRecord one, ModelRecord other) {
        if (one.appendedIndex != other.appendedIndex) {
            return one.appendedIndex > other.appendedIndex;
        }
        Write write = writes.get(one.payload);
        return write != null
                && write.equals(writes.get(other.payload))
                && one.payload.eventMs() > other.payload.eventMs();
    }

    private boolean hides(ModelRecord newer, ModelRecord older) {
        if (newer.isLive()) {
            return true;
        }
        // keys.md: lost records "hide nothing, so a get can then return an older value". Bug: trim-uncovers-a-value.
        if (newer.lost) {
            return false;
        }
        // upgrades.md: before version 6, "a trim or a compaction of numbered logs" can uncover an older value.
        if (!topic.isDeclared()
                && model.versionAt(newer.removedIndex - 10) >= StateVersion.KEY_VERSIONS
                && newer.removedIndex > newer.log.withoutKeysIndex + 1) {
            return true;
        }
        // partitions.md: "Gets know nothing of the removals from before you [...] declare the topic".
        // Bug: declared-topic-uncovers-a-value.
        long declaredIndex = model.topics.declaredIndex(newer.log);
        boolean stayed = declaredIndex < 0 || (topic.isDeclared() && wasRemovedAfter(newer, declaredIndex));
        if (newer.removal != ModelRecord.Removal.COMPACTED) {
            // upgrades.md: "Before the switch, a trim of one partition [...] can make gets return an older value".
            // partitions.md: gets then "return the newest record that is left". Bug: trim-uncovers-a-value.
            return topic.isDeclared()
                    && stayed
                    && wasRemovedAfter(newer, model.storedTopicsIndex)
                    && wasRemovedAfter(newer, Math.max(newer.log.withoutKeysIndex, older.log.withoutKeysIndex));
        }
        // The same two sentences apply, unless a delete was copied to the older value. Bug:
        // compaction-uncovers-a-value.
        Write delete = newer.payload.value() == null ? writes.get(newer.payload) : null;
        boolean searched = stayed && wasRemovedAfter(newer, older.log.withoutKeysIndex);
        return (searched && topic.hasAlwaysBeenDeclared())
                || (searched && topic.isDeclared() && newer.appendedIndex > model.storedTopicsIndex)
                || (delete != null && older.visibleIndex <= delete.beganIndex);
    }

    /** Returns whether the leader must have planned the removal of a record after the entry with an index. */
    private boolean wasRemovedAfter(ModelRecord record, long index) {
        return record.appendedIndex > index
                || (record.removedIndex - 10 > index
                        && scene.group.entry(record.removedIndex).timeMs()
                                > scene.group.entry(index + 10).timeMs() + 2000);
    }

    /** Judges an acknowledged delete at once, without waiting for the compaction that would let a value return. */
    void requireDeleted(WrittenRecord delete) {
        Write write = writes.get(delete);
        // partitions.md: "In a compacted topic, a delete goes to each partition that has a value of the key."
        // Java's appends can need 30 seconds "to notice that a topic has become compacted". Bug:
        // delete-misses-a-partition.
        if (topic.partitions().stream().anyMatch(log -> !log.isCompacted() || log.alteredIndex > write.knownIndex)) {
            return;
        }
        for (ModelRecord last : lastOfEachPartition(delete.key(), model.index())) {
            // The delete may wait behind an open transaction.
            boolean followed = last.log.records.tailMap(last.offset, false).values().stream()
                    .anyMatch(later -> later.payload.equals(delete));
            check(
                    followed || last.visibleIndex > write.beganIndex || mayBeAbsent(last),
                    "a delete reaches each partition that has a value",
                    last::toString);
        }
    }
}
