package org.apache.ratis.server.impl;

import java.io.IOException;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogEntryHeader;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/** Changes the members of a Raft group by one voter at a time, instead of Ratis's joint configurations. See ADR 29. */
public final class MemberSeam {
    private static final MethodHandle ADD_SENDERS =
            find("addSenders", MethodType.methodType(Collection.class, Collection.class, long.class, boolean.class));
    private static final MethodHandle STOP_SENDERS =
            find("stopAndRemoveSenders", MethodType.methodType(void.class, Collection.class));

    private MemberSeam() {}

    private static MethodHandle find(String name, MethodType type) {
        try {
            return MethodHandles.privateLookupIn(LeaderStateImpl.class, MethodHandles.lookup())
                    .findVirtual(LeaderStateImpl.class, name, type);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(
                    "this version of Ratis has no LeaderStateImpl." + name + "(); Walnut needs Ratis 3.3.0", e);
        }
    }

    /** Fails if this version of Ratis lacks the private methods that this class needs. */
    static void check() {
        Objects.requireNonNull(ADD_SENDERS);
        Objects.requireNonNull(STOP_SENDERS);
    }

    private static Object invoke(MethodHandle method, Object... arguments) {
        try {
            return method.invokeWithArguments(arguments);
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Appends a configuration, which counts at once. Call {@link #sendToLearners} when it is committed.
     *
     * @param replaced the index of the configuration that the new one was derived from
     * @param members creates the members, given the index of the entry; learners have the startup role of listeners
     * @return false if this member does not lead, or if that configuration is not both the latest and committed
     */
    public static boolean change(RaftServer.Division division, long replaced, LongFunction<List<RaftPeer>> members) {
        RaftServerImpl server = (RaftServerImpl) division;
        return Applier.appending(server, () -> {
            synchronized (server) {
                LeaderStateImpl leader = settledLeader(server);
                if (leader == null
                        || server.isSteppingDown()
                        || server.getRaftConf().getLogEntryIndex() != replaced) {
                    return false;
                }
                long index = server.getRaftLog().getNextIndex();
                Map<Boolean, List<RaftPeer>> byVote = members.apply(index).stream()
                        .collect(Collectors.partitioningBy(peer -> peer.getStartupRole() == RaftPeerRole.FOLLOWER));
                append(
                        server,
                        leader,
                        RaftConfigurationImpl.newBuilder()
                                .setConf(byVote.getOrDefault(true, List.of()), byVote.getOrDefault(false, List.of()))
                                .setLogEntryIndex(index)
                                .build());
                return true;
            }
        });
    }

    /** Until a leader has committed an entry of its term, a change by its predecessor may still compete with its own. */
    private static @Nullable LeaderStateImpl settledLeader(RaftServerImpl server) {
        return server.getState().isConfCommitted() ? (LeaderStateImpl) LeaderSeam.ready(server) : null;
    }

    private static void append(RaftServerImpl server, LeaderStateImpl leader, RaftConfigurationImpl next) {
        RaftConfigurationImpl now = server.getRaftConf();
        List<RaftPeerId> changed = Stream.concat(now.getCurrentPeers().stream(), next.getCurrentPeers().stream())
                .map(RaftPeer::getId)
                .filter(id -> now.containsInConf(id) != next.containsInConf(id))
                .toList();
        // Ratis leaves a voter without a sender out of the majority. The leader itself has none either.
        if (changed.size() > 1
                || changed.stream().anyMatch(id -> leader.getLogAppender(id).isEmpty())) {
            throw new IllegalArgumentException("only one follower can gain or lose its vote at a time, not " + changed);
        }
        // A member that loses its vote must not be the only one with this entry: it would neither stand nor support
        // another.
        invoke(
                STOP_SENDERS,
                leader,
                leader.getLogAppenders()
                        .filter(sender -> !next.containsInConf(sender.getFollowerId()))
                        .filter(sender -> changed.contains(sender.getFollowerId())
                                || !next.containsInConf(sender.getFollowerId(), RaftPeerRole.LISTENER))
                        .toList());
        server.getRaftLog().append(leader.getCurrentTerm(), next);
        server.getState().setRaftConf(next);
        leader.notifySenders();
    }

    /** Makes a leader send entries to all learners of a committed configuration. */
    public static void sendToLearners(RaftServer.Division division) {
        RaftServerImpl server = (RaftServerImpl) division;
        synchronized (server) {
            LeaderStateImpl leader = settledLeader(server);
            if (leader != null) {
                List<RaftPeer> missing = server.getRaftConf().getAllPeers(RaftPeerRole.LISTENER).stream()
                        .filter(peer -> leader.getLogAppender(peer.getId()).isEmpty())
                        .toList();
                ((Collection<?>) invoke(
                                ADD_SENDERS,
                                leader,
                                missing,
                                server.getRaftLog().getNextIndex(),
                                true))
                        .forEach(sender -> ((LogAppender) sender).start());
            }
        }
    }

    /** Runs a learner as a follower. Ratis's listener would refuse a vote that is needed before it has heard of its promotion. */
    public static void follow(RaftServer.Division division) {
        RaftServerImpl server = (RaftServerImpl) division;
        synchronized (server) {
            if (server.getInfo().isListener()) {
                server.getRole().transitionRole(RaftPeerRole.FOLLOWER);
            }
        }
    }

    /**
     * How a request for a vote compares with the state of this member.
     *
     * @param knownVoter whether the candidate is a voter in this member's latest configuration
     * @param newerTerm whether the candidate's term is higher than this member's
     * @param newerLog whether the candidate's log is strictly more up to date than this member's
     */
    public record VoteRequestFacts(
            boolean knownVoter, boolean hasLeader, boolean preVote, boolean newerTerm, boolean newerLog) {}

    /**
     * Grants a vote without Ratis's own checks. The division's lock is held from before the condition is tested until the vote is
     * stored. A pre-vote changes nothing.
     *
     * @param condition must accept a real vote only in a newer term, in which this member cannot have voted yet
     * @return null if the condition is false or the member is not running, so that Ratis must answer
     */
    public static @Nullable RequestVoteReplyProto grantVoteIf(
            RaftServer.Division division, RequestVoteRequestProto request, Predicate<VoteRequestFacts> condition)
            throws IOException {
        RaftServerImpl server = (RaftServerImpl) division;
        RaftPeerId candidate = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
        synchronized (server) {
            ServerState state = server.getState();
            if (!server.isRunning()
                    || !condition.test(new VoteRequestFacts(
                            server.getRaftConf().containsInConf(candidate),
                            state.getLeaderId() != null,
                            request.getPreVote(),
                            request.getCandidateTerm() > state.getCurrentTerm(),
                            ServerState.compareLog(
                                            state.getLastEntry(), TermIndex.valueOf(request.getCandidateLastEntry()))
                                    < 0))) {
                return null;
            }
            if (!request.getPreVote()) {
                var _ = server.changeToFollowerAndPersistMetadata(request.getCandidateTerm(), true, "a new voter");
                state.grantVote(candidate);
                state.persistMetadata();
            }
            return ServerProtoUtils.toRequestVoteReplyProto(
                    candidate,
                    server.getMemberId(),
                    true,
                    state.getCurrentTerm(),
                    false,
                    state.getLastEntry(),
                    request.getServerRequest().getCallId());
        }
    }

    /**
     * Takes the configurations from the log again. Ratis replaces them with those of a request, even if that is a repeated one
     * that truncates nothing, or if the log then refuses it. To be called in the thread that appends.
     *
     * @param latest the index of the configuration before the request
     */
    public static void keepConfigurations(RaftServer.Division division, List<LogEntryProto> sent, long latest)
            throws IOException {
        if (latest < sent.getFirst().getIndex() && sent.stream().noneMatch(LogEntryProto::hasConfigurationEntry)) {
            return;
        }
        RaftServerImpl server = (RaftServerImpl) division;
        RaftLog log = server.getRaftLog();
        synchronized (server) {
            long from = Math.max(
                    sent.getFirst().getIndex(),
                    Math.max(log.getStartIndex(), server.getState().getSnapshotIndex() + 1));
            long end = Math.min(Math.max(latest, sent.getLast().getIndex()) + 1, log.getNextIndex());
            List<RaftConfiguration> inLog = new ArrayList<>();
            for (LogEntryHeader header : from < end ? log.getEntries(from, end) : new LogEntryHeader[0]) {
                if (header.getLogEntryBodyCase() == LogEntryProto.LogEntryBodyCase.CONFIGURATIONENTRY) {
                    inLog.add(LogProtoUtils.toRaftConfiguration(log.get(header.getIndex())));
                }
            }
            // Threads without the lock would see an older configuration in between.
            if (inLog.isEmpty() || !asEntry(inLog.getLast()).equals(asEntry(server.getRaftConf()))) {
                server.getState().truncate(from);
                inLog.forEach(server.getState()::setRaftConf);
            }
        }
    }

    private static LogEntryProto asEntry(RaftConfiguration configuration) {
        return LogProtoUtils.toLogEntryProto(configuration, null, configuration.getLogEntryIndex());
    }
}
