package io.walnut.node.raft.vote;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.Channel;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ClientInterceptor;
import org.apache.ratis.thirdparty.io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import org.apache.ratis.thirdparty.io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;

/**
 * Lets a promoted member count the votes of empty members, until the cluster has committed its first entry.
 *
 * <p>Ratis ignores such votes once a candidate has committed anything, because the voter's disk may have been wiped. That is right
 * afterwards, but would keep the promoted member from ever being elected. Ratis does count a reply that names no last entry, so this
 * interceptor removes the field.
 */
public final class EmptyVoters implements ClientInterceptor {
    /** The promoted members in this process. Static, because gRPC configures channels per process. */
    private static final Map<RaftGroupMemberId, BooleanSupplier> JUST_PROMOTED = new ConcurrentHashMap<>();

    /** Durably notes the index of the entry with which a group was promoted. */
    public static void promotedAt(Path groupDirectory, long index) throws IOException {
        DurableFiles.replace(mark(groupDirectory, index), ByteBuffer.allocate(0));
    }

    private static Path mark(Path groupDirectory, long index) {
        return groupDirectory.resolve("promoted-at-" + index);
    }

    /** Applies the rule to a member that has just started, until {@link #forget}. */
    public static void watch(RaftServer.Division member, Path groupDirectory) {
        long committed = member.getRaftLog().getLastCommittedIndex();
        if (Files.exists(mark(groupDirectory, committed))) {
            JUST_PROMOTED.put(member.getMemberId(), () -> member.getRaftLog().getLastCommittedIndex() == committed);
        }
    }

    public static void forget(RaftServer.Division member) {
        JUST_PROMOTED.remove(member.getMemberId());
    }

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        ClientCall<Q, R> call = next.newCall(method, options);
        if (JUST_PROMOTED.isEmpty() || !"requestVote".equals(method.getBareMethodName())) {
            return call;
        }
        return new SimpleForwardingClientCall<>(call) {
            @Override
            public void start(Listener<R> listener, Metadata headers) {
                super.start(
                        new SimpleForwardingClientCallListener<>(listener) {
                            @Override
                            @SuppressWarnings("unchecked") // the reply of requestVote
                            public void onMessage(R reply) {
                                super.onMessage((R) counted((RequestVoteReplyProto) reply));
                            }
                        },
                        headers);
            }
        };
    }

    private static RequestVoteReplyProto counted(RequestVoteReplyProto vote) {
        RaftGroupMemberId candidate = RaftGroupMemberId.valueOf(
                RaftPeerId.valueOf(vote.getServerReply().getRequestorId()),
                RaftGroupId.valueOf(vote.getServerReply().getRaftGroupId().getId()));
        return JUST_PROMOTED.getOrDefault(candidate, () -> false).getAsBoolean()
                ? vote.toBuilder().clearLastEntry().build()
                : vote;
    }
}
