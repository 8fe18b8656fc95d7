package io.walnut.client;

import io.walnut.protocol.v1.DiskUse;
import io.walnut.protocol.v1.StatusResponse;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The state of a cluster as one of its nodes sees it, and the state of that node.
 *
 * @param nodeId the node that answered
 * @param leaderId the leader; empty if the node knows none
 * @param walStartLsn first LSN in the WAL of the node
 * @param walDurableLsn end of the WAL on the disk of the node: every LSN below it is durable
 * @param snapshotIndex Raft index of the newest snapshot of the node
 * @param storageFull whether the disk of the node has no free space for more records
 * @param damagedPlaces number of places in the WAL that are damaged and not repaired yet
 * @param started when the node was started, by its own clock
 * @param storageSlow the node's disk hangs, or is much slower than those of the other nodes
 * @param notReady why the node should not be sent work at the moment; empty when it is ready
 * @param stateVersion latest version of the state of logs that the node supports
 * @param disk the use of the node's disk; empty if the node has not measured it yet, or is of an older version
 * @param machine the node's machine; empty if it is unknown
 * @param zone the node's zone; empty if it is unknown
 */
public record ClusterStatus(
        String clusterId,
        String nodeId,
        String leaderId,
        long term,
        String role,
        long commitIndex,
        long appliedIndex,
        long walStartLsn,
        long walDurableLsn,
        long snapshotIndex,
        boolean storageFull,
        int damagedPlaces,
        String version,
        Instant started,
        List<Member> members,
        boolean storageSlow,
        String notReady,
        int stateVersion,
        Optional<Disk> disk,
        String machine,
        String zone) {

    public ClusterStatus {
        members = List.copyOf(members);
    }

    /** A node whose machine and zone are unknown. */
    public ClusterStatus(
            String clusterId,
            String nodeId,
            String leaderId,
            long term,
            String role,
            long commitIndex,
            long appliedIndex,
            long walStartLsn,
            long walDurableLsn,
            long snapshotIndex,
            boolean storageFull,
            int damagedPlaces,
            String version,
            Instant started,
            List<Member> members,
            boolean storageSlow,
            String notReady,
            int stateVersion,
            Optional<Disk> disk) {
        this(
                clusterId,
                nodeId,
                leaderId,
                term,
                role,
                commitIndex,
                appliedIndex,
                walStartLsn,
                walDurableLsn,
                snapshotIndex,
                storageFull,
                damagedPlaces,
                version,
                started,
                members,
                storageSlow,
                notReady,
                stateVersion,
                disk,
                "",
                "");
    }

    /** A node of the first version. */
    public ClusterStatus(
            String clusterId,
            String nodeId,
            String leaderId,
            long term,
            String role,
            long commitIndex,
            long appliedIndex,
            long walStartLsn,
            long walDurableLsn,
            long snapshotIndex,
            boolean storageFull,
            int damagedPlaces,
            String version,
            Instant started,
            List<Member> members,
            boolean storageSlow,
            String notReady) {
        this(
                clusterId,
                nodeId,
                leaderId,
                term,
                role,
                commitIndex,
                appliedIndex,
                walStartLsn,
                walDurableLsn,
                snapshotIndex,
                storageFull,
                damagedPlaces,
                version,
                started,
                members,
                storageSlow,
                notReady,
                1,
                Optional.empty());
    }

    /** A node that is ready, with a disk that keeps up. */
    public ClusterStatus(
            String clusterId,
            String nodeId,
            String leaderId,
            long term,
            String role,
            long commitIndex,
            long appliedIndex,
            long walStartLsn,
            long walDurableLsn,
            long snapshotIndex,
            boolean storageFull,
            int damagedPlaces,
            String version,
            Instant started,
            List<Member> members) {
        this(
                clusterId,
                nodeId,
                leaderId,
                term,
                role,
                commitIndex,
                appliedIndex,
                walStartLsn,
                walDurableLsn,
                snapshotIndex,
                storageFull,
                damagedPlaces,
                version,
                started,
                members,
                false,
                "");
    }

    /**
     * A member of the cluster.
     *
     * @param matchIndex index of the newest entry known to be on its disk; 0 if the node that answered is not the leader
     * @param alarms the kinds of its {@linkplain Alarms alarms} that are active and not cleared
     */
    public record Member(
            String id, String clientAddress, String peerAddress, String role, long matchIndex, List<String> alarms) {
        public Member {
            alarms = List.copyOf(alarms);
        }

        /** A member without alarms. */
        public Member(String id, String clientAddress, String peerAddress, String role, long matchIndex) {
            this(id, clientAddress, peerAddress, role, matchIndex, List.of());
        }
    }

    /**
     * The use of a node's disk, measured once a second.
     *
     * @param walBytes size of the segment files
     * @param unneededBytes the part of them before the oldest record of any log, which later snapshots release
     * @param oldestLog the log with the oldest record, which keeps segments until they are cleaned; empty if no log has records
     */
    public record Disk(long walBytes, long unneededBytes, long freeBytes, String oldestLog, Contents contents) {
        /** Creates the use of a disk whose contents are unknown. */
        public Disk(long walBytes, long unneededBytes, long freeBytes, String oldestLog) {
            this(walBytes, unneededBytes, freeBytes, oldestLog, Contents.of(DiskUse.getDefaultInstance()));
        }

        static Disk of(DiskUse disk) {
            return new Disk(
                    disk.getWalBytes(),
                    disk.getUnneededBytes(),
                    disk.getFreeBytes(),
                    disk.getOldestLog(),
                    Contents.of(disk));
        }
    }

    /**
     * Estimates of what a node's sealed segments hold. All are 0 until the node has measured them, and for a node before release 0.4.0.
     *
     * @param liveBytes the live records, with their headers
     * @param reclaimableBytes the dead bytes and the padding that the cleaner would free if it were asked to
     * @param dueBytes the part of them that its next round frees
     * @param largestLogs those of the ten largest logs that the caller may see, largest first
     */
    public record Contents(
            long liveBytes,
            long deadBytes,
            long paddingBytes,
            long reclaimableBytes,
            long dueBytes,
            List<LogSize> largestLogs,
            ForRecovery recovery) {
        /** Creates the contents of a disk that keeps nothing for recovery. */
        public Contents(
                long liveBytes,
                long deadBytes,
                long paddingBytes,
                long reclaimableBytes,
                long dueBytes,
                List<LogSize> largestLogs) {
            this(liveBytes, deadBytes, paddingBytes, reclaimableBytes, dueBytes, largestLogs, new ForRecovery(0, 0, 0));
        }

        static Contents of(DiskUse disk) {
            return new Contents(
                    disk.getLiveBytes(),
                    disk.getDeadBytes(),
                    disk.getPaddingBytes(),
                    disk.getReclaimableBytes(),
                    disk.getDueBytes(),
                    disk.getLargestLogsList().stream()
                            .map(log -> new LogSize(log.getName(), log.getBytes()))
                            .toList(),
                    new ForRecovery(disk.getDeletedLogs(), disk.getDeletedBytes(), disk.getBackupBytes()));
        }
    }

    /**
     * What a node keeps so that mistakes can be undone.
     *
     * @param deletedLogs the number of deleted logs and topics that can be brought back
     * @param deletedBytes the size of their records that are not archived
     * @param backupBytes the size of the segments that stay whole until the next backup has copied them
     */
    public record ForRecovery(long deletedLogs, long deletedBytes, long backupBytes) {}

    /** The size of a log's live records that are not archived. */
    public record LogSize(String name, long bytes) {}

    /** Reads a serialized answer of the gRPC call {@code Status}. */
    public static ClusterStatus parse(byte[] answer) throws IOException {
        return of(StatusResponse.parseFrom(answer));
    }

    static ClusterStatus of(StatusResponse status) {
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
                        .map(m -> new Member(
                                m.getId(),
                                m.getClientAddress(),
                                m.getPeerAddress(),
                                m.getRole(),
                                m.getMatchIndex(),
                                m.getAlarmsList()))
                        .toList(),
                status.getStorageSlow(),
                status.getNotReady(),
                Math.max(1, status.getStateVersion()),
                status.hasDisk() ? Optional.of(Disk.of(status.getDisk())) : Optional.empty(),
                status.getMachine(),
                status.getZone());
    }
}
