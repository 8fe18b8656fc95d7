package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.CursorLease;
import io.walnut.client.CursorMove;
import io.walnut.client.LogAppend;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a service can ask of a log besides appending and reading, from the Java client to a node. */
@Tag("full")
class NamedLogsTest {
    private static final Record RECORD = Record.of("value".getBytes(UTF_8));

    @TempDir
    static Path directory = Path.of(".");

    private static Members members;
    private static Walnut walnut;

    @BeforeAll
    static void start() throws Exception {
        members = new Members(1);
        members.startAll(directory);
        walnut = Walnut.connect(members.endpoints());
    }

    @AfterAll
    static void stop() {
        walnut.close();
        members.close();
    }

    private static void append(String log, int records) {
        for (int i = 0; i < records; i++) {
            assertThat(walnut.append(log, RECORD).count()).isOne();
        }
    }

    @Test
    void theLeaderDoesWhatTheSettingsSay() throws Exception {
        walnut.createLog("by-count", LogSettings.KEEP_ALL.withMaxRecords(10));
        walnut.createLog("by-size", LogSettings.KEEP_ALL.withMaxBytes(50));
        walnut.createLog("by-age", LogSettings.KEEP_ALL.withMaxAge(Duration.ofSeconds(1)));
        walnut.createLog("idle");
        walnut.createLog("all");
        List<String> logs = List.of("by-count", "by-size", "by-age", "idle", "all");
        logs.forEach(log -> append(log, 25));
        walnut.alter("idle", LogSettings.UNCHANGED.withIdleSeal(Duration.ofSeconds(1)));

        await("old records go", () -> walnut.describe("by-age").startOffset() == 25);
        await("only ten records stay", () -> walnut.describe("by-count").startOffset() == 15);
        await("only what fits stays", () -> walnut.details("by-size").bytes() <= 50);
        assertThat(walnut.describe("by-size").startOffset()).isGreaterThan(15);
        assertThat(walnut.details("by-size").bytes()).isBetween(1L, 50L);
        await("an idle log is sealed", () -> walnut.describe("idle").sealed());
        assertThat(walnut.describe("idle").startOffset()).isZero();
        assertThat(walnut.describe("all").startOffset()).isZero();
        assertThat(walnut.describe("by-age").sealed()).isFalse();
    }

    @Test
    void aChangeOfSettingsKeepsWhatItDoesNotMention() {
        walnut.createLog("settings", LogSettings.KEEP_ALL.withMaxRecords(1_000).withMaxAge(Duration.ofDays(7)));
        LogDetails altered = walnut.alter("settings", LogSettings.UNCHANGED.withMaxBytes(1 << 20));
        assertThat(altered.settings())
                .isEqualTo(LogSettings.KEEP_ALL
                        .withMaxAge(Duration.ofDays(7))
                        .withMaxRecords(1_000)
                        .withMaxBytes(1 << 20));
        walnut.alter("settings", LogSettings.UNCHANGED.withMaxAge(Duration.ZERO));
        assertThat(walnut.details("settings").settings())
                .isEqualTo(LogSettings.KEEP_ALL.withMaxRecords(1_000).withMaxBytes(1 << 20));
        assertThat(walnut.createLogIfAbsent("settings", LogSettings.KEEP_ALL).endOffset())
                .isZero();
        assertThat(walnut.details("settings").settings().maxRecords()).isEqualTo(1_000);
        assertThatThrownBy(() -> walnut.alter("none", LogSettings.UNCHANGED))
                .isInstanceOf(WalnutException.LogNotFound.class);
    }

    @Test
    void anAppendIsRefusedIfTheLogDoesNotEndWhereItExpects() {
        walnut.createLog("balance");
        Appended first = walnut.append("balance", AppendCondition.endsAt(0), RECORD, RECORD);
        assertThat(first.nextOffset()).isEqualTo(2);
        assertThatExceptionOfType(WalnutException.OffsetMismatch.class)
                .isThrownBy(() -> walnut.append("balance", AppendCondition.endsAt(1), RECORD))
                .withMessageContainingAll("ends at offset 2", "expected 1", "read what has been appended since")
                .satisfies(refused -> {
                    assertThat(refused.endOffset()).isEqualTo(2);
                    assertThat(refused.retryable()).isFalse();
                    assertThat(refused.mayHaveBeenApplied()).isFalse();
                });
        append("balance", 1); // the same connection goes on
        assertThat(walnut.append("balance", AppendCondition.endsAt(3), RECORD).firstOffset())
                .isEqualTo(3);
    }

    @Test
    void aWriterThatTakesOverFencesTheOthers() {
        walnut.createLog("owned");
        walnut.append("owned", AppendCondition.writerEpoch(1), RECORD);
        walnut.fence("owned", 2);
        assertThatExceptionOfType(WalnutException.Fenced.class)
                .isThrownBy(() -> walnut.append("owned", AppendCondition.writerEpoch(1), RECORD))
                .satisfies(fenced -> assertThat(fenced.currentEpoch()).isEqualTo(2));
        assertThatThrownBy(() -> walnut.append("owned", RECORD)).isInstanceOf(WalnutException.Fenced.class);
        assertThatThrownBy(() -> walnut.fence("owned", 1)).isInstanceOf(WalnutException.Fenced.class);
        assertThatThrownBy(() -> walnut.fence("owned", 0))
                .isInstanceOf(WalnutException.InvalidRequest.class)
                .hasMessageContaining("expected 1 or more");
        assertThat(walnut.append("owned", AppendCondition.endsAt(1).withWriterEpoch(3), RECORD)
                        .firstOffset())
                .isEqualTo(1);
        assertThat(walnut.details("owned").writerEpoch()).isEqualTo(3);
    }

    @Test
    void aCursorKeepsThePositionOfAReader() {
        walnut.createLog("read");
        append("read", 3);
        assertThat(walnut.cursor("read", "billing")).isEmpty();
        walnut.commitCursor("read", "billing", 2);
        walnut.commitCursor("read", "audit", 1);
        assertThat(walnut.cursor("read", "billing")).hasValue(2);
        assertThat(walnut.details("read").cursors()).containsExactly(Map.entry("audit", 1L), Map.entry("billing", 2L));
        assertThatThrownBy(() -> walnut.commitCursor("read", "billing", 4))
                .isInstanceOf(WalnutException.OffsetBeyondEnd.class)
                .hasMessageContaining("ends at 3");
        assertThatThrownBy(() -> walnut.commitCursor("read", "two words", 1))
                .isInstanceOf(WalnutException.InvalidRequest.class);
        walnut.removeCursor("read", "billing");
        assertThat(walnut.cursor("read", "billing")).isEmpty();
    }

    @Test
    void severalLogsGetTheirRecordsTogetherOrNotAtAll() {
        walnut.createLog("debit");
        walnut.createLog("credit");
        List<Appended> both =
                walnut.appendAll(List.of(LogAppend.to("debit", RECORD), LogAppend.to("credit", RECORD, RECORD)));
        assertThat(both).extracting(Appended::nextOffset).containsExactly(1L, 2L);
        try (LogReader credits = walnut.read("credit", 1)) {
            assertThat(Objects.requireNonNull(credits.next()).value()).isEqualTo(RECORD.value());
            assertThat(credits.next()).isNull();
        }
        assertThatExceptionOfType(WalnutException.OffsetMismatch.class)
                .isThrownBy(() -> walnut.appendAll(List.of(
                        LogAppend.to("debit", RECORD),
                        LogAppend.to("credit", RECORD).onlyIf(AppendCondition.endsAt(7)))))
                .withMessageContaining("log 'credit' ends at offset 2");
        assertThatThrownBy(() -> walnut.appendAll(List.of(LogAppend.to("debit", RECORD), LogAppend.to("none", RECORD))))
                .isInstanceOf(WalnutException.LogNotFound.class);
        assertThat(walnut.describe("debit").endOffset()).isOne();
        assertThat(walnut.appendAll(List.of(LogAppend.to("debit", RECORD)))).hasSize(1);
        assertThatThrownBy(() -> walnut.appendAll(List.of())).isInstanceOf(WalnutException.InvalidRequest.class);
    }

    @Test
    void resultsAndThePositionBehindThemAreStoredTogether() {
        walnut.createLog("orders");
        walnut.createLog("invoices");
        append("orders", 3);
        walnut.appendAll(List.of(LogAppend.to("invoices", RECORD)), CursorMove.of("orders", "billing", 0, 1));
        assertThatExceptionOfType(WalnutException.CursorMoved.class)
                .isThrownBy(() -> walnut.appendAll(
                        List.of(LogAppend.to("invoices", RECORD)), CursorMove.of("orders", "billing", 0, 1)))
                .satisfies(moved -> assertThat(moved.cursorOffset()).isOne());
        assertThat(walnut.describe("invoices").endOffset()).isOne();
        assertThat(walnut.cursor("orders", "billing")).hasValue(1);
    }

    @Test
    void aWorkerThatLostItsLeaseCannotMoveTheCursor() throws Exception {
        walnut.createLog("jobs");
        append("jobs", 3);
        CursorLease first = walnut.leaseCursor("jobs", "work", "worker-1", Duration.ofHours(1));
        assertThat(first.offset()).isZero();
        assertThatThrownBy(() -> walnut.leaseCursor("jobs", "work", "worker-2", Duration.ofSeconds(10)))
                .isInstanceOf(WalnutException.CursorLeased.class)
                .hasMessageContaining("leased by 'worker-1'");
        assertThatThrownBy(() -> walnut.commitCursor("jobs", "work", 1))
                .isInstanceOf(WalnutException.CursorLeased.class);
        assertThat(walnut.appendAll(
                        List.of(), CursorMove.of("jobs", "work", 0, 1).under(first)))
                .isEmpty();

        Instant end = walnut.extend(first, Duration.ofMillis(300)).expires();
        await("the end of the lease", () -> Instant.now().isAfter(end.plusMillis(1)));
        CursorLease second = walnut.leaseCursor("jobs", "work", "worker-2", Duration.ofSeconds(10));
        assertThat(second.offset()).isOne();
        assertThatThrownBy(() -> walnut.appendAll(
                        List.of(), CursorMove.of("jobs", "work", 1, 2).under(first)))
                .isInstanceOf(WalnutException.Fenced.class)
                .hasMessageContaining("'worker-2' has lease");
        assertThatThrownBy(() -> walnut.extend(first, Duration.ofSeconds(10)))
                .isInstanceOf(WalnutException.Fenced.class);
        assertThat(walnut.extend(second, Duration.ofSeconds(20)).expires()).isAfter(second.expires());
        walnut.release(first);
        walnut.release(second);
        assertThat(walnut.leaseCursor("jobs", "work", "worker-1", Duration.ofSeconds(1))
                        .epoch())
                .isGreaterThan(second.epoch());
    }

    @Test
    void aProgramContinuesWhereItsLastRunStopped() {
        walnut.createLog("import");
        Appender crashed = walnut.resume("import", "importer");
        assertThat(crashed.resumedAt()).isZero();
        for (int i = 0; i < 100; i++) {
            crashed.add("%03d".formatted(i).getBytes(UTF_8));
        }
        // Some are acknowledged, some are in flight, some were never sent.
        Appender next = walnut.resume("import", "importer");
        long done = next.resumedAt();
        assertThat(done).isBetween(0L, 100L);
        assertThatThrownBy(() -> {
                    crashed.add(new byte[1]);
                    crashed.flush();
                })
                .isInstanceOf(WalnutException.class);
        crashed.abort();
        for (long i = done; i < 100; i++) {
            next.add("%03d".formatted(i).getBytes(UTF_8));
        }
        next.close();
        try (LogReader reader = walnut.read("import", 0)) {
            for (int i = 0; i < 100; i++) {
                assertThat(new String(Objects.requireNonNull(reader.next()).value(), UTF_8))
                        .isEqualTo("%03d".formatted(i));
            }
            assertThat(reader.next()).isNull();
        }
        try (Appender again = walnut.resume("import", "importer")) {
            assertThat(again.resumedAt()).isEqualTo(100);
        }
        walnut.removeProducer("import", "importer");
        try (Appender again = walnut.resume("import", "importer")) {
            assertThat(again.resumedAt()).isZero();
        }
    }

    @Test
    void aRecordIsFoundByItsTime() throws Exception {
        walnut.createLog("times");
        append("times", 2);
        TimeUnit.MILLISECONDS.sleep(5);
        Appended third = walnut.append("times", RECORD);
        assertThat(walnut.offsetAt("times", third.timestamp())).isEqualTo(2);
        assertThat(walnut.offsetAt("times", Instant.EPOCH)).isZero();
        assertThat(walnut.offsetAt("times", third.timestamp().plusSeconds(1))).isEqualTo(3);
    }
}
