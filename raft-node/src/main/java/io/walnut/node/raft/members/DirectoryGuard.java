package io.walnut.node.raft.members;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.transport.Roster;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.EmptyVoters;
import io.walnut.node.raft.vote.GroupKind;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.node.raft.vote.VoteStore;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * Keeps a member with an empty or foreign directory from voting and from acknowledging entries to the wrong leader (ADR 22).
 *
 * <p>An empty member may help to found the group. If the group exists already, it may have forgotten entries, a vote and a term.
 * It therefore gives up its vote before it stores anything, and answers a leader only after a majority without it has confirmed
 * that leader. Thread-safe.
 */
final class DirectoryGuard implements PeerCall.Interceptor, Roster {
    private final MemberView view;
    private final PeerDiscovery search;
    private final LostEntryDetector promises;
    private final EmptyVoters promoted;
    private final Path directory;
    private final Consumer<Throwable> onForeign;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(DirectoryGuard.class);

    /** Whether this member started without a log or without its latest term, and has neither led nor followed since. */
    private volatile boolean blank;

    private volatile boolean hasFollowed;

    DirectoryGuard(
            MemberView view,
            PeerDiscovery search,
            LostEntryDetector promises,
            EmptyVoters promoted,
            Path directory,
            Consumer<Throwable> onForeign) {
        this.view = view;
        this.search = search;
        this.promises = promises;
        this.promoted = promoted;
        this.directory = directory;
        this.onForeign = onForeign;
    }

    /** {@link Membership#checkDirectory}. */
    boolean open() throws IOException {
        RaftServer.Division division = view.division();
        promoted.watch(division, directory);
        TermIndex last = Objects.requireNonNullElse(
                division.getRaftLog().getLastEntryTermIndex(),
                division.getStateMachine().getLastAppliedTermIndex());
        boolean empty = last.getIndex() < 0;
        boolean listsOthers = !view.file.ids().equals(List.of(view.self));
        // A member that catches up passes through old configurations, in which it may have been alone.
        boolean alone =
                view.isOnlyVoter() && !((listsOthers || view.joins) && LostEntryDetector.hasForfeited(directory));
        if (alone && listsOthers && view.own().solitary()) {
            throw new StartRefusedException(
                    StartRefusedException.Reason.OTHER_HISTORY,
                    directory,
                    "holds a cluster that has only ever had the member " + view.self + ", but cluster.peers lists "
                            + view.file.ids());
        }
        long term = division.getRaftLog().loadMetadata().getTerm();
        if (term < last.getTerm()) {
            String found = "the stored vote is of term " + term + ", but the log reaches term " + last.getTerm();
            if (alone) {
                throw new StartRefusedException(StartRefusedException.Reason.VOTE_MISMATCH, directory, found);
            }
            warnings.warn(directory + ": " + found);
            LostEntryDetector.forfeitVote(directory);
            division.getRaftLog().persistMetadata(VoteStore.unknownVote(last.getTerm()));
        }
        blank = empty
                || (VoteStore.isUnknown(division.getRaftLog().loadMetadata())
                        && LostEntryDetector.hasForfeited(directory));
        promises.standOnlyIf(() -> view.own().voters().contains(view.self));
        promises.abstainWhile(() -> empty && blank && !mayFound()
                ? Optional.of(
                        "this node has an empty log; it does not vote until it has caught up with a leader that the other members elect"
                                + (view.joins && !search.foundGroup()
                                        ? ". A cluster that has never run must first start without cluster.join: always"
                                        : ""))
                : Optional.empty());
        return alone;
    }

    /** A promoted group has entries before it is founded, and no empty candidate can win in it. */
    private boolean mayFound() {
        return !view.joins
                && (!search.foundGroup()
                        || GroupKind.of(view.division()
                                        .getMemberId()
                                        .getGroupId()
                                        .getUuid())
                                == GroupKind.PROMOTED);
    }

    // ---- requests of this member

    @Override
    public Optional<String> address(String id) {
        return view.find(id).map(Member::peerAddress);
    }

    @Override
    public void changed() throws IOException {
        promises.reconsider();
    }

    @Override
    public void requireCandidacy() throws IOException {
        try {
            if ((blank && !search.awaitFirstLook()) || !promises.mayStand()) {
                throw new IOException("this node does not stand for election");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the election has ended");
        }
    }

    @Override
    public MessageLite marked(MessageLite request) {
        return switch (request) {
            case AppendEntriesRequestProto entries
            when opensContact(entries) ->
                entries.toBuilder()
                        .setServerRequest(note().addTo(entries.getServerRequest()))
                        .build();
            case RequestVoteRequestProto vote ->
                vote.toBuilder()
                        .setServerRequest(note().addTo(vote.getServerRequest()))
                        .build();
            default -> request;
        };
    }

    /** Heartbeats and probes do. The entries that follow them need no note. */
    private static boolean opensContact(AppendEntriesRequestProto request) {
        return request.getCommitInfosCount() > 0;
    }

    private SenderFields note() {
        if (view.division().getInfo().isLeader()) {
            blank = false;
        }
        MemberList own = view.own();
        return new SenderFields(
                own.history(),
                !view.history().isEmpty(),
                view.committed() < 0 || promoted.count(),
                own.voters().size());
    }

    // ---- requests of other members

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        try {
            return switch (call.request()) {
                case AppendEntriesRequestProto entries when opensContact(entries) -> follow(call, entries, next);
                case AppendEntriesRequestProto _, InstallSnapshotRequestProto _
                when !hasFollowed ->
                    throw new IOException("node " + view.self + " has just started, and waits for a heartbeat");
                case InstallSnapshotRequestProto _ -> {
                    var reply = next.handle(call);
                    changed();
                    yield reply;
                }
                case RequestVoteRequestProto vote -> vote(call, vote, next);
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
        SenderFields candidate = SenderFields.of(request.getServerRequest());
        if (view.isForeign(candidate.history())) {
            throw foreign(call, candidate);
        }
        if (blank && !candidate.founding() && request.getCandidateLastEntry().getTerm() > 0) {
            throw new IOException("node " + view.self + " has an empty log, and may have lost acknowledged entries");
        }
        return next.handle(call);
    }

    private CompletableFuture<? extends MessageLite> follow(
            PeerCall call, AppendEntriesRequestProto request, PeerCall.Handler next) throws IOException {
        SenderFields leader = SenderFields.of(request.getServerRequest());
        if (view.isForeign(leader.history())) {
            if (leader.firm()
                    && (view.isOnlyVoter() || (!hasFollowed && view.leader().isEmpty()))) {
                onForeign.accept(new StartRefusedException(
                        StartRefusedException.Reason.OTHER_HISTORY,
                        directory,
                        "holds another history than the leader " + call.from() + ", although cluster.id is the same"));
            }
            throw foreign(call, leader);
        }
        if (blank && !isFounder(call.from(), request.getLeaderTerm(), leader)) {
            promises.forfeitVote();
            // Of two voters, neither can be deposed without knowing it.
            if ((leader.voters() > 0 ? leader.voters() : view.own().voters().size()) > 2) {
                return Roster.confirm(view.division(), call.from())
                        .thenComposeAsync(
                                _ -> accept(call, next).thenApply(MessageLite.class::cast), Thread::startVirtualThread);
            }
        }
        return accept(call, next);
    }

    private CompletableFuture<? extends MessageLite> accept(PeerCall call, PeerCall.Handler next) {
        try {
            promises.reconsider();
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
        if (hasFollowed) {
            return next.handle(call);
        }
        return next.handle(call)
                .thenApply(
                        reply -> { // by now, the leader's term is stored
                            blank = false;
                            hasFollowed = true;
                            return reply;
                        });
    }

    private boolean isFounder(String leader, long term, SenderFields note) throws IOException {
        RaftStorageMetadata vote;
        synchronized (view.division()) {
            vote = view.division().getRaftLog().loadMetadata();
        }
        return (note.founding() && mayFound())
                || (vote.getTerm() == term && vote.getVotedFor().toString().equals(leader));
    }

    private IOException foreign(PeerCall call, SenderFields sender) {
        String reason = "node=" + view.self + ": refused a request of node " + call.from()
                + ", whose data directory holds another history";
        if (sender.firm()) {
            warnings.warn(reason);
        }
        return new IOException(reason);
    }
}
