package io.walnut.node.rest.wire;

import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import java.time.Duration;

/** The share of a budget that one request or response holds. For one thread. */
public final class TransferMemory implements AutoCloseable {
    /** Each connection may use this much without a reservation, so that small transfers never wait for large ones. */
    static final int FREE_BYTES = 8 << 10;

    private static final Duration MAX_WAIT = Duration.ofSeconds(20);

    private final MemoryBudget.Reservation reservation;
    private final Duration holdTime;
    private boolean held;
    private long sinceNanos;

    TransferMemory(MemoryBudget budget, Duration holdTime) {
        this.reservation = budget.newReservation();
        this.holdTime = holdTime;
    }

    /**
     * Accounts for memory that is already in use. If this returns false, the caller must drop its data, call {@link #reserve}, and
     * produce the data again. The second attempt always succeeds.
     */
    public boolean tryUse(int bytes) {
        if (held) {
            reservation.resize(bytes);
            return true;
        }
        return acquire(bytes, Duration.ZERO);
    }

    /** Waits for memory, unless some is reserved already. */
    public void reserve(int bytes) throws ProblemException {
        if (!held && !acquire(bytes, MAX_WAIT)) {
            throw ProblemException.of(ServiceException.of(
                    Code.OVERLOADED,
                    "other transfers use all the memory of this port; try again, or use another node"));
        }
    }

    private boolean acquire(int bytes, Duration timeout) {
        if (bytes <= FREE_BYTES) {
            return true;
        }
        held = reservation.tryGrow(bytes, timeout);
        sinceNanos = System.nanoTime();
        return held;
    }

    boolean isHeld() {
        return held;
    }

    boolean isOverdue() {
        return reservation.blocksOthers() && System.nanoTime() - sinceNanos > holdTime.toNanos();
    }

    /** Releases the memory. The object can be used again. */
    @Override
    public void close() {
        held = false;
        reservation.close();
    }
}
