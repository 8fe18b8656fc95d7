package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** When the settings of a log allow the leader to remove a record or to seal the log. See docs/develop/log-settings.md. */
record RemovalRules(Model model) {
    void judge(ModelLog log, Command command, LogInfo now, OffsetRanges gaps) {
        boolean retention = command instanceof Command.Retain || command instanceof Command.Expire;
        List<ModelRecord> gone = new ArrayList<>();
        for (ModelRecord record : log.records.tailMap(log.start).values()) {
            boolean present = record.offset >= now.startOffset() && gaps.skip(record.offset) == record.offset;
            check(record.isLive() || !present, "a removed record is gone", record::toString);
            if (record.isLive() && !present) {
                check(
                        record.visibleIndex != ModelRecord.NEVER
                                && !(retention && model.queues.keeps(record))
                                && (retention
                                        ? mayExpire(
                                                record,
                                                command instanceof Command.Retain retain
                                                        ? retain.timestampMs()
                                                        : model.nowMs)
                                        : command instanceof Command.Compact compact && mayCompact(record, compact)),
                        "each removal has a reason",
                        () -> record + " is gone; the settings are " + log.settings);
                gone.add(record);
            }
        }
        for (ModelRecord record : gone) {
            record.remove(retention ? ModelRecord.Removal.TRIMMED : ModelRecord.Removal.COMPACTED, model.index());
            if (command instanceof Command.Compact compact) {
                compacted(record, compact.compaction().timestampMs());
            }
        }
        if (!gone.isEmpty()) {
            model.say((retention ? "Retention" : "A compaction") + " removes offsets "
                    + gone.stream().map(record -> record.offset).toList() + " of " + log.name + ".");
        }
        long idleMs = log.setting(Setting.IDLE_SEAL_MS);
        check(
                now.sealed() == log.sealed
                        || (now.sealed()
                                && retention
                                && idleMs > 0
                                && model.mayHaveReached(log.activeMs + idleMs, log.activeIndex)),
                "only an idle log seals itself",
                () -> log.name);
        log.start = now.startOffset();
        log.sealed = now.sealed();
    }

    /** A compaction may overtake the command. The log then ends up as if retention had come first. */
    private boolean mayExpire(ModelRecord record, long decidedMs) {
        ModelLog log = record.log;
        long stable = log.stableOffset();
        List<ModelRecord> rest = log.live()
                .filter(other -> other.offset >= record.offset && other.offset < stable)
                .toList();
        Map<Long, Integer> batches = new HashMap<>();
        log.records.subMap(record.offset, stable).values().stream()
                .filter(other ->
                        other.isLive() || other.compactedMs + model.clocks.slackSince(other.removedIndex) >= decidedMs)
                .forEach(other -> batches.put(other.batchOffset, other.batchBytes));
        boolean countsOffsets = log.isCompacted() || model.version() < StateVersion.INDEX_FILES;
        long ageMs = log.setting(Setting.MAX_AGE_MS);
        return (ageMs > 0 && model.mayHaveReached(record.appendedMs + ageMs, record.appendedIndex))
                || exceeds(countsOffsets ? stable - record.offset : rest.size(), log.setting(Setting.MAX_RECORDS))
                || (batches.size() > 1
                        && exceeds(
                                batches.values().stream()
                                        .mapToLong(bytes -> bytes)
                                        .sum(),
                                log.setting(Setting.MAX_BYTES)));
    }

    private static long liveBytes(ModelLog log) {
        // A pack has only the live part of a batch, so a batch that has lost a record may count for less.
        Map<Long, Integer> wholeBatches = new HashMap<>();
        log.live().forEach(record -> wholeBatches.put(record.batchOffset, record.batchBytes));
        log.records.values().stream()
                .filter(record -> !record.isLive())
                .forEach(record -> wholeBatches.remove(record.batchOffset));
        return wholeBatches.values().stream().mapToLong(size -> size).sum();
    }

    boolean isWithinBytes(ModelLog log) {
        return !exceeds(liveBytes(log), log.setting(Setting.MAX_BYTES))
                || log.live().map(record -> record.batchOffset).distinct().count() == 1
                || model.queues.mayHoldRetention(log);
    }

    void requireApplied(ModelLog log, long timeMs) {
        List<ModelRecord> live = log.live().toList();
        long weekMs = Duration.ofDays(7).toMillis();
        check(
                isWithinBytes(log),
                "retention takes effect",
                () -> log.name + " has " + liveBytes(log) + " bytes; the settings are " + log.settings);
        check(
                log.sealed || log.setting(Setting.IDLE_SEAL_MS) == 0 || log.activeMs > timeMs - weekMs,
                "an idle log seals itself",
                () -> log.name);
        // Frequent compactions can double the time for which deletes are kept.
        long lagMs = log.setting(Setting.MIN_COMPACTION_LAG_MS);
        if (log.isCompacted() && lagMs + 2 * log.settingOrDay(Setting.KEEP_DELETES_MS) < weekMs / 2) {
            for (ModelRecord record : live) {
                check(
                        record.appendedMs > timeMs - weekMs
                                || (record.payload.value() != null && !record.payload.expires())
                                || hasHiddenAValueSince(record, timeMs - log.settingOrDay(Setting.KEEP_DELETES_MS)),
                        "deletes and expired records go in the end",
                        record::toString);
            }
        }
    }

    /** partitions.md: a compaction "keeps a delete [...] while another partition has an older value", or a copy of the delete. It "is checked again after `--keep-deletes`". Bug: deletes-stay-for-ever. */
    private boolean hasHiddenAValueSince(ModelRecord record, long sinceMs) {
        return record.payload.key() != null
                && model.topics.partitionsWith(record.log).stream()
                        .filter(other -> !other.equals(record.log) && other.findsKeys())
                        .flatMap(other -> other.newest(record.payload.key(), model.index()).stream())
                        .anyMatch(older -> (older.isLive() || older.compactedMs > sinceMs)
                                && (older.payload.value() != null
                                        ? older.appendedIndex <= record.appendedIndex
                                        : older.redundant
                                                && !record.redundant
                                                && (record.payload.value() == null
                                                        || older.appendedIndex <= record.appendedIndex)));
    }

    private static boolean exceeds(long value, long limit) {
        return limit > 0 && value > limit;
    }

    private boolean mayCompact(ModelRecord record, Command.Compact compact) {
        ModelLog log = record.log;
        long beganMs = compact.compaction().timestampMs() - model.clocks.slackSince(record.appendedIndex);
        // upgrades.md: before version 4, "A compaction that is under way does not notice that its lag was raised."
        // Bug: sorted-offsets-remove-too-much.
        boolean overtaken = compact.lagMs() == Command.Compact.ANY_LAG
                && beganMs <= log.lagRaisedMs
                && (model.version() < StateVersion.LAG_CHECKS || beganMs <= model.upgradedMs);
        long lagEndMs = record.appendedMs + (overtaken ? 0 : log.setting(Setting.MIN_COMPACTION_LAG_MS));
        return log.isCompacted()
                && model.mayHaveReached(lagEndMs, record.appendedIndex)
                && (isSuperseded(record)
                        || model.mayHaveReached(record.expiresMs(), record.appendedIndex)
                        || (record.payload.value() == null
                                && model.mayHaveReached(
                                        lagEndMs + log.settingOrDay(Setting.KEEP_DELETES_MS), record.appendedIndex)));
    }

    private boolean isSuperseded(ModelRecord record) {
        return record.payload.key() != null
                && record.log.newest(record.payload.key(), model.index()).orElseThrow().offset > record.offset;
    }

    /** The readers of a topic skip the copy, so they would get the value before it, and no delete. */
    private void requireNoCopy(ModelRecord delete) {
        if (delete.redundant
                || !model.topics.isDeclared(delete.log)
                || model.topics.redeclaredIndex(delete.log) > delete.appendedIndex) {
            return;
        }
        model.topics.partitionsWith(delete.log).stream()
                .filter(other ->
                        other.findsKeys() && other.deletions().findAny().isEmpty())
                .flatMap(other -> other.newest(delete.payload.key(), model.index()).stream())
                .forEach(copy -> check(
                        !copy.redundant || !copy.isLive() || copy.appendedIndex != delete.appendedIndex,
                        "a reader of a topic gets each delete",
                        () -> delete + " is gone before " + copy));
    }

    private void compacted(ModelRecord record, long beganMs) {
        ModelLog log = record.log;
        String key = record.payload.key();
        record.compactedMs = model.nowMs;
        // A compaction that began before the switch may have kept its holds only in the memory of the leader.
        if (record.payload.value() != null
                && model.version() >= StateVersion.DELETE_HOLDS
                && beganMs > model.upgradedMs) {
            record.inTablesUntilMs = Math.min(record.expiresMs(), beganMs + log.settingOrDay(Setting.KEEP_DELETES_MS));
        }
        if (key != null && !isSuperseded(record)) {
            requireNoCopy(record);
            for (ModelRecord older :
                    log.records.subMap(log.start, record.offset).values()) {
                if (key.equals(older.payload.key())) {
                    check(
                            !older.isLive() || older.payload.value() == null,
                            "an older value never reappears",
                            () -> record + " no longer hides " + older);
                    check(
                            model.mayHaveReached(older.inTablesUntilMs, older.appendedIndex)
                                    || log.keepDeletesIndex > older.removedIndex,
                            "a delete outlasts the readers of its value",
                            () -> record + " is gone, but a reader may have " + older);
                }
            }
        }
    }
}
