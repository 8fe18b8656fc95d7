package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.StateFields;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The state that a restore to an index must have besides the records, and the state that it must have dropped. The expected state comes from a
 * replica that has applied the judged entries, without any image or backup, and has then aborted the open transactions.
 */
final class RestoredState {
    private final Scene scene;
    private final long index;
    final LogStateMachine expected = new LogStateMachine();
    private final Set<Long> transactionalProducers = new HashSet<>();

    RestoredState(Scene scene, long index) {
        this.scene = scene;
        this.index = index;
        long lsn = 0;
        for (; lsn <= index; lsn++) {
            ByteBuffer command = scene.group.entry(lsn).command();
            if (command != null) {
                var _ = expected.apply(lsn, command.duplicate());
            }
        }
        for (TransactionInfo known : expected.transactions().all()) {
            transactionalProducers.add(known.producer().producerId());
            if (known.status() == TransactionInfo.Status.OPEN) {
                var _ = expected.apply(
                        lsn++, new Command.EndTransaction(0, known.id(), known.producer(), false).encode());
            }
        }
    }

    /** For a restore of the whole cluster, and for a takeover. */
    void compareCluster(String rule, LogStateMachine restored) {
        check(
                restored.transactions().all().isEmpty(),
                "a restore forgets all transactional ids",
                () -> restored.transactions().all().stream()
                        .map(TransactionInfo::id)
                        .sorted()
                        .toList()
                        .toString());
        check(restored.version() == expected.version(), rule, () -> "the state has version " + restored.version());
        check(
                restored.access().startingWith("").equals(scene.model.accessAt(index)),
                rule,
                () -> "the users and ACLs differ");
        Map<String, String> found = StateFields.ofCluster(restored);
        Map<String, String> wanted = StateFields.ofCluster(expected);
        // The remains of a log that is deleted for good are left out if no backup has its packs. backup.md: such a log
        // "cannot be undeleted". Bug: restore-purges-deleted-logs.
        for (ModelLog log : scene.model.allLogs()) {
            String prefix = "log " + log.id + ".";
            if (!log.isRecoverableAt(index)
                    && "true".equals(wanted.get(prefix + "deleted"))
                    && !found.containsKey(prefix + "deleted")) {
                wanted.keySet().removeIf(path -> path.startsWith(prefix));
            }
        }
        check(
                found.equals(wanted),
                rule,
                () -> "the state and the model at index " + index + " are " + Maps.difference(found, wanted));
        for (ModelLog log : scene.model.allLogs()) {
            if (log.existsAt(index)) {
                compareLog(rule, log, restored);
                compare(rule, log, identity(restored, log), identity(expected, log));
            }
        }
    }

    /** Compares what {@code restore-log} keeps, too. */
    void compareLog(String rule, ModelLog log, LogStateMachine restored) {
        if (!log.existsAt(index) && expected.logs().describe(log.id).isEmpty()) {
            expected.deletedLogs().reveal(log.nameAt(index), log.id);
        }
        check(
                restored.transactions().openIn(log.id).isEmpty(),
                "a restore aborts the open transactions",
                () -> log.name + " has " + restored.transactions().openIn(log.id));
        compare(rule, log, contents(restored, log), contents(expected, log));
    }

    private void compare(String rule, ModelLog log, Map<String, Object> found, Map<String, Object> wanted) {
        check(
                found.equals(wanted),
                rule,
                () -> log.name + " and the model at index " + index + " are " + Maps.difference(found, wanted));
    }

    private Map<String, Object> contents(LogStateMachine state, ModelLog log) {
        LogInfo info = state.logs().describe(log.nameAt(index)).orElseThrow();
        Map<String, Object> facts = new TreeMap<>(Map.of(
                "start", info.startOffset(),
                "end", info.endOffset(),
                "sealed", info.sealed(),
                "retention", state.logs().settings(log.id),
                "settings", state.logs().policy(log.id),
                "writer epoch", state.logs().writerEpoch(log.id)));
        var queues = state.queues();
        state.logs().cursors(log.nameAt(index)).forEach((name, cursor) -> {
            facts.put("cursor " + name, cursor.offset());
            facts.put("redeliveries of " + name, cursor.redeliveries());
            queues.info(log.id, name, 0).ifPresent(queue -> {
                facts.put("queue " + name, queue);
                facts.put("jobs of " + name, queues.unfinished(log.id, name));
            });
        });
        return facts;
    }

    private Map<String, Object> identity(LogStateMachine state, ModelLog log) {
        return Map.of(
                "log", state.logs().describe(log.id),
                "topic", state.logs().attributes(log.id),
                "leases", state.logs().cursors(log.nameAt(index)),
                "producers",
                        state.producers().of(log.id).stream()
                                .filter(known -> !transactionalProducers.contains(
                                        known.producer().producerId()))
                                .toList());
    }
}
