package io.walnut.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.WalObserver;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WalDurationsTest {
    private static final long SECOND = 1_000_000_000;

    private final NodeMetrics metrics = new NodeMetrics();
    private final WalObserver observer = metrics.walObserver();

    @Test
    void eachDurationGoesToItsHistogram() {
        observer.wrote(1, 1, SECOND, 2 * SECOND, true);
        observer.wrote(1, 1, 4 * SECOND, 8 * SECOND, false);
        observer.synced(16 * SECOND);
        observer.rolled(32 * SECOND);
        observer.heldBack(64 * SECOND);

        assertThat(Stream.of(
                                Metric.WALNUT_WAL_APPEND_QUEUE_DURATION_SECONDS,
                                Metric.WALNUT_WAL_SYNC_DURATION_SECONDS,
                                Metric.WALNUT_WAL_WRITE_DURATION_SECONDS,
                                Metric.WALNUT_WAL_ROLL_WAIT_DURATION_SECONDS,
                                Metric.WALNUT_WAL_APPEND_HELD_BACK_DURATION_SECONDS)
                        .map(metric -> metrics.histogram(metric).sumSeconds()))
                .containsExactly(5.0, 18.0, 8.0, 32.0, 64.0);
    }

    @Test
    void theWrappedObserverMissesNoEvent() {
        assertThat(WalObserver.class.getDeclaredMethods())
                .allSatisfy(event -> assertThat(WalDurations.class
                                .getMethod(event.getName(), event.getParameterTypes())
                                .getDeclaringClass())
                        .isIn(WalDurations.class, ForwardingObserver.class));
    }

    @Test
    void onlySlowSyncsAreRecorded(@TempDir Path directory) throws Exception {
        Path file = directory.resolve("events.jfr");
        try (Recording recording = new Recording()) {
            recording.start();
            observer.synced(19_999_999);
            observer.synced(20_000_000);
            recording.dump(file);
        }

        assertThat(RecordingFile.readAllEvents(file).stream()
                        .filter(event -> event.getEventType().getName().equals("walnut.SlowSync"))
                        .map(event -> event.getDuration("took")))
                .contains(Duration.ofMillis(20))
                .doesNotContain(Duration.ofNanos(19_999_999));
    }
}
