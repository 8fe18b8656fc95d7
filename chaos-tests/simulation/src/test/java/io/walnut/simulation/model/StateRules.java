package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** A state keeps its own invariants, and gives the same answers whether it has its batches in files, or was loaded from a snapshot. */
public final class StateRules {
    /** How many batches of each log are also searched for, because each search reads files. */
    private static final int SEARCHES = 8;

    /** Two states with equal answers look the same to all readers. */
    public record Answer(String question, Object value) {}

    private StateRules() {}

    public static void checkInvariants(String owner, LogStateMachine state) {
        for (var violations : List.of(state.violations(), state.check())) {
            check(violations.isEmpty(), "the state keeps its invariants", () -> owner + " has " + violations);
        }
    }

    /** The member must have applied all entries. */
    public static void checkSameAsReplica(LogStateMachine member, Model model) {
        checkSame("a member has the state of the replica", member, answers(model.replica));
    }

    /** Loads a snapshot into an empty directory, which it then deletes. */
    public static void checkSnapshot(InputStream image, Path files, Path directory, List<Answer> expected)
            throws IOException {
        try (var loaded = new LogsState(directory, Long.MAX_VALUE)) {
            loaded.load(image, files);
            checkSame("a snapshot restores the state", loaded.state(), expected);
            checkInvariants("the snapshot", loaded.state());
        }
        DurableFiles.deleteTree(directory);
    }

    private static void checkSame(String rule, LogStateMachine state, List<Answer> expected) {
        List<Answer> found = answers(state);
        for (int i = 0; i < expected.size(); i++) {
            int at = i;
            check(
                    found.get(at).equals(expected.get(at)),
                    rule,
                    () -> "found " + found.get(at) + ", expected " + expected.get(at));
        }
    }

    /** The answers are ordered so that each comes after the ones that decide whether its question is asked. */
    public static List<Answer> answers(LogStateMachine state) {
        List<Answer> answers = new ArrayList<>(List.of(
                new Answer("ids", state.logs().ids()),
                new Answer("names", state.logs().list("", "", Integer.MAX_VALUE)),
                new Answer("version", state.version()),
                new Answer("time", state.timeMs()),
                new Answer("deleted logs", state.deletedLogs().size()),
                new Answer("transactional ids", state.transactions().all()),
                new Answer("users and ACLs", state.access().startingWith("")),
                new Answer("writes of keys", state.keys().writeCount()),
                new Answer("idempotency log", state.keys().idempotencyLog()),
                new Answer("barred pack", state.archive().barred()),
                new Answer("needed packs", List.copyOf(state.archive().neededPacks())),
                new Answer("dead bytes", List.copyOf(state.archive().packsWithDeadBytes()))));
        // StateFields leaves out the index of these names. Bug: snapshot-forgets-deleted-names.
        state.deletedLogs()
                .recoverableUpTo(Long.MAX_VALUE)
                .forEach(log -> answers.add(new Answer(
                        "deletions of " + log.name(),
                        state.deletedLogs()
                                .recoverableAs(log.name())
                                .map(RecoverableLog::id)
                                .toList())));
        for (long id : state.logs().ids()) {
            addLog(state, state.logs().describe(id).orElseThrow(), answers);
        }
        StateFields.ofCluster(state).forEach((path, value) -> answers.add(new Answer(path, value)));
        answers.add(new Answer("further fields", "none"));
        return answers;
    }

    private static void addLog(LogStateMachine state, LogInfo log, List<Answer> answers) {
        long id = log.id();
        Batches.Span span = state.batches().span(id, 0, Integer.MAX_VALUE).orElseThrow();
        answers.add(new Answer("batches of " + log.name(), span));
        answers.add(new Answer(
                "description of " + log.name(),
                List.of(
                        state.logs().details(log.name()),
                        state.logs().policy(id),
                        state.logs().attributes(id),
                        state.topics().of(log.name()).filter(_ -> state.topics().areStored()),
                        state.logs().cursors(log.name()),
                        state.producers().of(id),
                        Set.copyOf(state.transactions().openIn(id)),
                        state.archive().extents(id).list())));
        var queues = state.queues();
        for (String name : state.logs().cursors(log.name()).keySet()) {
            answers.add(new Answer(
                    "jobs of " + log.name(), List.of(queues.info(id, name, 0), queues.unfinished(id, name))));
        }
        List<BatchLocation> batches = span.batches();
        for (int i = 0; i < batches.size(); i += 1 + batches.size() / SEARCHES) {
            BatchLocation batch = batches.get(i);
            long recordMs =
                    state.batches().highestRecordTime(id, batch.endOffset()).orElseThrow();
            answers.add(new Answer(
                    "searches for offset " + batch.baseOffset() + " of " + log.name(),
                    List.of(
                            recordMs,
                            state.batches().locate(id, batch.endOffset() - 1, 2),
                            state.batches().offsetAt(id, batch.timestampMs()),
                            state.batches().offsetAt(id, batch.timestampMs() + 1),
                            state.batches().skipToRecordTime(id, 0, log.endOffset(), recordMs),
                            state.batches()
                                    .skipToRecordTime(id, batch.baseOffset(), log.endOffset(), batch.timestampMs()))));
        }
    }
}
