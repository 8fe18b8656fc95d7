package io.walnut.node.rpc;

import io.walnut.client.ClusterStatus;
import io.walnut.protocol.v1.DiskUse;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Predicate;

/** A node's answer to the call {@code Status}, for those that carry it by other means than gRPC. */
public final class StatusBytes {
    private StatusBytes() {}

    public static byte[] of(NodeLogs logs) {
        return logs.status().toByteArray();
    }

    /** Returns the status as a client would see it, but names the oldest log only if {@code visible} accepts it. */
    public static ClusterStatus parse(byte[] bytes, Predicate<String> visible) throws IOException {
        StatusResponse status = StatusResponse.parseFrom(bytes);
        DiskUse disk = status.getDisk();
        return new ClusterStatus(
                status.getClusterId(),
                status.getNodeId(),
                status.getLeaderId(),
                status.getTerm(),
                status.getRole(),
                status.getCommitIndex(),
                status.getAppliedIndex(),
                status.getWalStartLsn(),
                status.getWalDurableLsn(),
                status.getSnapshotIndex(),
                status.getStorageFull(),
                status.getDamagedPlaces(),
                status.getVersion(),
                Instant.ofEpochMilli(status.getStartedMs()),
                status.getMembersList().stream()
                        .map(m -> new ClusterStatus.Member(
                                m.getId(), m.getClientAddress(), m.getPeerAddress(), m.getRole(), m.getMatchIndex()))
                        .toList(),
                status.getStorageSlow(),
                status.getNotReady(),
                status.getStateVersion(),
                status.hasDisk()
                        ? Optional.of(new ClusterStatus.Disk(
                                disk.getWalBytes(),
                                disk.getUnneededBytes(),
                                disk.getFreeBytes(),
                                visible.test(disk.getOldestLog()) ? disk.getOldestLog() : ""))
                        : Optional.empty());
    }
}
