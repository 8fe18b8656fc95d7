package io.walnut.node.raft.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class AppendsFirstTest {
    private final AtomicLong committed = new AtomicLong();

    @Test
    void aTransferWaitsForTheEntriesInFlightButNotForLaterOnes() throws InterruptedException {
        // The end of the log is always five entries ahead, and the clock stands still.
        new AppendsFirst(() -> committed.get() + 5, committed::incrementAndGet, () -> 0).await();

        assertThat(committed).hasValue(5);
    }

    @Test
    void aTransferGoesOnIfNothingIsCommitted() throws InterruptedException {
        AtomicLong millis = new AtomicLong(-1);

        new AppendsFirst(() -> 1, committed::get, () -> TimeUnit.MILLISECONDS.toNanos(millis.incrementAndGet()))
                .await();

        assertThat(millis).hasValue(10);
    }
}
