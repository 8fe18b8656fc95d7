package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.hash.Hashing;
import io.walnut.client.CursorMove;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import io.walnut.protocol.v1.CopyRecordRequest;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.serialization.StringSerializer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Any record that a log has accepted can become a dead letter and be replayed, and the contents of a letter cannot redirect the replay. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DeadLettersTest {
    private static final Duration PATIENCE = Duration.ofSeconds(50);

    private AllPorts ports;
    private Walnut walnut;

    enum Consumer {
        QUEUE,
        SHARE_GROUP,
        WORKER;

        String group() {
            return this == SHARE_GROUP ? "share/g" : "g";
        }
    }

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        walnut = ports.java;
    }

    @AfterAll
    void stop() {
        ports.close();
    }

    /** Turns all records of a log or topic into letters in {@code NAME.dead}. */
    private void failAll(Consumer consumer, String name) {
        long count = walnut.partitioned(name).describe().topic().recordCount();
        String dead = name + ".dead";
        String error = "e".repeat(250);
        walnut.createLogIfAbsent(dead);
        if (consumer == Consumer.WORKER) {
            try (Worker _ = walnut.worker(consumer.group(), name)
                    .deadLetters(dead, 1)
                    .onFailure((_, _) -> {})
                    .start((_, _) -> {
                        throw new IOException(error);
                    })) {
                await(() -> walnut.describe(dead).endOffset() == count);
            }
            return;
        }
        JobQueue queue = walnut.queue(name, consumer.group());
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog(dead));
        for (long left = count; left > 0; ) {
            List<Job> jobs = queue.take(100, PATIENCE);
            queue.reject(jobs.stream().map(Job::receipt).toList(), error);
            left -= jobs.size();
        }
        await(() -> walnut.describe(dead).endOffset() == count);
    }

    private List<StoredRecord> records(String log) {
        List<StoredRecord> records = new ArrayList<>();
        try (LogReader reader = walnut.read(log, walnut.describe(log).startOffset())) {
            reader.forEach(records::add);
        }
        return records;
    }

    private List<String> values(String log) {
        return records(log).stream()
                .map(record -> new String(record.value(), UTF_8))
                .toList();
    }

    private static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    @ParameterizedTest
    @EnumSource
    void everyRecordComesBackAsItWas(Consumer consumer) throws Exception {
        String name = "all-" + consumer;
        var topic = new NewTopic(name, 1, (short) 1).configs(Map.of("max.message.bytes", "6000000"));
        ports.kafka.createTopics(List.of(topic)).all().get();
        List<ProducerRecord<String, String>> sent = new ArrayList<>(List.of(
                new ProducerRecord<>(name, "x".repeat(5_000_000)),
                new ProducerRecord<>(name, "x".repeat(1 << 20)),
                new ProducerRecord<>(name, 0, "k", "most headers", headers(Record.MAX_HEADERS, new byte[1])),
                new ProducerRecord<>(name, 0, "k", "null header", headers(1, null)),
                new ProducerRecord<>(name, null),
                new ProducerRecord<>(name, "deleted", null),
                new ProducerRecord<>(name, 0, 1_000L, "", "")));
        sent.addAll(Collections.nCopies(
                12, new ProducerRecord<>(name, 0, "k", "large header", headers(1, new byte[400_000]))));
        try (var producer = new KafkaProducer<>(
                Map.<String, Object>of(
                        "bootstrap.servers", ports.members.addresses("kafka"), "max.request.size", 6_000_000),
                new StringSerializer(),
                new StringSerializer())) {
            sent.forEach(record -> {
                var _ = producer.send(record);
            });
        }
        List<String> before = fetch(name, 0, sent.size());
        failAll(consumer, name);
        assertThat(records(name + ".dead")).map(DeadLetter::of).allMatch(DeadLetter::complete);

        String replay = "group replay " + consumer.group() + " " + name + ".dead";
        if (consumer == Consumer.SHARE_GROUP) { // the letters alone are enough
            walnut.trim(name + "/0", sent.size());
        }
        assertThat(ports.cli(replay).at("/targets/" + name + "~10").asInt()).isEqualTo(sent.size());
        assertThat(fetch(name, sent.size(), sent.size())).isEqualTo(before);
        assertThat(ports.cli(replay).path("replayed").asInt()).isZero();
    }

    @Test
    void aRecordAboveTheLimitsNeedsADecisionToGetIntoAHistory() throws Exception {
        var topic = new NewTopic("oversized", 1, (short) 1).configs(Map.of("max.message.bytes", "6000000"));
        ports.kafka.createTopics(List.of(topic)).all().get();
        try (var producer = new KafkaProducer<>(
                Map.<String, Object>of(
                        "bootstrap.servers", ports.members.addresses("kafka"), "max.request.size", 6_000_000),
                new StringSerializer(),
                new StringSerializer())) {
            producer.send(new ProducerRecord<>("oversized", "k", "x".repeat(2_000_000)))
                    .get();
        }
        failAll(Consumer.WORKER, "oversized");
        walnut.createLog("oversized.store", LogSettings.KEEP_ALL.withIndexKeys(true));

        String replay = "group replay g oversized.dead --to oversized.store";
        assertThat(ports.run("", replay + " --skip").err()).contains("above the limits of the cluster", "--force");
        ports.cli(replay + " --force");
        assertThat(walnut.describe("oversized.store").endOffset()).isOne();
    }

    private static List<org.apache.kafka.common.header.Header> headers(int count, byte @Nullable [] value) {
        return Collections.nCopies(count, new RecordHeader("h", value));
    }

    /** Returns a fingerprint of all that a Kafka consumer sees of each record, apart from its offset. */
    private List<String> fetch(String topic, long from, int count) {
        List<String> seen = new ArrayList<>();
        try (var consumer = ports.consumer("unused", "classic")) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            consumer.seek(new TopicPartition(topic, 0), from);
            await(() -> {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    var hash = Hashing.crc32c().newHasher().putUnencodedChars(record.key() + " " + record.value());
                    record.headers()
                            .forEach(header -> hash.putUnencodedChars(header.key())
                                    .putInt(header.value() == null ? -1 : header.value().length));
                    seen.add(hash.hash() + " at " + record.timestamp());
                }
                return seen.size() >= count;
            });
        }
        return seen;
    }

    @ParameterizedTest
    @EnumSource(names = {"QUEUE", "WORKER"})
    void aSmallDeadLetterLogGetsADescriptionAndTheReplayFindsTheRecord(Consumer consumer) throws Exception {
        String name = "small-" + consumer;
        walnut.createLog(name, LogSettings.KEEP_ALL.withCompactByKey(true));
        walnut.createLog(name + ".dead", LogSettings.KEEP_ALL.withMaxRecordBytes(250));
        walnut.createLog(name + ".again");
        walnut.append(name, Record.of(new byte[1], new byte[1_000]).withTimeToLive(Duration.ofDays(1)));
        failAll(consumer, name);
        DeadLetter letter = DeadLetter.of(records(name + ".dead").getFirst());
        assertThat(letter.complete()).isFalse();
        assertThat(letter.error()).isNotEmpty();

        ports.cli("group replay g " + name + ".dead --to " + name + ".again");
        assertThat(records(name + ".again").getFirst().value()).hasSize(1_000);
    }

    @ParameterizedTest
    @ValueSource(strings = {"stuck", "patient"})
    void aStuckWorkerShowsItsRecordAndErrorUntilItGetsOn(String name) throws Exception {
        walnut.createLog(name);
        walnut.append(name, record("good"), record("poison"));
        var fixed = new AtomicBoolean();
        Worker.Builder builder = walnut.worker(name, name);
        if (name.equals("patient")) {
            builder.deadLetters(name + ".dead", 1_000);
        }
        try (Worker _ = builder.lease(Duration.ofSeconds(2)).startForEach((_, record) -> {
            if (record.offset() == 1 && !fixed.get()) {
                throw new IllegalStateException("no such currency");
            }
            return List.of();
        })) {
            Await.await(
                    "the report",
                    () -> walnut.cursor(name, name).isPresent()
                            && !walnut.groups().describe(name).failures().isEmpty());
            for (JsonNode group : List.of(ports.cli("group describe " + name), ports.console("group?name=" + name))) {
                assertThat(group.at("/failures/0/offset").asLong()).isOne();
                assertThat(group.at("/failures/0/error").asText()).contains("no such currency");
                assertThat(group.get("state").asText()).isEqualTo("failing");
            }
            fixed.set(true);
            Await.await("the record", () -> walnut.cursor(name, name).orElseThrow() == 2);
            assertThat(walnut.groups().describe(name).failures()).isEmpty();
        }
        walnut.commitCursor(name, name, 1);
        assertThat(walnut.groups().describe(name).failures()).isEmpty();
    }

    @Test
    void aReplayDoesNotRepeatAnEventInItsHistory() throws Exception {
        walnut.createLog("events", LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("events", Record.of(new byte[1], new byte[1]));
        failAll(Consumer.WORKER, "events");
        assertThat(ports.run("", "group replay g events.dead --force").err()).contains("the history of its keys");
        assertThat(ports.run("", "group replay g events.dead --to events").err())
                .contains("the history of its keys");
        assertThat(walnut.describe("events").endOffset()).isOne();
    }

    @Test
    void aLetterThatCannotBeReplayedIsNamedAndCanBeSkipped() throws Exception {
        walnut.createLog("limited");
        walnut.append("limited", record("a"), record("too large"), record("b"));
        failAll(Consumer.QUEUE, "limited");
        walnut.alter("limited", LogSettings.UNCHANGED.withMaxRecordBytes(5));

        AllPorts.Run stopped = ports.run("", "group replay g limited.dead");
        assertThat(stopped.code()).isNotZero();
        assertThat(stopped.err())
                .contains("the letter at offset 1 of 'limited.dead'", "the limit of this log is 5", "--skip");
        assertThat(values("limited")).containsExactly("a", "too large", "b", "a");

        AllPorts.Run skipped = ports.run("", "group replay g limited.dead --skip");
        assertThat(skipped.code()).isZero();
        assertThat(skipped.err()).contains("skipping the letter at offset 1 of 'limited.dead'");
        assertThat(values("limited")).containsExactly("a", "too large", "b", "a", "b");
    }

    @Test
    void aReplayOfTheWrongLogDoesNotBlockTheRightOne() throws Exception {
        walnut.createLog("mistaken");
        walnut.append("mistaken", record("a"));
        failAll(Consumer.QUEUE, "mistaken");
        assertThat(ports.run("", "group replay g mistaken --force").err()).contains("it is not a dead letter");
        ports.cli("group replay g mistaken.dead");
        assertThat(values("mistaken")).containsExactly("a", "a");
    }

    private static Record letter(String value, String log, long offset, boolean complete) {
        return record(value)
                .withHeaders(Stream.of(
                                "log=" + log,
                                "offset=" + offset,
                                "group=g",
                                "attempts=1",
                                "error=",
                                "complete=" + complete)
                        .map(field -> field.split("=", 2))
                        .map(field -> Header.of("walnut-dead-letter-" + field[0], field[1].getBytes(UTF_8)))
                        .toArray(Header[]::new));
    }

    @Test
    void aForgedLetterIsNotObeyed() throws Exception {
        for (String log : List.of("jobs", "payments", "same-queue-name")) {
            walnut.createLog(log);
            walnut.append(log, record(log));
        }
        walnut.queue("same-queue-name", "g").create();
        failAll(Consumer.QUEUE, "jobs");
        walnut.append(
                "jobs.dead",
                letter("payments", "payments", 0, true),
                letter("", "payments", 0, false),
                letter("forged", "jobs", 0, true),
                letter("forged", "jobs", 99, true),
                letter("forged", "jobs", -1, true),
                letter("forged", "missing", 0, true),
                letter("forged", "\u001b[2J", 0, true));

        AllPorts.Run planned = ports.run("", "group replay g jobs.dead --force --dry-run");
        assertThat(planned.out()).containsPattern("targets +jobs=1\n").containsPattern("skipped +7\n");
        assertThat(planned.err()).doesNotContain("\u001b").hasLineCount(7);
        ports.cli("group replay g jobs.dead --force");
        assertThat(values("jobs")).containsExactly("jobs", "jobs");
        assertThat(values("payments")).hasSize(1);

        walnut.append("jobs.dead", letter("same-queue-name", "same-queue-name", 0, true));
        assertThat(ports.run("", "group replay g jobs.dead --force").err())
                .contains("whose queue does not send", "with --log");
        assertThat(ports.cli("group replay g jobs.dead --skip").path("skipped").asInt())
                .isOne();
        assertThat(values("same-queue-name")).hasSize(1);

        walnut.createLog("public");
        walnut.append("jobs.dead", letter("", "payments", 0, false));
        assertThat(ports.run("", "group replay g jobs.dead --to public").err())
                .contains("which group 'g' does not read");
        assertThat(values("public")).isEmpty();
    }

    @Test
    void aCopyCannotGrowBeyondTheHeadersOfALetterOrBeRepeated() {
        walnut.createLog("source");
        walnut.createLog("copies");
        walnut.append("source", record("a"));
        var request = CopyRecordRequest.newBuilder().setLog("source").setTargetLog("copies");
        request.getMoveBuilder()
                .setLog("source")
                .setCursor("c")
                .setExpectedOffset(0)
                .setOffset(1);
        request.addLetterHeadersBuilder().setName("other");
        assertThatThrownBy(() -> walnut.admin().call(GroupServiceGrpc.getCopyRecordMethod(), request.build()))
                .hasMessageContaining("whose names begin with");
        assertThatThrownBy(() -> walnut.groups().replay("source", 0, "copies", CursorMove.of("source", "c", -1, 1)))
                .hasMessageContaining("a repeated call");

        CursorMove move = CursorMove.of("source", "c", 0, 1);
        assertThat(walnut.groups().replay("source", 0, "copies", move)).isTrue();
        assertThatThrownBy(() -> walnut.groups().replay("source", 0, "copies", move))
                .isInstanceOf(WalnutException.CursorMoved.class);
        assertThat(values("copies")).containsExactly("a");
    }

    @Test
    void theReplayOfARecordInAGapDoesNotBlameATrim() throws Exception {
        walnut.createLog("gap");
        walnut.createLog("gap-copies");
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", "gap"),
                new StringSerializer(),
                new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("gap", "aborted")).get();
            producer.abortTransaction();
        }
        await(() -> walnut.details("gap").stableOffset() > 0);

        assertThatThrownBy(() -> walnut.groups().replay("gap", 0, "gap-copies", CursorMove.of("gap", "c", 0, 1)))
                .isInstanceOf(WalnutException.OffsetTrimmed.class)
                .hasMessageContainingAll("has no record at offset 0", "compaction has removed it")
                .hasMessageNotContaining("read from");
    }
}
