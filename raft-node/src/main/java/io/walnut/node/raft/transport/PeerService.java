package io.walnut.node.raft.transport;

import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.storage.LeaderRequest;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.Loop;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.VotingRule;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexReplyProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.FollowerFastPath;
import org.apache.ratis.server.impl.MemberSeam;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.util.JavaUtils;
import org.apache.ratis.util.ProtoUtils;
import org.jspecify.annotations.Nullable;

/** Passes the requests of other members to Ratis. Thread-safe. */
final class PeerService implements PeerCall.Handler {
    private final RaftServer server;
    private final Loop storing;
    private final FollowerSyncs syncs;
    private final ReadConfirmations reads;
    private final Roster roster;
    private volatile @Nullable RaftGroupId lastGroup;

    PeerService(RaftServer server, Loop storing, FollowerSyncs syncs, ReadConfirmations reads, Roster roster) {
        this.roster = roster;
        this.server = server;
        this.storing = storing;
        this.syncs = syncs;
        this.reads = reads;
    }

    @Override
    public CompletableFuture<? extends MessageLite> handle(PeerCall call) {
        if (call.lane() == Lane.DATA && !storing.isCurrent()) { // an interceptor has delayed it
            return CompletableFuture.completedFuture(call.copy())
                    .thenComposeAsync(same -> handle(same).thenApply(MessageLite.class::cast), storing);
        }
        try {
            return switch (call.request()) {
                case AppendEntriesRequestProto request ->
                    isCommitNotice(call, request) ? commit(request) : append(request, call.entries());
                case RequestVoteRequestProto vote -> {
                    RequestVoteReplyProto granted = roster.equals(Roster.NONE)
                            ? null
                            : MemberSeam.grantVoteIf(
                                    division(vote.getServerRequest()),
                                    vote,
                                    facts -> VotingRule.grantVote(facts).effect() == VotingRule.Effect.GRANT_VOTE);
                    yield CompletableFuture.completedFuture(granted == null ? server.requestVote(vote) : granted);
                }
                case InstallSnapshotRequestProto part ->
                    CompletableFuture.completedFuture(
                            SnapshotInstallation.receive(division(part.getServerRequest()), part));
                case StartLeaderElectionRequestProto start ->
                    CompletableFuture.completedFuture(server.startLeaderElection(start));
                case ReadIndexRequestProto read ->
                    reads.confirm(division(read.getServerRequest()))
                            .thenApply(index -> ReadIndexReplyProto.newBuilder()
                                    .setReadIndex(index)
                                    .build());
                case RaftClientRequestProto _ ->
                    throw new ProtocolException("node " + server.getId() + " does not know this request; upgrade it");
                default -> throw new ProtocolException("found an answer, expected a request");
            };
        } catch (IOException | RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private RaftServer.Division division(RaftRpcRequestProto header) throws IOException {
        RaftGroupId group = lastGroup;
        if (group == null
                || !group.toByteString().equals(header.getRaftGroupId().getId())) {
            group = ProtoUtils.toRaftGroupId(header.getRaftGroupId());
            lastGroup = group;
        }
        return server.getDivision(group);
    }

    /** Heartbeats and probes have commit infos. */
    private static boolean isCommitNotice(PeerCall call, AppendEntriesRequestProto request) {
        return call.lane() == Lane.DATA && call.entries().isEmpty() && request.getCommitInfosCount() == 0;
    }

    /** Handles one of the {@link CommitNotices}. The leader ignores the answer. */
    private CompletableFuture<AppendEntriesReplyProto> commit(AppendEntriesRequestProto notice) throws IOException {
        FollowerFastPath fastPath = FollowerFastPath.begin(
                division(notice.getServerRequest()),
                notice,
                notice.getPreviousLog().getIndex());
        if (fastPath == null) {
            return append(notice, List.of());
        }
        fastPath.end(true);
        return CompletableFuture.completedFuture(AppendEntriesReplyProto.getDefaultInstance());
    }

    private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request, List<Entry> entries)
            throws IOException {
        RaftServer.Division division = division(request.getServerRequest());
        WalRaftLog log = (WalRaftLog) division.getRaftLog();
        if (entries.isEmpty()) {
            return server.appendEntriesAsync(forRatis(request, entries))
                    .thenApply(reply ->
                            FollowerFields.withApplied(reply, division.getInfo().getLastAppliedIndex()))
                    .thenApply(reply -> log.hasReaders() ? FollowerFields.withReaders(reply) : reply);
        }
        // Runs after the other requests that have arrived, so that one sync serves them all.
        storing.execute(() -> syncs.request(division));
        LeaderRequest running = LeaderRequest.of(request);
        FollowerFastPath fastPath = isPlain(request, entries)
                ? FollowerFastPath.begin(division, request, entries.getLast().index())
                : null;
        if (fastPath == null) {
            AppendEntriesRequestProto whole = forRatis(request, entries);
            long configuration = division.getRaftConf().getLogEntryIndex();
            try {
                return running.run(() ->
                        JavaUtils.callAsUnchecked(() -> server.appendEntriesAsync(whole), CompletionException::new));
            } finally {
                if (!roster.equals(Roster.NONE)) {
                    MemberSeam.keepConfigurations(division, whole.getEntriesList(), configuration);
                    roster.configurationChanged();
                }
            }
        }
        CompletableFuture<Long> durable;
        try {
            durable = running.run(() -> log.appendSerialized(entries));
        } catch (RuntimeException | Error e) {
            durable = CompletableFuture.failedFuture(e);
        }
        var _ = durable.whenCompleteAsync((_, failure) -> fastPath.end(failure == null), storing); // after the answer
        return durable.thenApply(last -> AppendEntriesReplyProto.newBuilder()
                .setResult(AppendEntriesReplyProto.AppendResult.SUCCESS)
                .setMatchIndex(last)
                .build());
    }

    private static boolean isPlain(AppendEntriesRequestProto request, List<Entry> entries) {
        long index = request.getPreviousLog().getIndex();
        for (Entry entry : entries) {
            if (entry.kind() == LogEntryBodyCase.CONFIGURATIONENTRY
                    || entry.term() != request.getLeaderTerm()
                    || entry.index() != ++index) {
                return false;
            }
        }
        return true;
    }

    private static AppendEntriesRequestProto forRatis(AppendEntriesRequestProto request, List<Entry> entries)
            throws IOException {
        var whole = request.toBuilder();
        for (Entry entry : entries) {
            whole.addEntries(entry.parse());
        }
        return whole.build();
    }
}
