package io.walnut.simulation;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.raft.state.LogsState;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/** Checks what the background jobs must have achieved once they have had enough time. */
final class FinalChecks {
    /** An internal log is never deleted, and may have retention settings. */
    private static final long EMPTY_LOG_BYTES = 560;

    private static final Path OPEN_FILES = Path.of("/proc/self/fd");

    /** The classes and fields that may have elements although no log is left. Bug: returned-logs-leak. */
    private static final Set<String> MAY_STAY = Set.of(
            // These have a fixed size.
            "NodeConfig",
            "NodeMetrics",
            "OpenParts.parts",
            "TierLeader.others",
            "KeyIndex.tailLocks",
            "AlterOperations.attributeLocks",
            "QueueOperations.settingsLocks",
            "Listeners.all",
            "Schedules.all",
            "LogsState.listeners",
            "StateUpgrade.supportSettings",
            // Caches with a limit.
            "BatchCommands.unpacked",
            "BackupMarks.marks",
            "IndexDirectory.open",
            "KeyIndex.tails",
            "OldCopies.searches",
            "RangeCache",
            "RateLimiter.accounts",
            "TopicGuess.large",
            "TopicKeys.acceptedFromNanos",
            "TierProblems.suspects",
            "PackRewriter.suspects",
            "PackRewriter.due",
            "PackSweeper.deletable",
            "RetentionScheduler.unstoredHolds",
            // Data that belongs to no log, or to an internal one.
            "AccessTable",
            "FormerNames.ends",
            "RemovedCursorTable",
            "IdempotencyKeys",
            "Rewinds.steps",
            "LogsById.pages",
            "LogsByName.blocks",
            "DueLogs",
            "KeyIndexer.files",
            "ImageLayers.layers",
            "ImageLayers.changed", // the logs that the image deletes from its layers
            "IndexMaintenance.layers",
            "PackSweeper.abandonedSinceMs",
            "PackSweeper.straySinceMs",
            // Kafka's fetch sessions are still open.
            "TailWaiters");

    private FinalChecks() {}

    /** queues.md: with --keep-unfinished, "retention stops at the first unfinished job". Bug: retention-waits-for-any-queue. */
    static boolean isWithinLimits(Scene scene, ModelLog log) {
        long maxRecords = log.setting(Setting.MAX_AGE_MS) > 0
                ? 0
                : log.setting(Setting.MAX_RECORDS) > 0 ? log.setting(Setting.MAX_RECORDS) : Long.MAX_VALUE;
        return log.live().count() <= maxRecords || scene.model.queues.mayHoldRetention(log);
    }

    static void afterQuietWeek(Scene scene) {
        for (ModelLog log : scene.model.logs()) {
            List<ModelRecord> live = log.live().toList();
            List<String> keys = live.stream()
                    .map(record -> record.payload.key())
                    .filter(Objects::nonNull)
                    .toList();
            check(log.stableOffset() == log.end, "every transaction ends", () -> log.name);
            check(isWithinLimits(scene, log), "retention takes effect", live::toString);
            check(
                    !log.isCompacted() || Set.copyOf(keys).size() == keys.size(),
                    "compaction takes effect",
                    live::toString);
        }
        for (SimulatedNode node : scene.group.nodes) {
            var access = node.running().orElseThrow().logs().replica().access().startingWith("");
            check(
                    access.equals(scene.model.accessAt(scene.model.index())),
                    "every member has the users and ACLs",
                    () -> node.id + " " + access);
            check(
                    node.alarms.equals(SimulatedNode.ArchiveAlarms.NONE),
                    "an alarm ends with its cause",
                    () -> node.id + " " + node.alarms);
        }
    }

    static void afterDeletion(Scene scene) throws IOException {
        for (SimulatedNode node : scene.group.nodes) {
            LogStateMachine state =
                    node.running().orElseThrow().member().logs().pages().state();
            node.takeSnapshot();
            check(
                    state.heapUsage().bytes() - state.access().heapBytes()
                            <= (state.logs().size() - state.logs().namedLogs()) * EMPTY_LOG_BYTES,
                    "the heap ends empty",
                    () -> node.id + " " + state.heapUsage());
            check(
                    node.disk.entries().isEmpty(),
                    "the WAL ends empty",
                    () -> node.id + " " + node.disk.entries().keySet());
            checkFiles(node, state);
            SimulatedNode.Running run = node.running().orElseThrow();
            var left = Leftovers.in(List.of(run.service(), run.logs(), state), MAY_STAY);
            check(left.isEmpty(), "nothing leaks", () -> node.id + " still has " + left);
        }
        List<String> packs = scene.group.store.names(Pack.prefix(scene.group.history)).stream()
                .filter(name -> name.endsWith(".pack"))
                .toList();
        check(packs.isEmpty(), "the store ends empty", packs::toString);
    }

    private static void checkFiles(SimulatedNode node, LogStateMachine state) throws IOException {
        List<String> keyFiles = names(node.keyDirectory());
        String internal =
                state.keys().idempotencyLog().map(log -> log.id() + "-").orElse("none");
        check(
                keyFiles.stream().allMatch(name -> name.startsWith(internal)),
                "the files of deleted logs go",
                () -> node.id + " " + keyFiles);
        node.maintainIndex();
        List<String> needed = node.disk.snapshot().orElseThrow().fileNames();
        List<String> indexFiles = names(node.keyDirectory().resolveSibling(LogsState.DIRECTORY));
        check(
                indexFiles.stream().allMatch(name -> needed.contains(name.replace(".copy", ""))),
                "the files of deleted logs go",
                () -> node.id + " has " + indexFiles + ", and needs " + needed);
        for (Path file : openFiles(node.keyDirectory().getParent())) {
            check(Files.exists(file), "nothing leaks", () -> node.id + " keeps " + file.getFileName() + " open");
        }
    }

    private static List<String> names(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }

    static void afterStop(Path directory) throws IOException {
        List<Path> open = openFiles(directory);
        check(
                open.isEmpty(),
                "a stopped node has no open file",
                () -> String.valueOf(open.getFirst().getFileName()));
    }

    /** Returns none on a system that does not list the open files of a process. */
    private static List<Path> openFiles(Path directory) throws IOException {
        List<Path> open = new ArrayList<>();
        for (String descriptor : names(OPEN_FILES)) {
            try {
                open.add(Files.readSymbolicLink(OPEN_FILES.resolve(descriptor)));
            } catch (NoSuchFileException e) {
                // the descriptor of the listing itself
            }
        }
        return open.stream().filter(file -> file.startsWith(directory)).toList();
    }
}
