package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Range;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** The deletions that can be undone. See docs/operate/recovery.md. */
public final class ModelDeletions {
    public PurgeRule mayPurge = (_, _, _) -> true;

    /** The first logs of the deletions that somebody has asked to make final. */
    public final Set<ModelLog> purgedByHand = new HashSet<>();

    private final Model model;

    /** By the id of the log, or of partition 0. */
    private final NavigableMap<Long, Deleted> byId = new TreeMap<>();

    private final List<Departure> departures = new ArrayList<>();

    private record Departure(ModelLog log, String name, long end) {
        boolean hadName(String any) {
            return name.equals(any) || name.replaceFirst("/\\d+$", "").equals(any);
        }
    }

    /** Says whether the leader may make a deletion final so many milliseconds after it. */
    public interface PurgeRule {
        boolean test(long ageMs, boolean hasArchived, long deletedIndex);
    }

    /** A single log has 0 partitions. */
    public record Deleted(String name, int partitions, List<ModelLog> logs) {}

    ModelDeletions(Model model) {
        this.model = model;
    }

    /** Returns the deletions that can be undone, by id. */
    public List<Deleted> all() {
        return List.copyOf(byId.values());
    }

    /**
     * keys.md: an offset is refused if a deleted log "of the same name has another value or event of the key at that offset, or has removed or archived
     * the record there", and once that log is purged or renamed, below its end. Bugs: any-namesake-refuses-an-offset, former-name-refuses-any-offset.
     */
    public boolean makeAmbiguous(String name, String key, long offset, long sinceIndex) {
        if (offset >= 0
                && (departures.stream().anyMatch(left -> left.hadName(name) && offset < left.end)
                        || wasBehindAGap(name, offset))) {
            return true;
        }
        return offset >= 0
                && model.allLogs().stream()
                        .filter(log -> offset < log.end)
                        .filter(log -> LongStream.rangeClosed(sinceIndex, model.index())
                                .anyMatch(index -> isKeptAs(log, name, index)))
                        .map(log -> log.records.get(offset))
                        .anyMatch(record -> record == null
                                || !record.isLive()
                                || record.isArchived()
                                || record.lost
                                || (key.equals(record.payload.key()) && record.payload.value() != null));
    }

    /** keys.md: "The same holds for the common name of numbered logs, once a deletion has cut some of them off." */
    private boolean wasBehindAGap(String name, long offset) {
        return model.allLogs().stream()
                .flatMap(
                        gap -> gap.deletions().filter(index -> gap.nameAt(index).startsWith(name + "/")))
                .anyMatch(index -> model.allLogs().stream()
                        .anyMatch(log -> offset < log.end
                                && log.existsAt(index)
                                && log.nameAt(index).startsWith(name + "/")
                                && isBehindAMissingLog(log, name, index)));
    }

    private boolean isBehindAMissingLog(ModelLog log, String name, long index) {
        return IntStream.range(0, LogName.partitionNumber(log.nameAt(index)))
                .anyMatch(number ->
                        model.allLogs().stream().noneMatch(other -> other.existsAt(index, name + "/" + number)));
    }

    /** Returns whether the cluster must know that a log has had the name of another one. upgrades.md: it forgets those that went before version 6. */
    public boolean isKnownBeside(ModelLog earlier, ModelLog successor) {
        return LongStream.rangeClosed(successor.namedIndex, model.index())
                        .allMatch(index -> isKeptAs(earlier, successor.name, index))
                || (!earlier.equals(successor)
                        && departures.stream()
                                .anyMatch(left -> left.log.equals(earlier) && left.hadName(successor.name)));
    }

    /** Call this before a log is purged, deleted for good, or undeleted under another name. */
    void leavesItsName(ModelLog log) {
        if (model.version() >= StateVersion.KEY_VERSIONS) {
            departures.add(new Departure(log, log.name, log.end));
        }
    }

    private static boolean isKeptAs(ModelLog log, String name, long index) {
        return log.isRecoverableAt(index)
                && (log.nameAt(index).equals(name)
                        || log.nameAt(index).replaceFirst("/\\d+$", "").equals(name));
    }

    /** Returns the logs that an undelete would bring back together with this one. */
    List<ModelLog> togetherWith(ModelLog log) {
        return byId.values().stream()
                .map(Deleted::logs)
                .filter(logs -> logs.contains(log))
                .findAny()
                .orElse(List.of());
    }

    void delete(List<ModelLog> logs, Command.SoftDelete delete) {
        for (ModelLog log : logs) {
            log.deletedIndex = model.index();
            log.deletedMs = Math.min(model.nowMs, delete.timestampMs()); // the time runs from the request
            log.recoverable = true;
        }
        byId.put(
                logs.getFirst().id,
                new Deleted(delete.series().name(), delete.series().count(), logs));
    }

    Grounds grounds(Command.Undelete undelete) {
        Deleted deleted = byId.get(undelete.id());
        if (deleted == null) {
            return new Grounds().must(true, Reason.LOG_NOT_FOUND);
        }
        boolean taken = model.find(undelete.name()).isPresent()
                || (deleted.partitions > 0
                        && IntStream.rangeClosed(0, deleted.partitions)
                                .anyMatch(number -> model.find(undelete.name() + "/" + number)
                                        .isPresent()));
        // partitions.md: a partition is refused if its topic "has lost records or partitions since the deletion".
        ModelLog log = deleted.logs.getFirst();
        boolean bringsRecordsToTopic =
                deleted.partitions == 0 && log.start < log.end && model.topics.guardsKeysAt(undelete.name());
        Grounds grounds = new Grounds()
                .must(taken, Reason.LOG_EXISTS)
                .may(undelete.checksKeys() && bringsRecordsToTopic, Reason.TOPIC_CONFLICT);
        return deleted.partitions > 0 ? grounds : grounds.and(model.topics.creation(undelete.name(), Map.of()));
    }

    boolean renames(Command.Undelete undelete) {
        return byId.containsKey(undelete.id()) && !byId.get(undelete.id()).name.equals(undelete.name());
    }

    void undelete(Command.Undelete undelete) {
        Deleted deleted = byId.remove(undelete.id());
        for (ModelLog log : deleted.logs) {
            log.absences.add(Range.closedOpen(log.deletedIndex, model.index()));
            log.deletedIndex = ModelRecord.NEVER;
            log.namedIndex = model.index();
            log.recoverable = false;
            if (!undelete.name().equals(deleted.name)) {
                leavesItsName(log);
                log.producers.renamed();
                log.rename(model.index(), undelete.name() + log.name.substring(deleted.name.length()));
            }
            model.queues.undeleted(log, undelete.timestampMs());
            if (!undelete.changes().isEmpty()) {
                log.settings.putAll(undelete.changes());
                log.alteredIndex = model.index();
            }
        }
        if (deleted.partitions > 0) {
            model.topics.altered(deleted.logs.getFirst(), undelete.changes());
        }
        if (deleted.partitions == 0) {
            model.topics.undeleted(deleted.logs.getFirst());
        }
    }

    void purge(Command.Purge purge) {
        for (long id : purge.ids()) {
            if (byId.containsKey(id) && !model.replica.deletedLogs().isRecoverable(id)) {
                List<ModelLog> logs = byId.remove(id).logs;
                long ageMs =
                        model.nowMs + model.clocks.slackSince(logs.getFirst().deletedIndex) - logs.getFirst().deletedMs;
                logs.getFirst().purgeWasDue = mayPurge.test(
                        ageMs,
                        logs.stream().flatMap(ModelLog::live).anyMatch(ModelRecord::isArchived),
                        logs.getFirst().deletedIndex);
                check(
                        purgedByHand.contains(logs.getFirst()) || logs.getFirst().purgeWasDue,
                        "a deletion can be undone for the stated time",
                        () -> logs.getFirst().name + " is purged after " + ageMs + " ms");
                for (ModelLog log : logs) {
                    log.live().forEach(record -> record.remove(ModelRecord.Removal.DELETED, model.index()));
                    leavesItsName(log);
                    log.recoverable = false;
                    log.purgedIndex = model.index();
                }
            }
        }
    }

    void compare() {
        List<Long> found = model.replica
                .deletedLogs()
                .recoverableUpTo(Long.MAX_VALUE)
                .map(RecoverableLog::id)
                .sorted()
                .toList();
        check(
                found.equals(List.copyOf(byId.keySet())),
                "only a purge makes a deletion final",
                () -> found + " for " + byId.keySet());
    }
}
