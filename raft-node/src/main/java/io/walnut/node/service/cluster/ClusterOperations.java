package io.walnut.node.service.cluster;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.MemberReports;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RatisMember;
import io.walnut.node.raft.SegmentMap;
import io.walnut.node.raft.clean.SpaceUse;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.members.Member;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.StateVersion;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Describes this node and its Raft group. No operation needs a leader. Thread-safe. */
public final class ClusterOperations {
    private final RaftGroupNode raft;
    private final LeadershipView leadership;
    private final MemberReports reports;
    private final NodeConfig config;
    private final String version;
    private final long startedMs;
    private volatile boolean stopping;

    /** A member of the group. */
    public record MemberEntry(String id, String state, String clientAddress, String peerAddress) {
        public boolean votes() {
            return state.equals(Member.State.VOTER.text());
        }

        public boolean isStandby() {
            return state.equals(Member.State.STANDBY.text());
        }
    }

    /**
     * What this node knows about the current term.
     *
     * @param leader the id of the leader; empty if none is known
     * @param leading whether this node leads and accepts commands
     * @param ready whether this node is healthy and has caught up with the leader
     */
    public record TermStatus(long term, String leader, boolean leading, boolean ready) {}

    /** An alarm that is active, or that an operator has cleared. */
    public record AlarmEntry(String node, String kind, long sinceMs, boolean cleared, String advice) {}

    /** The files of this node's WAL. */
    public record WalLayout(long startLsn, long neededLsn, long snapshotIndex, long endLsn, List<SegmentRun> runs) {}

    /** Adjacent segments of the same kind. */
    public record SegmentRun(String kind, long fromLsn, long toLsn, long bytes, int files) {}

    public ClusterOperations(
            RaftGroupNode raft, MemberReports reports, NodeConfig config, String version, Environment environment) {
        this.leadership = new LeadershipView(new RatisMember(raft, environment));
        this.raft = raft;
        this.reports = reports;
        this.config = config;
        this.version = version;
        this.startedMs = environment.millis();
    }

    /** Returns the members, for the node's own use or for a caller that is authorized for {@link ServiceOperation#STATUS}. */
    public List<MemberEntry> members() {
        return raft.members().stream()
                .map(member -> new MemberEntry(
                        member.id(), member.state().text(), member.clientAddress(), member.peerAddress()))
                .toList();
    }

    public LeadershipView leadership() {
        return leadership;
    }

    /** Never waits for the disk or the network. */
    public TermStatus termStatus() {
        RaftStatus status = raft.status();
        boolean leading = status.role() == RaftStatus.Role.LEADER && raft.isReadyLeader();
        return new TermStatus(
                status.term(),
                status.leader().orElse(""),
                leading,
                status.whyNotReady(leading).isEmpty());
    }

    public List<AlarmEntry> alarms(CallContext call) throws ServiceException {
        call.authorize(ServiceOperation.INSPECT_CLUSTER, "");
        return raft.health().alarms().all().stream()
                .map(alarm -> new AlarmEntry(
                        alarm.node(),
                        alarm.kind().toString(),
                        alarm.sinceMs(),
                        alarm.cleared(),
                        alarm.kind().advice()))
                .toList();
    }

    /** Returns the segments of this node, merged into about {@code maxRuns} runs. */
    public WalLayout segments(CallContext call, int maxRuns) throws ServiceException {
        call.authorize(ServiceOperation.INSPECT_CLUSTER, "");
        SegmentMap map = SegmentMap.of(raft).condensed(maxRuns);
        List<SegmentRun> runs = map.pieces().stream()
                .map(piece -> new SegmentRun(
                        lower(piece.kind()), piece.fromLsn(), piece.toLsn(), piece.bytes(), piece.files()))
                .toList();
        return new WalLayout(map.startLsn(), map.neededLsn(), atLeastZero(raft.latestSnapshot()), map.endLsn(), runs);
    }

    /** Sets the report that other members get from this one. The supplier must not wait for the disk. */
    public void serveReport(Supplier<byte[]> report) {
        reports.answerWith(report);
    }

    /** Asks another member for its report. Code that depends on the future must not block. */
    public CompletableFuture<byte[]> requestReport(String member) {
        return reports.ask(raft, member);
    }

    public void serveTimeline(Supplier<byte[]> timeline) {
        reports.answerWithTimeline(timeline);
    }

    /** Like {@link #requestReport}, for the timeline of another member. */
    public CompletableFuture<byte[]> requestTimeline(String member) {
        return reports.askForTimeline(raft, member);
    }

    /** Sets the function that gets the id and the announcement of another member, and returns this member's announcement. */
    public void onAnnouncement(BiFunction<String, byte[], byte[]> exchange) {
        reports.onAnnouncement(exchange);
    }

    /**
     * Tells another member how clients reach this one, and returns the same about that member. The result is empty if the member has
     * nothing to announce, and fails if the member is too old to know the request. Code that depends on the future must not block.
     */
    public CompletableFuture<byte[]> announce(String member, byte[] announcement) {
        return reports.announce(raft, member, announcement);
    }

    /** From now on, the status says that this node is not ready. */
    public void reportStopping() {
        stopping = true;
    }

    /** Returns the complete status, which may name any log. For a caller, use {@link NodeService#status}. */
    public NodeStatus unfilteredStatus() {
        RaftStatus status = raft.status();
        Map<String, Long> matches = new HashMap<>(status.matchIndexes());
        matches.putAll(raft.membership().matchIndexes());
        if (status.role() == RaftStatus.Role.LEADER) {
            matches.put(status.nodeId(), status.durableIndex());
        }
        String ownRole = lower(status.role());
        List<NodeStatus.MemberProgress> members = new ArrayList<>();
        for (Member member : raft.members()) {
            String role = member.votes()
                    ? roleOfVoter(member.id(), status)
                    : (member.isStandby() ? Member.State.STANDBY : Member.State.LEARNER).text();
            if (member.id().equals(status.nodeId()) && status.healthy()) {
                ownRole = role;
            }
            members.add(new NodeStatus.MemberProgress(
                    member.id(),
                    member.clientAddress(),
                    member.peerAddress(),
                    role,
                    activeAlarms(member.id()),
                    atLeastZero(matches.getOrDefault(member.id(), 0L))));
        }
        return new NodeStatus(
                config.clusterId(),
                config.nodeId(),
                config.machine(),
                config.zone(),
                version,
                startedMs,
                ownRole,
                status.term(),
                status.leader().orElse(""),
                atLeastZero(status.commitIndex()),
                atLeastZero(status.appliedIndex()),
                atLeastZero(status.firstIndex()),
                atLeastZero(status.durableIndex()),
                atLeastZero(status.snapshotIndex()),
                raft.health().storageFull().isPresent(),
                raft.health().slowDisk().isPresent(),
                status.whyNotReady(raft.isReadyLeader()).orElse(stopping ? "the node is stopping" : ""),
                raft.storage().damagedPlaces(),
                StateVersion.latest(),
                diskSpace(),
                members);
    }

    private NodeStatus.@Nullable DiskSpace diskSpace() {
        SpaceUse use = raft.storage().spaceUse();
        SpaceUse.Segments sealed = use.segments();
        return raft.walSize()
                .map(size -> new NodeStatus.DiskSpace(
                        size.bytes(),
                        size.unneededBytes(),
                        raft.health().freeDiskBytes(),
                        raft.logs().pages().state().batches().oldestLog().orElse(""),
                        new NodeStatus.SealedSpace(
                                sealed.liveBytes(),
                                sealed.deadBytes(),
                                sealed.paddingBytes(),
                                sealed.cleanableBytes() + sealed.packableBytes(),
                                use.dueBytes()),
                        use.largestLogs(),
                        new NodeStatus.ForRecovery(
                                use.recovery().deletedLogs(),
                                use.recovery().deletedBytes(),
                                use.recovery().backupBytes())))
                .orElse(null);
    }

    private List<String> activeAlarms(String id) {
        return raft.health().alarms().active().stream()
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

    private static String lower(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }

    private static long atLeastZero(long index) {
        return Math.max(0, index);
    }
}
