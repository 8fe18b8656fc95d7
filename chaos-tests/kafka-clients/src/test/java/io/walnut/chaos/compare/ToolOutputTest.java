package io.walnut.chaos.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ToolOutputTest {
    private static final String PROGRESS =
            "4000 records sent, 800.0 records/sec (0.78 MB/sec), 9.1 ms avg latency, 40.0 ms max latency.\n";
    private static final String PRODUCER = PROGRESS
            + "5000 records sent, 912.500000 records/sec (0.89 MB/sec), 8.20 ms avg latency, 40.00 ms max latency, 7 ms 50th, 20 ms 95th, 31 ms 99th, 39 ms 99.9th.\n";
    private static final String CONSUMER = """
            start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
            2026-12-27 09:00:00:000, 2026-12-27 09:00:04:000, 39.0625, 9.7656, 40000, 10000.0000, 3500, 500, 78.1250, 80000.0000
            """;

    @Test
    void producerRateIsThatOfTheWholeRun() throws IOException {
        assertThat(ToolOutput.producerRate(PRODUCER, 5000)).isEqualTo(912.5);
    }

    @Test
    void consumerRateLeavesOutTheRebalance() throws IOException {
        assertThat(ToolOutput.consumerRate(CONSUMER, 40_000)).isEqualTo(80_000);
    }

    @Test
    void meanLatencyLeavesOutTheFirstRecord() throws IOException {
        String output = "0\t502.0\n1000\t1.7\nAvg latency: 2.2500 ms\nPercentiles: 50th = 1, 99th = 4, 99.9th = 9\n";
        assertThat(ToolOutput.meanMillis(output, 2000)).isEqualTo(2);
    }

    @Test
    void missingRecordsAreAnError() {
        assertThatThrownBy(() -> ToolOutput.producerRate(PRODUCER, 5001))
                .hasMessageContaining("5000 records; expected 5001");
        assertThatThrownBy(() -> ToolOutput.consumerRate(CONSUMER, 50_000))
                .hasMessageContaining("40000 records; expected 50000");
    }

    @Test
    void outputWithoutATotalIsAnError() {
        assertThatThrownBy(() -> ToolOutput.producerRate(PROGRESS, 4000)).hasMessageContaining(PROGRESS);
    }
}
