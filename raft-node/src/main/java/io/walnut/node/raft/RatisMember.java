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

/** The {@link RaftMember} of a real Raft group. */
public record RatisMember(RaftGroupNode raft, Environment environment) implements RaftMember {
    @Override
    public LogView logs() {
        return raft.logs();
    }

    @Override
    public CompletableFuture<Applied> submit(ByteBuffer command) {
        return raft.writes().submit(command);
    }

    @Override
    public CompletableFuture<Applied> stage(List<ByteBuffer> parts, @Nullable AppendTrace trace) {
        return raft.writes().stage(parts, trace);
    }

    @Override
    public void sync() {
        raft.writes().sync();
    }

    @Override
    public ClusterClock clock() {
        return raft.writes().clock();
    }

    @Override
    public CompletableFuture<Long> readBarrier() {
        return raft.reads().readBarrier();
    }

    @Override
    public Optional<String> stale() {
        return raft.reads().stale();
    }

    @Override
    public long appliedIndex() {
        return raft.reads().appliedIndex();
    }

    @Override
    public Optional<Long> expiryTimeMs() {
        return raft.expiryClock().nowMs();
    }

    @Override
    public boolean isReadyLeader() {
        return raft.isReadyLeader();
    }

    @Override
    public boolean isStalled() {
        return raft.health().stalls().isStalled();
    }

    @Override
    public boolean hasSkippedEntries() {
        return !raft.membership().skipped().ranges().isEmpty();
    }

    @Override
    public Optional<String> leader() {
        return raft.leader();
    }

    @Override
    public long term() {
        return raft.term();
    }

    @Override
    public long previousTerm() {
        return raft.membershipChanges().previousTerm();
    }

    @Override
    public List<Member> members() {
        return raft.members();
    }

    @Override
    public Map<String, FollowerFields> followers() {
        return raft.followers();
    }

    @Override
    public String history() {
        return raft.membership().history();
    }

    @Override
    public String historyInLog() {
        return raft.membership().historyInLog();
    }

    @Override
    public UpgradeSchedule upgradeSchedule() {
        return raft.membershipChanges().upgradeSchedule();
    }

    @Override
    public void replaceUpgradeSchedule(UpgradeSchedule expected, UpgradeSchedule next)
            throws SubmitException, InterruptedException {
        raft.membershipChanges().replaceUpgradeSchedule(expected, next);
    }

    @Override
    public Optional<String> storageFull() {
        return raft.health().storageFull();
    }

    @Override
    public long freeDiskBytes() {
        return raft.health().freeDiskBytes();
    }

    @Override
    public void reportHeap(long limitBytes, boolean nearlyFull) {
        raft.health().reportHeap(limitBytes, nearlyFull);
    }

    @Override
    public void reportArchive(boolean unavailable, boolean damaged, boolean shared) {
        raft.health().reportArchive(unavailable, damaged, shared);
    }

    @Override
    public boolean isShortOfSpace() {
        return raft.isShortOfSpace();
    }
}
