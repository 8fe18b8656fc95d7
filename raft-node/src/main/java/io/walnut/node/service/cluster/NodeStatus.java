package io.walnut.node.service.cluster;

import io.walnut.wal.logs.machine.LargestLogs;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The state of this node, and its view of the Raft group. No index is negative.
 *
 * @param leaderId empty if this node knows no leader
 * @param notReady why the node is not ready; empty if it is
 * @param stateVersion the highest version of the state that this node supports
 * @param disk null until the WAL has been measured
 */
public record NodeStatus(
        String clusterId,
        String nodeId,
        String machine,
        String zone,
        String version,
        long startedMs,
        String role,
        long term,
        String leaderId,
        long commitIndex,
        long appliedIndex,
        long walStartLsn,
        long walDurableLsn,
        long snapshotIndex,
        boolean storageFull,
        boolean storageSlow,
        String notReady,
        int damagedPlaces,
        int stateVersion,
        @Nullable DiskSpace disk,
        List<MemberProgress> members) {
    /** The use of the disk. {@code oldestLog} is the log that keeps the oldest segment from being deleted, or empty. */
    public record DiskSpace(
            long walBytes,
            long unneededBytes,
            long freeBytes,
            String oldestLog,
            SealedSpace sealed,
            List<LargestLogs.LocalSize> largestLogs,
            ForRecovery recovery) {}

    /** The data that is kept so that mistakes can be undone. The message {@code DiskUse} describes the fields. */
    public record ForRecovery(long deletedLogs, long deletedBytes, long backupBytes) {}

    /** How the space of the sealed segments is used. The message {@code DiskUse} describes the fields. */
    public record SealedSpace(
            long liveBytes, long deadBytes, long paddingBytes, long reclaimableBytes, long dueBytes) {}

    /** How far a member has come. Only the leader knows {@code matchIndex}, the last entry that is durable on the member. */
    public record MemberProgress(
            String id, String clientAddress, String peerAddress, String role, List<String> alarms, long matchIndex) {}

    /** Returns a status that names only logs that {@code visible} accepts. */
    public NodeStatus showingOnly(Predicate<String> visible) {
        if (disk == null) {
            return this;
        }
        return new NodeStatus(
                clusterId,
                nodeId,
                machine,
                zone,
                version,
                startedMs,
                role,
                term,
                leaderId,
                commitIndex,
                appliedIndex,
                walStartLsn,
                walDurableLsn,
                snapshotIndex,
                storageFull,
                storageSlow,
                notReady,
                damagedPlaces,
                stateVersion,
                new DiskSpace(
                        disk.walBytes,
                        disk.unneededBytes,
                        disk.freeBytes,
                        visible.test(disk.oldestLog) ? disk.oldestLog : "",
                        disk.sealed,
                        disk.largestLogs.stream()
                                .filter(log -> visible.test(log.log()))
                                .toList(),
                        disk.recovery),
                members);
    }
}
