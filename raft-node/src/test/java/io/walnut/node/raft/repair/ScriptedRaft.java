package io.walnut.node.raft.repair;

import com.google.common.collect.Comparators;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.VotingRule.Effect;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.node.simulation.Scheduler;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.ProtoUtils;
import org.jspecify.annotations.NullUnmarked;

/** Elections and replication for three {@link SimulatedMember}s, in the place of Ratis. A request is answered at once or not at all. */
@NullUnmarked
final class ScriptedRaft {
    final List<SimulatedMember> members = new ArrayList<>();
    final EntryHistory history = new EntryHistory();
    private final Scheduler scheduler;

    /** What each member has last acknowledged. */
    private final Map<SimulatedMember, TermIndex> acknowledged = new HashMap<>();
    /** The last committed entry that each member has ever acknowledged. */
    private final Map<SimulatedMember, TermIndex> promised = new HashMap<>();

    ScriptedRaft(Path directory, Scheduler scheduler, long heapBatches) {
        this.scheduler = scheduler;
        for (String id : SimulatedMember.IDS) {
            members.add(new SimulatedMember(id, directory.resolve(id), this, scheduler, heapBatches));
        }
    }

    SimulatedMember member(String id) {
        return members.get(SimulatedMember.IDS.indexOf(id));
    }

    /** Returns the leader of the highest term. */
    Optional<SimulatedMember> leader() {
        return members.stream().filter(SimulatedMember::leads).max(Comparator.comparingLong(SimulatedMember::term));
    }

    TermIndex promisedBy(SimulatedMember member) {
        TermIndex last = acknowledged.getOrDefault(member, TermIndex.INITIAL_VALUE);
        return promised.merge(member, history.committedPartOf(last), Comparators::max);
    }

    // ---- elections

    /** Members forget a leader that they do not hear, and a leader without a majority steps down. */
    void timeOut() {
        for (SimulatedMember member : members) {
            if (!member.leader.isEmpty()
                    && !(member(member.leader).leads()
                            && members.stream().filter(member::reaches).count() > 1
                            && member.reaches(member(member.leader)))) {
                member.leader = "";
            }
        }
    }

    void stand(SimulatedMember candidate) throws IOException {
        if (!candidate.isUp() || candidate.votingRule().effect() != Effect.VOTE_AND_STAND) {
            return;
        }
        List<SimulatedMember> voters = members.stream()
                .filter(candidate::reaches)
                .filter(voter -> voter.votingRule().effect() != Effect.ABSTAIN)
                .filter(voter -> voter.lastEntry().compareTo(candidate.lastEntry()) <= 0)
                .toList();
        if (voters.size() < 2) {
            return;
        }
        long term = 1 + voters.stream().mapToLong(SimulatedMember::term).max().orElseThrow();
        for (SimulatedMember voter : voters) {
            voter.enterTerm(term, candidate.id());
        }
        candidate.leader = candidate.id();
        scheduler.say(candidate + " is elected in term " + term + ".");
        var peers = RaftConfigurationProto.newBuilder().addAllPeers(ProtoUtils.toRaftPeerProtos(SimulatedMember.PEERS));
        propose(candidate, LogEntryProto.newBuilder().setConfigurationEntry(peers), null);
    }

    // ---- replication

    void propose(SimulatedMember leader, Command command) throws IOException {
        var data = StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(command.encode()));
        propose(leader, LogEntryProto.newBuilder().setStateMachineLogEntry(data), command);
    }

    void markCommit(SimulatedMember leader) throws IOException {
        var mark = MetadataProto.newBuilder().setCommitIndex(leader.log.getLastCommittedIndex());
        propose(leader, LogEntryProto.newBuilder().setMetadataEntry(mark), null);
    }

    private void propose(SimulatedMember leader, LogEntryProto.Builder body, Command command) throws IOException {
        if (leader.leads()) {
            TermIndex previous = leader.lastEntry();
            LogEntryProto entry = body.setTerm(leader.term())
                    .setIndex(previous.getIndex() + 1)
                    .build();
            history.propose(entry, previous, command);
            if (leader.stalled) {
                leader.run(() -> leader.stage(List.of(entry)));
            } else {
                store(leader, TermIndex.valueOf(entry), () -> leader.write(List.of(entry)));
            }
        }
    }

    void endStall(SimulatedMember member) throws IOException {
        if (member.stalled) {
            scheduler.say("The disk of " + member + " answers again.");
            member.stalled = false;
            store(member, member.lastEntry(), member.log::sync);
        }
    }

    /** Changes a member's log, which it then acknowledges up to {@code last} unless it has lost power. */
    private void store(SimulatedMember member, TermIndex last, SimulatedMember.Work change) throws IOException {
        acknowledged.put(member, promisedBy(member)); // a leader may replace the rest
        member.run(change);
        if (member.isUp()) {
            acknowledged.put(member, last);
        }
    }

    /** Every leader sends one request to each follower. */
    void replicate(int maxEntries) throws IOException {
        for (SimulatedMember leader : members) {
            for (SimulatedMember follower : members) {
                if (leader.leads() && !follower.equals(leader) && leader.reaches(follower)) {
                    replicate(leader, follower, maxEntries);
                }
            }
        }
    }

    private void replicate(SimulatedMember leader, SimulatedMember follower, int maxEntries) throws IOException {
        leader.enterTerm(follower.term(), "");
        if (!leader.leads()) {
            return;
        }
        heartbeat(leader, follower);
        long committed = follower.log.getLastCommittedIndex();
        long previous =
                Math.min(leader.lastEntry().getIndex(), follower.lastEntry().getIndex());
        for (; previous + 1 >= leader.log.getStartIndex(); previous--) {
            TermIndex entry = leader.entry(previous);
            if (entry == null) {
                return; // the leader waits for its repair
            }
            if (previous <= committed || entry.equals(follower.entry(previous))) {
                sendEntries(leader, follower, entry, maxEntries);
                return;
            }
        }
        sendSnapshot(leader, follower);
    }

    private static void heartbeat(SimulatedMember leader, SimulatedMember follower) throws IOException {
        var request = leader.log
                .acknowledgedEntries()
                .withLeaderFields(
                        AppendEntriesRequestProto.newBuilder()
                                .setLeaderTerm(leader.term())
                                .build(),
                        follower.id(),
                        null,
                        0);
        var _ = follower.detector.receiver().intercept(new PeerCall(leader.id(), Lane.CONTROL, 0, request), _ -> null);
        follower.enterTerm(leader.term(), "");
        follower.leader = leader.id();
    }

    private void sendEntries(SimulatedMember leader, SimulatedMember follower, TermIndex previous, int maxEntries)
            throws IOException {
        List<LogEntryProto> entries = new ArrayList<>();
        try {
            for (long index = previous.getIndex() + 1;
                    index < leader.log.getNextIndex() && entries.size() < maxEntries;
                    index++) {
                entries.add(leader.log.get(index));
            }
        } catch (RaftLogIOException e) {
            leader.log.damage().recordWaitingFollower();
        }
        TermIndex last = entries.isEmpty() ? previous : TermIndex.valueOf(entries.getLast());
        if (!entries.isEmpty()) {
            scheduler.say(leader + " sends " + follower + " entries " + (previous.getIndex() + 1) + " to "
                    + last.getIndex() + ".");
            store(follower, last, () -> follower.write(entries));
        }
        if (follower.isUp()) {
            follower.log.updateCommitIndex(
                    Math.min(last.getIndex(), leader.log.getLastCommittedIndex()), leader.term(), false);
            if (last.getTerm() == leader.term()) {
                commit(leader, follower, last.getIndex());
            }
            follower.run(follower::apply);
            leader.run(leader::apply);
        }
    }

    /** Finds the majority as Ratis does: from the answers of the followers, and from the flush index of the leader. */
    private void commit(SimulatedMember leader, SimulatedMember follower, long matchIndex) {
        TermIndex third = members.stream()
                .filter(member -> !member.equals(leader) && !member.equals(follower))
                .map(member -> acknowledged.getOrDefault(member, TermIndex.INITIAL_VALUE))
                .findFirst()
                .orElseThrow();
        long thirdIndex = third.getTerm() == leader.term() ? third.getIndex() : -1;
        long index = Math.min(matchIndex, Math.max(thirdIndex, leader.log.getFlushIndex()));
        var _ = leader.log.getEntries(leader.log.getLastCommittedIndex() + 1, index + 1); // as Ratis does
        if (leader.log.updateCommitIndex(index, leader.term(), true)) {
            long committed = leader.log.getLastCommittedIndex();
            BrokenRule.check(
                    committed <= matchIndex && (committed <= thirdIndex || leader.hasSynced(committed)),
                    "a majority has synced a committed entry",
                    () -> leader + " commits entry " + committed + ", which only " + follower + " has synced");
            history.commit(leader.entry(committed));
            if (!leader.hasSynced(committed)) {
                scheduler.say(leader + " commits entry " + committed + " without its own disk.");
            }
        }
    }

    private void sendSnapshot(SimulatedMember leader, SimulatedMember follower) throws IOException {
        TermIndex last = leader.snapshot();
        if (!leader.log.maySend(leader.snapshots.getLatestSnapshot(), follower.id())) {
            return;
        }
        if (follower.receiveSnapshot(leader.snapshots)) {
            scheduler.say(follower + " installs " + leader + "'s snapshot of entry " + last.getIndex() + ".");
            store(follower, last, () -> follower.installReceived(last.getIndex()));
        } else {
            scheduler.say(follower + " refuses " + leader + "'s damaged snapshot.");
        }
    }
}
