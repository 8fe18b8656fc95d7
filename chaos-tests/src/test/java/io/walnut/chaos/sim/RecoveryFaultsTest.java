package io.walnut.chaos.sim;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.ImmutableList;
import com.google.common.collect.Iterables;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RatisMember;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Crashes, lost answers, full disks and skipped time, as real clients see them. The tests share a cluster. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@WalnutCluster(nodes = 3, config = "raft.election-timeout=2s")
class RecoveryFaultsTest {
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final Record RECORD = Record.of(KEY, "value".getBytes(UTF_8));
    private static final Duration DAY = Duration.ofDays(1);

    private final SimCluster cluster;
    private final Walnut walnut;

    RecoveryFaultsTest(SimCluster cluster) {
        this.cluster = cluster;
        this.walnut = cluster.client();
    }

    @AfterEach
    void heal() {
        cluster.heal();
        cluster.nodes().forEach(cluster::start);
        cluster.awaitReady();
    }

    private KafkaProducer<String, String> producer(String key, Object value) {
        return new KafkaProducer<>(
                Map.of("bootstrap.servers", cluster.kafkaBootstrapServers(), key, value),
                new StringSerializer(),
                new StringSerializer());
    }

    private HttpRequest appendAt(String node, String log) {
        return HttpRequest.newBuilder(cluster.restUri(node).resolve("/v1/records/" + log))
                .POST(BodyPublishers.ofString("a"))
                .build();
    }

    private RaftGroupNode group(String node) {
        return ((RatisMember) cluster.member(node).raft().orElseThrow()).raft();
    }

    private boolean wasClosedCleanly(String node) throws IOException {
        try (Stream<Path> files = Files.walk(cluster.member(node).config().dataDir())) {
            return files.anyMatch(file -> file.endsWith("wal/CLEAN"));
        }
    }

    @Test
    void aLeaderThatCrashesUnderLoadRecoversWithEveryAcknowledgedRecord() throws Exception {
        walnut.createLog("crash");
        walnut.append("crash", RECORD);
        String leader = cluster.leader();
        assertThat(group(leader).takeSnapshot()).isPositive();
        AtomicBoolean crashed = new AtomicBoolean();
        Future<Integer> acknowledged = CompletableFuture.supplyAsync(
                () -> {
                    int count = 1;
                    for (; !crashed.get(); count++) {
                        walnut.append("crash", RECORD);
                    }
                    return count;
                },
                Thread::startVirtualThread);
        await(() -> walnut.describe("crash").endOffset() > 5);

        cluster.crash(leader);
        crashed.set(true);

        assertThat(wasClosedCleanly(leader)).isFalse();
        assertThat(cluster.leader()).isNotEqualTo(leader);
        int count = acknowledged.get();
        heal();
        await(() -> walnut.describe("crash", cluster.endpoint(leader)).endOffset() >= count);
        assertThat(Iterables.size(walnut.read("crash", ReadOptions.from(0).at(cluster.endpoint(leader)))))
                .isEqualTo(count);
        cluster.stop(leader);
        assertThat(wasClosedCleanly(leader)).isTrue();
    }

    @Test
    void theJavaClientRepeatsAnAppendOrCommitWhoseAnswerIsLost() {
        Future<Void> append = cluster.loseNextAnswer("lost");
        Future<Void> commit = cluster.loseNextAnswer("lost", "reader");
        walnut.createLog("lost");
        walnut.createLog("lost/other");
        walnut.append("lost/other", RECORD);
        assertThat(append).isNotDone();

        assertThat(walnut.append("lost", RECORD).duplicate()).isTrue();
        assertThat(append).isDone();
        assertThat(walnut.append("lost", RECORD).duplicate()).isFalse();
        assertThat(commit).isNotDone();
        walnut.commitCursor("lost", "reader", 2);

        assertThat(commit).isDone();
        assertThat(walnut.describe("lost").endOffset()).isEqualTo(2);
    }

    @Test
    void anAnswerIsAlsoLostIfAFollowerHasForwardedTheRequest() {
        walnut.createLog("forwarded");
        HttpRequest append = appendAt(cluster.followers().getFirst(), "forwarded");
        var _ = cluster.loseNextAnswer("forwarded");

        try (HttpClient http = HttpClient.newHttpClient()) {
            assertThatThrownBy(() -> http.send(append, BodyHandlers.ofString())).isInstanceOf(IOException.class);
        }

        assertThat(walnut.describe("forwarded").endOffset()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aLostAnswerDuplicatesAKafkaRecordUnlessTheProducerIsIdempotent(boolean idempotent) throws Exception {
        String topic = "idempotent-" + idempotent;
        Future<Void> lost = cluster.loseNextAnswer(topic);
        try (var producer = producer("enable.idempotence", idempotent)) {
            assertThat(producer.send(new ProducerRecord<>(topic, "a")).get().offset())
                    .isEqualTo(idempotent ? 0 : 1);
        }
        assertThat(lost).isDone();
    }

    @Test
    void aTransactionSurvivesALostAnswerButNotADay() throws Exception {
        walnut.createLog("transfers");
        try (var producer = producer("transactional.id", "bank")) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("transfers", "committed")).get();
            Future<Void> lost = cluster.loseNextAnswer("transfers");
            producer.commitTransaction();
            assertThat(lost).isDone();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("transfers", "late")).get();
            walnut.append("transfers", RECORD);

            cluster.advanceTime(DAY);

            assertThat(ImmutableList.copyOf(walnut.read("transfers", 0)))
                    .extracting(record -> new String(record.value(), UTF_8))
                    .containsExactly("committed", "value");
            assertThatThrownBy(producer::commitTransaction).isInstanceOf(KafkaException.class);
        }
    }

    @Test
    void appendsNeedSpaceOnAMajority() throws Exception {
        walnut.createLog("full");
        String first = cluster.leader();
        try {
            cluster.fillDisk(first);
            assertThat(walnut.status(cluster.endpoint(first)).storageFull()).isTrue();
            assertThat(cluster.leader()).isNotEqualTo(first);
            walnut.append("full", RECORD);

            cluster.followers().forEach(cluster::fillDisk);

            try (HttpClient http = HttpClient.newHttpClient()) {
                assertThat(http.send(appendAt(first, "full"), BodyHandlers.ofString())
                                .body())
                        .contains("storage_full");
            }
            assertThat(Iterables.size(walnut.read("full", 0))).isEqualTo(1);
        } finally {
            cluster.freeDisks();
        }
        assertThat(walnut.append("full", RECORD).firstOffset()).isEqualTo(1);
    }

    @Test
    void keysLeasesAndProducersExpireWithoutAnElectionOrAnAlarm() throws Exception {
        walnut.createLog("day", LogSettings.KEEP_ALL.withCompactByKey(true));
        AppendCondition once = AppendCondition.idempotencyKey("once");
        Record brief = RECORD.withTimeToLive(Duration.ofHours(12));
        walnut.append("day", RECORD);
        walnut.append("day", once, brief);
        var _ = walnut.leaseCursor("day", "reader", "first", Duration.ofMinutes(30));
        RaftGroupNode leader = group(cluster.leader());
        await(() -> leader.health().alarms().active().isEmpty());
        long term = leader.status().term();

        cluster.advanceTime(Duration.ofMinutes(10));

        assertThat(walnut.append("day", once, brief).duplicate()).isTrue();
        assertThat(walnut.cursors("day").getFirst().leaseOwner()).isEqualTo("first");
        assertThat(cluster.nodes()).allMatch(this::hasKey);
        assertThat(leader.logs().pages().state().heapUsage().producers().count())
                .isPositive();

        cluster.advanceTime(DAY);

        assertThat(cluster.nodes()).noneMatch(this::hasKey);
        assertThat(leader.logs().pages().state().heapUsage().producers().count())
                .isZero();
        assertThat(walnut.cursors("day").getFirst().leaseOwner()).isNull();
        var _ = walnut.leaseCursor("day", "reader", "second", Duration.ofMinutes(30));
        assertThat(walnut.append("day", once, brief).duplicate()).isFalse();
        assertThat(walnut.append("day", RECORD).timestamp())
                .isBetween(Instant.now().plus(DAY), cluster.clock().instant());
        Thread.sleep(Duration.ofSeconds(1)); // two updates of the alarms
        assertThat(leader.health().alarms().active()).isEmpty();
        assertThat(leader.followers().values())
                .as("differences from the leader's clock")
                .extracting("health.clockMs")
                .containsExactly(0L, 0L);
        assertThat(leader.status().term()).isEqualTo(term);
    }

    private boolean hasKey(String node) {
        return walnut.get("day", KEY, ReadOptions.from(0).at(cluster.endpoint(node)))
                .isPresent();
    }

    @Test
    void timeAdvancesWhileNodesAreAwayButNeverGoesBack() {
        walnut.createLog("away", LogSettings.KEEP_ALL.withMaxAge(DAY));
        walnut.append("away", RECORD);
        List<String> followers = cluster.followers();
        followers.forEach(cluster::isolate);
        cluster.advanceTime(Duration.ofHours(13));
        cluster.heal();
        cluster.crash(followers.getFirst());

        cluster.advanceTime(Duration.ofHours(13));

        assertThat(walnut.describe("away", cluster.endpoint(followers.getLast()))
                        .startOffset())
                .isEqualTo(1);
        assertThatThrownBy(() -> cluster.advanceTime(DAY.negated())).hasMessageContaining("can only advance");
    }

    @Test
    void portsThatAreTurnedOffHaveNoAddress() {
        try (SimCluster plain = SimCluster.start(1, 1, Map.of("kafka.port", "0", "rest.port", "0"))) {
            assertThatThrownBy(plain::kafkaBootstrapServers).hasMessageContaining("do not set kafka.port");
            assertThatThrownBy(() -> plain.restUri("n1")).hasMessageContaining("do not set rest.port");
        }
    }

    @Test
    void aLostAnswerIsReportedByTheTimeTheClientFails() {
        walnut.createLog("reported");
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (int i = 0; i < 30; i++) {
                Future<Void> lost = cluster.loseNextAnswer("reported");
                assertThatThrownBy(() -> cluster.loseNextAnswer("reported")).hasMessageContaining("still waits");
                assertThatThrownBy(() -> http.send(appendAt("n1", "reported"), BodyHandlers.ofString()))
                        .isInstanceOf(IOException.class);
                assertThat(lost.isDone()).isTrue();
            }
        }
    }

    @Test
    void timeThatPassesWhileAllNodesAreDownHasTakenEffectWhenTheyAreReady() {
        walnut.createLog("down", LogSettings.KEEP_ALL.withMaxAge(Duration.ofHours(12)));
        walnut.append("down", RECORD);
        cluster.nodes().forEach(cluster::crash);
        assertThatThrownBy(() -> cluster.loseNextAnswer("down")).hasMessageContaining("needs a leader");
        cluster.advanceTime(DAY);
        heal();

        assertThat(walnut.describe("down").startOffset()).isOne();
    }

    @Test
    void aClosedClusterStaysClosed() {
        SimCluster other = SimCluster.start(1, 1);
        other.close();
        other.close();

        assertThatThrownBy(() -> other.start("n1")).hasMessageContaining("is closed");
    }
}
