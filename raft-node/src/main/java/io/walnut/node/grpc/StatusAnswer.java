package io.walnut.node.grpc;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.protocol.v1.DiskUse;
import io.walnut.protocol.v1.Member;
import io.walnut.protocol.v1.StatusResponse;
import io.walnut.wal.logs.LogIndex;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Describes this node and its group in the words of the protocol. */
final class StatusAnswer {
    private StatusAnswer() {}

    static StatusResponse of(RaftGroupNode group, NodeConfig config, String version, long startedMs) {
        RaftStatus status = group.status();
        StatusResponse.Builder response = StatusResponse.newBuilder()
                .setClusterId(config.clusterId())
                .setNodeId(config.nodeId())
                .setTerm(status.term())
                .setRole(lower(status.role()))
                .setCommitIndex(atLeastZero(status.commitIndex()))
                .setAppliedIndex(atLeastZero(status.appliedIndex()))
                .setVersion(version)
                .setWalStartLsn(atLeastZero(status.firstIndex()))
                .setWalDurableLsn(atLeastZero(status.durableIndex()))
                .setSnapshotIndex(atLeastZero(status.snapshotIndex()))
                .setStorageFull(group.storageFull().isPresent())
                .setStorageSlow(group.slowDisk().isPresent())
                .setNotReady(status.whyNotReady(group.isReadyLeader()).orElse(""))
                .setDamagedPlaces(group.damagedPlaces())
                .setStartedMs(startedMs)
                .setStateVersion(LogIndex.VERSION);
        status.leader().ifPresent(response::setLeaderId);
        group.walSize()
                .ifPresent(size -> response.setDisk(DiskUse.newBuilder()
                        .setWalBytes(size.bytes())
                        .setUnneededBytes(size.unneededBytes())
                        .setFreeBytes(group.freeDiskBytes())
                        .setOldestLog(group.logs().pages().index().oldestLog().orElse(""))));
        Map<String, Long> matches = new HashMap<>(status.matchIndexes());
        matches.putAll(group.membership().matchIndexes());
        if (status.role() == RaftStatus.Role.LEADER) {
            matches.put(status.nodeId(), status.durableIndex());
        }
        for (var member : group.members()) {
            String role = member.votes() ? roleOfVoter(member.id(), status) : lower(RaftStatus.Role.LEARNER);
            if (member.id().equals(status.nodeId()) && status.healthy()) {
                response.setRole(role);
            }
            response.addMembers(Member.newBuilder()
                    .setId(member.id())
                    .setClientAddress(member.clientAddress())
                    .setPeerAddress(member.peerAddress())
                    .setRole(role)
                    .addAllAlarms(activeAlarms(group, member.id()))
                    .setMatchIndex(atLeastZero(matches.getOrDefault(member.id(), 0L))));
        }
        return response.build();
    }

    private static List<String> activeAlarms(RaftGroupNode group, String id) {
        return group.alarms().board().active().stream()
                .filter(alarm -> alarm.node().equals(id))
                .map(alarm -> alarm.kind().toString())
                .toList();
    }

    private static String roleOfVoter(String id, RaftStatus status) {
        return id.equals(status.nodeId())
                ? lower(status.role())
                : status.leader()
                        .map(leader -> leader.equals(id) ? "leader" : "follower")
                        .orElse("unknown");
    }

    private static String lower(RaftStatus.Role role) {
        return role.name().toLowerCase(Locale.ROOT);
    }

    private static long atLeastZero(long index) {
        return Math.max(0, index);
    }
}
