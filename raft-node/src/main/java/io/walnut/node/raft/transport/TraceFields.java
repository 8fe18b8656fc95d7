package io.walnut.node.raft.transport;

import io.walnut.node.metrics.Tracing;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/**
 * The trace contexts that go to a follower with traced entries, in a field number of the request that Ratis does not use. They are
 * not part of the entries, so they are never written to disk.
 */
public final class TraceFields {
    /** Repeated. */
    private static final int TRACEPARENT = 7424;

    private TraceFields() {}

    static AppendEntriesRequestProto addTo(AppendEntriesRequestProto request, List<String> traceparents) {
        if (traceparents.isEmpty()) {
            return request;
        }
        var field = UnknownFieldSet.Field.newBuilder();
        traceparents.forEach(value -> field.addLengthDelimited(ByteString.copyFromUtf8(value)));
        return request.toBuilder()
                .mergeUnknownFields(UnknownFieldSet.newBuilder()
                        .addField(TRACEPARENT, field.build())
                        .build())
                .build();
    }

    /** Returns an interceptor that reports how long this follower takes to make traced entries durable. */
    public static PeerCall.Interceptor receiver(Tracing tracing) {
        return (call, next) -> {
            if (!(call.request() instanceof AppendEntriesRequestProto request)
                    || !request.getUnknownFields().hasField(TRACEPARENT)) {
                return next.handle(call);
            }
            long arrivedNanos = System.nanoTime();
            List<String> parents = request.getUnknownFields().getField(TRACEPARENT).getLengthDelimitedList().stream()
                    .limit(Tracing.MAX_PARENTS)
                    .map(ByteString::toStringUtf8)
                    .toList();
            CompletableFuture<? extends MessageLite> answer = next.handle(call);
            return answer.whenComplete((reply, _) -> tracing.followerSynced(
                    parents,
                    arrivedNanos,
                    reply instanceof AppendEntriesReplyProto entries
                            && entries.getResult() == AppendEntriesReplyProto.AppendResult.SUCCESS));
        };
    }
}
