package io.walnut.node.status;

import io.walnut.client.ClusterStatus;
import io.walnut.node.service.cluster.NodeStatus;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.util.function.Predicate;

/** Converts the status of a node into the response of the call {@code Status}. Members also send it to each other in this encoding. */
public final class StatusMessages {
    private StatusMessages() {}

    public static StatusResponse response(NodeStatus status) {
        StatusResponse.Builder response = StatusResponse.newBuilder()
                .setClusterId(status.clusterId())
                .setNodeId(status.nodeId())
                .setMachine(status.machine())
                .setZone(status.zone())
                .setVersion(status.version())
                .setStartedMs(status.startedMs())
                .setRole(status.role())
                .setTerm(status.term())
                .setLeaderId(status.leaderId())
                .setCommitIndex(status.commitIndex())
                .setAppliedIndex(status.appliedIndex())
                .setWalStartLsn(status.walStartLsn())
                .setWalDurableLsn(status.walDurableLsn())
                .setSnapshotIndex(status.snapshotIndex())
                .setStorageFull(status.storageFull())
                .setStorageSlow(status.storageSlow())
                .setNotReady(status.notReady())
                .setDamagedPlaces(status.damagedPlaces())
                .setStateVersion(status.stateVersion());
        NodeStatus.DiskSpace disk = status.disk();
        if (disk != null) {
            response.getDiskBuilder()
                    .setWalBytes(disk.walBytes())
                    .setUnneededBytes(disk.unneededBytes())
                    .setFreeBytes(disk.freeBytes())
                    .setOldestLog(disk.oldestLog())
                    .setLiveBytes(disk.sealed().liveBytes())
                    .setDeadBytes(disk.sealed().deadBytes())
                    .setPaddingBytes(disk.sealed().paddingBytes())
                    .setReclaimableBytes(disk.sealed().reclaimableBytes())
                    .setDueBytes(disk.sealed().dueBytes())
                    .setDeletedLogs(disk.recovery().deletedLogs())
                    .setDeletedBytes(disk.recovery().deletedBytes())
                    .setBackupBytes(disk.recovery().backupBytes());
            disk.largestLogs()
                    .forEach(log -> response.getDiskBuilder()
                            .addLargestLogsBuilder()
                            .setName(log.log())
                            .setBytes(log.bytes()));
        }
        for (NodeStatus.MemberProgress member : status.members()) {
            response.addMembersBuilder()
                    .setId(member.id())
                    .setClientAddress(member.clientAddress())
                    .setPeerAddress(member.peerAddress())
                    .setRole(member.role())
                    .addAllAlarms(member.alarms())
                    .setMatchIndex(member.matchIndex());
        }
        return response.build();
    }

    public static byte[] encode(NodeStatus status) {
        return response(status).toByteArray();
    }

    /** Returns the status as a client would see it, but names only the logs that {@code visible} accepts. */
    public static ClusterStatus parse(byte[] bytes, Predicate<String> visible) throws IOException {
        StatusResponse.Builder status = StatusResponse.newBuilder().mergeFrom(bytes);
        if (status.hasDisk()) {
            var disk = status.getDisk();
            status.getDiskBuilder()
                    .setOldestLog(visible.test(disk.getOldestLog()) ? disk.getOldestLog() : "")
                    .clearLargestLogs()
                    .addAllLargestLogs(disk.getLargestLogsList().stream()
                            .filter(log -> visible.test(log.getName()))
                            .toList());
        }
        return ClusterStatus.parse(status.build().toByteArray());
    }
}
