package io.walnut.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.metrics.AppendTrace.Step;
import io.walnut.node.metrics.OtlpReceiver.Received;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TracingTest {
    private static final String IDS = "00-" + "1".repeat(32) + "-" + "2".repeat(16);
    private static final String SAMPLED = IDS + "-01";

    private final OtlpReceiver receiver = new OtlpReceiver();

    TracingTest() throws IOException {}

    @AfterEach
    void close() {
        receiver.close();
    }

    private Tracing start(int sampleRate, int maxRate) {
        return Tracing.start(
                URI.create(receiver.url() + "/v1/traces"), sampleRate, maxRate, new Tracing.Origin("test", "n1", "1"));
    }

    @Test
    void nothingIsTracedByDefault() {
        assertThat(new NodeMetrics().tracing.begin(SAMPLED)).isNull();
    }

    @Test
    void theDecisionOfTheClientCounts() {
        try (Tracing tracing = start(1_000, 1_000)) {
            assertThat(tracing.begin(IDS + "-00")).isNull();
            assertThat(tracing.begin(SAMPLED)).isNotNull();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "-",
                "00-00000000000000000000000000000000-2222222222222222-01",
                "00-1111111111111111111111111111111\u00e9-2222222222222222-01",
                "00-11111111111111111111111111111111-2222222222222222-\u20acz",
                "ff-11111111111111111111111111111111-2222222222222222-01"
            })
    void aMalformedContextCountsAsNone(String traceparent) {
        try (Tracing never = start(0, 1_000);
                Tracing sampling = start(1_000, 1_000)) {
            assertThat(never.begin(traceparent)).isNull();
            assertThat(sampling.begin(traceparent)).isNotNull();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theRatesAreUpperBounds(boolean requested) {
        long begin = System.nanoTime();
        try (Tracing tracing = requested ? start(1_000, 2) : start(2, 1_000)) {
            long traced = IntStream.range(0, 10_000)
                    .filter(_ -> tracing.begin(requested ? SAMPLED : "") != null)
                    .count();

            assertThat(traced).isBetween(1L, 2 * (TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begin) + 1) + 1);
        }
    }

    @Test
    void anAppendThatTimesOutShowsTheStepThatDidNotFinish() throws InterruptedException {
        try (Tracing tracing = start(0, 1)) {
            TracedAppend append = Objects.requireNonNull(tracing.begin(SAMPLED));
            append.checked("log", 1, 10);
            AppendTraces entries = new AppendTraces();
            entries.add(7, AppendTrace.begin(System.nanoTime(), 1, 10, List.of(append)));
            assertThat(entries.traceparents(5, 6)).isEmpty();
            assertThat(entries.traceparents(7, 6)).isEmpty();
            assertThat(entries.traceparents(7, 7)).hasSize(1);
            entries.reached(Step.LOCAL_SYNC, 7);

            append.end("OUTCOME_UNKNOWN");

            assertThat(entries.traceparents(7, 7)).isEmpty();
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            while (receiver.spans().stream().noneMatch(span -> span.name().equals("walnut.append"))) {
                assertThat(System.nanoTime()).as("deadline for the export").isLessThan(deadline);
                TimeUnit.MILLISECONDS.sleep(20);
            }
        }

        assertThat(receiver.spans())
                .extracting(Received::name)
                .containsExactly("walnut.check", "walnut.queue", "walnut.sync", "walnut.replicate", "walnut.append");
        assertThat(receiver.spans())
                .filteredOn(span -> span.attribute("walnut.unfinished").getBoolValue())
                .extracting(Received::name)
                .containsExactly("walnut.replicate");
    }
}
