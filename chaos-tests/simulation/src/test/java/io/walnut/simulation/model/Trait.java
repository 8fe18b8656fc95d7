package io.walnut.simulation.model;

import io.walnut.wal.logs.LogPolicy.Setting;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A kind of state that a log or a topic can hold. */
public enum Trait {
    OPEN_TRANSACTION,
    LOCKED_JOB,
    SCHEDULED_JOB,
    LEASE,
    NAMED_PRODUCER,
    FRESH_IDEMPOTENCY_KEY,
    LIMIT,
    WRITER_EPOCH,
    SEAL,
    GAP,
    ARCHIVED_RECORD,
    CONTRADICTING_ACLS,
    REUSED_NAME,
    EARLIER_UNDELETE,
    EARLIER_RENAME,
    /** The log can be undeleted. */
    DELETED;

    /** Returns what the logs and the other partitions of their topics hold now. */
    static Set<Trait> of(Model model, List<ModelLog> logs) {
        Set<Trait> found = EnumSet.noneOf(Trait.class);
        logs.stream()
                .flatMap(log -> log.exists()
                        ? Stream.concat(Stream.of(log), model.topics.partitionsWith(log).stream())
                        : model.deletions.togetherWith(log).stream())
                .distinct()
                .forEach(log -> Stream.of(values())
                        .filter(trait -> !found.contains(trait) && trait.isHeldBy(model, log))
                        .forEach(found::add));
        return found;
    }

    private boolean isHeldBy(Model model, ModelLog log) {
        return switch (this) {
            case OPEN_TRANSACTION -> !log.undecided.isEmpty();
            case LOCKED_JOB -> model.queues.of(log).stream().anyMatch(queue -> model.queues.mayHaveLocks(log, queue));
            case SCHEDULED_JOB ->
                !model.queues.of(log).isEmpty()
                        && log.live()
                                .flatMap(record -> record.payload.due().stream())
                                .anyMatch(due -> due.toEpochMilli() > model.nowMs);
            case LEASE -> model.cursors.isLeased(log);
            case NAMED_PRODUCER -> log.producers.named() > 0;
            case FRESH_IDEMPOTENCY_KEY -> log.keysExpireMs > model.nowMs;
            case LIMIT ->
                Stream.of(Setting.MAX_AGE_MS, Setting.MAX_RECORDS, Setting.MAX_BYTES)
                        .anyMatch(limit -> log.setting(limit) > 0);
            case WRITER_EPOCH -> log.writerEpoch > 0;
            case SEAL -> log.sealed;
            case GAP -> log.live().count() < log.end - log.start;
            case ARCHIVED_RECORD -> log.archivedEnd > log.start;
            case CONTRADICTING_ACLS ->
                hasAcl(model, "ALLOW", log.name.replaceFirst("/\\d+$", "")) && hasAcl(model, "DENY", log.name);
            case REUSED_NAME -> model.named(log.name).count() > 1;
            case EARLIER_UNDELETE -> !log.absences.isEmpty();
            case EARLIER_RENAME -> !log.renames().isEmpty();
            case DELETED -> log.recoverable;
        };
    }

    /** See "Users and ACLs" in docs/internals/format-logs.md. */
    private static boolean hasAcl(Model model, String type, String name) {
        return model.accessAt(model.index()).keySet().stream()
                .anyMatch(key -> key.contains("\0TOPIC\0LITERAL\0" + type + "\0") && key.endsWith("\0" + name));
    }
}
