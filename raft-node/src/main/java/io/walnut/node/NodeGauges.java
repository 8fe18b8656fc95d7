package io.walnut.node;

import io.walnut.node.http.Health;
import io.walnut.node.metrics.Metric;
import io.walnut.node.metrics.NodeEvents;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.metrics.NodeMetrics.Sample;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftMetrics;
import io.walnut.node.raft.health.Alarm;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.members.Member;
import io.walnut.node.service.raft.HeapGuard;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** The metrics that read the state of a running node. */
final class NodeGauges {
    private NodeGauges() {}

    static void register(NodeMetrics metrics, RaftGroupNode raft, RaftLeader leader, Supplier<Health> health) {
        RaftMetrics groupMetrics = new RaftMetrics(raft);
        metrics.gauge(Metric.WALNUT_READY, () -> health.get().ready() ? 1 : 0);
        metrics.gauge(Metric.WALNUT_PAUSED_SECONDS, () -> raft.health().pauses().millis() / 1e3);
        metrics.gauge(
                Metric.WALNUT_APPEND_IN_FLIGHT_BYTES,
                () -> leader.batcher().inFlightBytes() + metrics.atomicAppendBytes.sum());
        metrics.gauge(Metric.WALNUT_LOGS, () -> raft.logs().size());
        heap(metrics, leader.heap());
        raft(metrics, raft, groupMetrics);
        members(metrics, raft, groupMetrics);
        alarms(metrics, raft);
        storage(metrics, raft, groupMetrics);
    }

    private static void heap(NodeMetrics metrics, HeapGuard heap) {
        metrics.gauge(
                Metric.WALNUT_STATE_HEAP_LIMIT_BYTES, () -> heap.ownLimit().bytes());
        metrics.series(Metric.WALNUT_STATE_ITEMS, () -> byKind(heap.usage(), HeapUsage.Amount::count));
        metrics.series(Metric.WALNUT_STATE_HEAP_BYTES, () -> byKind(heap.usage(), HeapUsage.Amount::bytes));
    }

    private static List<Sample> byKind(HeapUsage usage, ToLongFunction<HeapUsage.Amount> value) {
        return Stream.of(HeapUsage.Kind.values())
                .map(kind -> Sample.of(value.applyAsLong(usage.of(kind)), kind.toString()))
                .toList();
    }

    private static void raft(NodeMetrics metrics, RaftGroupNode raft, RaftMetrics groupMetrics) {
        metrics.gauge(Metric.WALNUT_HAS_LEADER, () -> raft.leader().isPresent() ? 1 : 0);
        metrics.gauge(Metric.WALNUT_IS_LEADER, () -> raft.status().role() == RaftStatus.Role.LEADER ? 1 : 0);
        metrics.gauge(Metric.WALNUT_RAFT_TERM, raft::term);
        metrics.gauge(Metric.WALNUT_RAFT_COMMIT_INDEX, () -> raft.status().commitIndex());
        metrics.gauge(Metric.WALNUT_RAFT_APPLIED_INDEX, raft.reads()::appliedIndex);
        groupMetrics.onNewLeader((term, leader) -> {
            metrics.leaderChanges.inc();
            NodeEvents.leaderChanged(term, leader);
        });
    }

    private static void members(NodeMetrics metrics, RaftGroupNode raft, RaftMetrics groupMetrics) {
        metrics.series(
                Metric.WALNUT_MEMBER_INFO,
                () -> List.of(Sample.of(1, raft.status().nodeId())));
        metrics.series(Metric.WALNUT_MEMBERS, () -> {
            List<Member> members = raft.members();
            long voters = members.stream().filter(Member::votes).count();
            return List.of(Sample.of(voters, "voter"), Sample.of(members.size() - voters, "learner"));
        });
        metrics.series(
                Metric.WALNUT_FOLLOWER_LAG_ENTRIES,
                () -> groupMetrics.followers().stream()
                        .map(follower -> Sample.of(follower.lagEntries(), follower.id()))
                        .toList());
        metrics.series(
                Metric.WALNUT_FOLLOWER_LAG_SECONDS,
                () -> raft.progress().lags().stream()
                        .map(lag -> Sample.of(lag.time().toMillis() / 1e3, lag.id()))
                        .toList());
        metrics.series(
                Metric.WALNUT_FOLLOWER_STANDBY,
                () -> raft.progress().lags().stream()
                        .map(lag -> Sample.of(lag.standby() ? 1 : 0, lag.id()))
                        .toList());
        metrics.series(
                Metric.WALNUT_FOLLOWER_ANSWERING,
                () -> groupMetrics.followers().stream()
                        .map(follower -> Sample.of(follower.answers() ? 1 : 0, follower.id()))
                        .toList());
    }

    private static void alarms(NodeMetrics metrics, RaftGroupNode raft) {
        for (Alarm.Kind kind : Alarm.Kind.values()) {
            metrics.gauge(
                    Metric.valueOf("WALNUT_ALARMS_" + kind.name()),
                    () -> raft.health().alarms().active().stream()
                            .filter(alarm -> alarm.kind() == kind)
                            .count());
        }
        metrics.series(Metric.WALNUT_ALARM_ACTIVE, () -> {
            List<Alarm> active = raft.health().alarms().active();
            return Stream.concat(
                            raft.members().stream().map(Member::id),
                            active.stream().map(Alarm::node))
                    .distinct()
                    .flatMap(member -> Stream.of(Alarm.Kind.values())
                            .map(kind -> Sample.of(
                                    active.stream().anyMatch(alarm -> alarm.is(member, kind)) ? 1 : 0,
                                    kind.toString(),
                                    member)))
                    .toList();
        });
    }

    private static void storage(NodeMetrics metrics, RaftGroupNode raft, RaftMetrics groupMetrics) {
        metrics.series(
                Metric.WALNUT_DISK_SIZE_BYTES,
                () -> groupMetrics.diskBytes().stream().map(Sample::of).toList());
        metrics.gauge(Metric.WALNUT_DISK_FREE_BYTES, raft.health()::freeDiskBytes);
        metrics.gauge(
                Metric.WALNUT_STORAGE_FULL, () -> raft.health().storageFull().isPresent() ? 1 : 0);
        metrics.gauge(Metric.WALNUT_STORAGE_SLOW, () -> raft.health().slowDisk().isPresent() ? 1 : 0);
        metrics.gauge(Metric.WALNUT_WAL_DAMAGED_PLACES, raft.storage()::damagedPlaces);
        metrics.gauge(Metric.WALNUT_WAL_LOST_RANGES, raft.storage()::lostRanges);
        metrics.gauge(
                Metric.WALNUT_WAL_LIVE_BYTES,
                () -> raft.storage().spaceUse().segments().liveBytes());
        metrics.gauge(
                Metric.WALNUT_WAL_DEAD_BYTES,
                () -> raft.storage().spaceUse().segments().deadBytes());
        metrics.gauge(
                Metric.WALNUT_WAL_PADDING_BYTES,
                () -> raft.storage().spaceUse().segments().paddingBytes());
        metrics.counter(
                Metric.WALNUT_WAL_REWRITTEN_BYTES_TOTAL, () -> raft.storage().rewrittenBytes());
        metrics.gauge(
                Metric.WALNUT_WAL_REPAIRED_ENTRIES,
                () -> raft.storage().progress().repairedEntries());
        metrics.gauge(Metric.WALNUT_RAFT_SNAPSHOT_INDEX, () -> raft.status().snapshotIndex());
        metrics.series(
                Metric.WALNUT_SNAPSHOT_PAUSE_SECONDS,
                () -> groupMetrics.snapshotPause().stream()
                        .map(pause -> Sample.of(pause.toNanos() / 1e9))
                        .toList());
        metrics.gauge(
                Metric.WALNUT_INDEX_FILES,
                () -> raft.logs().pages().state().batches().fileCount());
        metrics.gauge(
                Metric.WALNUT_INDEX_REPAIRED_FILES,
                () -> raft.logs().indexFiles().map(IndexMaintenance::repairs).orElse(0L));
        metrics.gauge(
                Metric.WALNUT_STATE_BROKEN_INVARIANTS,
                () -> raft.logs().pages().state().violations().size());
        metrics.gauge(Metric.WALNUT_STATE_VERSION, () -> raft.logs().version());
        metrics.gauge(
                Metric.WALNUT_INDEX_SIZE_BYTES,
                () -> raft.logs()
                        .indexFiles()
                        .map(IndexMaintenance::bytesOnDisk)
                        .orElse(0L));
        metrics.series(
                Metric.WALNUT_SNAPSHOT_SIZE_BYTES,
                () -> groupMetrics.snapshot().stream()
                        .map(snapshot -> Sample.of(snapshot.bytes()))
                        .toList());
        metrics.series(
                Metric.WALNUT_SNAPSHOT_AGE_SECONDS,
                () -> groupMetrics.snapshot().stream()
                        .map(snapshot -> Sample.of(Math.max(
                                        0,
                                        System.currentTimeMillis()
                                                - snapshot.written().toEpochMilli())
                                / 1e3))
                        .toList());
    }
}
