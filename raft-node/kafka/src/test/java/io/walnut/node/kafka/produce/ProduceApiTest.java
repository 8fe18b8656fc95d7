package io.walnut.node.kafka.produce;

import static io.walnut.node.kafka.RawRequests.batch;
import static io.walnut.node.kafka.RawRequests.fetch;
import static io.walnut.node.kafka.RawRequests.fetched;
import static io.walnut.node.kafka.RawRequests.produce;
import static io.walnut.node.kafka.RawRequests.produced;
import static io.walnut.node.kafka.RawRequests.record;
import static io.walnut.node.kafka.RawRequests.valuesOf;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Streams;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.EndTransactionMarker;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.ProduceResponse;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ProduceApiTest {
    private static KafkaCluster cluster;
    private RawConnection node;
    private final String topic = UUID.randomUUID().toString();

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 1, Map.of());
        await(
                "a new cluster is ready for topics",
                () -> cluster.metric(1, "walnut_state_version") == StateVersion.latest());
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @BeforeEach
    void connect() throws IOException {
        node = new RawConnection(cluster.port(1, "kafka"));
        cluster.walnut().createLog(topic);
    }

    @AfterEach
    void disconnect() throws IOException {
        node.close();
    }

    private static MemoryRecords stamped(int epoch, int sequence) {
        return MemoryRecords.withIdempotentRecords(
                Compression.NONE, 42, (short) epoch, sequence, record("k", epoch + "-" + sequence));
    }

    private Errors errorOf(MemoryRecords records) throws IOException {
        return Errors.forCode(produce(node, topic, records).errorCode());
    }

    @Test
    void pipelinedBatchesKeepTheirOrderAndALaterFetchSeesThem() throws Exception {
        for (int i = 0; i < 200; i++) {
            node.send(produce(topic, 1, stamped(0, i)));
        }
        node.send(new FetchRequest(fetch(topic, 0, 1 << 20), (short) 12));
        for (int i = 0; i < 200; i++) {
            assertThat(produced(node).baseOffset()).isEqualTo(i);
        }
        assertThat(valuesOf(fetched(node))).hasSize(200).endsWith("0-199");
    }

    /** The event loop serves small uncompressed batches, and the connection's thread serves the others. */
    @Test
    void batchesKeepTheirOrderWhicheverThreadServesThem() throws Exception {
        var random = new Random(1);
        for (int next = 0; next < 600; ) {
            int burst = random.nextInt(1, 6);
            for (int i = next; i < next + burst; i++) {
                node.send(produce(
                        topic,
                        1,
                        MemoryRecords.withIdempotentRecords(
                                random.nextInt(4) == 0 ? Compression.lz4().build() : Compression.NONE,
                                42,
                                (short) 0,
                                i,
                                record("k", "x".repeat(random.nextInt(4) == 0 ? 40_000 : 10)))));
            }
            for (int i = 0; i < burst; i++) {
                assertThat(produced(node).baseOffset()).isEqualTo(next++);
            }
        }
    }

    private void deleteAndUndeleteAs(String name) {
        cluster.walnut().delete(topic);
        cluster.walnut().undelete(cluster.walnut().listDeleted(topic).getFirst(), name);
    }

    @Test
    void aProducersFirstRecordToARenamedTopicIsStored() throws Exception {
        String renamed = topic + "-old";
        try (var producer = cluster.producer(Map.of())) {
            producer.send(new ProducerRecord<>(topic, "same")).get();
            deleteAndUndeleteAs(renamed);

            assertThat(producer.send(new ProducerRecord<>(renamed, "same"))
                            .get()
                            .offset())
                    .isEqualTo(1);
        }
        assertThat(cluster.walnut().describe(renamed).endOffset()).isEqualTo(2);
    }

    @Test
    void aTopicHasAnotherIdUnderAnotherNameAndItsFirstOneUnderItsFirstName() throws Exception {
        try (var admin = cluster.admin(Map.of())) {
            Uuid first = idOf(admin, topic);
            deleteAndUndeleteAs(topic + "-old");
            assertThat(idOf(admin, topic + "-old")).isNotEqualTo(first);

            cluster.walnut().delete(topic + "-old");
            cluster.walnut()
                    .undelete(cluster.walnut().listDeleted(topic + "-old").getFirst(), topic);
            assertThat(idOf(admin, topic)).isEqualTo(first);
        }
    }

    private static Uuid idOf(Admin admin, String name) throws Exception {
        return Objects.requireNonNull(admin.describeTopics(List.of(name))
                        .allTopicNames()
                        .get()
                        .get(name))
                .topicId();
    }

    @Test
    void aRetryAfterTwoRenamesIsNotStoredTwice() throws Exception {
        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.NONE);
        deleteAndUndeleteAs(topic + "-old");
        cluster.walnut().delete(topic + "-old");
        cluster.walnut().undelete(cluster.walnut().listDeleted(topic + "-old").getFirst(), topic);

        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.POLICY_VIOLATION);
        assertThat(produce(node, topic, stamped(1, 0)).baseOffset()).isEqualTo(1);
    }

    /** A client may begin its sequences again when a topic has been deleted. */
    @Test
    void aSequenceFromBeforeAnUndeleteIsNeitherAcknowledgedNorRenumbered() throws Exception {
        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.NONE);
        deleteAndUndeleteAs(topic);

        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.POLICY_VIOLATION);
        assertThat(produce(node, topic, stamped(0, 1)).baseOffset()).isEqualTo(1);
        assertThat(produce(node, topic, stamped(0, 1)).baseOffset()).isEqualTo(1);
        assertThat(produce(node, topic, stamped(1, 0)).baseOffset()).isEqualTo(2);
    }

    @Test
    void retriesGapsAndOldEpochsAppendNothing() throws Exception {
        for (int sequence : List.of(0, 1, 0, 1)) {
            assertThat(produce(node, topic, stamped(0, sequence)).baseOffset()).isEqualTo(sequence);
        }
        assertThat(errorOf(stamped(0, 3))).isEqualTo(Errors.OUT_OF_ORDER_SEQUENCE_NUMBER);
        assertThat(errorOf(stamped(1, 0))).isEqualTo(Errors.NONE);
        assertThat(errorOf(stamped(0, 2))).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
        assertThat(valuesOf(fetch(node, fetch(topic, 0, 1000)))).containsExactly("0-0", "0-1", "1-0");
    }

    @Test
    void aProducerContinuesItsSequenceInALogThatWasCreatedAgain() throws Exception {
        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.NONE);
        cluster.walnut().delete(topic);
        cluster.walnut().createLog(topic);
        for (int sequence : List.of(1, 2, 1)) {
            assertThat(produce(node, topic, stamped(0, sequence)).baseOffset()).isEqualTo(sequence - 1);
        }
    }

    @Test
    void noBatchOfAnUnknownProducerOvertakesOneThatFailed() throws Exception {
        MemoryRecords damaged = stamped(0, 5);
        damaged.buffer().put(damaged.sizeInBytes() - 2, (byte) 'x');
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThat(errorOf(damaged)).isEqualTo(Errors.CORRUPT_MESSAGE);
            assertThat(errorOf(stamped(0, 6))).isEqualTo(Errors.NOT_ENOUGH_REPLICAS);
        }
        assertThat(errorOf(stamped(0, 5))).isEqualTo(Errors.NONE);
        assertThat(errorOf(stamped(0, 6))).isEqualTo(Errors.NONE);
    }

    @ParameterizedTest
    @CsvSource({"''", "/0"})
    void noBatchOvertakesOneThatFoundNoTopic(String suffix) throws Exception {
        cluster.walnut().delete(topic);
        assertThat(errorOf(stamped(0, 5))).isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION);
        cluster.walnut().createLog(topic + suffix);

        assertThat(errorOf(stamped(0, 6))).isEqualTo(Errors.NOT_ENOUGH_REPLICAS);
        assertThat(errorOf(stamped(0, 5))).isEqualTo(Errors.NONE);
        assertThat(errorOf(stamped(0, 6))).isEqualTo(Errors.NONE);
        assertThat(valuesOf(fetch(node, fetch(topic, 0, 1000)))).containsExactly("0-5", "0-6");
    }

    @Test
    void anAppendToAnotherTopicLetsNoBatchOvertake() throws Exception {
        String nested = topic + "/1";
        cluster.walnut().delete(topic);
        cluster.walnut().createLog(topic + "/0");
        cluster.walnut().createLog(nested);
        assertThat(produce(node, nested, stamped(0, 5)).errorCode())
                .isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION.code());
        cluster.walnut().createLog(nested + "/0");

        ProduceRequest other = produce(topic, 1, stamped(0, 0));
        other.data().topicData().iterator().next().partitionData().getFirst().setIndex(1);
        node.send(other);
        assertThat(produced(node).errorCode()).isZero();

        assertThat(produce(node, nested, stamped(0, 6)).errorCode()).isEqualTo(Errors.NOT_ENOUGH_REPLICAS.code());
        assertThat(produce(node, nested, stamped(0, 5)).errorCode()).isZero();
    }

    @Test
    void aProducerWhoseFirstBatchFailedIsNotUnknown() throws Exception {
        MemoryRecords damaged = stamped(0, 0);
        damaged.buffer().put(damaged.sizeInBytes() - 2, (byte) 'x');
        assertThat(errorOf(damaged)).isEqualTo(Errors.CORRUPT_MESSAGE);
        assertThat(errorOf(stamped(0, 1))).isEqualTo(Errors.OUT_OF_ORDER_SEQUENCE_NUMBER);
    }

    @ParameterizedTest
    @CsvSource({
        "0, 0, 0",
        "5, 9, 5",
        "2147483647, 0, 2147483647",
        "1, 2147483640, 2147483649",
        "2147483640, 2147483650, 2147483640",
        "3, 4294967290, 4294967299"
    })
    void sequencesContinueWhereKafkasWrap(int sent, long expected, long widened) {
        assertThat(ProduceApi.widen(sent, expected)).isEqualTo(widened);
    }

    @Test
    void batchesWithoutAcknowledgementAreAppendedAfterTheClientHasGone() throws Exception {
        for (int i = 0; i < 300; i++) {
            node.send(produce(topic, 0, batch(record("k", "x".repeat(1000)))));
        }
        node.close();
        await("all are appended", () -> cluster.walnut().describe(topic).endOffset() == 300);
    }

    @Test
    void aFailureWithoutAcknowledgementClosesTheConnection() throws Exception {
        node.send(produce("missing", 0, stamped(0, 0)));
        assertThat(node.isClosedByNode()).isTrue();
    }

    @Test
    void aQuotaDelaysBatchesInsteadOfRefusingThem() throws Exception {
        cluster.walnut().alter(topic, LogSettings.UNCHANGED.withMaxBytesPerSecond(10_000));
        long startNanos = System.nanoTime();
        assertThat(errorOf(batch(record("k", "x".repeat(17_000))))).isEqualTo(Errors.NONE);
        assertThat(errorOf(batch(record("k", "y")))).isEqualTo(Errors.NONE);
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(Duration.ofMillis(600));
    }

    /** Small plain batches are translated, and the others are stored as they were sent. */
    @ParameterizedTest
    @CsvSource({"none, 1", "none, 5000", "gzip, 1"})
    void refusalNamesEachRecordWithAMalformedDueTime(String codec, int valueBytes) throws Exception {
        Compression compression = Compression.of(codec).build();
        var plain = new SimpleRecord(new byte[valueBytes]);
        SimpleRecord valid = due("walnut-due", "2026-01-31 09:30+0100");

        var refused = produce(
                node,
                topic,
                MemoryRecords.withRecords(
                        compression, valid, due(" Walnut-Due", "tomorrow"), plain, due("walnut-due", null)));

        assertThat(Errors.forCode(refused.errorCode())).isEqualTo(Errors.INVALID_RECORD);
        assertThat(refused.errorMessage()).contains("record 2", "tomorrow", "2026-01-31T09:30:00Z");
        assertThat(refused.recordErrors())
                .extracting(error -> error.batchIndex())
                .containsExactly(1, 3);
        assertThat(cluster.walnut().describe(topic).endOffset()).isZero();
        assertThat(errorOf(MemoryRecords.withRecords(compression, valid, plain)))
                .isEqualTo(Errors.NONE);
    }

    private static SimpleRecord due(String name, @Nullable String time) {
        Header[] headers = {new RecordHeader(name, time == null ? null : time.getBytes(StandardCharsets.UTF_8))};
        return new SimpleRecord(1, null, new byte[1], headers);
    }

    @Test
    void refusalNamesEachRecordWithoutAKey() throws Exception {
        cluster.walnut().alter(topic, LogSettings.UNCHANGED.withCompactByKey(true));
        var keyless = new SimpleRecord(new byte[1]);

        assertThat(produce(node, topic, batch(keyless, record("k", "v"), keyless))
                        .recordErrors())
                .extracting(error -> error.batchIndex())
                .containsExactly(0, 2);
        assertThat(cluster.walnut().describe(topic).endOffset()).isZero();
    }

    @Test
    @Tag("full")
    void aRequestThatAQuotaDelaysForTooLongIsAnsweredInPart() throws Exception {
        cluster.walnut().alter(topic, LogSettings.UNCHANGED.withMaxAppendsPerSecond(10));
        ProduceRequestData data =
                produce(topic, -1, batch(record("k", "v"))).data().setTimeoutMs(1_000);
        data.topicData()
                .forEach(each -> each.setPartitionData(
                        Collections.nCopies(100, each.partitionData().getFirst())));
        Map<Errors, Integer> outcomes = node.call(new ProduceRequest(data, (short) 11), ProduceResponse.class)
                .errorCounts();
        assertThat(outcomes)
                .containsOnlyKeys(Errors.NONE, Errors.NOT_LEADER_OR_FOLLOWER)
                .containsEntry(
                        Errors.NONE, (int) cluster.walnut().describe(topic).endOffset());
    }

    @Test
    void refusalsHaveKafkasCodes() throws Exception {
        assertThat(errorOf(batch(record("k", "x".repeat(4 << 20))))).isEqualTo(Errors.MESSAGE_TOO_LARGE);
        assertThat(errorOf(MemoryRecords.EMPTY)).isEqualTo(Errors.INVALID_RECORD);
        var marker = MemoryRecords.withEndTransactionMarker(
                1, (short) 0, new EndTransactionMarker(ControlRecordType.ABORT, 0));
        assertThat(errorOf(marker)).isEqualTo(Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        var withId = new ProduceRequest(produce(topic, -1, marker).data().setTransactionalId("id"), (short) 11);
        assertThat(node.call(withId, ProduceResponse.class).errorCounts()).containsOnlyKeys(Errors.INVALID_RECORD);
        cluster.walnut().alter(topic, LogSettings.UNCHANGED.withCompactByKey(true));
        assertThat(errorOf(batch(new SimpleRecord(new byte[1])))).isEqualTo(Errors.INVALID_RECORD);
        cluster.walnut().fence(topic, 3);
        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.POLICY_VIOLATION);
        cluster.walnut().seal(topic);
        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.POLICY_VIOLATION);
        assertThat(cluster.walnut().describe(topic).endOffset()).isZero();
        cluster.walnut().delete(topic);
        assertThat(errorOf(stamped(0, 0))).isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION);
    }

    @Test
    void theLimitOfALogAppliesToBatchesThatAreNotTranslated() throws Exception {
        cluster.walnut().alter(topic, LogSettings.UNCHANGED.withMaxRecordBytes(10_000));
        assertThat(errorOf(batch(record("k", "x".repeat(9_999))))).isEqualTo(Errors.NONE);
        assertThat(errorOf(batch(record("k", "x".repeat(10_000))))).isEqualTo(Errors.MESSAGE_TOO_LARGE);
        assertThat(cluster.walnut().describe(topic).endOffset()).isEqualTo(1);
    }

    @Test
    void batchesInSealedSegmentsAreServedAsSent() throws Exception {
        List<String> sent = new ArrayList<>();
        for (int i = 0; i < 50; i++) { // more than two segments
            sent.add(Character.toString('A' + i).repeat(i % 5 == 0 ? 10 : 900_000));
            assertThat(errorOf(batch(record("k", sent.getLast())))).isEqualTo(Errors.NONE);
        }
        List<String> served = new ArrayList<>();
        while (served.size() < sent.size()) {
            var response = fetch(node, fetch(topic, served.size(), 3 << 20));
            assertThat(((MemoryRecords) response.records()).batches())
                    .isNotEmpty()
                    .allMatch(each -> each.isValid());
            served.addAll(valuesOf(response));
        }
        assertThat(served).isEqualTo(sent);
        await("the responses are released", () -> cluster.metric(1, "walnut_kafka_held_bytes") == 0);
    }

    @ParameterizedTest
    @EnumSource
    void aLargeBatchIsStoredAndServedAsSent(CompressionType codec) throws Exception {
        String value = "x".repeat(50_000);
        MemoryRecords sent = MemoryRecords.withRecords(
                Compression.of(codec).build(), record("a", value), record("a", "2"), record("b", "3"));
        assertThat(errorOf(sent)).isEqualTo(Errors.NONE);
        assertThat(fetch(node, fetch(topic, 0, 1)).records()).isEqualTo(sent);
        assertThat(cluster.walnut().details(topic).bytes()).isEqualTo(sent.sizeInBytes());
        try (LogReader reader = cluster.walnut().read(topic, 0)) {
            assertThat(Streams.stream(reader).map(each -> new String(each.value(), UTF_8)))
                    .containsExactly(value, "2", "3");
        }
        cluster.walnut().alter(topic, LogSettings.UNCHANGED.withCompactByKey(true));
        cluster.walnut().compact(topic);
        assertThat(valuesOf(fetch(node, fetch(topic, 0, 1000)))).containsExactly("2", "3");
    }
}
