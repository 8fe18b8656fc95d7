package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BooleanNode;
import io.walnut.client.Header;
import io.walnut.client.LogSettings;
import io.walnut.client.OffsetSelector;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.TopicDetails;
import io.walnut.client.TopicReader;
import io.walnut.client.Walnut;
import io.walnut.client.WebHookSettings;
import io.walnut.client.Worker;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Does each operation through each interface, on a log and on a topic, and observes it through all interfaces. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class InterfacesTest {
    private static final List<String> KEYS = List.of("ann", "bob", "cy", "di");

    private AllPorts ports;

    enum Via {
        COMMAND,
        JAVA,
        HTTP,
        KAFKA
    }

    /** What every interface must see. A single log has 0 partitions. */
    record View(int partitions, long maxAgeMs, List<String> values) {
        View {
            values = values.stream().sorted().toList();
        }
    }

    private interface Step {
        void run() throws Exception;
    }

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 3);
    }

    @AfterAll
    void stop() {
        ports.close();
    }

    private static void through(Via via, Step command, Step java, Step http, Step kafka) throws Exception {
        Map.of(Via.COMMAND, command, Via.JAVA, java, Via.HTTP, http, Via.KAFKA, kafka)
                .get(via)
                .run();
    }

    @ParameterizedTest
    @CsvSource({"COMMAND,0", "COMMAND,3", "JAVA,0", "JAVA,3", "HTTP,0", "HTTP,3", "KAFKA,0", "KAFKA,3"})
    void everyInterfaceSeesWhatAnotherHasDone(Via via, int partitions) throws Exception {
        String name = via + "-" + partitions;
        create(via, name, partitions);
        assertSeen(name, new View(partitions, 0, List.of()));

        append(via, name, "old");
        alter(via, name, 3_600_000);
        assertSeen(name, new View(partitions, 3_600_000, values("old")));

        int grown = partitions == 0 ? 0 : 5;
        if (partitions > 0) {
            grow(via, name, grown);
        }
        Instant between = ports.java
                .partitioned(name)
                .describe()
                .topic()
                .lastAppend()
                .orElseThrow()
                .plusMillis(20);
        await(() -> Instant.now().isAfter(between.plusMillis(20)));
        append(via, name, "new");
        assertSeen(name, new View(grown, 3_600_000, values("old", "new")));
        assertGets(name, "new");
        assertFound(name, between, values("new"));

        commitCursor(via, name, between);
        assertLag(name, via == Via.KAFKA ? "kafka/" + name : name, KEYS.size());

        trim(via, name, between);
        assertSeen(name, new View(grown, 3_600_000, values("new")));

        through(
                via,
                () -> ports.cli("log rm " + name),
                () -> ports.java.delete(name),
                () -> ports.rest("DELETE", "logs/" + name, ""),
                () -> ports.kafka.deleteTopics(List.of(name)).all().get());
        assertThat(ports.java.list(name)).isEmpty();
        assertThat(ports.kafka.listTopics().names().get()).doesNotContain(name);
        JsonNode problem = ports.rest("logs/" + name);
        AllPorts.Run described = ports.run("", "log describe " + name + " --output json");
        assertThat(described.code()).isEqualTo(3);
        AllPorts.JSON
                .readTree(described.err().lines().toList().getLast())
                .forEachEntry(
                        (field, value) -> assertThat(problem.required(field)).isEqualTo(value));
    }

    private static List<String> values(String... rounds) {
        return Stream.of(rounds)
                .flatMap(round -> KEYS.stream().map(key -> round + "-" + key))
                .toList();
    }

    /** Kafka's clients cannot create a single log. */
    private void create(Via via, String name, int partitions) throws Exception {
        LogSettings settings = LogSettings.KEEP_ALL.withCompactByKey(true).withMinCompactionLag(Duration.ofDays(1));
        through(
                via == Via.KAFKA && partitions == 0 ? Via.JAVA : via,
                () -> ports.cli("log create " + name + " --compact-by-key --min-compaction-lag 1d"
                        + (partitions == 0 ? "" : " --partitions " + partitions)),
                partitions == 0
                        ? () -> ports.java.createLog(name, settings)
                        : () -> ports.java.partitioned(name).create(partitions, settings),
                () -> ports.rest(
                        "PUT",
                        "logs/" + name,
                        "{'compact_by_key': true, 'min_compaction_lag_ms': 86400000"
                                + (partitions == 0 ? "}" : ", 'partitions': " + partitions + "}")),
                () -> ports.kafka
                        .createTopics(List.of(new NewTopic(name, partitions, (short) 3)
                                .configs(Map.of("cleanup.policy", "compact", "min.compaction.lag.ms", "86400000"))))
                        .all()
                        .get());
    }

    /** Kafka's producer names partitions by another rule than the hash, as librdkafka's default does. */
    private void append(Via via, String name, String round) throws Exception {
        for (String key : KEYS) {
            String value = round + "-" + key;
            through(
                    via,
                    () -> ports.cli(value, "append " + name + " --create --key " + key),
                    () -> ports.java.append(name, Record.of(key.getBytes(UTF_8), value.getBytes(UTF_8))),
                    () -> ports.rest("POST", "records/" + name + "?key=" + key, value),
                    () -> ports.producer
                            .send(new ProducerRecord<>(
                                    name,
                                    Math.floorMod(
                                            value.hashCode(),
                                            ports.producer.partitionsFor(name).size()),
                                    key,
                                    value))
                            .get());
        }
    }

    private void alter(Via via, String name, long maxAgeMs) throws Exception {
        through(
                via,
                () -> ports.cli("log alter " + name + " --max-age " + maxAgeMs + "ms"),
                () -> ports.java.partitioned(name).alter(LogSettings.UNCHANGED.withMaxAge(Duration.ofMillis(maxAgeMs))),
                () -> ports.rest("PATCH", "logs/" + name, "{'max_age_ms': " + maxAgeMs + "}"),
                () -> setConfigs(name, Map.of("retention.ms", "" + maxAgeMs, "cleanup.policy", "compact,delete")));
    }

    private void setConfigs(String name, Map<String, String> configs) throws Exception {
        var edits = configs.entrySet().stream()
                .map(each ->
                        new AlterConfigOp(new ConfigEntry(each.getKey(), each.getValue()), AlterConfigOp.OpType.SET))
                .toList();
        ports.kafka
                .incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, name), edits))
                .all()
                .get();
    }

    private void grow(Via via, String name, int count) throws Exception {
        through(
                via,
                () -> ports.cli("log grow " + name + " " + count),
                () -> ports.java.partitioned(name).grow(count),
                () -> ports.rest("PATCH", "logs/" + name, "{'partitions': " + count + "}"),
                () -> ports.kafka
                        .createPartitions(Map.of(name, NewPartitions.increaseTo(count)))
                        .all()
                        .get());
    }

    private void commitCursor(Via via, String name, Instant time) throws Exception {
        PartitionedLog topic = ports.java.partitioned(name);
        through(
                via,
                () -> {
                    ports.cli("cursor set " + topic.logs().getFirst() + " " + name + " 0");
                    ports.cli("group seek " + name + " " + time + " --log " + name);
                },
                () -> topic.commitCursor(name, topic.offsets(OffsetSelector.time(time))),
                () -> ports.rest(
                        "PUT",
                        "cursors/" + name + "?cursor=" + name + "&position="
                                + ports.rest("offsets/" + name + "?time=" + time)
                                        .path("position")
                                        .asText(),
                        ""),
                () -> ports.kafka
                        .alterConsumerGroupOffsets(name, kafkaOffsets(name, time, OffsetAndMetadata::new))
                        .all()
                        .get());
    }

    private void trim(Via via, String name, Instant time) throws Exception {
        through(
                via,
                () -> ports.cli("trim " + name + " --before-time " + time),
                () -> ports.java.partitioned(name).trim(OffsetSelector.time(time)),
                () -> ports.rest("DELETE", "records/" + name + "?before_time=" + time, ""),
                () -> ports.kafka
                        .deleteRecords(kafkaOffsets(name, time, RecordsToDelete::beforeOffset))
                        .all()
                        .get());
    }

    private <T> Map<TopicPartition, T> kafkaOffsets(String name, Instant time, LongFunction<T> convert) {
        Map<TopicPartition, T> offsets = new HashMap<>();
        ports.java
                .partitioned(name)
                .offsets(OffsetSelector.time(time))
                .forEach((_, offset) -> offsets.put(new TopicPartition(name, offsets.size()), convert.apply(offset)));
        return offsets;
    }

    private void assertSeen(String name, View expected) throws Exception {
        JsonNode command = ports.cli("log describe " + name);
        JsonNode rest = ports.rest("logs/" + name);
        JsonNode console = ports.console("topic?log=" + name);
        for (String field : List.of(
                "name", "id", "record_count", "sealed", "created", "last_append", "bytes", "settings", "groups")) {
            assertThat(List.of(command.required(field), console.required(field)))
                    .as(field)
                    .containsOnly(rest.required(field));
        }
        assertThat(view(command, ports.cli("read " + name))).as("read").isEqualTo(expected);
        assertThat(view(command, ports.cli("tail " + name))).as("tail").isEqualTo(expected);
        assertThat(view(rest, ports.rest("records/" + name))).as("HTTP").isEqualTo(expected);
        assertThat(view(console, ports.console("search?log=" + name)))
                .as("console")
                .isEqualTo(expected);
        assertThat(ports.cli("log ls --topics " + name).findValuesAsText("name"))
                .containsExactly(name);
        assertThat(ports.console("topics?contains=" + name).findValuesAsText("name"))
                .containsExactly(name);

        PartitionedLog topic = ports.java.partitioned(name);
        TopicDetails details = topic.describe();
        List<String> values = new ArrayList<>();
        try (TopicReader reader = topic.tail(topic.offsets(OffsetSelector.START))) {
            while (values.size() < details.topic().recordCount()) {
                values.add(new String(reader.next().record().value(), UTF_8));
            }
        }
        assertThat(new View(details.topic().partitions(), details.settings().maxAgeMs(), values))
                .as("Java")
                .isEqualTo(expected);
        assertThat(kafkaView(name))
                .as("Kafka")
                .isEqualTo(new View(Math.max(1, expected.partitions), expected.maxAgeMs, expected.values));
    }

    private static View view(JsonNode description, JsonNode records) {
        return new View(
                description.path("partitions").asInt(),
                description.at("/settings/max_age_ms").asLong(),
                records.findValuesAsText("value"));
    }

    private long retentionMs(String name) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, name);
        return Math.max(
                0,
                Long.parseLong(ports.kafka
                        .describeConfigs(List.of(resource))
                        .all()
                        .get()
                        .get(resource)
                        .get("retention.ms")
                        .value()));
    }

    private View kafkaView(String name) throws Exception {
        try (var consumer = ports.consumer("observer", "classic")) {
            var partitions = consumer.partitionsFor(name).stream()
                    .map(each -> new TopicPartition(name, each.partition()))
                    .toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            var ends = consumer.endOffsets(partitions);
            List<String> values = new ArrayList<>();
            while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
                consumer.poll(Duration.ofMillis(20)).forEach(record -> values.add(record.value()));
            }
            return new View(partitions.size(), retentionMs(name), values);
        }
    }

    private void assertGets(String name, String round) throws Exception {
        for (String key : KEYS) {
            assertThat(List.of(
                            ports.cli("get " + name + " " + key).path("value").asText(),
                            new String(
                                    ports.java
                                            .get(name, key.getBytes(UTF_8))
                                            .orElseThrow()
                                            .value(),
                                    UTF_8),
                            ports.rest("keys/" + name + "?key=" + key)
                                    .path("value")
                                    .asText()))
                    .containsOnly(round + "-" + key);
            assertThat(ports.console("search?log=" + name + "&key=" + key + "&text=" + round)
                            .findValuesAsText("value"))
                    .containsExactly(round + "-" + key);
        }
    }

    private void assertFound(String name, Instant time, List<String> values) throws Exception {
        for (JsonNode records : List.of(
                ports.cli("read " + name + " --time " + time),
                ports.rest("records/" + name + "?time=" + time),
                ports.console("search?log=" + name + "&time_ms=" + time.toEpochMilli()))) {
            assertThat(records.findValuesAsText("value"))
                    .hasSameElementsAs(values)
                    .hasSameSizeAs(values);
        }
        assertThat(ports.cli("find " + name + " " + time).findValues("offset").stream()
                        .mapToLong(JsonNode::asLong)
                        .sum())
                .isEqualTo(KEYS.size());
    }

    private void assertLag(String name, String group, int lag) throws Exception {
        assertThat(ports.cli("group describe " + name).path("lag").asInt()).isEqualTo(lag);
        await(() -> Objects.equals(ports.java.partitioned(name).describe().lag().get(group), (long) lag));
        assertThat(ports.rest("cursors/" + name + "?cursor=" + group)
                        .path("lag")
                        .asInt())
                .isEqualTo(lag);
        assertThat(ports.cli("cursor ls " + name).findValues("lag").stream()
                        .mapToInt(JsonNode::asInt)
                        .sum())
                .isEqualTo(lag);
    }

    @Test
    void aTopicNeverClaimsToKeepMoreThanAPartitionDoes() throws Exception {
        ports.cli("log create uneven --partitions 3 --max-age 30d --webhook-key json:/id");
        ports.cli("log alter uneven/2 --max-age 1h");
        assertSeen("uneven", new View(3, 3_600_000, List.of()));
        assertThat(ports.rest("logs/uneven").path("differing_settings")).hasToString("[\"max_age_ms\"]");

        setConfigs("uneven", Map.of("retention.bytes", "1000000"));
        assertThat(ports.java.details("uneven/0").settings().maxAgeMs())
                .isEqualTo(Duration.ofDays(30).toMillis());
        ports.cli("log alter uneven --webhook-headers x-id --max-age none");
        assertSeen("uneven", new View(3, 0, List.of()));
        assertThat(ports.java.partitioned("uneven").describe().webHook())
                .isEqualTo(new WebHookSettings(List.of("x-id"), List.of("json:/id"), List.of()));
    }

    @ParameterizedTest
    @CsvSource({"COMMAND,0", "COMMAND,2", "JAVA,2", "HTTP,2"})
    void everyInterfaceSeesTheHandshakeAndTheResponseOfAWebHook(Via via, int partitions) throws Exception {
        String name = "hook-" + via + "." + partitions;
        var settings = new WebHookSettings(List.of(), List.of(), List.of(), List.of("query:c"), "twiml");
        create(via, name, partitions);
        through(
                via,
                () -> ports.cli("log alter " + name + " --webhook-challenge query:c --webhook-response twiml"),
                () -> ports.java.setWebHook(name, settings),
                () -> ports.rest(
                        "PATCH", "logs/" + name, "{'webhook_challenge': 'query:c', 'webhook_response': 'TwiML'}"),
                () -> {});
        // Neither of these names the settings, so they must stay.
        ports.cli("log alter " + name + " --webhook-key none");
        setConfigs(name, Map.of("retention.bytes", "1000000"));

        assertThat(ports.java.partitioned(name).describe().webHook()).isEqualTo(settings);
        assertThat(List.of(
                        ports.cli("log describe " + name),
                        ports.rest("logs/" + name),
                        ports.console("topic?log=" + name)))
                .allSatisfy(described -> {
                    assertThat(described.at("/settings/webhook_challenge").asText())
                            .isEqualTo("query:c");
                    assertThat(described.at("/settings/webhook_response").asText())
                            .isEqualTo("twiml");
                });

        ports.cli("log alter " + name + " --webhook-challenge none --webhook-response none");
        assertThat(ports.java.partitioned(name).describe().webHook()).isEqualTo(WebHookSettings.NONE);
    }

    @Test
    void whatReadPrintsCanBeAppendedAgain() throws Exception {
        ports.cli("log create printed --partitions 2 --compact-by-key --min-compaction-lag 1d");
        ports.java.append(
                "printed",
                Record.of(new byte[] {-1}, new byte[] {0, -2})
                        .withHeaders(Header.of("h", new byte[] {-3}))
                        .withTime(Instant.ofEpochMilli(5))
                        .withTimeToLive(Duration.ofDays(36_500)));
        ports.java.append("printed", Record.delete("gone".getBytes(UTF_8)));
        String lines = ports.cli("", "read printed --output jsonl");
        for (String copy : List.of("by-command", "by-http")) {
            ports.cli("log create " + copy + " --partitions 2 --compact-by-key --min-compaction-lag 1d");
            if (copy.equals("by-command")) {
                ports.cli("\ufeff" + lines.replace("\n", "\r\n\r\n"), "append by-command --format records");
            } else {
                ports.rest("POST", "records/by-http?format=records", lines);
            }
            String stamps = "\"timestamp\":\"[^\"]*\"";
            assertThat(ports.cli("", "read " + copy + " --output jsonl")
                            .replaceAll(stamps, "")
                            .replace(copy, "printed"))
                    .isEqualTo(lines.replaceAll(stamps, ""));
        }
        assertThat(ports.run("{\"vlaue\": \"x\"}", "append by-command --format records")
                        .err())
                .contains("line 1", "vlaue");
    }

    @Test
    void theCommandLineAndHttpReadTheSameLinesAsTheSameRecords() throws Exception {
        String lines = """
                {"key": "bob", "value": {"jam": 2.50}}
                {"value": "tea", "time": "2026-01-31 12:00:00+00:00"}
                %s
                %s{"value": "%s", "time": "2026-01-31T12:00:00+0000", "ttl_ms": 0}
                {"key": null, "key_base64": "/w==", "value": true, "headers": [{"name": "h", "value": null, "value_base64": "/w=="}]}
                """.formatted(" \t", "\ufeff", "\u2028");
        ports.cli("log create lines-by-command");
        ports.cli("log create lines-by-http");
        ports.cli(lines, "append lines-by-command --format records");
        ports.rest("POST", "records/lines-by-http?format=records", lines);
        String stamps = "\"timestamp\":\"[^\"]*\"";
        String printed = ports.cli("", "read lines-by-command --output jsonl").replaceAll(stamps, "");
        assertThat(printed.lines()).hasSize(4);
        assertThat(printed)
                .isEqualTo(ports.cli("", "read lines-by-http --output jsonl").replaceAll(stamps, ""))
                .contains("2.50");
        assertThat(ports.run("[\n" + lines, "append lines-by-command --format records")
                        .err())
                .contains("begins an array");
    }

    @ParameterizedTest
    @ValueSource(strings = {"worker", "classic", "consumer"})
    void aGroupShowsItsMembersAndMovesOnlyWhenTheyHaveStopped(String kind) throws Exception {
        String name = "of-" + kind;
        ports.cli("log create " + name + " --partitions 3");
        append(Via.JAVA, name, "first");
        try (AutoCloseable _ = consume(kind, name)) {
            await(() -> ports.cli("group describe " + name).path("lag").asInt() == 0
                    && ports.cli("group describe " + name).path("positions").size() == 3);
            JsonNode group = ports.cli("group describe " + name);
            assertThat(group.path("kind").asText()).isEqualTo(kind.equals("worker") ? kind : "kafka");
            assertThat(group.path("members_alive").asInt()).isOne();
            assertThat(group.path("positions").findValuesAsText("member"))
                    .containsOnly(group.at("/members/0/member").asText());
            assertThat(ports.cli("group seek " + name + " start --dry-run").findValuesAsText("to_offset"))
                    .containsExactly("0", "0", "0");
            for (String change : List.of("seek " + name + " start", "rm " + name)) {
                assertThat(ports.run("", "group " + change).err()).contains("1 live member");
            }
        }
        assertThat(ports.cli("group describe " + name).path("lag").asInt()).isZero();
        ports.cli("group seek " + name + " start");
        assertThat(ports.cli("group ls")).anySatisfy(group -> {
            assertThat(group.path("topics")).hasToString("[\"" + name + "\"]");
            assertThat(group.path("lag").asInt()).isEqualTo(KEYS.size());
            assertThat(group.path("members_alive").asInt()).isZero();
        });
        if (!kind.equals("worker")) {
            assertThat(ports.kafka
                            .listConsumerGroupOffsets(name)
                            .partitionsToOffsetAndMetadata()
                            .get()
                            .values())
                    .extracting(OffsetAndMetadata::offset)
                    .containsOnly(0L);
        }
        ports.cli("group rm " + name);
        assertThat(ports.cli("group ls").toString()).doesNotContain(name);
    }

    private AutoCloseable consume(String kind, String name) throws Exception {
        if (kind.equals("worker")) {
            Worker worker = ports.java.worker(name, name).start((_, _) -> List.of());
            await(() -> worker.logs().size() == 3);
            return worker;
        }
        var consumer = ports.consumer(name, kind);
        consumer.subscribe(List.of(name));
        for (int left = KEYS.size(); left > 0; ) {
            left -= consumer.poll(Duration.ofMillis(20)).count();
        }
        consumer.commitSync();
        return consumer;
    }

    @Test
    void aWorkerThatHasDiedIsShownAsDead() throws Exception {
        ports.java.createLog("abandoned");
        try (Walnut own = ports.members.client().build()) {
            Worker worker = own.worker("killed", "abandoned")
                    .lease(Duration.ofSeconds(1))
                    .start((_, _) -> List.of());
            await(() -> !worker.logs().isEmpty());
        }
        await(() -> ports.cli("group describe killed").path("members_dead").asInt() == 1);
        await(() ->
                ports.console("groups?contains=killed").at("/groups/0/active").equals(BooleanNode.FALSE));
    }

    @Test
    void deadLettersAreReplayedOnceAndNotToOtherGroups() throws Exception {
        ports.cli("log create jobs --partitions 2");
        append(Via.JAVA, "jobs", "job");
        Worker.Handler failing = (_, _) -> {
            throw new IOException("down");
        };
        try (Worker _ = ports.java
                .worker("doer", "jobs")
                .deadLetters("failed", 1)
                .onFailure((_, _) -> {})
                .start(failing)) {
            await(() -> ports.rest("logs/failed").path("record_count").asInt() == KEYS.size());
        }
        ports.java.partitioned("jobs").commitCursor("audit", Map.of("jobs/0", 0L, "jobs/1", 0L));
        assertThat(ports.run("", "group replay doer failed").err()).contains("'audit' also reads");
        ports.cli("group rm audit");

        assertThat(ports.cli("group replay doer failed --dry-run")
                        .path("to_replay")
                        .asInt())
                .isEqualTo(KEYS.size());
        assertThat(ports.cli("group replay other failed").path("replayed").asInt())
                .isZero();
        assertThat(ports.cli("group replay doer failed").path("replayed").asInt())
                .isEqualTo(KEYS.size());
        assertThat(ports.cli("group replay doer failed").path("replayed").asInt())
                .isZero();
        JsonNode records = ports.cli("read jobs");
        assertThat(records.findValuesAsText("value")).containsExactlyInAnyOrderElementsOf(values("job", "job"));
        assertThat(records.findValues("headers")).isEmpty();
    }
}
