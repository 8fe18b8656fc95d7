package io.walnut.chaos.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.Header;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadRequest;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Settings of logs and options of reads, from the Java client to three nodes. */
@Tag("full")
class ReadsAndSettingsTest {
    private static final LogSettings COMPACTED = LogSettings.KEEP_ALL.withCompactByKey(true);
    private static SimCluster cluster;
    private static Walnut walnut;

    @BeforeAll
    static void start() {
        // A new leader would forget what the quotas have counted.
        cluster = SimCluster.start(
                3, 1, Map.of("quota.client-bytes", "256KiB", "snapshot.every", "2s", "raft.election-timeout", "2s"));
        walnut = cluster.client();
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static Record put(String key, String value) {
        return Record.of(bytes(key), bytes(value));
    }

    private static Walnut.Builder impatient() {
        return Walnut.builder().endpoints(cluster.endpoints()).deadline(Duration.ofSeconds(3));
    }

    /** Records and gaps, in the order in which the reader reports them. */
    private static List<String> read(Walnut client, String log, ReadOptions options) {
        List<String> seen = new ArrayList<>();
        try (LogReader reader = client.read(
                log, options.onGap(gap -> seen.add(gap.kind() + " " + gap.fromOffset() + "-" + gap.toOffset())))) {
            for (StoredRecord record : reader) {
                seen.add(record.offset() + " " + (record.isDelete() ? "delete" : new String(record.value(), UTF_8)));
            }
        }
        return seen;
    }

    private static ReadOptions at(String node) {
        return ReadOptions.from(0).at(cluster.endpoint(node));
    }

    @Test
    void everyNodeHasTheSameSurvivorsAndGapsAlsoAfterARestart() {
        walnut.createLog("prices", COMPACTED.withCompression(LogSettings.Compression.ZSTD));
        walnut.append("prices", put("apple", "1".repeat(500)), put("fig", "2"), put("pear", "3"));
        walnut.append("prices", put("apple", "4"));
        walnut.append("prices", put("apple", "5"), Record.delete(bytes("pear")), Record.of(bytes("6")));
        assertThat(walnut.compact("prices").compactedRecords()).isEqualTo(3);
        String leader = cluster.leader();
        cluster.stop(leader);
        cluster.start(leader);
        cluster.awaitReady();
        for (String node : cluster.nodes()) {
            assertThat(read(walnut, "prices", at(node).notOlderThan(Duration.ofMillis(1))))
                    .containsExactly("COMPACTED 0-1", "1 2", "COMPACTED 2-4", "4 5", "5 delete", "6 6");
        }
        assertThat(read(walnut, "prices", ReadOptions.from(3).max(1))).containsExactly("COMPACTED 3-4", "4 5");
        ManagedChannel channel = ManagedChannelBuilder.forTarget(cluster.endpoint(leader))
                .usePlaintext()
                .build();
        try {
            var released = LogServiceGrpc.newBlockingStub(channel)
                    .read(ReadRequest.newBuilder()
                            .setLog("prices")
                            .setFromOffset(1)
                            .build());
            assertThat(released.next().getBatchesList()).hasSize(1);
            assertThatThrownBy(released::next).hasMessageContainingAll("OUT_OF_RANGE", "read from 4");
        } finally {
            channel.shutdownNow();
        }
        walnut.trim("prices", 3);
        assertThatThrownBy(() -> read(walnut, "prices", ReadOptions.from(0)))
                .isInstanceOf(WalnutException.OffsetTrimmed.class);
        assertThat(read(walnut, "prices", ReadOptions.from(0).skipTrimmed().max(1)))
                .containsExactly("TRIMMED 0-3", "COMPACTED 3-4", "4 5");
    }

    @Test
    void aCompactionLagProtectsNewRecordsUntilItIsRemoved() {
        walnut.createLog("lagging", COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        walnut.append("lagging", put("a", "1"), put("a", "2"));
        assertThat(walnut.compact("lagging").compactedRecords()).isZero();

        walnut.alter("lagging", LogSettings.UNCHANGED.withMinCompactionLag(Duration.ZERO));
        assertThat(walnut.compact("lagging").compactedRecords()).isEqualTo(1);
    }

    @Test
    void deletesAndExpiredRecordsGoWithoutACall() {
        walnut.createLog("sessions", COMPACTED.withKeepDeletes(Duration.ofMillis(1)));
        Instant yesterday = Instant.now().minus(Duration.ofDays(1)).truncatedTo(ChronoUnit.MILLIS);
        walnut.append(
                "sessions",
                put("a", "kept").withTime(yesterday).withTimeToLive(Duration.ofDays(2)),
                put("b", "old"),
                put("b", "expired").withTime(yesterday).withTimeToLive(Duration.ofHours(1)),
                Record.delete(bytes("c")));
        try (LogReader tail = walnut.tail("sessions", 4)) {
            for (int i = 0; i < 600 && walnut.details("sessions").compactedRecords() < 3; i++) {
                assertThat(tail.poll(Duration.ofMillis(100))).isNull();
            }
        }
        try (LogReader reader = walnut.read("sessions", 0)) {
            Record kept = Objects.requireNonNull(reader.next()).record();
            assertThat(kept.time()).contains(yesterday);
            assertThat(kept.timeToLive()).contains(Duration.ofDays(2));
            assertThat(reader.next()).isNull();
            assertThat(reader.nextOffset()).isEqualTo(4);
        }
    }

    @Test
    void aFilterSelectsOnTheNodeForReadsAndTails() {
        walnut.createLog("mixed");
        Header refund = Header.of("type", bytes("refund"));
        walnut.append(
                "mixed",
                put("eu/1", "a"),
                put("us/1", "b").withHeaders(refund),
                Record.of(bytes("c")),
                put("eu/2", "d").withHeaders(Header.of("type", bytes("x")), refund),
                put("", "e"));
        assertThat(read(walnut, "mixed", ReadOptions.from(0).keyPrefix(bytes("eu/"))))
                .containsExactly("0 a", "3 d");
        assertThat(read(walnut, "mixed", ReadOptions.from(0).header(refund).max(1)))
                .containsExactly("1 b");
        assertThat(read(walnut, "mixed", ReadOptions.from(0).header(refund).keyPrefix(bytes("eu/"))))
                .containsExactly("3 d");
        assertThat(read(walnut, "mixed", ReadOptions.from(0).key(bytes("")))).containsExactly("4 e");
        try (LogReader tail = walnut.tail("mixed", ReadOptions.from(0).key(bytes("new")))) {
            assertThat(tail.poll(Duration.ofMillis(50))).isNull();
            walnut.append("mixed", put("new", "f"), put("other", "g"));
            assertThat(Objects.requireNonNull(tail.next()).offset()).isEqualTo(5);
            walnut.seal("mixed");
            assertThat(tail.next()).isNull();
            assertThat(tail.nextOffset()).isEqualTo(7);
        }
    }

    @Test
    void aNodeThatIsCutOffAnswersOnlyReadsForWhichItIsFreshEnough() {
        walnut.createLog("fresh");
        long first = walnut.append("fresh", put("k", "a")).token();
        String follower = cluster.followers().getFirst();
        assertThat(read(walnut, "fresh", at(follower).notOlderThan(Duration.ofMillis(1))))
                .containsExactly("0 a");
        cluster.isolate(follower);
        long second = walnut.append("fresh", put("k", "b")).token();
        try (Walnut client = impatient().deadline(Duration.ofSeconds(1)).build()) {
            assertThat(read(walnut, "fresh", at(follower).after(first))).containsExactly("0 a");
            assertThat(read(walnut, "fresh", at(follower).notOlderThan(Duration.ofHours(1))))
                    .containsExactly("0 a");
            assertThatThrownBy(() -> read(client, "fresh", at(follower).after(second)))
                    .isInstanceOf(WalnutException.Unavailable.class);
            assertThatThrownBy(() -> read(client, "fresh", at(follower).notOlderThan(Duration.ofMillis(500))))
                    .isInstanceOf(WalnutException.Unavailable.class);
            assertThatThrownBy(() -> read(client, "fresh", at(cluster.leader()).after(second + 1_000_000)))
                    .isInstanceOf(WalnutException.Unavailable.class);
        } finally {
            cluster.heal();
        }
        assertThat(read(walnut, "fresh", at(follower).after(second))).containsExactly("0 a", "1 b");
        cluster.awaitReady();
    }

    @Test
    void compressionCanBeChangedAndReadersGetWhatWasSent() {
        walnut.createLog("text");
        String text = "walnut ".repeat(1_000);
        for (LogSettings.Compression compression : LogSettings.Compression.values()) {
            var before = walnut.alter("text", LogSettings.UNCHANGED.withCompression(compression));
            assertThat(before.settings().compression()).isEqualTo(compression);
            walnut.append("text", put("k", text));
            assertThat(walnut.details("text").bytes() - before.bytes() > 700)
                    .isEqualTo(compression == LogSettings.Compression.NONE);
        }
        assertThat(read(walnut, "text", ReadOptions.from(0))).containsExactly("0 " + text, "1 " + text, "2 " + text);
    }

    @Test
    void aLogRefusesWhatItsSettingsDoNotAllow() {
        walnut.createLog("strict", LogSettings.KEEP_ALL.withMaxRecordBytes(4));
        walnut.append("strict", put("k", "abc"));
        assertThatExceptionOfType(WalnutException.RecordTooLarge.class)
                .isThrownBy(() -> walnut.append("strict", put("k", "abcd")))
                .withMessageContainingAll("has 5 bytes", "limit of this log is 4");
        assertThatExceptionOfType(WalnutException.InvalidRequest.class)
                .isThrownBy(() -> walnut.append("strict", put("k", "v").withTimeToLive(Duration.ofDays(1))))
                .withMessageContaining("compacted by key");
        assertThatExceptionOfType(WalnutException.InvalidRequest.class)
                .isThrownBy(() -> walnut.compact("strict"))
                .withMessageContaining("--compact-by-key");
    }

    @Test
    void aLogOverItsQuotaSaysHowLongToWaitAndTakesRecordsAgainWhenItIsRaised() {
        walnut.createLog("limited", LogSettings.KEEP_ALL.withMaxBytesPerSecond(1));
        walnut.append("limited", Record.of(new byte[1_000]));
        try (Walnut client = impatient().build()) {
            assertThatExceptionOfType(WalnutException.Overloaded.class)
                    .isThrownBy(() -> client.append("limited", put("k", "v")))
                    .withMessageContaining("log 'limited' has exceeded its quota of 1 bytes")
                    .satisfies(refused -> {
                        assertThat(refused.retryAfter()).isGreaterThan(Duration.ofMinutes(10));
                        assertThat(refused.retryable()).isTrue();
                        assertThat(refused.mayHaveBeenApplied()).isFalse();
                    });
        }
        walnut.alter("limited", LogSettings.UNCHANGED.withMaxBytesPerSecond(20_000));
        try (Appender appender =
                walnut.appender("limited", AppenderOptions.defaults().withBatchBytes(8_000))) {
            for (int i = 0; i < 500; i++) {
                appender.add(bytes("%100d".formatted(i)));
            }
        }
        assertThat(read(walnut, "limited", ReadOptions.from(1)))
                .isEqualTo(IntStream.range(0, 500)
                        .mapToObj(i -> "%d %100d".formatted(i + 1, i))
                        .toList());
    }

    @Test
    void connectionsWithTheSameNameShareAQuotaAndOthersGoOn() {
        walnut.createLog("shared");
        Record large = Record.of(new byte[1_000_000]);
        try (Walnut one = impatient()
                        .deadline(Duration.ofSeconds(30))
                        .clientId("flood")
                        .build();
                Walnut two = impatient().clientId("flood").build()) {
            one.append("shared", large, large, large, large);
            assertThatExceptionOfType(WalnutException.Overloaded.class)
                    .isThrownBy(() -> two.append("shared", put("k", "v")))
                    .withMessageContainingAll("client 'flood'", "quota.client-bytes");
            assertThat(walnut.append("shared", put("k", "v")).firstOffset()).isEqualTo(4);
        }
    }
}
