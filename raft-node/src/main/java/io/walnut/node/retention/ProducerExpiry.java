package io.walnut.node.retention;

import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.IdleProducers;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.machine.TransactionalIdShares;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Makes the logs forget idle producers. One thread of the leader calls {@link #round}; any may call {@link #needsUpgrade}. */
public final class ProducerExpiry {
    private final IdleProducers idle;
    private final LongSupplier heapLimitBytes;
    private int version;
    private volatile boolean needsUpgrade;

    public ProducerExpiry(Duration idleTime, LongSupplier heapLimitBytes) {
        this.idle = new IdleProducers(idleTime.toMillis());
        this.heapLimitBytes = heapLimitBytes;
    }

    /** Returns whether idle producers take enough heap to justify the version of the state that can forget them. */
    public boolean needsUpgrade() {
        return needsUpgrade;
    }

    /** Makes room in a crowded table of transactional ids. */
    void evictTransactionalIds(LogStateMachine state, LongSupplier clock, int idsPerCommand, Consumer<Command> apply) {
        int capacity = TransactionalIdShares.capacity(heapLimitBytes.getAsLong());
        if (state.heapUsage().transactions().count() > capacity) {
            new TransactionalIdShares(state.transactions().all())
                    .eviction(capacity, clock.getAsLong(), idsPerCommand)
                    .forEach(apply);
        }
    }

    /** @param apply returns when the command has been applied, or throws an exception */
    void round(LogStateMachine state, LongSupplier clock, Consumer<Command> apply) {
        if (version != state.version()) {
            version = state.version();
            idle.searchAgain();
        }
        long nowMs = clock.getAsLong();
        if (!idle.isDue(nowMs)) {
            return;
        }
        IdleProducers.Found found = idle.search(state, nowMs);
        if (version < IdleProducers.STATE_VERSION) {
            needsUpgrade = found.isNoticeable(heapLimitBytes.getAsLong());
            return;
        }
        try {
            for (List<Long> step : found.steps()) {
                apply.accept(idle.command(clock.getAsLong(), step));
            }
        } catch (RuntimeException e) {
            idle.searchAgain();
            throw e;
        }
    }
}
