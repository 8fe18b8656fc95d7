package io.walnut.cli.interfaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Streams;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.Members;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.Batches;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ProducerStamp;
import io.walnut.testing.Await;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Conditions on the versions and offsets of keys, and histories whose records are trimmed, through all interfaces. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class KeyVersionsTest {
    private static final LogSettings COMPACTED =
            LogSettings.KEEP_ALL.withCompactByKey(true).withKeepDeletes(Duration.ofMillis(1));
    private static final LogSettings INDEXED = LogSettings.KEEP_ALL.withIndexKeys(true);
    private static final byte[] KEY = "k".getBytes(UTF_8);
    private static final int HOME = PartitionedLog.partitionOf(KEY, 2);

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

    private static Record put(String key, String value) {
        return Record.of(key.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    private String version(String name, String key) {
        return walnut.getVersioned(name, key.getBytes(UTF_8)).version();
    }

    private boolean holds(String name, String version) {
        try {
            walnut.append(name, AppendCondition.keyUnchanged(version), put("witness", "x"));
            return true;
        } catch (WalnutException.KeyMismatch e) {
            return false;
        }
    }

    private static List<String> values(Iterable<TopicRecord> records) {
        return Streams.stream(records)
                .map(each -> each.record().isDelete()
                        ? "delete"
                        : new String(each.record().value(), UTF_8))
                .toList();
    }

    private void compactAway(String log) {
        Await.await("the key is gone", () -> {
            walnut.compact(log);
            try (var reader = walnut.read(log, walnut.describe(log).startOffset())) {
                return Streams.stream(reader)
                        .noneMatch(record -> Arrays.equals(record.key().orElse(null), KEY));
            }
        });
    }

    @Test
    void aVersionFailsForAnotherValueAtItsOffsetInAnOlderCopyOfTheDisk(@TempDir Path directory) throws Exception {
        Path newer = directory.resolve("newer");
        Path older = directory.resolve("older");
        try (Members members = new Members(1)) {
            members.start(1, members.config(1, newer, Map.of()));
            try (Walnut client = Walnut.connect(members.endpoints())) {
                var _ = client.createLog("accounts", INDEXED);
            }
            members.stop(1);
            assertThat(new ProcessBuilder("cp", "-a", newer.toString(), older.toString())
                            .start()
                            .waitFor())
                    .isZero();

            members.start(1, members.config(1, newer, Map.of()));
            String lost;
            try (Walnut client = Walnut.connect(members.endpoints())) {
                client.append("accounts", put("k", "90"));
                lost = client.getVersioned("accounts", KEY).version();
            }
            members.stop(1);

            members.start(1, members.config(1, older, Map.of()));
            try (Walnut client = Walnut.connect(members.endpoints())) {
                client.append("accounts", put("k", "500"));
                assertThatThrownBy(() -> client.append("accounts", AppendCondition.keyUnchanged(lost), put("k", "80")))
                        .isInstanceOf(WalnutException.KeyMismatch.class);
            }
        }
    }

    @Test
    void aHistoryHasOneOrderInBothDirectionsAndEndsWithWhatAGetReturns() {
        walnut.partitioned("directions").create(2, COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        walnut.appendAll(List.of(
                LogAppend.to("directions/0", put("k", "kept")),
                LogAppend.to("directions/1", put("k", "dropped"), Record.delete(KEY))));
        var _ = walnut.alter("directions", INDEXED);

        assertThat(walnut.get("directions", KEY).orElseThrow().value())
                .asString(UTF_8)
                .isEqualTo("kept");
        assertThat(values(walnut.history("directions", KEY).all())).containsExactly("dropped", "delete", "kept");
        assertThat(values(walnut.history("directions", KEY).readBackwards()))
                .containsExactly("kept", "delete", "dropped");
    }

    @Test
    void aHistoryThatBeginsBehindAnOpenTransactionHasNoGap() throws Exception {
        walnut.partitioned("behind").create(2, INDEXED);
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", "behind");
        try (var kafka = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            kafka.initTransactions();
            kafka.beginTransaction();
            kafka.send(new ProducerRecord<>("behind", 1, "k", "first")).get();
            walnut.append("behind/0", put("k", "trimmed"));
            walnut.append("behind/0", put("k", "kept"));
            walnut.trim("behind/0", 1);
            var reader = walnut.history("behind", KEY).read();
            assertThat(reader.poll(Duration.ofMillis(200))).isNull();

            kafka.commitTransaction();

            assertThat(reader.poll(Duration.ofSeconds(30)).record().value())
                    .asString(UTF_8)
                    .isEqualTo("kept");
        }
    }

    @Test
    void anOpenTransactionSpoilsOnlyTheVersionsOfItsOwnKeys() throws Exception {
        walnut.partitioned("open").create(2, INDEXED);
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", "open");
        try (var kafka = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            kafka.initTransactions();
            kafka.beginTransaction();
            kafka.send(new ProducerRecord<>("open", 0, "hidden", "1")).get();
            walnut.append("open/0", put("kept", "1"));
            walnut.append("open/1", put("trimmed", "1"));
            walnut.trim("open/1", 1);

            assertThat(holds("open", version("open", "k"))).isTrue();

            String hidden = version("open", "hidden");
            kafka.commitTransaction();
            walnut.trim("open/0", 1);
            assertThat(holds("open", hidden)).isFalse();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aVersionSurvivesWhatHappensToOtherKeys(boolean present) {
        String name = "others-" + present;
        walnut.partitioned(name).create(1, COMPACTED);
        walnut.append(name, put("old", "1"), put("kept", "1"));
        if (present) {
            walnut.append(name, put("k", "1"));
        }
        String seen = version(name, "k");

        walnut.append(name, put("busy", "1"));
        walnut.append(name, put("busy", "2"));
        walnut.compact(name + "/0");
        walnut.trim(name + "/0", 1);
        walnut.partitioned(name).grow(3);

        assertThat(holds(name, seen)).isTrue();
        assertThat(version(name, "k").equals(seen)).isEqualTo(present);
    }

    @ParameterizedTest
    @ValueSource(strings = {"nothing", "compaction", "trim", "partition", "index"})
    void anAbsentKeyHasAnotherVersionAfterItWasWrittenAndDeleted(String removal) {
        String name = "absent-" + removal;
        String other = name + "/1";
        walnut.partitioned(name).create(2, COMPACTED);
        String seen = version(name, "k");

        walnut.append(other, put("k", "came"), Record.delete(KEY));
        switch (removal) {
            case "compaction" -> compactAway(other);
            case "trim" -> walnut.trim(other, 2);
            case "partition" -> walnut.forceDelete(other);
            case "index" -> {
                walnut.alter(other, LogSettings.UNCHANGED.withCompactByKey(false));
                walnut.trim(other, 2);
                walnut.alter(other, LogSettings.UNCHANGED.withCompactByKey(true));
            }
            default -> {}
        }

        try (Walnut fresh = ports.members.client().build()) {
            assertThatThrownBy(() -> fresh.append(name, AppendCondition.keyUnchanged(seen), put("k", "stale")))
                    .isInstanceOf(WalnutException.KeyMismatch.class);
            fresh.append(name, AppendCondition.keyUnchanged(version(name, "k")), put("k", "new"));
        }
    }

    @Test
    void aVersionDoesNotHoldInANewLogOfTheSameName() {
        walnut.createLog("again", COMPACTED);
        String absent = version("again", "never");
        walnut.append("again", put("k", "100"));
        Optional<TopicRecord> seen = walnut.partitioned("again").get(KEY);

        walnut.delete("again");
        walnut.createLog("again", COMPACTED);
        walnut.append("again", put("k", "5"));

        assertThat(holds("again", absent)).isFalse();
        assertThatThrownBy(() -> walnut.append("again", AppendCondition.keyUnchanged(KEY, seen), put("k", "90")))
                .isInstanceOfSatisfying(
                        WalnutException.KeyMismatch.class,
                        e -> assertThat(e.keyOffset()).hasValue(0));
    }

    @Test
    void aVersionDoesNotHoldInARestoredCluster(@TempDir Path directory) throws Exception {
        try (var restored = new Members(1)) {
            walnut.createLog("restored", COMPACTED);
            ports.cli("", "backup create " + directory.resolve("backup"));
            walnut.append("restored", put("k", "100"));
            String seen = version("restored", "k");
            var files = ports.cli("restore " + directory.resolve("backup") + " --dir " + directory.resolve("new")
                            + " --peers " + restored.peers())
                    .get("files");
            restored.start(1, NodeConfig.load(Path.of(files.get(0).asText()), Map.of(), Map.of()));
            restored.awaitReady();

            try (Walnut other = Walnut.connect(restored.endpoints())) {
                other.append("restored", put("k", "5"));
                assertThatThrownBy(() -> other.append("restored", AppendCondition.keyUnchanged(seen), put("k", "90")))
                        .isInstanceOf(WalnutException.KeyMismatch.class);
            }
        }
    }

    @Test
    void aTransferChecksBothAccountsInOneCall() {
        walnut.partitioned("bank").create(4, COMPACTED);
        String ann = version("bank", "ann");
        String bob = version("bank", "bob");
        LogAppend transfer = LogAppend.to("bank", put("ann", "-5"), put("bob", "5"));
        walnut.append("bank", put("bob", "1"));

        assertThatThrownBy(() -> walnut.appendAll(List.of(transfer.onlyIf(AppendCondition.keyUnchanged(ann, bob)))))
                .isInstanceOf(WalnutException.KeyMismatch.class)
                .hasMessageContaining("the version of the key 'bob' does not hold");
        assertThat(walnut.get("bank", "ann".getBytes(UTF_8))).isEmpty();

        var once = AppendCondition.keyUnchanged(ann, version("bank", "bob")).withIdempotencyKey("t-1");
        assertThat(walnut.appendAll(List.of(transfer.onlyIf(once))).getFirst().duplicate())
                .isFalse();
        assertThat(walnut.appendAll(List.of(transfer.onlyIf(once))).getFirst().duplicate())
                .isTrue();
    }

    @Test
    void aMistypedVersionIsNoConditionOnAnotherKey() {
        walnut.createLog("typed", COMPACTED);
        String seen = version("typed", "k");

        for (int cut = 1; cut < seen.length(); cut++) {
            String part = seen.substring(0, cut);
            assertThatThrownBy(() -> holds("typed", part)).hasMessageContaining("expected the whole version");
        }
        String[] many = IntStream.range(0, 101).mapToObj(_ -> seen).toArray(String[]::new);
        assertThatThrownBy(() -> walnut.append("typed", AppendCondition.keyUnchanged(many), put("k", "v")))
                .hasMessageContaining("the limit is 100");
    }

    @Test
    void httpHasTheVersionAsEntityTag() throws Exception {
        walnut.partitioned("web").create(2, INDEXED);
        try (HttpClient http = HttpClient.newHttpClient()) {
            String absent = send(http, "keys/web?key=k", null)
                    .headers()
                    .firstValue("etag")
                    .orElseThrow();
            String other = send(http, "history/web?key=j", null)
                    .headers()
                    .firstValue("etag")
                    .orElseThrow();

            assertThat(send(http, "records/web?key=k", absent + ", W/" + other).statusCode())
                    .isEqualTo(200);
            assertThat(send(http, "records/web?key=k", other + "," + absent).statusCode())
                    .isEqualTo(412);
            assertThat(send(http, "records/web?key=k", "*").statusCode()).isEqualTo(400);
            assertThat(send(http, "history/web?key=k", null).headers().firstValue("etag"))
                    .hasValue('"' + version("web", "k") + '"');
        }
    }

    /** Appends if there is a condition. */
    private HttpResponse<String> send(HttpClient http, String target, String ifMatch) throws Exception {
        var request = HttpRequest.newBuilder(
                URI.create("http://127.0.0.1:" + ports.members.port(1, "rest") + "/v1/" + target));
        if (ifMatch != null) {
            request.header("If-Match", ifMatch).POST(HttpRequest.BodyPublishers.ofString("v"));
        }
        return http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void theCommandLinePrintsAndTakesVersions() throws Exception {
        walnut.createLog("shell", COMPACTED);
        AllPorts.Run absent = ports.run("", "get shell k --print-version");
        assertThat(absent.code()).isEqualTo(8);
        String append = "append shell --key k --if-version " + absent.out().strip();

        ports.cli("1\n", append);

        assertThat(ports.run("2\n", append).code()).isEqualTo(6);
        assertThat(ports.cli("", "get shell k --print-version")).isEqualTo(version("shell", "k") + "\n1\n");
        assertThat(ports.cli("get shell k").get("version").asText()).isEqualTo(version("shell", "k"));
    }

    @Test
    void theVersionOfAHistoryNoticesEventsThatEndWithADelete() {
        walnut.createLog("orders", INDEXED);
        for (int round = 0; round < 2; round++) {
            String seen = walnut.history("orders", KEY).all().version();
            assertThat(holds("orders", seen)).isTrue();

            walnut.append("orders", put("k", "placed"), Record.delete(KEY));

            assertThat(holds("orders", seen)).isFalse();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"trim", "compaction", "partition"})
    void anOffsetAloneIsRefusedEvenIfTheOtherRecordIsGone(String removal) {
        String name = "alone-" + removal;
        walnut.partitioned(name).create(3, COMPACTED);
        walnut.append(name + "/2", put("k", "seen"));
        switch (removal) {
            case "trim" -> walnut.trim(name + "/2", 1);
            case "partition" -> walnut.forceDelete(name + "/2");
            default -> {
                walnut.append(name + "/2", Record.delete(KEY));
                compactAway(name + "/2");
            }
        }
        walnut.append(name + "/0", put("k", "must not be lost"));

        assertThatThrownBy(() -> walnut.append(name, AppendCondition.keyAt(KEY, 0), put("k", "stale")))
                .isInstanceOf(WalnutException.Refused.class)
                .hasMessageContaining("give the key's version");
    }

    @ParameterizedTest
    @CsvSource({"0, 0, false", "0, 0, true", "1, 1, false", "3, 0, false", "0, 3, false", "3, 2, false"})
    void anOffsetIsRefusedIfADeletedNamesakeHadAnotherValueThere(int before, int after, boolean trimmed) {
        String name = "namesake-" + before + "-" + after + "-" + trimmed;
        create(name, before);
        walnut.partitioned(name).append(put("k", "seen"));
        if (trimmed) {
            walnut.trim(name, 1);
        }
        walnut.delete(name);
        create(name, after);
        PartitionedLog again = walnut.partitioned(name);
        again.append(put("k", "must not be lost"));

        assertThatThrownBy(() -> again.append(AppendCondition.keyAt(KEY, 0), put("k", "stale")))
                .isInstanceOf(WalnutException.Refused.class)
                .hasMessageContainingAll("the deleted log", "give the key's version");

        ports.cli("", trimmed ? "log purge " + name : "log undelete " + name + " --as old-" + name);
        assertThatThrownBy(() -> again.append(AppendCondition.keyAt(KEY, 0), put("k", "stale")))
                .isInstanceOf(WalnutException.Refused.class)
                .hasMessageContainingAll("an earlier log of that name", "give the key's version");

        again.append(AppendCondition.keyUnchanged(walnut.getVersioned(name, KEY).version()), put("k", "next"));
        again.append(AppendCondition.keyAt(KEY, 1), put("k", "beyond the end of the earlier log"));
    }

    @Test
    void anOffsetIsEnoughIfADeletedNamesakeHadTheSameValueOrAnotherKeyThere() {
        create("rerun", 0);
        walnut.append("rerun", put("k", "1"), put("other", "2"));
        walnut.delete("rerun");
        create("rerun", 0);
        walnut.append("rerun", put("k", "1"));
        for (int offset = 0; offset < 3; offset++) {
            assertThat(walnut.append("rerun", AppendCondition.keyAt(KEY, offset), put("k", "x"))
                            .firstOffset())
                    .isEqualTo(offset + 1);
        }
    }

    @Test
    void anEqualEventOfADeletedNamesakeMayFollowAnotherHistory() {
        walnut.createLog("events", INDEXED);
        walnut.append("events", put("k", "+100"), put("k", "-1"));
        walnut.delete("events");
        walnut.createLog("events", INDEXED);
        walnut.append("events", put("k", "+1"), put("k", "-1"));

        assertThatThrownBy(() -> walnut.append("events", AppendCondition.keyAt(KEY, 1), put("k", "-50")))
                .isInstanceOf(WalnutException.Refused.class);
    }

    private void create(String name, int partitions) {
        if (partitions == 0) {
            walnut.createLog(name, COMPACTED);
        } else {
            walnut.partitioned(name).create(partitions, COMPACTED);
        }
    }

    @Test
    void anOffsetAloneIsEnoughWhileAllKeysAreAtHome() {
        walnut.partitioned("home").create(2, COMPACTED);
        String neighbour = IntStream.range(0, 100)
                .mapToObj(Integer::toString)
                .filter(key -> PartitionedLog.partitionOf(key.getBytes(UTF_8), 2) != HOME)
                .findFirst()
                .orElseThrow();
        walnut.append("home", put(neighbour, "1"));
        walnut.trim("home/" + (1 - HOME), 1);
        walnut.append("home", put("k", "1"));

        assertThat(walnut.append("home", AppendCondition.keyAt(KEY, 0), put("k", "2"))
                        .firstOffset())
                .isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aTrimOfOnePartitionLeavesNoGapInAHistory(boolean beginsWithDelete) {
        String name = "gap-" + beginsWithDelete;
        walnut.partitioned(name).create(2, INDEXED);
        walnut.append(name + "/0", beginsWithDelete ? Record.delete(KEY) : put("k", "e1"));
        walnut.append(name + "/1", put("k", "e2"));
        walnut.append(name + "/0", put("k", "e3"));
        walnut.append(name + "/1", put("k", "e4"));

        walnut.trim(name + "/1", 1);

        var history = walnut.history(name, KEY);
        assertThat(values(history.all())).containsExactly("e3", "e4");
        assertThat(values(history.readBackwards())).containsExactly("e4", "e3");
        assertThatThrownBy(() -> history.readAfter(name + "/0", 0).next())
                .isInstanceOf(WalnutException.OffsetTrimmed.class);
        assertThat(values(history.readAfter(name + "/0", 1))).containsExactly("e4");
        assertThat(walnut.history(name + "/0", KEY).all())
                .as("a partition on its own")
                .hasSize(2);
    }

    @Test
    void aDeletedPartitionLeavesNoGapAfterATrimmedRecord() {
        walnut.partitioned("shrunk").create(2, INDEXED);
        walnut.append("shrunk/0", put("k", "e1"));
        walnut.trim("shrunk/0", 1);
        walnut.append("shrunk/1", put("k", "e2"));
        walnut.forceDelete("shrunk/1");
        walnut.append("shrunk/0", put("k", "e3"));

        assertThatThrownBy(() ->
                        walnut.history("shrunk", KEY).readAfter("shrunk/0", 0).next())
                .isInstanceOf(WalnutException.OffsetTrimmed.class);
    }

    @Test
    void aReaderOfAHistoryNoticesAPartitionThatHasComeAndGone() {
        walnut.partitioned("gone").create(1, INDEXED);
        walnut.append("gone/0", put("k", "e1"));
        var reader = walnut.history("gone", KEY).read();
        assertThat(values(reader)).containsExactly("e1");
        walnut.partitioned("gone").grow(2);
        walnut.append("gone/1", put("k", "e2"));
        walnut.forceDelete("gone/1");
        walnut.append("gone/0", put("k", "e3"));

        assertThatThrownBy(() -> reader.poll(Duration.ofSeconds(5))).isInstanceOf(WalnutException.OffsetTrimmed.class);
        var again = walnut.history("gone", KEY).read();
        assertThat(values(again)).containsExactly("e3");
        walnut.append("gone/0", put("k", "e4"));
        assertThat(again.poll(Duration.ofSeconds(30))).isNotNull();
    }

    @Test
    void anUndeletedPartitionBringsTheWholeHistoryBack() {
        walnut.partitioned("back").create(2, INDEXED);
        walnut.append("back/0", put("k", "e1"));
        walnut.append("back/1", put("k", "e2"));
        walnut.forceDelete("back/1");
        assertThat(walnut.history("back", KEY).all()).isEmpty();

        ports.cli("", "log undelete back/1");

        assertThat(values(walnut.history("back", KEY).all())).containsExactly("e1", "e2");
    }

    @Test
    void numberedLogsRefuseAGetThatMayReturnAnOlderValue() {
        for (int number = 0; number < 2; number++) {
            walnut.createLog("numbered/" + number, INDEXED);
            walnut.append("numbered/" + number, put("k", "v" + number));
        }
        walnut.trim("numbered/1", 1);

        assertThatThrownBy(() -> walnut.get("numbered", KEY)).hasMessageContaining("walnut log declare numbered");
        assertThatThrownBy(() -> walnut.history("numbered", KEY).all()).isInstanceOf(WalnutException.Refused.class);
        walnut.append("numbered/0", put("k", "newer"));
        assertThat(walnut.get("numbered", KEY).orElseThrow().value()).asString().isEqualTo("newer");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRepeatSucceedsAlthoughItsConditionCanNoLongerBeChecked(boolean byVersion) {
        String name = "repeated-" + byVersion;
        for (int number = 0; number < 2; number++) {
            walnut.createLog(name + "/" + number, INDEXED);
        }
        AppendCondition once = (byVersion
                        ? AppendCondition.keyUnchanged(version(name, "k"))
                        : AppendCondition.keyAbsent(KEY))
                .withIdempotencyKey("once");
        walnut.append(name, once, put("k", "first"));
        walnut.append(name + "/" + (1 - HOME), put("k", "removed"));
        walnut.trim(name + "/" + (1 - HOME), 1);
        assertThatThrownBy(() -> walnut.get(name, KEY)).isInstanceOf(WalnutException.Refused.class);

        assertThat(walnut.append(name, once, put("k", "first")).firstOffset()).isZero();
        assertThat(walnut.describe(name + "/" + HOME).endOffset()).isEqualTo(1);
    }

    @Test
    void anAppendThroughTheCommonNameDoesNotLandBehindAGap() {
        IntStream.range(0, 3).forEach(number -> walnut.createLog("gap/" + number));
        PartitionedLog outdated = walnut.partitioned("gap");
        assertThat(outdated.partition("k0".getBytes(UTF_8)).name()).isEqualTo("gap/2");
        walnut.delete("gap/1");

        assertThatThrownBy(() -> outdated.append(put("k0", "hidden"))).isInstanceOf(WalnutException.LogNotFound.class);
        assertThat(walnut.describe("gap/2").endOffset()).isZero();

        outdated.append(put("k0", "seen"));
        assertThat(walnut.describe("gap/0").endOffset()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"id", "condition", "version", "id-without-key", "epoch-without-key"})
    void aKeptSplitDoesNotLandBehindAGap(String kind) {
        String name = "kept-" + kind;
        IntStream.range(0, 3).forEach(number -> walnut.createLog(name + "/" + number, INDEXED));
        PartitionedLog logs = walnut.partitioned(name);
        Record record = kind.endsWith("without-key") ? Record.of("hidden".getBytes(UTF_8)) : put("k0", "hidden");
        List<LogAppend> kept = IntStream.range(0, 100)
                .mapToObj(id -> switch (kind) {
                    case "condition" -> AppendCondition.keyAbsent("k0".getBytes(UTF_8));
                    case "version" -> AppendCondition.keyUnchanged(version(name + "/2", "k0"));
                    case "epoch-without-key" -> AppendCondition.writerEpoch(1);
                    default -> AppendCondition.idempotencyKey("id" + id);
                })
                .map(condition -> logs.split(condition, List.of(record)))
                .filter(parts -> parts.getFirst().log().equals(name + "/2"))
                .findFirst()
                .orElseThrow();
        walnut.delete(name + "/1");

        assertThatThrownBy(() -> walnut.appendAll(kept))
                .isInstanceOf(WalnutException.LogNotFound.class)
                .hasMessageContaining("no longer a partition");
        assertThat(walnut.describe(name + "/2").endOffset()).isZero();
    }

    @Test
    void aRepeatedIdempotencyKeyIsADuplicateBehindAGap() {
        IntStream.range(0, 3).forEach(number -> walnut.createLog("repeated/" + number));
        PartitionedLog logs = walnut.partitioned("repeated");
        List<LogAppend> kept = logs.split(AppendCondition.idempotencyKey("split"), List.of(put("k0", "a")));
        walnut.appendAll(kept);
        logs.append(AppendCondition.idempotencyKey("whole"), put("k0", "b"));
        walnut.delete("repeated/1");

        assertThat(walnut.appendAll(kept).getFirst().duplicate()).isTrue();
        assertThat(logs.append(AppendCondition.idempotencyKey("whole"), put("k0", "b"))
                        .duplicate())
                .isTrue();
        assertThat(walnut.describe("repeated/2").endOffset()).isEqualTo(2);
    }

    @Test
    void aRetryOfAProducerIsADuplicateBehindAGap() {
        IntStream.range(0, 3).forEach(number -> walnut.createLog("retried/" + number, INDEXED));
        var request = AppendRequest.newBuilder()
                .setLog("retried/2")
                .setRoutedBy(3)
                .setProducer(ProducerStamp.newBuilder().setProducerId(7))
                .setBatch(Batches.of("a"));
        assertThat(walnut.admin()
                        .call(LogServiceGrpc.getAppendMethod(), request.build())
                        .getDuplicate())
                .isFalse();
        walnut.delete("retried/1");

        assertThat(walnut.admin()
                        .call(LogServiceGrpc.getAppendMethod(), request.build())
                        .getDuplicate())
                .isTrue();
        request.getProducerBuilder().setSequence(1);
        assertThatThrownBy(() -> walnut.admin().call(LogServiceGrpc.getAppendMethod(), request.build()))
                .isInstanceOf(WalnutException.LogNotFound.class);
    }

    @Test
    void aChangeOfTheSettingsKeepsTheOrderWithinAnAppend() {
        String home = "switched/" + HOME;
        String other = "switched/" + (1 - HOME);
        walnut.partitioned("switched")
                .create(2, LogSettings.KEEP_ALL.withCompactByKey(true).withMinCompactionLag(Duration.ofDays(1)));
        walnut.appendAll(List.of(LogAppend.to(home, put("k", "new")), LogAppend.to(other, Record.delete(KEY))));
        walnut.alter("switched", LogSettings.UNCHANGED.withCompactByKey(false).withIndexKeys(true));
        assertThat(walnut.get("switched", KEY)).isPresent();
        assertThat(values(walnut.history("switched", KEY).all())).containsExactly("delete", "new");

        walnut.appendAll(List.of(LogAppend.to(home, put("k", "gone")), LogAppend.to(other, Record.delete(KEY))));
        walnut.alter("switched", LogSettings.UNCHANGED.withCompactByKey(true));
        assertThat(walnut.get("switched", KEY)).isEmpty();
    }
}
