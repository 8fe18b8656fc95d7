package io.walnut.node.rpc;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftStatus;
import io.walnut.protocol.v1.DiskUse;
import io.walnut.protocol.v1.Member;
import io.walnut.protocol.v1.StatusResponse;
import io.walnut.wal.logs.LogIndex;
import java.util.Locale;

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
        for (PeerConfig peer : config.peers()) {
            response.addMembers(member(peer, config.nodeId(), status));
        }
        return response.build();
    }

    private static Member member(PeerConfig peer, String self, RaftStatus status) {
        boolean isSelf = peer.id().equals(self);
        boolean leads = status.leader().filter(peer.id()::equals).isPresent();
        String role = isSelf
                ? lower(status.role())
                : leads ? "leader" : status.leader().isPresent() ? "follower" : "unknown";
        long match = isSelf && status.role() == RaftStatus.Role.LEADER
                ? status.durableIndex()
                : status.matchIndexes().getOrDefault(peer.id(), 0L);
        return Member.newBuilder()
                .setId(peer.id())
                .setClientAddress(peer.client().toString())
                .setPeerAddress(peer.peer().toString())
                .setRole(role)
                .setMatchIndex(atLeastZero(match))
                .build();
    }

    private static String lower(RaftStatus.Role role) {
        return role.name().toLowerCase(Locale.ROOT);
    }

    private static long atLeastZero(long index) {
        return Math.max(0, index);
    }
}
