package io.walnut.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SnapshotThrottleTest {
    private long nowNanos = -5;

    private Stream<Long> waitsInMillis(SnapshotThrottle throttle, Integer... parts) {
        return Stream.of(parts)
                .map(bytes -> Duration.ofNanos(throttle.reserve(bytes)).toMillis());
    }

    @Test
    void eachPartWaitsForTheBytesBeforeIt() {
        var throttle = new SnapshotThrottle(1_000, () -> nowNanos);
        assertThat(waitsInMillis(throttle, 500, 250, 1_000)).containsExactly(0L, 500L, 750L);

        nowNanos += Duration.ofSeconds(1).toNanos();
        assertThat(waitsInMillis(throttle, 1)).containsExactly(750L);
    }

    @Test
    void idleTimeEarnsNoBurst() {
        var throttle = new SnapshotThrottle(1_000, () -> nowNanos);
        nowNanos += Duration.ofHours(1).toNanos();

        assertThat(waitsInMillis(throttle, 500, 500)).containsExactly(0L, 500L);
    }

    @Test
    void aRateOfZeroIsNoLimit() {
        assertThat(waitsInMillis(new SnapshotThrottle(0, () -> nowNanos), 1 << 30, 1 << 30))
                .containsExactly(0L, 0L);
    }
}
