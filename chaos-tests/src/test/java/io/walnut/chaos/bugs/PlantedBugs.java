package io.walnut.chaos.bugs;

import static io.walnut.chaos.check.Anomaly.ABORTED_READ;
import static io.walnut.chaos.check.Anomaly.ALTERED;
import static io.walnut.chaos.check.Anomaly.COMPACTED_WRONGLY;
import static io.walnut.chaos.check.Anomaly.CONDITION_BROKEN;
import static io.walnut.chaos.check.Anomaly.CONSUMER_SKIPPED;
import static io.walnut.chaos.check.Anomaly.DEAD_LETTER_BROKEN;
import static io.walnut.chaos.check.Anomaly.DIVERGENT;
import static io.walnut.chaos.check.Anomaly.DUPLICATE;
import static io.walnut.chaos.check.Anomaly.FAILED_APPEND_IS_THERE;
import static io.walnut.chaos.check.Anomaly.FENCE_BROKEN;
import static io.walnut.chaos.check.Anomaly.FUTURE;
import static io.walnut.chaos.check.Anomaly.GET_BROKEN;
import static io.walnut.chaos.check.Anomaly.HOLE;
import static io.walnut.chaos.check.Anomaly.IDEMPOTENCY_BROKEN;
import static io.walnut.chaos.check.Anomaly.LEASE_BROKEN;
import static io.walnut.chaos.check.Anomaly.LOCK_BROKEN;
import static io.walnut.chaos.check.Anomaly.LOST;
import static io.walnut.chaos.check.Anomaly.NOT_ATOMIC;
import static io.walnut.chaos.check.Anomaly.NOT_EXACTLY_ONCE;
import static io.walnut.chaos.check.Anomaly.OFFSET_WENT_BACK;
import static io.walnut.chaos.check.Anomaly.PHANTOM_OFFSET;
import static io.walnut.chaos.check.Anomaly.REORDERED;
import static io.walnut.chaos.check.Anomaly.REPLICAS_DIFFER;
import static io.walnut.chaos.check.Anomaly.SILENT;
import static io.walnut.chaos.check.Anomaly.SKIPPED;
import static io.walnut.chaos.check.Anomaly.STALE;
import static io.walnut.chaos.check.Anomaly.TORN_BATCH;
import static io.walnut.chaos.check.Anomaly.TRIMMED_TOO_EARLY;
import static io.walnut.chaos.fault.FaultClass.BIT_ROT_LOG;
import static io.walnut.chaos.fault.FaultClass.BIT_ROT_VOTE;
import static io.walnut.chaos.fault.FaultClass.DISK_FULL;
import static io.walnut.chaos.fault.FaultClass.DISK_LOST;
import static io.walnut.chaos.fault.FaultClass.FILE_TRUNCATED;
import static io.walnut.chaos.fault.FaultClass.KILL_LEADER_STORM;
import static io.walnut.chaos.fault.FaultClass.KILL_MAJORITY;
import static io.walnut.chaos.fault.FaultClass.PARTITION_CLIENTS;
import static io.walnut.chaos.fault.FaultClass.PARTITION_LEADER;
import static io.walnut.chaos.fault.FaultClass.PAUSE;
import static io.walnut.chaos.fault.FaultClass.POWER_CUT_ALL;
import static io.walnut.chaos.fault.FaultClass.POWER_CUT_ONE;
import static io.walnut.chaos.fault.FaultClass.SNAPSHOT_INSTALL;
import static io.walnut.chaos.fault.FaultClass.SYNC_ERROR;
import static io.walnut.chaos.fault.FaultClass.WIRE_CORRUPTION;

import io.walnut.chaos.bugs.PlantedBug.Chaos;
import io.walnut.chaos.bugs.PlantedBug.Suite;
import io.walnut.chaos.fault.FaultClass;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** All planted bugs. */
final class PlantedBugs {
    private PlantedBugs() {}

    static List<PlantedBug> all() {
        return Stream.of(quiet(), services(), kafka(), tiered(), processes(), namespaces(), harness(), engine(), node())
                .flatMap(List::stream)
                .toList();
    }

    private static final Chaos QUIET = new Chaos("process", "append-read", List.of(), 5, 15, Map.of());

    private static final Chaos KILLED = QUIET.with(20, 60, "kill");
    private static final Chaos KILLED_AND_PAUSED = QUIET.with(20, 60, "kill", "pause");
    private static final Chaos LEADER_ALONE = QUIET.on("namespace").with(15, 45, "partition-leader-without-peers");
    private static final Chaos POWER_CUT = QUIET.on("namespace").with(15, 45, "power-cut-all");

    /** Snapshots all the time, so that a start from one is nothing rare. */
    private static final Map<String, String> SNAPSHOTS = Map.of("WALNUT_SNAPSHOT_EVERY", "3s");

    /** One for each workload that uses more than appends and reads. */
    private static List<PlantedBug> services() {
        return List.of(
                bug("condition-ignored", QUIET.doing("conditions"), CONDITION_BROKEN),
                bug("fence-not-stored", QUIET.doing("fencing"), FENCE_BROKEN),
                bug("atomic-append-in-parts", QUIET.doing("atomic"), NOT_ATOMIC),
                bug("lost-lease-honoured", QUIET.doing("cursors"), LEASE_BROKEN),
                bug("retention-off-by-one", QUIET.doing("retention"), TRIMMED_TOO_EARLY),
                bug("newest-record-compacted", QUIET.doing("compaction"), COMPACTED_WRONGLY),
                bug("results-without-their-move", QUIET.doing("take-process-append"), NOT_EXACTLY_ONCE),
                bug("idempotency-key-forgotten", QUIET.on("in-process").doing("ids"), IDEMPOTENCY_BROKEN),
                bug("get-misses-a-key", QUIET.on("in-process").doing("gets"), GET_BROKEN),
                bug("key-condition-ignored", QUIET.on("in-process").doing("gets"), CONDITION_BROKEN),
                bug("dead-letter-after-its-move", QUIET.on("in-process").doing("dead-letters"), DEAD_LETTER_BROKEN),
                bug("superseded-receipt-accepted", QUIET.doing("queues"), LOCK_BROKEN),
                bug("lock-ends-early", QUIET.doing("queues"), LOCK_BROKEN),
                bug("results-without-their-ack", QUIET.doing("queues"), NOT_EXACTLY_ONCE),
                bug("failed-job-dropped", QUIET.doing("queues"), NOT_EXACTLY_ONCE));
    }

    /** One for each kind of violation that the Kafka workload looks for. */
    private static List<PlantedBug> kafka() {
        Chaos run = QUIET.on("in-process").doing("kafka").with(5, 5);
        return List.of(
                bug("kafka-commit-aborts", run, LOST),
                bug("kafka-commit-in-one-partition", run, NOT_ATOMIC),
                bug("kafka-open-transaction-read", run, ABORTED_READ),
                bug("kafka-fenced-commit-acknowledged", run, FENCE_BROKEN),
                bug("kafka-retry-stored-again", run, DUPLICATE),
                bug("kafka-retry-overtaken", run, REORDERED),
                bug("kafka-time-changed", run, ALTERED),
                bug("kafka-fetch-skips-a-batch", run, CONSUMER_SKIPPED),
                bug("kafka-offset-not-stored", run, OFFSET_WENT_BACK),
                bug("kafka-offset-off-by-one", run, PHANTOM_OFFSET),
                bug("kafka-results-without-offsets", run, NOT_EXACTLY_ONCE));
    }

    /** In clusters that archive their logs. */
    private static List<PlantedBug> tiered() {
        Chaos run = QUIET.on("tiered").doing("catch-up");
        Chaos wrongStore = run.with(3, 10, "store-wrong");
        Chaos wrongStoreAfterArchiving = run.with(15, 45, "store-wrong");
        return List.of(
                bug("pack-not-verified", FaultClass.OBJECT_STORE, wrongStore, BugTrial.OBJECT_MISSING),
                // The run must be long enough for a sweep while logs still have archived records.
                bug("needed-pack-deleted", run.with(3, 30), BugTrial.OBJECT_MISSING),
                bug(
                        "unavailable-taken-for-trimmed",
                        FaultClass.OBJECT_STORE,
                        wrongStoreAfterArchiving,
                        TRIMMED_TOO_EARLY),
                bug(
                        "stray-pack-kept",
                        FaultClass.ARCHIVING_LEADER,
                        run.with(3, 5, "archive-kill-after-upload"),
                        BugTrial.OBJECT_LEFT));
    }

    /** In clusters to which nothing happens. */
    private static List<PlantedBug> quiet() {
        return List.of(
                bug("stale-follower-read", QUIET, STALE),
                bug("cached-describe", QUIET, STALE),
                bug("describe-before-commit", QUIET, FUTURE, STALE, TORN_BATCH),
                bug("offset-assigned-before-order", QUIET, DIVERGENT, DUPLICATE),
                bug("batch-split", QUIET, TORN_BATCH, DIVERGENT),
                bug("byte-changed", QUIET, ALTERED),
                bug("trim-one-too-many", QUIET.doing("trim"), TRIMMED_TOO_EARLY),
                bug("tail-skips-a-batch", QUIET.doing("tail"), HOLE),
                bug("tail-goes-silent", QUIET.doing("tail").with(5, 60), SILENT),
                // The client repeats the refused batch, which rewinds the sequence, and then those after it.
                bug("sequence-gap-accepted", QUIET.doing("pipeline"), SKIPPED, REORDERED, DUPLICATE),
                bug("apply-by-chance", QUIET, DIVERGENT, REPLICAS_DIFFER, LOST),
                bug("purge-what-logs-need", QUIET.in(SNAPSHOTS), BugTrial.CANNOT_READ));
    }

    /** In clusters whose processes stand still or end. */
    private static List<PlantedBug> processes() {
        return List.of(
                bug("dedupe-left-out", PAUSE, KILLED_AND_PAUSED, DUPLICATE),
                bug("dedupe-dropped-at-restart", KILL_MAJORITY, KILLED, DUPLICATE, DIVERGENT, REPLICAS_DIFFER),
                bug(
                        "dedupe-dropped-at-snapshot",
                        KILL_MAJORITY,
                        KILLED.in(SNAPSHOTS),
                        DUPLICATE,
                        DIVERGENT,
                        REPLICAS_DIFFER),
                bug(
                        "apply-twice-after-restart",
                        KILL_MAJORITY,
                        KILLED.in(SNAPSHOTS),
                        DUPLICATE,
                        DIVERGENT,
                        REPLICAS_DIFFER),
                bug("vote-not-persisted", KILL_MAJORITY, KILLED, BugTrial.DAMAGED),
                bug(
                        "roll-off-by-one",
                        KILL_MAJORITY,
                        KILLED.in(SNAPSHOTS),
                        BugTrial.NODE_ENDED,
                        LOST,
                        DIVERGENT,
                        BugTrial.DAMAGED),
                bug(
                        "snapshot-without-tail",
                        SNAPSHOT_INSTALL,
                        QUIET.with(20, 60, "snapshot-install").in(SNAPSHOTS),
                        BugTrial.NOT_READY,
                        BugTrial.NODE_ENDED,
                        BugTrial.CANNOT_READ),
                // It is sent nothing of what it is thought to have.
                bug("lost-log-still-counted", DISK_LOST, QUIET.with(20, 60, "lose-disk"), BugTrial.NOT_READY));
    }

    /** In clusters whose nodes have a network and a disk of their own each. */
    private static List<PlantedBug> namespaces() {
        return List.of(
                bug("commit-without-majority", PARTITION_CLIENTS, LEADER_ALONE, LOST, DIVERGENT, BugTrial.ENTRIES_LOST),
                // A follower has little time to be behind a leader that is new, unless messages are slow.
                bug(
                        "inconsistent-follower-counted",
                        KILL_LEADER_STORM,
                        suite("raft-node", "io.walnut.node.raft.RefusedEntriesTest")),
                // What a leader takes for stored it never sends again.
                bug(
                        "sent-counts-as-stored",
                        PARTITION_CLIENTS,
                        LEADER_ALONE,
                        LOST,
                        DIVERGENT,
                        BugTrial.NOT_READY,
                        BugTrial.ENTRIES_LOST),
                bug("failure-answered-as-success", PARTITION_CLIENTS, LEADER_ALONE, LOST, DIVERGENT, DUPLICATE),
                bug(
                        "altered-message-taken",
                        WIRE_CORRUPTION,
                        LEADER_ALONE.with(15, 45, "corrupt-leader", "corrupt-some"),
                        ALTERED,
                        DIVERGENT,
                        DUPLICATE,
                        TORN_BATCH,
                        BugTrial.CANNOT_READ),
                bug("acknowledge-before-sync", POWER_CUT_ALL, POWER_CUT, LOST, DIVERGENT, BugTrial.ENTRIES_LOST),
                bug("unsafe-flush", POWER_CUT_ALL, POWER_CUT, LOST, DIVERGENT),
                bug(
                        "leader-counted-before-its-sync",
                        POWER_CUT_ALL,
                        POWER_CUT.with(15, 45, "stall-majority-cut-all"),
                        LOST,
                        DIVERGENT,
                        BugTrial.ENTRIES_LOST),
                bug(
                        "snapshot-published-before-sync",
                        POWER_CUT_ALL,
                        POWER_CUT.with(15, 60, "power-cut").in(SNAPSHOTS),
                        BugTrial.DAMAGED));
    }

    /** Of the harness itself. */
    private static List<PlantedBug> harness() {
        Suite judges = new Suite(
                "chaos-tests", "io.walnut.chaos.check.CheckersAgreeTest", Map.of("walnut.histories", "10000"));
        return List.of(
                bug("unknown-mapped-to-failed", PAUSE, KILLED_AND_PAUSED, FAILED_APPEND_IS_THERE),
                bug("final-reads-of-one-node", QUIET, BugTrial.NOT_CONCLUSIVE),
                bug("checker-ignores-stale-reads", judges),
                bug("checker-off-by-one", judges),
                bug("checker-forgets-lost-records", judges));
    }

    /** Of the engine: found by its own tests, on a disk in memory that loses, damages and refuses what a disk may. */
    private static List<PlantedBug> engine() {
        Suite failedSyncs = suite("wal-engine", "io.walnut.wal.crash.FailedSyncTest");
        Suite crashes = suite("wal-engine", "io.walnut.wal.crash.CrashTest");
        Suite damages = suite("wal-engine", "io.walnut.wal.crash.DamageTest");
        Suite indexFiles = suite("wal-engine/logs", "io.walnut.wal.logs.machine.IndexMaintenanceTest");
        return List.of(
                bug(
                        "index-file-not-synced",
                        POWER_CUT_ONE,
                        suite("wal-engine/logs", "io.walnut.wal.store.LogStoreCrashTest")),
                bug("index-file-deleted-too-early", suite("wal-engine/logs", "io.walnut.wal.store.LogStoreImagesTest")),
                bug("index-checksum-ignored", FaultClass.BIT_ROT_METADATA, indexFiles),
                bug("image-misses-a-preserved-log", indexFiles),
                bug(
                        "image-misses-a-changed-log",
                        suite("wal-engine/logs", "io.walnut.wal.logs.machine.ImageLayersTest")),
                bug("failed-sync-ignored", SYNC_ERROR, failedSyncs),
                bug("failed-sync-retried", SYNC_ERROR, failedSyncs),
                bug("durable-out-of-order", POWER_CUT_ONE, crashes),
                bug("directory-not-synced-at-creation", POWER_CUT_ONE, crashes),
                bug("directory-not-synced-at-roll", POWER_CUT_ONE, crashes),
                bug("truncated-at-a-bad-checksum", BIT_ROT_LOG, damages),
                bug("short-segment-accepted", FILE_TRUNCATED, damages),
                bug("checksum-not-verified", BIT_ROT_LOG, damages),
                bug("index-trusted", BIT_ROT_LOG, damages));
    }

    /** Of the Raft member: found by its own tests. */
    private static List<PlantedBug> node() {
        Suite deposed = suite("raft-node", "io.walnut.node.raft.DeposedLeaderTest");
        Suite raftLog = suite("raft-node", "io.walnut.node.raft.storage.WalRaftLogTest");
        return List.of(
                bug(
                        "votes-without-checksum",
                        BIT_ROT_VOTE,
                        suite("raft-node", "io.walnut.node.raft.vote.VoteStoreTest")),
                bug(
                        "directory-not-synced-for-a-vote",
                        POWER_CUT_ALL,
                        suite("raft-node", "io.walnut.node.files.DurableFilesTest")),
                bug(
                        "empty-disk-votes",
                        FaultClass.DISK_LOST,
                        suite("raft-node", "io.walnut.node.raft.ForgetfulDiskTest")),
                bug("majority-not-checked", FaultClass.MEMBERSHIP, suite("raft-node", "io.walnut.node.MembershipTest")),
                bug(
                        "repair-takes-any-copy",
                        BIT_ROT_LOG,
                        suite("raft-node", "io.walnut.node.raft.repair.RepairResponseTest")),
                bug("damaged-member-votes", BIT_ROT_LOG, suite("raft-node", "io.walnut.node.raft.DamagedTailTest")),
                bug("cleaner-drops-live-entries", suite("raft-node", "io.walnut.node.CleanerTest")),
                bug("hung-leader-stays", FaultClass.HUNG_DISK, suite("raft-node", "io.walnut.node.raft.SlowDiskTest")),
                bug(
                        "stop-without-handover",
                        FaultClass.ROLLING_RESTART,
                        suite("raft-node", "io.walnut.node.OrderlyStopTest")),
                bug(
                        "newer-format-taken-for-damage",
                        FaultClass.UPGRADE,
                        suite("raft-node", "io.walnut.node.raft.vote.RaftMetaTest")),
                bug("alarms-stay-at-the-leader", suite("raft-node/cli", "io.walnut.node.AlarmsTest")),
                bug("full-disk-acknowledged", DISK_FULL, raftLog),
                bug("async-flush", SYNC_ERROR, raftLog),
                bug(
                        "snapshot-received-unverified",
                        SNAPSHOT_INSTALL,
                        suite("raft-node", "io.walnut.node.raft.snapshot.SnapshotTransferTest")),
                bug("prune-what-backups-need", suite("raft-node/cli", "io.walnut.node.BackupTest")),
                bug("deposed-leader-heard", PAUSE, raftLog),
                // In chaos runs, a member that is behind is seldom the first to stand for election.
                bug("vote-for-a-shorter-log", PARTITION_LEADER, deposed),
                // Chaos runs seldom find these two, because a leader that resumes after a pause steps down at once.
                bug("read-option-default", PAUSE, deposed),
                bug("lease-without-heartbeat", PAUSE, deposed),
                bug("read-shares-an-old-round", PAUSE, deposed),
                bug("read-confirmed-by-old-answers", PARTITION_LEADER, deposed),
                bug("read-of-an-unready-leader", PAUSE, deposed));
    }

    private static Suite suite(String module, String testClass) {
        return new Suite(module, testClass, Map.of());
    }

    private static PlantedBug bug(String name, Suite owner) {
        return new PlantedBug(name, Optional.empty(), owner, Set.of(BugTrial.TEST_FAILED));
    }

    private static PlantedBug bug(String name, FaultClass faultClass, Suite owner) {
        return new PlantedBug(name, Optional.of(faultClass), owner, Set.of(BugTrial.TEST_FAILED));
    }

    private static PlantedBug bug(String name, Chaos owner, Object... signs) {
        return new PlantedBug(name, Optional.empty(), owner, names(signs));
    }

    private static PlantedBug bug(String name, FaultClass faultClass, Chaos owner, Object... signs) {
        return new PlantedBug(name, Optional.of(faultClass), owner, names(signs));
    }

    /** Of anomalies, and of what else {@link BugTrial} has words for. */
    private static Set<String> names(Object... signs) {
        return Arrays.stream(signs).map(Object::toString).collect(Collectors.toSet());
    }
}
