package io.walnut.simulation.workload;

import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * The reasons for which a node may refuse one call before it writes a command, as conditions on the model. The model judges the refusals of
 * commands, and {@link Troubles} knows those that faults cause.
 */
public final class Reasons {
    final List<Reason> all = new ArrayList<>();
    private final Model model;

    /** Whether the node may answer from an old state. */
    boolean allowsStale;

    /** @param compels whether the call must fail if the condition holds from its start to its end */
    record Reason(Code code, BooleanSupplier condition, boolean compels) {}

    Reasons(Model model) {
        this.model = model;
    }

    public Reasons may(Code code, BooleanSupplier condition) {
        all.add(new Reason(code, condition, false));
        return this;
    }

    public Reasons must(Code code, BooleanSupplier condition) {
        all.add(new Reason(code, condition, true));
        return this;
    }

    /** For a condition on the log that has a name at the moment. */
    public Reasons may(Code code, String log, Predicate<ModelLog> condition) {
        return may(code, () -> model.find(log).filter(condition).isPresent());
    }

    public Reasons must(Code code, String log, Predicate<ModelLog> condition) {
        return must(code, () -> model.find(log).filter(condition).isPresent());
    }

    /**
     * The call may copy the deletes among some records to a partition. partitions.md: "While an open Kafka transaction hides a value that was
     * written outside the key's partition, a delete of that key can fail".
     */
    Reasons copyingDeletes(String partition, List<WrittenRecord> records) {
        List<String> deleted = records.stream()
                .filter(record -> record.value() == null)
                .map(WrittenRecord::key)
                .toList();
        return may(
                Code.OVERLOADED,
                partition,
                log -> log.isCompacted()
                        && log.records.tailMap(log.stableOffset()).values().stream()
                                .anyMatch(hidden -> hidden.payload.value() != null
                                        && deleted.contains(hidden.payload.key())
                                        && model.topics.isOutsideItsKeysPartition(hidden)));
    }

    /** upgrades.md lists the features that are refused before each version of the state. Bug: old-features-need-a-new-state. */
    public Reasons needs(int version) {
        return may(Code.REFUSED, () -> model.version() < version)
                .may(Code.UNAVAILABLE, () -> model.version() < version);
    }

    /** The call gives a log these settings. */
    public Reasons needs(Map<Setting, Long> settings) {
        settings.forEach((setting, value) -> needs(
                switch (setting) {
                    case INDEX_KEYS -> value == 0 ? 2 : 5;
                    case KEEP_LOCAL_MS, KEEP_LOCAL_BYTES, MIN_COMPACTION_LAG_MS, IDEMPOTENCY_WINDOW_MS ->
                        value == 0 ? 2 : 3;
                    default -> 2;
                }));
        return this;
    }

    public Reasons at(Consistency consistency) {
        allowsStale = consistency != Consistency.LINEARIZABLE;
        return this;
    }

    /** The call needs a log of this name. */
    public Reasons log(String name) {
        return may(Code.LOG_NOT_FOUND, () -> model.find(name).isEmpty());
    }

    /** The call needs exactly this log. */
    public Reasons log(LogInfo log) {
        return must(Code.LOG_NOT_FOUND, () -> !model.log(log.id()).existsAs(log.name()));
    }

    /** The call needs a log or a topic of this name, and may fail if one of the partitions is deleted meanwhile. */
    public Reasons logOrTopic(String name) {
        List<ModelLog> before = model.logsOf(name);
        return may(
                Code.LOG_NOT_FOUND,
                () -> model.logsOf(name).isEmpty() || !model.logsOf(name).containsAll(before));
    }

    /** The call names an offset that readers must be able to reach. */
    public Reasons readable(String log, long offset) {
        return must(Code.OFFSET_BEYOND_END, log, found -> offset > found.stableOffset());
    }

    /** Adds the reasons of a call that may or may not be a part of this one, except those for one code. */
    public void possibly(Reasons other, Code except) {
        other.all.stream()
                .filter(reason -> reason.code != except)
                .forEach(reason -> may(reason.code, reason.condition));
    }

    public Reasons and(Reasons other) {
        all.addAll(other.all);
        return this;
    }
}
