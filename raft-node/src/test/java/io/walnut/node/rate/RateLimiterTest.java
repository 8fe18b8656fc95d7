package io.walnut.node.rate;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RateLimiterTest {
    private static final long SECOND = 1_000_000_000;
    private long now;
    private final RateLimiter quota = new RateLimiter(() -> now);

    @Test
    void aUserThatWaitsAsItIsToldGetsItsRateAndOneSecondMore() {
        long spent = 0;
        while (now < 100 * SECOND) {
            quota.spend("a", 1_000, 10);
            spent += 10;
            now += quota.waitNanos("a", 1_000);
        }
        assertThat(spent).isBetween(101_000L, 101_010L);
        assertThat(quota.waitNanos("b", 1_000)).isZero();
    }

    @Test
    void aLargeRequestIsPaidForAfterwardsAtTheCurrentRate() {
        quota.spend("a", 1_000, 1);
        now += 3_600 * SECOND;
        quota.spend("a", 1_000, 11_000);
        assertThat(quota.waitNanos("a", 1_000)).isEqualTo(10 * SECOND);
        assertThat(quota.waitNanos("a", 10_000)).isEqualTo(SECOND);
        assertThat(quota.waitNanos("a", 0)).isZero();
    }
}
