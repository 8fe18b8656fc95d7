package io.walnut.node.read;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CatchUpPaceTest {
    private static final long END = 1_000_000;
    private final CatchUpPace pace = new CatchUpPace(2);

    @Test
    void onlyAReaderThatIsFarBehindPausesAndOnlyBesideAppends() {
        assertThat(pace.pauseNanos(0, 100, END, 1_000, true)).isEqualTo(24_000);
        assertThat(pace.pauseNanos(100, 200, END, 1_000, false)).isZero();
        assertThat(pace.pauseNanos(END - 600, END - 500, END, 1_000, true)).isZero();
        assertThat(new CatchUpPace(64).pauseNanos(0, 100, END, 1_000, true)).isZero();
    }

    @Test
    void aReaderCatchesUpWithALogThatGrowsFasterThanItsPausesWouldAllow() {
        long nanos = 0;
        long offset = 0;
        // A page of 100 records takes 1,000 ns, and the log grows by one record in 50 ns.
        for (; offset < END + nanos / 50 && offset < 3 * END; offset += 100) {
            nanos += 1_000;
            nanos += pace.pauseNanos(offset, offset + 100, END + nanos / 50, 1_000, true);
        }
        assertThat(offset).isLessThanOrEqualTo(2 * END + 10_000);
    }
}
