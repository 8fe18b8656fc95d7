package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.Log;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** A {@link Log} behaves the same in a directory and in a cluster. */
class LogContractTest {
    @Nested
    class InADirectory extends Contract {
        @BeforeAll
        void open(@TempDir Path directory) {
            walnut = EmbeddedWalnut.open(directory);
        }

        @AfterAll
        void close() {
            walnut.close();
        }
    }

    @Nested
    class InACluster extends Contract {
        private Members members;

        @BeforeAll
        void open(@TempDir Path directory) throws Exception {
            members = new Members(3);
            members.startAll(directory);
            walnut = Walnut.connect(members.endpoints());
        }

        @AfterAll
        void close() {
            walnut.close();
            members.close();
        }
    }

    static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    static List<String> values(LogReader reader) {
        try (reader) {
            List<String> values = new ArrayList<>();
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
            return values;
        }
    }

    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    @SuppressWarnings("NullAway.Init") // subclasses set the client
    abstract static class Contract {
        Walnut walnut;

        private Log logWith(String... values) {
            Log log = walnut.log(UUID.randomUUID().toString());
            log.createIfAbsent(LogSettings.KEEP_ALL);
            for (String value : values) {
                log.append(record(value));
            }
            return log;
        }

        @Test
        void recordsComeBackInOrderHoweverTheyWereAppended() {
            Log log = logWith("a");
            assertThat(log.appendAsync(record("b"), record("c")).join().nextOffset())
                    .isEqualTo(3);
            try (Appender appender = log.appender(AppenderOptions.defaults())) {
                appender.add(record("d"));
            }
            assertThat(values(log.read(ReadOptions.from(1)))).containsExactly("b", "c", "d");
            assertThat(log.describe().endOffset()).isEqualTo(4);
            assertThat(log.offsetAt(Instant.now().plusSeconds(60))).isEqualTo(4);
        }

        @Test
        void aTailWaitsForRecordsAndEndsAtTheSeal() {
            Log log = logWith();
            LogReader tail = log.tail(ReadOptions.from(0));
            assertThat(tail.poll(Duration.ofMillis(50))).isNull();
            log.append(record("late"));
            log.seal();
            assertThat(values(tail)).containsExactly("late");
            assertThatThrownBy(() -> log.append(record("x"))).isInstanceOf(WalnutException.LogSealed.class);
        }

        @Test
        void refusalsAreTyped() {
            Log log = logWith("a", "b");
            assertThatThrownBy(() -> walnut.log("missing").describe()).isInstanceOf(WalnutException.LogNotFound.class);
            assertThatThrownBy(() -> log.append(Record.of(new byte[2 << 20])))
                    .isInstanceOf(WalnutException.RecordTooLarge.class);
            assertThatThrownBy(() -> log.append(AppendCondition.endsAt(1), record("x")))
                    .isInstanceOf(WalnutException.OffsetMismatch.class);
            log.fence(2);
            assertThatThrownBy(() -> log.append(AppendCondition.writerEpoch(1), record("x")))
                    .isInstanceOf(WalnutException.Fenced.class);
            log.trim(1);
            assertThatThrownBy(() -> values(log.read(ReadOptions.from(0))))
                    .isInstanceOf(WalnutException.OffsetTrimmed.class);
        }

        @Test
        void cursorsProducersAndSettingsAreRemembered() {
            Log log = logWith();
            try (Appender first = log.resume("importer")) {
                first.add(record("a"));
            }
            try (Appender second = log.resume("importer")) {
                assertThat(second.resumedAt()).isOne();
            }
            log.commitCursor("billing", 1);
            assertThat(log.cursor("billing")).hasValue(1);
            assertThat(log.alter(LogSettings.UNCHANGED.withMaxRecords(7))
                            .settings()
                            .maxRecords())
                    .isEqualTo(7);
        }

        @Test
        @Tag("slow")
        void retentionNeedsNoCall() throws InterruptedException {
            Log log = logWith("a", "b", "c");
            log.alter(LogSettings.UNCHANGED.withMaxRecords(1));
            await("old records go", () -> log.describe().startOffset() == 2);
        }
    }
}
