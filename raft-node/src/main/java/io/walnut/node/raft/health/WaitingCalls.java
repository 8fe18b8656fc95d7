package io.walnut.node.raft.health;

import io.walnut.node.raft.state.SubmitException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The calls that wait for this member. If it stalls, they fail, so that their clients turn to the next leader. Ratis would end them when
 * it steps down, but for that it needs a lock that the stall may hold. Thread-safe.
 */
@SuppressWarnings("CollectionUndefinedEquality") // futures compare by identity
public final class WaitingCalls {
    private final String nodeId;
    private final BooleanSupplier stalled;
    private final AtomicInteger submitting = new AtomicInteger();

    /** The value says whether the call may change the log. */
    private final Map<CompletableFuture<?>, Boolean> waiting = new ConcurrentHashMap<>();

    /** @param stalled see {@link StallDetector#isStalled} */
    public WaitingCalls(String nodeId, BooleanSupplier stalled) {
        this.nodeId = nodeId;
        this.stalled = stalled;
    }

    /** Passes a command to the log, which may block. Refuses it if this member has stalled. */
    public <T> CompletableFuture<T> submit(Supplier<CompletableFuture<T>> append) {
        if (stalled.getAsBoolean()) {
            return CompletableFuture.failedFuture(failure(false));
        }
        submitting.incrementAndGet();
        try {
            return append.get();
        } finally {
            submitting.decrementAndGet();
        }
    }

    /** Fails the future with a {@link SubmitException} if this member stalls before it completes. */
    public <T> CompletableFuture<T> watch(CompletableFuture<T> call, boolean writes) {
        if (!call.isDone()) {
            waiting.put(call, writes);
            var _ = call.whenComplete((_, _) -> waiting.remove(call));
        }
        return call;
    }

    boolean isSubmitting() {
        return submitting.get() > 0;
    }

    /** Never blocks: the code that depends on the futures runs in another thread. */
    void endIfStalled() {
        if (!stalled.getAsBoolean() || waiting.isEmpty()) {
            return;
        }
        List<Runnable> ends = new ArrayList<>();
        waiting.forEach((call, writes) -> {
            waiting.remove(call);
            ends.add(() -> call.completeExceptionally(failure(writes)));
        });
        Thread.ofPlatform().daemon().name("stalled-calls").start(() -> ends.forEach(Runnable::run));
    }

    private SubmitException failure(boolean mayHaveWritten) {
        String message = "node " + nodeId + " makes no progress; ask another node";
        return mayHaveWritten
                ? new SubmitException.OutcomeUnknown(message, null)
                : new SubmitException.NotLeader(message, null, null);
    }
}
