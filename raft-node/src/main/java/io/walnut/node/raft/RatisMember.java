package io.walnut.node.raft;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.task.Environment;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The {@link RaftMember} of a real group. */
public record RatisMember(RaftGroupNode group, Environment environment) implements RaftMember {
    @Override
    public LogView logs() {
        return group.logs();
    }

    @Override
    public CompletableFuture<Applied> submit(ByteBuffer command) {
        return group.writes().submit(command);
    }

    @Override
    public CompletableFuture<Applied> stage(List<ByteBuffer> parts, @Nullable AppendTrace trace) {
        return group.writes().stage(parts, trace);
    }

    @Override
    public void sync() {
        group.writes().sync();
    }

    @Override
    public ClusterClock clock() {
        return group.writes().clock();
    }

    @Override
    public CompletableFuture<Long> readBarrier() {
        return group.reads().readBarrier();
    }

    @Override
    public Optional<String> stale() {
        return group.reads().stale();
    }

    @Override
    public long appliedIndex() {
        return group.reads().appliedIndex();
    }

    @Override
    public Optional<Long> expiryTimeMs() {
        return group.expiryClock().nowMs();
    }

    @Override
    public boolean isReadyLeader() {
        return group.isReadyLeader();
    }

    @Override
    public boolean isStalled() {
        return group.health().stalls().isStalled();
    }

    @Override
    public boolean hasSkippedEntries() {
        return !group.membership().skipped().ranges().isEmpty();
    }

    @Override
    public Optional<String> leader() {
        return group.leader();
    }

    @Override
    public long term() {
        return group.term();
    }

    @Override
    public long previousTerm() {
        return group.membershipChanges().previousTerm();
    }

    @Override
    public List<Member> members() {
        return group.members();
    }

    @Override
    public Map<String, FollowerFields> followers() {
        return group.followers();
    }

    @Override
    public String history() {
        return group.membership().history();
    }

    @Override
    public String historyInLog() {
        return group.membership().historyInLog();
    }

    @Override
    public UpgradeSchedule upgradeSchedule() {
        return group.membershipChanges().upgradeSchedule();
    }

    @Override
    public void replaceUpgradeSchedule(UpgradeSchedule expected, UpgradeSchedule next)
            throws SubmitException, InterruptedException {
        group.membershipChanges().replaceUpgradeSchedule(expected, next);
    }

    @Override
    public Optional<String> storageFull() {
        return group.health().storageFull();
    }

    @Override
    public long freeDiskBytes() {
        return group.health().freeDiskBytes();
    }

    @Override
    public void reportHeap(long limitBytes, boolean nearlyFull) {
        group.health().reportHeap(limitBytes, nearlyFull);
    }

    @Override
    public void reportArchive(boolean unavailable, boolean damaged, boolean shared) {
        group.health().reportArchive(unavailable, damaged, shared);
    }

    @Override
    public boolean isShortOfSpace() {
        return group.isShortOfSpace();
    }
}
