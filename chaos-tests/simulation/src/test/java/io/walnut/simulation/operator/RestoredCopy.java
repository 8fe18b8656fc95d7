package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.grpc.MethodDescriptor;
import io.walnut.cli.backup.BackupLocation;
import io.walnut.cli.backup.DamagedBackupException;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.ConfigException;
import io.walnut.node.grpc.SocketlessServer;
import io.walnut.node.keys.WriteOrder;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.read.PageReader;
import io.walnut.node.security.Caller;
import io.walnut.node.service.InMemoryGroup;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.task.Environment;
import io.walnut.protocol.admin.v1.ImportKeysRequest;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.Operation;
import io.walnut.simulation.model.StateFields;
import io.walnut.simulation.model.StateRules;
import io.walnut.simulation.model.Trait;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.machine.LogExport;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Runs the copy of {@code restore-log} into a cluster of its own, interrupts it, and compares the result with the model. See "Restoring a log
 * or a topic" in docs/operate/backup.md.
 */
record RestoredCopy(Scene scene, RestoredState expected, long index, RestoredRecords.Losses losses) {
    private static final String RULE = "restore-log gives back all that was there";

    /** Ends a run, as a signal does. */
    private static final class InterruptedRestoreException extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    /** Restores the whole topic of a partition, unless it has lost records. */
    void restoreAndCompare(ModelLog log, BackupLocation.Copy copy, Set<Trait> traits) throws IOException {
        LogStateMachine model = expected.expected;
        var _ = model.apply(
                Math.max(index + 1, model.nextLsn()), new Command.Upgrade(StateVersion.WHOLE_RESTORES).encode());
        KnownTopic topic = model.topics()
                .of(log.nameAt(index))
                .filter(_ -> log.existsAt(index) || log.isRecoverableAt(index))
                // The search has put a deleted partition in the place of its successor, which restore-log restores
                // alone.
                .filter(_ -> scene.model.find(log.nameAt(index), index).orElse(log) == log)
                .orElse(null);
        // A later state has the partitions of a topic that was deleted for good only as single logs.
        boolean whole = topic != null
                && copy.index() == index
                && !scene.group.store.hasDamage()
                && model.logs().describe(topic.name()).isEmpty();
        if (!whole && LogName.partitionNumber(log.name) >= 0) {
            return;
        }
        String name = whole ? topic.name() : log.nameAt(index);
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            // The cluster's clock is the real one, which may be behind the simulated times.
            var _ = group.member.submit(new Command.Create(model.timeMs(), "other").encode());
            LogStateMachine state = group.member.logs().pages().state();
            var server = new SocketlessServer(service, _ -> "n1");
            for (int calls = 1 + (int) (index % 4); !restore(copy, name, state, server, calls); calls += 3) {
                check(
                        state.logs().describe(whole ? name + "/0" : name).isEmpty(),
                        "a restore becomes visible in one step",
                        () -> name);
            }
            for (int number = 0; number < (whole ? topic.partitions() : 1); number++) {
                compare(
                        model.logs()
                                .describe(whole ? topic.partition(number) : name)
                                .orElseThrow(),
                        group);
            }
            if (whole && model.logs().policy(topic.id()).findsKeys()) {
                compareKeyOrder(topic, copy, group.member.logs().pages());
            }
            // A later state, which has the log as a deleted one, has forgotten the keys that expired in between.
            compareKeys(
                    model,
                    copy.index() == index ? model.timeMs() : scene.scheduler.millis(),
                    state,
                    model.logs().describe(whole ? name + "/0" : name).orElseThrow());
            StateRules.checkInvariants("the cluster of a restore", state);
            scene.model.situations.arose(Operation.RESTORE_LOG, traits);
        } catch (ConfigException e) {
            throw new IllegalStateException(e);
        } catch (IOException e) {
            // "The command stops at lost records." The caller has read only one partition.
            // Bug: restore-log-refuses-topics.
            if (!whole || !String.valueOf(e.getMessage()).contains("--skip-lost") || !mayHaveLostRecords(topic)) {
                check(e instanceof DamagedBackupException, RULE, e::toString);
                throw e; // the caller knows whether it has damaged the backup
            }
        }
    }

    private boolean mayHaveLostRecords(KnownTopic topic) {
        return IntStream.range(0, topic.partitions())
                .mapToObj(number -> expected.expected
                        .logs()
                        .describe(topic.partition(number))
                        .orElseThrow())
                .anyMatch(log -> LongStream.range(log.startOffset(), log.endOffset())
                        .anyMatch(offset -> losses.explain(log.id(), offset)));
    }

    /** Returns false if the run was interrupted, after so many calls. */
    private boolean restore(
            BackupLocation.Copy copy, String name, LogStateMachine state, SocketlessServer server, int calls)
            throws IOException {
        var context = new CallContext(
                "call",
                Caller.inProcess("n1"),
                new SimulatedClient(scene, "The operator"),
                OptionalLong.empty(),
                Environment.system());
        int[] left = {calls};
        boolean[] sentKeys = {false};
        try {
            copy.into(name, state::version, (method, request) -> {
                if (left[0]-- == 0 && !sentKeys[0]) {
                    throw new InterruptedRestoreException();
                }
                sentKeys[0] |= request instanceof ImportKeysRequest;
                return serve(server, method, request, context);
            });
            return true;
        } catch (InterruptedRestoreException e) {
            return false;
        }
    }

    /**
     * Repeats calls, as a client does after a lost response. This cluster does not store idempotency keys in a log, so the keys are sent only
     * once.
     */
    private static Object serve(
            SocketlessServer server, MethodDescriptor<?, ?> method, Object request, CallContext context) {
        try {
            if (!(request instanceof ImportKeysRequest)) {
                var _ = server.serve(method, request, context);
            }
            SocketlessServer.Answer answer = server.serve(method, request, context);
            check(answer.status().isOk(), RULE, () -> method.getBareMethodName() + " gets " + answer.status());
            return answer.response();
        } catch (InterruptedException | ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    private void compare(LogInfo source, InMemoryGroup group) throws IOException {
        PageReader pages = group.member.logs().pages();
        LogInfo copy = pages.state().logs().describe(source.name()).orElseThrow();
        ModelLog log = scene.model.log(source.id());
        check(
                List.of(copy.startOffset(), copy.endOffset(), copy.createdMs())
                        .equals(List.of(source.startOffset(), source.endOffset(), source.createdMs())),
                RULE,
                () -> copy + " for " + source);
        RestoredRecords.read(copy, offset -> {
                    RecordPage page = pages.read(
                                    copy.id(), new PageReader.Query(offset, copy.endOffset(), 1000, 1 << 20, null))
                            .orElseThrow();
                    for (RecordPage.Run run : page.runs()) {
                        ModelRecord record = log.records.get(run.baseOffset());
                        check(
                                Math.abs(record.appendedMs - run.timestampMs())
                                        <= scene.model.clocks.slackSince(record.appendedIndex),
                                RULE,
                                () -> record + " has the time " + run.timestampMs());
                    }
                    return page;
                })
                .compare(RULE, log, index, losses);
        Map<String, String> found = StateFields.ofCopy(pages.state(), copy.id());
        Map<String, String> wanted = StateFields.ofCopy(expected.expected, source.id());
        if (pages.state().version() >= StateVersion.RETURNED_LOCKS) { // backup.md: "that attempt is not counted"
            wanted.replaceAll((path, value) -> value.replaceAll("\\bLOCKED\\b", "RENEWED"));
            // These two follow from the ranges.
            Stream.of(found, wanted)
                    .forEach(each -> each.keySet().removeIf(path -> path.matches(".*]\\.(retries|failures)")));
        }
        // If the deletion has aborted a transaction, the log remembers more batches of that producer. They cannot be
        // repeated anyway. backup.md: they are "left out, as after an abort". Bug: restore-log-restarts-producers.
        // A log that "has been renamed or restored before" may end the epochs of its producers; see "Idle producers".
        if (!log.renames().isEmpty()
                || (!log.exists()
                        && log.records.values().stream()
                                .anyMatch(record -> record.appendedIndex <= index
                                        && (record.open || record.decidedIndex > index)))) {
            found.put("log.packedProducers", producerIds(pages.state(), copy.id()));
            wanted.put("log.packedProducers", producerIds(expected.expected, source.id()));
        }
        check(
                found.equals(wanted),
                RULE,
                () -> source.name() + " and the model at index " + index + " are " + Maps.difference(found, wanted));
    }

    /** backup.md: "a get and a history answer as they did in the source". The model has no order within an entry, but the source has. */
    private void compareKeyOrder(KnownTopic topic, BackupLocation.Copy source, PageReader copy) throws IOException {
        record Write(ModelRecord record, int partition, WriteOrder inSource, WriteOrder inCopy) {}
        Map<String, List<Write>> byKey = new TreeMap<>();
        for (int number = 0; number < topic.partitions(); number++) {
            String name = topic.partition(number);
            ModelLog log = scene.model.log(
                    expected.expected.logs().describe(name).orElseThrow().id());
            long copyId = copy.state().logs().describe(name).orElseThrow().id();
            for (ModelRecord record : log.records.values()) {
                if (record.payload.key() != null
                        && !record.open
                        && record.decidedIndex <= index
                        && index < record.removedIndex) {
                    boolean isValue = record.payload.value() != null;
                    byKey.computeIfAbsent(record.payload.key(), _ -> new ArrayList<>())
                            .add(new Write(
                                    record,
                                    number,
                                    WriteOrder.of(source.pages(log.id, record.offset), log.id, record.offset, isValue)
                                            .orElseThrow(),
                                    WriteOrder.of(copy, copyId, record.offset, isValue)
                                            .orElseThrow()));
                }
            }
        }
        for (List<Write> writes : byKey.values()) {
            for (Write one : writes) {
                for (Write other : writes) {
                    // In a tie, the lower partition has the newer record.
                    check(
                            one.partition >= other.partition
                                    || (one.inSource.compareTo(other.inSource) < 0)
                                            == (one.inCopy.compareTo(other.inCopy) < 0),
                            "a copy keeps the order of a key's records",
                            () -> one + " and " + other);
                }
            }
        }
    }

    private static String producerIds(LogStateMachine state, long logId) {
        return state.producers().of(logId).stream()
                .map(info -> info.producer().producerId())
                .sorted()
                .toList()
                .toString();
    }

    /** The model's replica has no files, so this looks at the keys in its heap. */
    private void compareKeys(LogStateMachine model, long timeMs, LogStateMachine state, LogInfo first) {
        long lastAppendMs = model.logs().list(first.name().replaceFirst("/0$", "/"), "", Integer.MAX_VALUE).stream()
                .filter(log -> first.name().endsWith("/0")
                        && LogName.partitionNumber(log.name()) >= 0
                        && state.logs().describe(log.name()).isPresent())
                .mapToLong(LogInfo::lastAppendMs)
                .reduce(first.lastAppendMs(), Math::max);
        long scope = state.logs().describe(first.name()).orElseThrow().id();
        var export = new LogExport(model);
        Set<FirstAppend> found = new HashSet<>(new LogExport(state).recentKeys());
        for (FirstAppend stored : export.recentKeys()) {
            FirstAppend key = export.visible(stored);
            boolean due = key.timestampMs() >= first.createdMs()
                    && key.timestampMs() <= lastAppendMs
                    && key.expiresMs() > Math.max(timeMs, model.timeMs());
            check(
                    !due
                            || found.contains(new FirstAppend(
                                    key.id().restoredInto(scope),
                                    key.contentHash(),
                                    key.firstOffset(),
                                    key.timestampMs(),
                                    key.expiresMs())),
                    RULE,
                    () -> key + " is missing");
        }
    }
}
