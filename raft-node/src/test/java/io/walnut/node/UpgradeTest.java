package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Appender;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.admin.v1.FinalizeUpgradeRequest;
import io.walnut.protocol.admin.v1.GetUpgradeStatusRequest;
import io.walnut.protocol.admin.v1.PostponeUpgradeRequest;
import io.walnut.protocol.admin.v1.UpgradeServiceGrpc;
import io.walnut.protocol.admin.v1.UpgradeStatus;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens a directory that the first release wrote. Its log "prices" has the values v1 to v19 at their offsets, the first half in a
 * snapshot. Their keys are k0, k1 and k2 in turn, except that v5 has a key of its own.
 */
class UpgradeTest {
    private GoldenNode golden;

    @BeforeEach
    void unpack(@TempDir Path directory) throws IOException {
        golden = new GoldenNode(directory);
    }

    @Test
    void recordsOfTheFirstReleaseCanBeCompactedAndLeasedAndSurviveASnapshotInTheNewFormat() throws Exception {
        try (Node _ = start();
                Walnut walnut = connect()) {
            assertThat(values(walnut))
                    .isEqualTo(IntStream.range(1, 20).mapToObj(i -> "v" + i).toList());
            walnut.alter("prices", LogSettings.UNCHANGED.withCompactByKey(true));
            assertThat(walnut.compact("prices").compactedRecords()).isEqualTo(15);
            long index = walnut.leaseCursor("prices", "cache", "worker", Duration.ofHours(1))
                    .epoch();
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            while (walnut.status().snapshotIndex() < index) {
                assertThat(System.nanoTime()).as("deadline for a snapshot").isLessThan(deadline);
                TimeUnit.MILLISECONDS.sleep(50);
            }
        }
        try (Node _ = start();
                Walnut walnut = connect()) {
            assertThat(values(walnut)).containsExactly("v5", "v17", "v18", "v19");
            assertThatThrownBy(() -> walnut.commitCursor("prices", "cache", 1))
                    .hasMessageContaining("leased by 'worker'");
        }
    }

    @Test
    void everyWayToAppendRefusesADueTimeUntilTheSwitch() throws Exception {
        try (Node _ = start();
                Walnut walnut = connect()) {
            Record job = Record.of(new byte[1]).withDueTime(Instant.now().plusSeconds(60));
            List<LogAppend> batch = List.of(LogAppend.to("prices", job));
            long end = walnut.describe("prices").endOffset();
            try (Appender appender = walnut.appender("prices")) {
                for (ThrowingCallable append : List.<ThrowingCallable>of(
                        () -> walnut.append("prices", job),
                        () -> walnut.appendAsync("prices", job).join(),
                        () -> walnut.appendAll(batch),
                        () -> walnut.partitioned("prices").appendAsync(job).join(),
                        () -> appender.add(job),
                        () -> appender.addAsync(job).join(),
                        () -> appender.append(job).join())) {
                    assertThatThrownBy(append)
                            .isInstanceOf(WalnutException.Refused.class)
                            .hasMessageContaining("walnut upgrade finalize");
                }
            }
            assertThat(walnut.hasStateVersion(5)).isFalse();

            finalizeUpgrade(walnut);
            assertThat(walnut.hasStateVersion(5)).isTrue();
            walnut.append("prices", job);
            assertThat(walnut.describe("prices").endOffset()).isEqualTo(end + 1);
        }
    }

    @Test
    void theScheduleOfTheSwitchSurvivesRestartsAndCanBePostponed() throws Exception {
        long dueMs;
        try (Node _ = start();
                Walnut walnut = connect()) {
            await("a schedule", () -> status(walnut).getSwitchAtMs() > 0);
            dueMs = status(walnut).getSwitchAtMs();
            assertThat(Duration.ofMillis(dueMs - System.currentTimeMillis()))
                    .isBetween(Duration.ofHours(23), Duration.ofHours(24));
        }
        try (Node _ = start();
                Walnut walnut = connect()) {
            assertThat(status(walnut).getSwitchAtMs()).isEqualTo(dueMs);
            assertThatThrownBy(() -> postpone(walnut, Duration.ofDays(366))).hasMessageContaining("365d");
            dueMs = postpone(walnut, Duration.ofDays(7)).getPostponedUntilMs();
        }
        try (Node _ = golden.start(Map.of("WALNUT_UPGRADE_FINALIZE_AFTER", "1s"));
                Walnut walnut = connect()) {
            assertThat(status(walnut).getSwitchAtMs()).isEqualTo(dueMs);
            assertThat(status(walnut).getStateVersion()).isEqualTo(2);

            var _ = postpone(walnut, Duration.ofMillis(200));

            await("the switch", () -> status(walnut).getStateVersion() == StateVersion.latest());
            assertThat(values(walnut)).hasSize(19);
            assertThatThrownBy(() -> postpone(walnut, Duration.ofDays(1))).hasMessageContaining("already switched");
        }
    }

    @Test
    void indexFilesSwitchTheStateNoFurtherThanTheyNeedAndAnOperatorFinalizesTheUpgrade() throws Exception {
        try (Node _ = golden.start(Map.of("WALNUT_INDEX_HEAP_BATCHES", "10"));
                Walnut walnut = connect()) {
            await("version 2", () -> status(walnut).getStateVersion() == 2);
            for (int i = 0; i < 40; i++) {
                var _ = walnut.append("prices", Record.of(new byte[1]));
            }
            await("version 3", () -> status(walnut).getStateVersion() == 3);

            UpgradeStatus after = walnut.admin()
                    .call(UpgradeServiceGrpc.getFinalizeUpgradeMethod(), FinalizeUpgradeRequest.getDefaultInstance());

            assertThat(after.getStateVersion()).isEqualTo(StateVersion.latest());
            assertThat(values(walnut)).hasSize(59);
        }
    }

    private static UpgradeStatus status(Walnut walnut) {
        return walnut.admin()
                .call(UpgradeServiceGrpc.getGetUpgradeStatusMethod(), GetUpgradeStatusRequest.getDefaultInstance());
    }

    private static UpgradeStatus postpone(Walnut walnut, Duration time) {
        return walnut.admin()
                .call(
                        UpgradeServiceGrpc.getPostponeUpgradeMethod(),
                        PostponeUpgradeRequest.newBuilder()
                                .setDurationMs(time.toMillis())
                                .build());
    }

    private Walnut connect() {
        return golden.client().build();
    }

    private Node start() throws Exception {
        return golden.start(Map.of());
    }

    private static List<String> values(Walnut walnut) {
        List<String> values = new ArrayList<>();
        try (LogReader reader = walnut.read("prices", 1)) {
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
        }
        return values;
    }

    private static void finalizeUpgrade(Walnut walnut) {
        var _ = walnut.admin()
                .call(UpgradeServiceGrpc.getFinalizeUpgradeMethod(), FinalizeUpgradeRequest.getDefaultInstance());
    }
}
