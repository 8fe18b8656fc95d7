package io.walnut.node.raft;

import io.walnut.node.raft.transport.wire.PeerCall;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;

/** Cuts one member of a cluster off, and holds back what the others answer to one member's appends. Thread-safe. */
final class MessageGate {
    private final List<Runnable> held = new ArrayList<>();
    private String cutOff = "";
    private long lastMessage = System.nanoTime();
    private String unanswered = "";

    /** Requests to and from this member are lost; answers to earlier ones are not. */
    synchronized void cutOff(String member) {
        cutOff = member;
    }

    /** Appends of this member are taken, and the answers are held back. */
    synchronized void holdAnswersTo(String member) {
        unanswered = member;
    }

    /** Whether no message has come, and none was answered, for that long. */
    synchronized boolean isQuietFor(Duration time) {
        return System.nanoTime() - lastMessage > time.toNanos();
    }

    synchronized int held() {
        return held.size();
    }

    /** Those held back arrive, and those to come do. */
    synchronized void release() {
        unanswered = "";
        held.forEach(Runnable::run);
        held.clear();
    }

    synchronized void heal() {
        cutOff = "";
        release();
    }

    private synchronized boolean isLost(@Nullable String sender, String receiver) {
        lastMessage = System.nanoTime();
        return sender != null && (sender.equals(cutOff) || receiver.equals(cutOff));
    }

    private synchronized void answer(@Nullable String to, Runnable answer) {
        lastMessage = System.nanoTime();
        if (to != null && to.equals(unanswered)) {
            held.add(answer);
        } else {
            answer.run();
        }
    }

    /** To stand before the port of this member. */
    PeerCall.Interceptor of(String member) {
        return (call, next) -> {
            CompletableFuture<MessageLite> answer = new CompletableFuture<>();
            if (!isLost(call.from(), member)) {
                var _ = next.handle(call)
                        .whenComplete((reply, failure) ->
                                answer(call.request() instanceof AppendEntriesRequestProto ? call.from() : null, () -> {
                                    boolean _ = failure == null
                                            ? answer.complete(reply)
                                            : answer.completeExceptionally(failure);
                                }));
            }
            return answer;
        };
    }
}
