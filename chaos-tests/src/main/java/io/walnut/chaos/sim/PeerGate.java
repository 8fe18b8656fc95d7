package io.walnut.chaos.sim;

import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * Intercepts the requests that a node receives from the others, and its answers, and does to them what {@link SimNet} decides.
 * The nodes do not notice: they run the same transport as in production.
 *
 * <p>Requests can overtake each other and, except for parts of a snapshot, arrive twice. No real connection does that, but Raft has to
 * cope with it. If entries, a snapshot or their answers are lost, the sender notices as soon as something gets through in both
 * directions, as with a broken connection. For other requests it waits until its time is over.
 */
final class PeerGate implements PeerCall.Interceptor {
    private static final Duration RETRY = Duration.ofMillis(50);
    /** By then the sender has given up. */
    private static final int RETRIES = 1_400;

    private final String self;
    private final SimNet net;
    private final DelayedExecutor delayed;

    PeerGate(String self, SimNet net, DelayedExecutor delayed) {
        this.self = self;
        this.net = net;
        this.delayed = delayed;
    }

    @Override
    public CompletableFuture<MessageLite> intercept(PeerCall borrowed, PeerCall.Handler next) {
        PeerCall call = borrowed.copy();
        CompletableFuture<MessageLite> answer = new CompletableFuture<>();
        List<Duration> copies = net.next(new Link(call.from(), self));
        if (copies.isEmpty()) {
            lost(call, answer, RETRIES);
        }
        copies.stream()
                .limit(call.request() instanceof InstallSnapshotRequestProto ? 1 : copies.size())
                .forEach(delay -> delayed.run(delay, () -> serve(call, next, answer)));
        return answer;
    }

    private void serve(PeerCall call, PeerCall.Handler next, CompletableFuture<MessageLite> answer) {
        var _ = next.handle(call).whenComplete((reply, failure) -> {
            List<Duration> copies = net.next(new Link(self, call.from()));
            if (copies.isEmpty()) {
                lost(call, answer, RETRIES);
            } else if (failure == null) {
                delayed.run(copies.getFirst(), () -> answer.complete(reply));
            } else {
                delayed.run(copies.getFirst(), () -> answer.completeExceptionally(failure));
            }
        });
    }

    private void lost(PeerCall call, CompletableFuture<MessageLite> answer, int retries) {
        if (call.lane() == Lane.CONTROL || retries == 0) {
            return;
        }
        if (net.next(new Link(call.from(), self)).isEmpty()
                || net.next(new Link(self, call.from())).isEmpty()) {
            delayed.run(RETRY, () -> lost(call, answer, retries - 1));
        } else {
            answer.completeExceptionally(new IOException("a message was lost"));
        }
    }
}
