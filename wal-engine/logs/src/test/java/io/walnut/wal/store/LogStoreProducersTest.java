package io.walnut.wal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.logs.Result.Reason;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
@SuppressWarnings("deprecation") // LogStore
class LogStoreProducersTest {
    private static final List<String> LOGS =
            IntStream.range(0, 500).mapToObj(i -> "log-" + i).toList();

    /** With this many in each log, idle producers take more than 16 MiB. */
    private static final int MANY = 150;

    private Instant now = Instant.parse("2027-01-01T00:00:00Z");

    private final LogStoreOptions options = LogStoreOptions.defaults()
            .withWal(WalOptions.defaults().withSizes(1 << 20, 1 << 18, 1 << 20))
            .withUpkeepEvery(Duration.ZERO)
            .withClock(() -> now);

    @Test
    void byDefaultAnIdleProducerContinuesItsSequence() throws Exception {
        try (LogStore store = LogStore.open(new FaultyStorage(), options)) {
            fillAndWait(store, MANY);
            assertThat(store.append(batch("log-0", 1, 1, 1)).firstOffset()).isEqualTo(MANY);
        }
    }

    @Test
    void aFewIdleProducersAreKeptSoThatOlderReleasesCanOpenTheStore() throws Exception {
        try (LogStore store = LogStore.open(new FaultyStorage(), options.withProducerIdleTime(Duration.ofDays(1)))) {
            fillAndWait(store, 1);
            assertThat(store.append(batch("log-0", 1, 1, 0)).duplicate()).isTrue();
        }
    }

    @Test
    void aForgottenProducerContinuesInANewEpoch() throws Exception {
        try (LogStore store = LogStore.open(new FaultyStorage(), options.withProducerIdleTime(Duration.ofDays(1)))) {
            fillAndWait(store, MANY);
            assertThatThrownBy(() -> store.append(batch("log-0", 1, 1, 1)))
                    .isInstanceOfSatisfying(
                            RefusedException.class,
                            refused -> assertThat(refused.reason()).isEqualTo(Reason.OUT_OF_SEQUENCE));
            assertThat(store.append(batch("log-0", 1, 2, 0)).firstOffset()).isEqualTo(MANY);
        }
    }

    private void fillAndWait(LogStore store, int producers) throws Exception {
        for (String log : LOGS) {
            store.create(log);
        }
        for (int i = 1; i <= producers; i++) {
            long producer = i;
            store.append(LOGS.stream().map(log -> batch(log, producer, 1, 0)).toList());
        }
        now = now.plus(Duration.ofDays(2));
        store.upkeep();
    }

    private static LogAppend batch(String log, long producer, int epoch, long sequence) {
        return LogAppend.of(log, 1, ByteBuffer.allocate(1)).by(producer, epoch, sequence);
    }
}
