package io.walnut.node;

import io.walnut.node.http.Health;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftStatus;
import io.walnut.node.raft.health.Alarm;
import io.walnut.node.rpc.GroupLogs;
import java.util.function.Supplier;

/** The gauges that read the state of a running node. */
final class NodeGauges {
    private NodeGauges() {}

    static void register(NodeMetrics metrics, RaftGroupNode group, GroupLogs logs, Supplier<Health> health) {
        for (Alarm.Kind kind : Alarm.Kind.values()) {
            metrics.gauge(
                    "walnut_alarms_" + kind.toString().replace('-', '_'),
                    () -> group.alarms().board().active().stream()
                            .filter(alarm -> alarm.kind() == kind)
                            .count());
        }
        metrics.gauge("walnut_paused_seconds", () -> group.alarms().pauses().millis() / 1e3);
        metrics.gauge("walnut_has_leader", () -> group.leader().isPresent() ? 1 : 0);
        metrics.gauge("walnut_is_leader", () -> group.status().role() == RaftStatus.Role.LEADER ? 1 : 0);
        metrics.gauge("walnut_raft_term", () -> group.status().term());
        metrics.gauge("walnut_raft_commit_index", () -> group.status().commitIndex());
        metrics.gauge("walnut_raft_applied_index", group::appliedIndex);
        metrics.gauge("walnut_raft_snapshot_index", () -> group.status().snapshotIndex());
        metrics.gauge("walnut_append_in_flight_bytes", () -> logs.batcher().inFlightBytes());
        metrics.gauge("walnut_ready", () -> health.get().ready() ? 1 : 0);
        metrics.gauge("walnut_disk_free_bytes", group::freeDiskBytes);
        metrics.gauge("walnut_storage_full", () -> group.storageFull().isPresent() ? 1 : 0);
        metrics.gauge("walnut_storage_slow", () -> group.slowDisk().isPresent() ? 1 : 0);
        metrics.gauge("walnut_wal_damaged_places", group::damagedPlaces);
        metrics.gauge("walnut_wal_lost_ranges", group::lostRanges);
        metrics.gauge(
                "walnut_wal_repaired_entries", () -> group.storage().progress().repairedEntries());
        metrics.gauge("walnut_logs", () -> group.logs().size());
    }
}
