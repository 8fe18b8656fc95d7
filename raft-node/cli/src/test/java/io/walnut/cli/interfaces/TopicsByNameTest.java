package io.walnut.cli.interfaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.OffsetSelector;
import io.walnut.client.PartitionedLog;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicReader;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Through its name, a topic gives the guarantees of one log, apart from order. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TopicsByNameTest {
    private static final LogSettings COMPACTED =
            LogSettings.KEEP_ALL.withCompactByKey(true).withKeepDeletes(Duration.ofMillis(1));
    private static final Duration LONG = Duration.ofSeconds(20);

    private AllPorts ports;
    private Walnut walnut;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        walnut = ports.java;
    }

    @AfterAll
    void stop() {
        ports.close();
    }

    private PartitionedLog create(String name, int partitions, LogSettings settings) {
        PartitionedLog topic = walnut.partitioned(name);
        topic.create(partitions, settings);
        return topic;
    }

    private static Record put(String key, String value) {
        return Record.of(key.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    private static List<Record> puts(String value) {
        return IntStream.range(0, 20).mapToObj(key -> put("k" + key, value)).toList();
    }

    private List<String> values(String log) {
        List<String> values = new ArrayList<>();
        try (LogReader reader = walnut.read(log, 0)) {
            reader.forEach(
                    stored -> values.add(stored.record().isDelete() ? "delete" : new String(stored.value(), UTF_8)));
        }
        return values;
    }

    @Test
    void anIdTellsAPartitionFromThatOfALaterTopic() {
        PartitionedLog topic = create("twins", 1, LogSettings.KEEP_ALL);
        long old = walnut.describe("twins/0").id();
        topic.delete();
        create("twins", 1, LogSettings.KEEP_ALL);
        long now = walnut.describe("twins/0").id();

        for (String command : List.of("append twins --expect 0 --log-id ", "cursor set twins c 1 --log-id ")) {
            assertThat(ports.run("x\n", command + old).err()).contains("has the id " + now);
            ports.cli("x\n", command + now);
        }
        assertThat(ports.run("x\n", "append twins --log-id " + now).err()).contains("only with --expect");
        assertThat(values("twins/0")).containsExactly("x");
    }

    @Test
    void aCallOfTheJavaClientTakesTheNameOrNamesTheCallToUse() {
        PartitionedLog topic = create("calls", 3, LogSettings.KEEP_ALL);
        walnut.createLog("jobs");
        walnut.append("jobs", put("a", "job"));
        JobQueue queue = walnut.queue("jobs", "q");
        queue.create();

        assertThat(walnut.appendAll(List.of(
                        new LogAppend("calls", new AppendCondition(-1, 0), puts("v")),
                        LogAppend.to("jobs", put("b", "job")))))
                .hasSize(2);
        walnut.appendAsync("calls", AppendCondition.idempotencyKey("once"), put("a", "v"))
                .join();
        queue.ack(queue.take(1, LONG).getFirst(), LogAppend.to("calls", put("a", "result")));
        walnut.alter("calls", LogSettings.UNCHANGED.withMaxRecords(500));
        topic.commitCursor("c", topic.offsets(OffsetSelector.START));
        walnut.fence("calls", 4);
        topic.grow(4);

        assertThat(topic.describe().topic().recordCount()).isEqualTo(22);
        LogDetails added = walnut.details("calls/3");
        assertThat(List.of(added.settings().maxRecords(), added.writerEpoch())).containsExactly(500L, 4L);
        assertThat(added.cursors()).containsOnlyKeys("c");
        walnut.removeCursor("calls", "c");
        assertThat(topic.describe().lag()).isEmpty();
        for (Runnable call : List.<Runnable>of(
                () -> walnut.describe("calls"),
                () -> values("calls"),
                () -> walnut.tail("calls", 0).iterator().forEachRemaining(record -> {}),
                () -> walnut.appendAsync("calls", put("a", "v")).join(),
                () -> walnut.resume("calls", "producer"),
                () -> walnut.seal("calls"),
                () -> walnut.trim("calls", 0),
                () -> walnut.compact("calls"),
                () -> walnut.offsetAt("calls", Instant.EPOCH),
                () -> walnut.commitCursor("calls", "c", 0),
                () -> walnut.leaseCursor("calls", "c", "me", LONG))) {
            assertThatThrownBy(call::run)
                    .hasMessageContainingAll("but a topic", "'calls/0'", "walnut.partitioned(name)");
        }
        assertThat(ports.run("", "log seal calls").err())
                .contains("but a topic")
                .doesNotContain("Java");
    }

    @Test
    void anIdempotencyKeyIsUsedOnceAcrossAnyGrowthAndWithAnyRecordKey() {
        PartitionedLog topic = create("once", 1, LogSettings.KEEP_ALL);
        Map<String, Map<String, Appended>> firsts = new HashMap<>();
        for (int size = 2; size < 40; size++) {
            firsts.put("id" + size, topic.appendAll(AppendCondition.idempotencyKey("id" + size), puts("v")));
            topic.grow(size);
        }
        firsts.forEach((id, first) -> {
            Map<String, Appended> repeat = topic.appendAll(AppendCondition.idempotencyKey(id), puts("v"));
            assertThat(repeat)
                    .hasSameSizeAs(first)
                    .allSatisfy((log, part) -> assertThat(part.firstOffset())
                            .isEqualTo(first.get(log).firstOffset()));
            assertThatThrownBy(() -> topic.append(AppendCondition.idempotencyKey(id), put("other", "v")))
                    .isInstanceOf(WalnutException.IdempotencyConflict.class);
        });
        assertThat(topic.describe().topic().recordCount()).isEqualTo(38 * 20);
    }

    @Test
    void kafkasClientsKeepTheLastRecordOfEachPartitionAndAGetKeepsTheLastOfAll() throws Exception {
        PartitionedLog topic = create("both", 3, COMPACTED);
        for (int partition = 0; partition < 3; partition++) {
            ports.producer
                    .send(new ProducerRecord<>("both", partition, "k", "v" + partition))
                    .get();
        }
        ports.producer.send(new ProducerRecord<>("both", 1, "k", null)).get();
        ports.producer.send(new ProducerRecord<>("both", 1, "alone", null)).get();
        Await.await("the delete that hides nothing is gone", () -> {
            topic.logs().forEach(walnut::compact);
            return values("both/1").size() < 2;
        });

        assertThat(topic.logs().stream().map(this::values))
                .containsExactly(List.of("v0"), List.of("delete"), List.of("v2"));
        assertThat(topic.get("k".getBytes(UTF_8))).isEmpty();

        topic.append(Record.delete("k".getBytes(UTF_8)));
        Await.await("a delete through the name has removed the key everywhere", () -> {
            topic.logs().forEach(walnut::compact);
            return topic.describe().topic().recordCount() == 0;
        });
    }

    @Test
    void aWaitingTakeAndATailGetTheFirstRecordOfANewPartition() throws Exception {
        PartitionedLog topic = create("waiting", 1, LogSettings.KEEP_ALL);
        JobQueue queue = walnut.queue("waiting", "q");
        queue.create();
        try (TopicReader tail = topic.tail(topic.offsets(OffsetSelector.END))) {
            assertThat(tail.poll(Duration.ofMillis(10))).isNull();
            var take = CompletableFuture.supplyAsync(() -> queue.take(1, LONG));
            assertThat(queue.take(1, Duration.ofMillis(300))).isEmpty();

            topic.grow(2);
            walnut.append("waiting/1", put("a", "new"));

            assertThat(take.get()).extracting(Job::log).containsExactly("waiting/1");
            assertThat(tail.poll(LONG)).extracting(TopicRecord::log).isEqualTo("waiting/1");
        }
    }

    @Test
    void aLargeTopicFindsAKeyInAnyPartition() {
        PartitionedLog topic = create("wide", 1_200, LogSettings.KEEP_ALL.withCompactByKey(true));
        byte[] key = "k".getBytes(UTF_8);
        int home = PartitionedLog.partitionOf(key, 1_200);

        topic.append(AppendCondition.keyAbsent(key), put("k", "old"));
        walnut.append("wide/" + (home + 7) % 1_200, put("k", "new"));
        assertThat(topic.get(key).orElseThrow().record().value()).asString().isEqualTo("new");

        topic.append(Record.delete(key));
        assertThat(topic.get(key)).isEmpty();
    }

    @Test
    void aQueueOfOnePartitionIsNotThatOfTheTopic() {
        PartitionedLog topic = create("parts", 2, LogSettings.KEEP_ALL);
        topic.appendAll(new AppendCondition(-1, 0), puts("old"));
        walnut.queue("parts/0", "q").create(QueueSettings.DEFAULTS, OffsetSelector.END);
        JobQueue queue = walnut.queue("parts", "q");
        assertThatThrownBy(() -> queue.take(1, Duration.ZERO)).hasMessageContaining("only 1 of the 2 partitions");

        queue.create(QueueSettings.DEFAULTS, OffsetSelector.END);

        assertThat(queue.take(1, Duration.ZERO)).isEmpty();
        for (String log : topic.logs()) {
            assertThatThrownBy(walnut.queue(log, "q")::delete).hasMessageContaining("covers all partitions");
        }
        queue.delete();
        assertThat(topic.describe().lag()).isEmpty();
    }

    @Test
    void logsWithAGapAreNotDeclaredATopic() throws Exception {
        List.of("gap/0", "gap/1", "gap/3").forEach(walnut::createLog);
        PartitionedLog logs = walnut.partitioned("gap");

        assertThatThrownBy(() -> logs.declare(true)).hasMessageContaining("there is a log 'gap/3', but no log 'gap/2'");
        assertThatThrownBy(() -> logs.grow(3)).hasMessageContaining("'gap/3' already exists, and follows a gap");

        walnut.createLog("gap/2");
        logs.declare(true);
        assertThat(logs.describe().logs()).hasSize(4);
        assertThat(ports.rest("logs/gap").path("declared").asBoolean()).isTrue();
    }

    @Test
    void aConditionThatNamesNoPartitionOfTheTopicIsInvalid() {
        PartitionedLog topic = create("named", 2, COMPACTED);
        topic.append(put("a", "v"));
        byte[] key = "a".getBytes(UTF_8);
        StoredRecord seen = topic.get(key).orElseThrow().record();

        for (String log : List.of("0", "named", "other/0")) {
            AppendCondition condition = AppendCondition.keyUnchanged(key, Optional.of(new TopicRecord(log, seen)));
            assertThatThrownBy(() -> topic.append(condition, put("a", "w")))
                    .hasMessageContaining("expected the full name of the log");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"trim", "max-records", "delete"})
    void removingTheNewestRecordOfAKeyDoesNotUncoverAnOlderValue(String removal) throws Exception {
        String name = "uncover-" + removal;
        PartitionedLog topic = create(name, 2, LogSettings.KEEP_ALL.withCompactByKey(true));
        walnut.append(name + "/0", put("moved", "old"), put("stays", "kept"));
        walnut.append(name + "/1", put("moved", "new"), put("a", "1"), put("b", "2"));
        assertThat(topic.get("moved".getBytes(UTF_8)).orElseThrow().record().value())
                .asString()
                .isEqualTo("new");

        switch (removal) {
            case "trim" -> walnut.trim(name + "/1", 1);
            case "max-records" -> {
                walnut.alter(name, LogSettings.UNCHANGED.withMaxRecords(2));
                Await.await(
                        "retention has trimmed the partition",
                        () -> walnut.describe(name + "/1").startOffset() == 1);
            }
            default -> walnut.forceDelete(name + "/1");
        }

        assertThat(topic.get("moved".getBytes(UTF_8))).isEmpty();
        assertThat(topic.get("stays".getBytes(UTF_8))).isPresent();
        assertThat(values(name + "/0")).as("what Kafka's clients see").containsExactly("old", "kept");
        assertThat(walnut.get(name + "/0", "moved".getBytes(UTF_8))).isPresent();
        walnut.append(name, AppendCondition.keyAbsent("moved".getBytes(UTF_8)), put("moved", "again"));
        assertThat(topic.get("moved".getBytes(UTF_8))).isPresent();
    }

    @Test
    void twoWritersThatHaveSeenTheSameOffsetInAnotherPartitionAreBothRefused() {
        PartitionedLog topic = create("same-offset", 2, LogSettings.KEEP_ALL.withCompactByKey(true));
        byte[] key = "k".getBytes(UTF_8);
        walnut.append("same-offset/0", put("k", "seen"));
        walnut.append("same-offset/1", put("k", "must not be lost"));

        var stale = Stream.of("a", "b")
                .map(value -> CompletableFuture.runAsync(
                        () -> walnut.append("same-offset", AppendCondition.keyAt(key, 0), put("k", value)),
                        Thread.ofVirtual()::start))
                .toList();

        stale.forEach(append -> assertThatThrownBy(append::join).hasCauseInstanceOf(WalnutException.Refused.class));
        assertThat(topic.get(key).orElseThrow().record().value()).asString().isEqualTo("must not be lost");
        walnut.append("same-offset", AppendCondition.keyUnchanged(key, topic.get(key)), put("k", "next"));
    }

    @Test
    void aTrimHidesManyOlderValuesAlsoFromAConditionOnTheirPartition() {
        int keys = 30_000;
        PartitionedLog topic = create("replaced", 2, COMPACTED);
        for (String log : topic.logs()) {
            walnut.append(
                    log,
                    IntStream.range(0, keys)
                            .mapToObj(key -> put("k" + key, log))
                            .toArray(Record[]::new));
        }
        walnut.trim("replaced/1", keys);
        for (int key = 0; key < keys; key += 997) {
            assertThat(topic.get(("k" + key).getBytes(UTF_8))).isEmpty();
        }
        walnut.append("replaced/0", AppendCondition.keyAbsent("k0".getBytes(UTF_8)), put("k0", "again"));
        assertThat(topic.get("k0".getBytes(UTF_8))).isPresent();
    }

    @Test
    void aSeekOfAKafkaGroupCoversThePartitionsThatItHasNotRead() throws Exception {
        create("unread", 2, LogSettings.KEEP_ALL);
        ports.kafka
                .alterConsumerGroupOffsets("unread", Map.of(new TopicPartition("unread", 0), new OffsetAndMetadata(0)))
                .all()
                .get();
        assertThat(ports.cli("group seek unread start").findValuesAsText("log"))
                .containsExactly("unread/0", "unread/1");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aReadFailsIfAnotherTopicTakesTheName(boolean empty) {
        PartitionedLog topic = ports.java.partitioned("replaced-" + empty);
        Runnable fill = () -> {
            topic.create(2, LogSettings.KEEP_ALL);
            topic.logs().forEach(log -> ports.java.append(log, Record.of(new byte[1])));
        };
        fill.run();
        try (TopicReader reader = topic.read(topic.offsets(OffsetSelector.START))) {
            assertThat(reader.next()).isNotNull();
            topic.delete();
            if (empty) {
                topic.create(2, LogSettings.KEEP_ALL);
            } else {
                fill.run();
            }
            assertThatThrownBy(reader::next).isInstanceOf(WalnutException.LogNotFound.class);
        }
    }
}
