package io.walnut.node.raft.health;

import com.google.common.base.Throwables;
import io.walnut.node.raft.state.ApplyFailedException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports once that the member has failed, because the process would otherwise continue to run without a working member. */
public final class Watchdog {
    private static final Logger LOG = LoggerFactory.getLogger(Watchdog.class);
    private static final Duration PROOF_TIME = Duration.ofSeconds(30);

    private enum State {
        ARMED,
        FAILED,
        DISARMED
    }

    private final String nodeId;
    private final Consumer<Throwable> onFailure;
    private final AtomicReference<State> state = new AtomicReference<>(State.ARMED);
    private final AtomicReference<@Nullable Throwable> firstCause = new AtomicReference<>();

    public Watchdog(String nodeId, Consumer<Throwable> onFailure) {
        this.nodeId = nodeId;
        this.onFailure = onFailure;
    }

    public boolean hasFailed() {
        return state.get() == State.FAILED;
    }

    /** Returns the cause of the first failure. */
    public Optional<Throwable> failure() {
        return Optional.ofNullable(firstCause.get());
    }

    /** Reports the failure in a separate thread, unless one was reported before or {@link #disarm} was called. Thread-safe. */
    public void fail(Throwable cause) {
        if (Throwables.getCausalChain(cause).stream().skip(1).anyMatch(ApplyFailedException.class::isInstance)) {
            // Another thread has met the failed state. The applying thread reports it, once it has stored the proof for
            // a skip.
            CompletableFuture.delayedExecutor(PROOF_TIME.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> report(cause));
        } else {
            report(cause);
        }
    }

    private void report(Throwable cause) {
        firstCause.compareAndSet(null, cause);
        if (state.compareAndSet(State.ARMED, State.FAILED)) {
            LOG.error("node={} the Raft member has failed permanently", nodeId, cause);
            Thread.ofPlatform().name(nodeId + "-failed").start(() -> onFailure.accept(cause));
        }
    }

    /** Disables further reports, because the member is being closed on purpose. */
    public void disarm() {
        state.compareAndSet(State.ARMED, State.DISARMED);
    }
}
