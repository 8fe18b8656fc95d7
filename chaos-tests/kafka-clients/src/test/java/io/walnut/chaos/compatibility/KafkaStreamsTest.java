package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.KeyValueStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Tag("process")
@Isolated("kills the leader")
@ExtendWith(DistributionCluster.Shared.class)
class KafkaStreamsTest {
    private static final String APPLICATION = "word-count";
    private static final String INPUT = "words";
    private static final String OUTPUT = "word-counts";
    private static final int WORDS = 20;
    private static final int RECORDS_PER_ROUND = 3000;

    private final KafkaProbe kafka;

    KafkaStreamsTest(KafkaProbe kafka) {
        this.kafka = kafka;
    }

    @Test
    void countsExactlyOnceThroughAKilledLeaderAndALostStateDirectory(
            DistributionCluster cluster, @TempDir Path directory) throws Exception {
        kafka.create(INPUT, Map.of());
        kafka.create(OUTPUT, Map.of());
        writeRound();
        var counted = new AtomicInteger();
        var killed = new AtomicBoolean();
        // The stream thread itself kills the leader, and cannot commit meanwhile. So the new leader inherits its
        // transaction.
        Runnable killHalfway = () -> {
            if (counted.incrementAndGet() > RECORDS_PER_ROUND / 2 && !killed.get() && hasOpenTransaction()) {
                cluster.killLeader();
                killed.set(true);
            }
        };
        try {
            count(directory.resolve("first"), killHalfway, 1);
            assertThat(killed).isTrue();

            writeRound();
            count(directory.resolve("second"), () -> {}, 2);
        } finally {
            cluster.startNodes();
        }
    }

    private void writeRound() throws Exception {
        long nowMs = System.currentTimeMillis();
        kafka.write(
                INPUT,
                IntStream.range(0, RECORDS_PER_ROUND)
                        .mapToObj(n ->
                                new TopicEntry(n % TopicEntry.PARTITIONS, nowMs, null, "word-" + n % WORDS, List.of()))
                        .toList(),
                Map.of());
    }

    private boolean hasOpenTransaction() {
        return kafka.admin().listTransactions().all().toCompletionStage().toCompletableFuture().join().stream()
                .anyMatch(each ->
                        each.transactionalId().startsWith(APPLICATION) && each.state() == TransactionState.ONGOING);
    }

    /** Runs the application until it has processed all input, and checks that it has emitted 1, 2, 3 and so on for each word. */
    private void count(Path stateDirectory, Runnable afterEachCount, int rounds) throws Exception {
        var builder = new StreamsBuilder();
        builder.stream(INPUT, Consumed.with(Serdes.String(), Serdes.String()))
                .groupBy((_, word) -> word, Grouped.with("by-word", Serdes.String(), Serdes.String()))
                // Without the cache, every record has a result.
                .count(Materialized.<String, Long, KeyValueStore<Bytes, byte[]>>as("counts")
                        .withCachingDisabled())
                .toStream()
                .peek((_, _) -> afterEachCount.run())
                .mapValues(count -> Long.toString(count))
                .to(OUTPUT, Produced.with(Serdes.String(), Serdes.String()));
        var config = new StreamsConfig(kafka.settings(Map.of(
                "application.id",
                APPLICATION,
                "processing.guarantee",
                "exactly_once_v2",
                "state.dir",
                stateDirectory.toString())));
        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.start();
            Awaitility.await("all input is processed")
                    .atMost(ChildProcess.TIMEOUT)
                    .pollInterval(Duration.ofMillis(500))
                    .failFast("Streams has failed", () -> streams.state() == KafkaStreams.State.ERROR)
                    .until(() -> isConsumed(INPUT) && isConsumed(APPLICATION + "-by-word-repartition"));
            // Otherwise the next instance would wait 45 s for the session of this one to expire.
            streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }

        List<String> expected = IntStream.rangeClosed(1, rounds * RECORDS_PER_ROUND / WORDS)
                .mapToObj(Integer::toString)
                .toList();
        assertThat(kafka.read(OUTPUT).stream()
                        .collect(Collectors.groupingBy(entry -> Objects.requireNonNull(entry.key()))))
                .hasSize(WORDS)
                .allSatisfy((word, counts) -> assertThat(counts)
                        .as(word)
                        .extracting(TopicEntry::value)
                        .isEqualTo(expected));
    }

    private boolean isConsumed(String topic) throws Exception {
        return kafka.committedOffsets(APPLICATION)
                .entrySet()
                .containsAll(kafka.endOffsets(topic).entrySet());
    }
}
