package io.walnut.node.raft.repair;

import io.walnut.node.raft.transport.LeaderLoss;
import io.walnut.node.simulation.BrokenRule;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/** What {@link LeaderLoss} sees of a simulated member. */
record ScriptedFollower(SimulatedMember self, ScriptedRaft raft) implements LeaderLoss.LocalMember {
    @Override
    public String id() {
        return self.id();
    }

    @Override
    public long term() {
        return self.term();
    }

    @Override
    public String leader() {
        return self.leader;
    }

    @Override
    public List<String> voters() {
        return SimulatedMember.IDS;
    }

    @Override
    public Future<?> probe(String id) {
        SimulatedMember other = raft.member(id);
        if (self.cutOff || other.cutOff) {
            return new CompletableFuture<>();
        }
        return other.isUp()
                ? CompletableFuture.completedFuture(id)
                : CompletableFuture.failedFuture(new ConnectException());
    }

    @Override
    public boolean forgetLeader(long term) {
        if (term == term()) {
            BrokenRule.check(
                    raft.members.stream().noneMatch(member -> member.leads() && member.term() == term),
                    "steady leader",
                    () -> self + " gives up the leader of term " + term + ", which still runs");
            self.leader = "";
        }
        return self.leader.isEmpty();
    }

    @Override
    public void stand(Duration quiet) {
        try {
            raft.stand(self);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
