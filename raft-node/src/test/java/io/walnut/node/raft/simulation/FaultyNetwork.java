package io.walnut.node.raft.simulation;

import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** Loses, delays and repeats the requests between members, and loses and delays their answers. Thread-safe. */
final class FaultyNetwork {
    private static final int MAX_DELAY_MS = 40;

    /** Longer than an election, so that a copy can arrive in a later term. */
    private static final int MAX_COPY_DELAY_MS = 2_000;

    private record Link(String from, String to) {}

    private final Random random;
    private final Set<Link> cut = ConcurrentHashMap.newKeySet();
    private final Set<String> unplugged = ConcurrentHashMap.newKeySet();
    private volatile int faultPercent;
    private volatile String distant = "";

    FaultyNetwork(long seed) {
        random = new Random(seed);
    }

    /** Sets the share of requests that meet a fault. */
    void setFaultPercent(int percent) {
        faultPercent = percent;
    }

    /** Delays all requests to one member, and the answers that it gets. */
    void setDistant(String member) {
        distant = member;
    }

    /** Loses all requests and answers in one direction. */
    void cut(String from, String to) {
        cut.add(new Link(from, to));
    }

    void mendLinks() {
        cut.clear();
        distant = "";
    }

    void unplug(String member) {
        unplugged.add(member);
    }

    void plugIn(String member) {
        unplugged.remove(member);
    }

    /** Returns the interceptor for the peer port of a member. */
    PeerCall.Interceptor before(String member) {
        return (call, next) -> {
            PeerCall.Handler link = arrived -> deliver(arrived, member, next);
            if (member.equals(distant)) {
                return deliverLater(call.copy(), link, MAX_DELAY_MS);
            } else if (call.from().equals(distant)) {
                return link.handle(call).thenApplyAsync(answer -> answer, within(MAX_DELAY_MS));
            }
            return random.nextInt(100) < faultPercent ? disturb(call.copy(), link) : link.handle(call);
        };
    }

    private CompletableFuture<? extends MessageLite> disturb(PeerCall call, PeerCall.Handler link) {
        return switch (random.nextInt(5)) {
            case 0 -> lost();
            case 1 -> deliverLater(call, link, MAX_DELAY_MS);
            case 2 -> link.handle(call).thenApplyAsync(answer -> answer, within(MAX_DELAY_MS));
            case 3 -> {
                // The sender sees a failure while the receiver still works, and sends the same entries again.
                var _ = link.handle(call);
                yield lost();
            }
            default -> {
                var _ = deliverLater(call.copy(), link, random.nextBoolean() ? MAX_DELAY_MS : MAX_COPY_DELAY_MS);
                yield link.handle(call);
            }
        };
    }

    private CompletableFuture<MessageLite> deliver(PeerCall call, String to, PeerCall.Handler receiver) {
        return passes(call.from(), to)
                ? receiver.handle(call)
                        .thenCompose(
                                answer -> passes(to, call.from()) ? CompletableFuture.completedFuture(answer) : lost())
                : lost();
    }

    private boolean passes(String from, String to) {
        return !unplugged.contains(from) && !unplugged.contains(to) && !cut.contains(new Link(from, to));
    }

    private CompletableFuture<MessageLite> deliverLater(PeerCall call, PeerCall.Handler link, int maxMs) {
        return CompletableFuture.completedFuture(call)
                .thenComposeAsync(same -> link.handle(same).thenApply(MessageLite.class::cast), within(maxMs));
    }

    private Executor within(int maxMs) {
        return CompletableFuture.delayedExecutor(
                random.nextInt(maxMs), TimeUnit.MILLISECONDS, Thread::startVirtualThread);
    }

    /** The sender learns of a loss at once, as if its connection had broken. Its timeout would outlast most faults of a run. */
    private static CompletableFuture<MessageLite> lost() {
        return CompletableFuture.failedFuture(new IOException("the simulated network has lost a message"));
    }
}
