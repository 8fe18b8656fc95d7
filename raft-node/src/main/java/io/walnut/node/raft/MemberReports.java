package io.walnut.node.raft;

import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/** Lets members ask each other for a status report over the peer port, with or without a leader. Thread-safe. */
public final class MemberReports {
    private static final String REQUEST = "report";

    private volatile @Nullable Supplier<byte[]> own;

    /** Returns the options of a member that answers requests for its report. */
    public RaftOptions servedBy(RaftOptions options) {
        PeerCall.Interceptor answers = PeerRequests.serve(REQUEST, (_, _) -> {
            Supplier<byte[]> report = own;
            if (report == null) {
                throw new IOException("it is starting");
            }
            return ByteString.copyFrom(report.get());
        });
        List<PeerCall.Interceptor> all =
                Stream.concat(options.peerCalls().stream(), Stream.of(answers)).toList();
        return options.withPeerCalls(all);
    }

    /** Sets the source of this member's report, which must not wait for the disk. */
    public void answerWith(Supplier<byte[]> report) {
        own = report;
    }

    /** Asks another member for its report. Code that depends on the future must not block. */
    public CompletableFuture<byte[]> ask(RaftGroupNode self, String member) {
        return PeerRequests.call(self.division(), member, REQUEST, ByteString.EMPTY)
                .thenApply(ByteString::toByteArray);
    }
}
