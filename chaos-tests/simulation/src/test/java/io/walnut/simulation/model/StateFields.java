package io.walnut.simulation.model;

import com.google.common.collect.Sets;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Lists every field of a state by its path. A field is compared unless it is named here with a reason, so a restore cannot forget one that is
 * added later.
 */
public final class StateFields {
    /** These fields are derived from the others, or describe where a member stores its batches. The records are compared separately. */
    private static final Set<String> LOCAL = Set.of(
            "BatchIndex.*",
            "LogState.producers",
            "LogState.neededLsn",
            "LogState.heapPlace",
            "OffsetRanges.*",
            "RecentKeyWrites.ring",
            "Catalog.byName",
            "LogStateMachine.images",
            "LogStateMachine.byId",
            "LogStateMachine.index",
            "LogStateMachine.lacksLayers",
            "LogStateMachine.listeners",
            "LogStateMachine.violations",
            "AppliedPosition.nextLsn",
            "AppliedPosition.begunLsn",
            "Catalog.catalogVersion",
            "Catalog.otherCatalogChanges",
            "Catalog.creations",
            "ReturnedLogs.unrecordedUpToMs",
            "ReturnedLogs.unrecordedEnds",
            "BatchCommands.unpacked",
            "TopicGuess.*",
            "Schedules.*",
            "DueLogs.*",
            "LogsById.*",
            "NeededLsns.*",
            "AccessTable.version",
            "DeletedLogs.byName",
            "DeletedLogs.logs",
            "DeletedLogs.recoverable");

    /** A restored cluster forgets transactional ids with their producers, and has its own copies of the packs. Other rules compare these. */
    private static final Set<String> NOT_IN_A_CLUSTER =
            Set.of("TransactionTable.*", "LogState.packedProducers", "ArchiveIndex.*", "Extras.archived");

    /** The table in docs/operate/backup.md says that {@code restore-log} changes these. The test's cluster has no archive. */
    private static final Set<String> NOT_IN_A_COPY = Set.of(
            "LogState.id",
            "LogState.createdMs",
            "Extras.keyScopes",
            "Extras.origin",
            "Extras.lastReturn",
            "Extras.originalName",
            "KeyMetadata.generation",
            "KeyMetadata.forgottenLsn",
            "Extras.historyGaps",
            "Extras.archived",
            "CursorState.owner",
            "CursorState.leaseEpoch",
            "CursorState.leaseExpiresMs",
            "Cursors.rereads",
            "Cursors.unusedCopies",
            "Cursors.heapBytes");

    private final Map<String, String> fields = new TreeMap<>();
    private final Set<String> ignored = new HashSet<>(LOCAL);

    /** The parts of a state refer to each other, but each is listed once. */
    private final Set<Object> parts = Sets.newIdentityHashSet();

    private StateFields(Set<String> alsoIgnored) {
        ignored.addAll(alsoIgnored);
    }

    public static Map<String, String> ofCluster(LogStateMachine state) {
        var all = new StateFields(NOT_IN_A_CLUSTER);
        Stream.of(LogStateMachine.class.getDeclaredFields()).forEach(field -> all.parts.add(read(field, state)));
        all.addFields("state", state);
        logs(state).storedInOrder(0).forEachRemaining(log -> {
            all.addFields("log " + log.id, withExtras(log));
            all.addFields("log " + log.id, log); // images are written from copies, so a copy proves nothing
            if (log.name().equals(LogName.ARCHIVE_PAGES)) { // its gaps follow from the packs, too
                all.fields.remove("log " + log.id + ".extras.compaction.removed");
            }
        });
        return all.fields;
    }

    public static Map<String, String> ofCopy(LogStateMachine state, long logId) {
        var all = new StateFields(NOT_IN_A_COPY);
        all.addFields("log", withExtras(logs(state).stored(logId)));
        all.fields.keySet().removeIf(path -> path.contains("[KEEP_LOCAL_"));
        return all.fields;
    }

    /** A log without settings may or may not have the object that holds them. */
    private static LogState withExtras(LogState log) {
        LogState copy = log.copy();
        var _ = copy.deletedMs();
        return copy;
    }

    private static LogsById logs(LogStateMachine state) {
        try {
            return (LogsById) read(LogStateMachine.class.getDeclaredField("byId"), state);
        } catch (NoSuchFieldException e) {
            throw new IllegalStateException(e);
        }
    }

    private void addFields(String path, Object owner) {
        for (Class<?> type = owner.getClass(); type.getName().startsWith("io.walnut."); type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (!Modifier.isStatic(field.getModifiers())
                        && (owner instanceof LogStateMachine
                                || field.getType().isPrimitive()
                                || !parts.contains(read(field, owner)))
                        && !ignored.contains(type.getSimpleName() + ".*")
                        && !ignored.contains(type.getSimpleName() + "." + field.getName())) {
                    add(path + "." + field.getName(), read(field, owner));
                }
            }
        }
    }

    private void add(String path, Object value) {
        switch (value) {
            case null -> {}
            case LogPolicy policy -> add(path, policy.values(LogSettings.KEEP_ALL));
            case OffsetRanges ranges -> fields.put(path, ranges.toString());
            case Map<?, ?> map -> map.forEach((key, each) -> add(path + "[" + key + "]", each));
            case Set<?> set ->
                fields.put(
                        path,
                        set.stream().map(String::valueOf).sorted().toList().toString());
            case Collection<?> list -> fields.put(path, list.toString());
            case Enum<?> constant -> fields.put(path, constant.name());
            case Object array
            when array.getClass().isArray() -> fields.put(path, Arrays.deepToString(new Object[] {array}));
            case Object part when part.getClass().isHidden() -> {}
            case Object part when part.getClass().getName().startsWith("io.walnut.") -> addFields(path, part);
            default -> fields.put(path, value.toString());
        }
    }

    public static Object read(Field field, Object owner) {
        try {
            field.setAccessible(true);
            return field.get(owner);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }
}
