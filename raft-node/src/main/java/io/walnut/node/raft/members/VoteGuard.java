package io.walnut.node.raft.members;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.transport.Roster;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.Eligibility;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.PromotionMark;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.raft.vote.VotingRule.CandidateFacts;
import io.walnut.node.raft.vote.VotingRule.DamageFacts;
import io.walnut.node.raft.vote.VotingRule.DirectoryFacts;
import io.walnut.node.raft.vote.VotingRule.Effect;
import io.walnut.node.raft.vote.VotingRule.MembershipFacts;
import io.walnut.node.raft.vote.VotingRule.VoterFacts;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * Applies {@link VotingRule} to this member's start and to the requests that it sends and receives. It gathers the facts and carries
 * out the decisions, and makes none itself. Thread-safe.
 */
final class VoteGuard implements PeerCall.Interceptor, Roster {
    final Eligibility eligibility;

    private final MemberView view;
    private final PeerDiscovery discovery;
    private final LostEntryDetector lostEntries;
    private final Path directory;
    private final Consumer<Throwable> onForeign;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(VoteGuard.class);

    // Set once, by open().
    private volatile boolean startedEmpty;
    private volatile boolean promotedGroup;
    private volatile OptionalLong promotedAt = OptionalLong.empty();

    /** Whether this member started without a log or without its latest term, and has neither led nor followed since. */
    private volatile boolean blank;

    private volatile boolean hasFollowed;

    VoteGuard(
            MemberView view,
            PeerDiscovery discovery,
            LostEntryDetector lostEntries,
            Supplier<DamageFacts> damage,
            Path directory,
            Consumer<Throwable> onForeign) {
        this.view = view;
        this.discovery = discovery;
        this.lostEntries = lostEntries;
        this.directory = directory;
        this.onForeign = onForeign;
        this.eligibility = new Eligibility(
                lostEntries, this::membershipFacts, damage, allowed -> ElectionPause.set(view.division(), allowed));
    }

    @Override
    public long commitLimit(long lastIndex) {
        return view.own().skipped().commitLimit(lastIndex);
    }

    /** Checks the directory and opens the {@link LostEntryDetector}. */
    void open(LostEntryDetector.Log log) throws IOException {
        RaftServer.Division division = view.division();
        promotedGroup = RaftGroupKind.of(division.getMemberId().getGroupId().getUuid()) == RaftGroupKind.PROMOTED;
        long committed = view.committed();
        if (PromotionMark.exists(directory, committed)) {
            promotedAt = OptionalLong.of(committed);
        }
        TermIndex last = Objects.requireNonNullElse(
                division.getRaftLog().getLastEntryTermIndex(),
                division.getStateMachine().getLastAppliedTermIndex());
        long term = division.getRaftLog().loadMetadata().getTerm();
        DirectoryFacts facts = new DirectoryFacts(
                view.isOnlyVoter(),
                !view.file.ids().equals(List.of(view.self)),
                view.mustJoin,
                LostEntryDetector.hasForfeited(directory),
                view.own().solitary(),
                term < last.getTerm());
        String oldTerm = "the stored vote is of term " + term + ", but the log reaches term " + last.getTerm();
        VotingRule rule = VotingRule.checkDirectory(facts);
        switch (rule) {
            case SINGLE_NODE_DIRECTORY ->
                throw new StartRefusedException(
                        StartRefusedException.Reason.OTHER_HISTORY,
                        directory,
                        "holds a cluster that has only ever had the member " + view.self + ", but cluster.peers lists "
                                + view.file.ids());
            case OLD_TERM_ALONE ->
                throw new StartRefusedException(StartRefusedException.Reason.VOTE_MISMATCH, directory, oldTerm);
            case OLD_TERM -> {
                warnings.warn(directory + ": " + oldTerm);
                LostEntryDetector.forfeitVote(directory);
                division.getRaftLog().persistMetadata(VoteStore.unknownVote(last.getTerm()));
            }
            case TERM_MATCHES_LOG -> {}
            default -> throw unexpected(rule);
        }
        startedEmpty = last.getIndex() < 0;
        blank = startedEmpty
                || (VoteStore.isUnknown(division.getRaftLog().loadMetadata())
                        && LostEntryDetector.hasForfeited(directory));
        lostEntries.open(log, facts.isAlone(), eligibility);
    }

    private MembershipFacts membershipFacts() {
        return new MembershipFacts(
                view.own().voters().contains(view.self),
                startedEmpty,
                blank,
                view.mustJoin,
                discovery.groupExists(),
                promotedGroup);
    }

    private boolean isJustPromoted() {
        OptionalLong index = promotedAt;
        return index.isPresent() && index.getAsLong() == view.committed();
    }

    // ---- requests of this member

    @Override
    public Optional<String> address(String id) {
        return view.find(id).map(Member::peerAddress);
    }

    @Override
    public void configurationChanged() throws IOException {
        eligibility.reconsider();
    }

    @Override
    public void requireCandidacy() throws IOException {
        try {
            boolean pollPending = blank && !discovery.awaitFirstPoll();
            if (VotingRule.askForVotes(eligibility.facts(), pollPending).effect() != Effect.CONTINUE) {
                throw new IOException("this node does not stand for election");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the election has ended");
        }
    }

    @Override
    public RequestVoteReplyProto forCounting(RequestVoteReplyProto vote) {
        // Ratis would close a removed member. Ours keeps running, reports why it is not ready, and can be added again.
        RequestVoteReplyProto.Builder counted = vote.toBuilder().clearShouldShutdown();
        if (VotingRule.countVote(isJustPromoted()).effect() == Effect.COUNT_VOTE) {
            counted.clearLastEntry(); // Ratis counts every vote whose reply names no last entry
        }
        return counted.build();
    }

    @Override
    public MessageLite withSenderFields(MessageLite request) {
        return switch (request) {
            case AppendEntriesRequestProto entries
            when isHeartbeatOrProbe(entries) ->
                entries.toBuilder()
                        .setServerRequest(senderFields().addTo(entries.getServerRequest()))
                        .build();
            case RequestVoteRequestProto vote ->
                vote.toBuilder()
                        .setServerRequest(senderFields().addTo(vote.getServerRequest()))
                        .build();
            default -> request;
        };
    }

    /** A leader begins with one of these, so the requests that follow need no {@link SenderFields}. */
    private static boolean isHeartbeatOrProbe(AppendEntriesRequestProto request) {
        return request.getCommitInfosCount() > 0;
    }

    private SenderFields senderFields() {
        if (view.division().getInfo().isLeader()) {
            blank = false;
        }
        MemberList own = view.own();
        return new SenderFields(
                own.history(),
                !view.history().isEmpty(),
                view.committed() < 0 || isJustPromoted(),
                own.voters().size());
    }

    // ---- requests of other members

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        try {
            return switch (call.request()) {
                case AppendEntriesRequestProto entries when isHeartbeatOrProbe(entries) -> follow(call, entries, next);
                case AppendEntriesRequestProto _, InstallSnapshotRequestProto _
                when !hasFollowed ->
                    throw new IOException("node " + view.self + " has just started, and waits for a heartbeat");
                case InstallSnapshotRequestProto _ -> {
                    var reply = next.handle(call);
                    configurationChanged();
                    yield reply;
                }
                case RequestVoteRequestProto vote -> vote(call, vote, next);
                case StartLeaderElectionRequestProto _ -> {
                    Optional<String> abstention = eligibility.whyNoVote();
                    if (abstention.isPresent()) {
                        throw new IOException(abstention.get());
                    }
                    yield next.handle(call);
                }
                case RaftClientRequestProto _
                when view.latest().find(call.from()).isEmpty() && !view.leader().equals(Optional.of(call.from())) ->
                    throw new IOException("node " + view.self + " serves this request only to members");
                default -> next.handle(call);
            };
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private CompletableFuture<? extends MessageLite> vote(
            PeerCall call, RequestVoteRequestProto request, PeerCall.Handler next) throws IOException {
        SenderFields sender = SenderFields.of(request.getServerRequest());
        CandidateFacts candidate = new CandidateFacts(
                view.isForeign(sender.history()),
                sender.bootstrapping(),
                request.getCandidateLastEntry().getTerm() <= 0);
        VoterFacts self = eligibility.facts();
        VotingRule rule = VotingRule.answerCandidate(self, candidate);
        return switch (rule) {
            case FOREIGN_CANDIDATE -> throw refuseForeign(call, sender);
            case BLANK_VOTER ->
                throw new IOException(
                        "node " + view.self + " has an empty log, and may have lost acknowledged entries");
            case ABSTAINING_VOTER ->
                throw new IOException(VotingRule.eligibility(self).reason());
            case EMPTY_CANDIDATE -> throw new IOException("the candidate lacks the promoted records");
            case ACCEPTABLE_CANDIDATE -> next.handle(call);
            default -> throw unexpected(rule);
        };
    }

    private CompletableFuture<? extends MessageLite> follow(
            PeerCall call, AppendEntriesRequestProto request, PeerCall.Handler next) throws IOException {
        SenderFields leader = SenderFields.of(request.getServerRequest());
        if (view.isForeign(leader.history())) {
            VotingRule rule = VotingRule.answerForeignLeader(
                    leader.historyCommitted(),
                    view.isOnlyVoter(),
                    hasFollowed,
                    view.leader().isPresent());
            if (rule.effect() == Effect.STOP_NODE) {
                onForeign.accept(new StartRefusedException(
                        StartRefusedException.Reason.OTHER_HISTORY,
                        directory,
                        "holds another history than the leader " + call.from() + ", although cluster.id is the same"));
            }
            throw refuseForeign(call, leader);
        }
        if (!blank) {
            return accept(call, next);
        }
        boolean votedForLeader = hasVotedFor(call.from(), request.getLeaderTerm());
        VotingRule rule = VotingRule.followFirstLeader(
                membershipFacts(),
                leader.bootstrapping(),
                votedForLeader,
                leader.voters() > 0 ? leader.voters() : view.own().voters().size());
        return switch (rule) {
            case BOOTSTRAP_LEADER -> accept(call, next);
            case LEADER_OF_TWO -> {
                lostEntries.forfeitVote();
                yield accept(call, next);
            }
            case UNCONFIRMED_LEADER -> {
                lostEntries.forfeitVote();
                PeerCall later = call.copy();
                yield Roster.confirm(view.division(), call.from())
                        .thenComposeAsync(
                                _ -> accept(later, next).thenApply(MessageLite.class::cast),
                                Thread::startVirtualThread);
            }
            default -> throw unexpected(rule);
        };
    }

    private CompletableFuture<? extends MessageLite> accept(PeerCall call, PeerCall.Handler next) {
        try {
            eligibility.reconsider();
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
        if (hasFollowed) {
            return next.handle(call);
        }
        return next.handle(call).thenApply(reply -> {
            // The leader's term is stored by now.
            blank = false;
            hasFollowed = true;
            return reply;
        });
    }

    private boolean hasVotedFor(String leader, long term) throws IOException {
        RaftStorageMetadata vote;
        synchronized (view.division()) {
            vote = view.division().getRaftLog().loadMetadata();
        }
        return vote.getTerm() == term && vote.getVotedFor().toString().equals(leader);
    }

    private IOException refuseForeign(PeerCall call, SenderFields sender) {
        String reason = "node=" + view.self + ": refused a request of node " + call.from()
                + ", whose data directory holds another history";
        if (sender.historyCommitted()) {
            warnings.warn(reason);
        }
        return new IOException(reason);
    }

    private static IllegalStateException unexpected(VotingRule rule) {
        return new IllegalStateException(rule + " answers another question");
    }
}
