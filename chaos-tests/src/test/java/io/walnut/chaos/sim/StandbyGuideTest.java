package io.walnut.chaos.sim;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.walnut.client.Appender;
import io.walnut.client.ClusterMembers;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.transport.OtherClusters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Runs every command of {@code docs/operate/standby.md}, with the standby behind a slow link. */
@Tag("full")
class StandbyGuideTest {
    private static final int RECORDS = Integer.getInteger("walnut.records", 2_000);
    private static final String LAG_ENTRIES = "walnut_follower_lag_entries{member=\"s1\"}";
    private static final String LAG_SECONDS = "walnut_follower_lag_seconds{member=\"s1\"}";

    private final Deque<String> blocks = new ArrayDeque<>();
    private StandbyRegions regions;

    @BeforeEach
    void readTheGuide(@TempDir Path directory) throws IOException {
        Pattern.compile("(?s)```\\w*\n(.*?) *```")
                .matcher(Files.readString(Path.of("../docs/operate/standby.md")))
                .results()
                .forEach(block -> blocks.add(block.group(1)));
        regions = new StandbyRegions(directory, """
                cluster.id: prod
                node.bind-host: 127.0.0.1
                wal.segment-size: 16MiB
                raft.election-timeout: 3s
                index.heap-batches: 10
                """);
    }

    @AfterEach
    void stop() throws IOException {
        regions.close();
    }

    @Test
    void theStandbyTakesOverAndGrowsToThreeMembers() throws Exception {
        startTheOldCluster();
        regions.configure("far1", blocks.remove());
        runNextBlock();
        try (Walnut walnut = regions.connect("host1")) {
            assertThat(new ClusterMembers(walnut).list())
                    .extracting(ClusterMembers.Member::state)
                    .containsOnlyOnce("standby");
        }
        long received = writeWhileTheStandbyFollows();
        regions.stop("far1");
        long missed = writeWhileTheStandbyIsAway();
        StandbyRegions.HOME.forEach(regions::stop);

        String report = runNextBlock();
        assertThat(Long.parseLong(report.replaceFirst("(?s).*up to index (\\d+) and time.*", "$1")))
                .isBetween(received, missed - 1);
        checkRecordsCursorsAndProducers("far1");
        checkKafkaGroup();
        checkThatOldMembersAreRefused();

        for (String machine : List.of("far2", "far3")) {
            Files.copy(regions.file("far1", "data/takeover.yaml"), regions.file(machine, "takeover.yaml"));
        }
        runNextBlock();
        assertThat(blocks).isEmpty();
        regions.awaitReady();
        regions.stop("far1");
        checkRecordsCursorsAndProducers("far2");
        try (Walnut walnut = regions.connect("far2")) {
            assertThat(walnut.append("orders", order(RECORDS)).firstOffset()).isEqualTo(RECORDS);
            assertThat(new ClusterMembers(walnut).list())
                    .extracting(member -> member.id() + " " + member.state())
                    .containsExactly("s1 voter", "s2 voter", "s3 voter");
        }
    }

    private String runNextBlock() throws Exception {
        StringBuilder output = new StringBuilder();
        for (String line : blocks.remove().lines().toList()) {
            long begin = System.nanoTime();
            output.append(regions.run(line));
            System.out.println((System.nanoTime() - begin) / 1_000_000 + " ms: " + line.strip());
        }
        return output.toString();
    }

    private void startTheOldCluster() throws Exception {
        for (String machine : StandbyRegions.HOME) {
            regions.configure(
                    machine,
                    "node.id: " + machine.replace("host", "n")
                            + "\ncluster.peers: n1=host1:7421:7420,n2=host2:7421:7420,n3=host3:7421:7420\n");
            regions.run("walnut server --config walnut.yaml # on " + machine);
        }
        regions.awaitReady();
    }

    /** Returns an index that the standby has reached. */
    private long writeWhileTheStandbyFollows() throws Exception {
        regions.awaitReady();
        try (Walnut walnut = regions.connect("host1")) {
            walnut.createLog("orders");
            try (Appender appender = walnut.resume("orders", "shop")) {
                for (int i = 0; i < RECORDS; i++) {
                    appender.add(order(i));
                    if (i % 40 == 0) {
                        appender.flush();
                    }
                }
            }
            awaitStandby(walnut);
            regions.run("walnut cluster snapshot --endpoints host1:7420");
            walnut.commitCursor("orders", "billing", 7);
            writeWithKafka();
            assertThat(walnut.status(regions.address("far1", "client")).role()).isEqualTo("standby");
            await(
                    "no lag",
                    () -> regions.metric(LAG_ENTRIES) == 0
                            && regions.metric(LAG_SECONDS) == 0
                            && regions.metric("walnut_follower_standby{member=\"s1\"}") == 1);
            return awaitStandby(walnut);
        }
    }

    private long awaitStandby(Walnut walnut) throws Exception {
        long committed = commitIndex(walnut);
        await(
                "the standby to catch up",
                () -> walnut.status(regions.address("far1", "client")).appliedIndex() >= committed);
        return committed;
    }

    private long commitIndex(Walnut walnut) {
        return StandbyRegions.HOME.stream()
                .mapToLong(machine ->
                        walnut.status(regions.address(machine, "client")).commitIndex())
                .max()
                .orElseThrow();
    }

    private void writeWithKafka() throws Exception {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", regions.address("host1", "kafka"), "transactional.id", "till");
        try (Admin admin = Admin.create(settings);
                var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            admin.createTopics(List.of(new NewTopic("events", 1, (short) 3)))
                    .all()
                    .get();
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("events", "consumed")).get();
            producer.send(new ProducerRecord<>("events", "next")).get();
            producer.commitTransaction();
            admin.alterConsumerGroupOffsets("audit", Map.of(new TopicPartition("events", 0), new OffsetAndMetadata(1)))
                    .all()
                    .get();
            assertThat(admin.describeCluster().nodes().get())
                    .isNotEmpty()
                    .noneMatch(broker -> regions.address("far1", "kafka").endsWith(":" + broker.port()));
        }
    }

    /** Returns an index that the standby has missed. */
    private long writeWhileTheStandbyIsAway() throws Exception {
        try (Walnut walnut = regions.connect("host1")) {
            walnut.append("orders", order(-1));
            await("a lag", () -> regions.metric(LAG_ENTRIES) > 0 && regions.metric(LAG_SECONDS) >= 1);
            new ClusterMembers(walnut).transferLeader("");
            await("the next leader to know the lag", () -> {
                double entries = regions.metric(LAG_ENTRIES);
                return entries > 0 && entries < commitIndex(walnut) && regions.metric(LAG_SECONDS) >= 1;
            });
            return commitIndex(walnut);
        }
    }

    private void checkRecordsCursorsAndProducers(String machine) {
        try (Walnut walnut = regions.connect(machine);
                LogReader reader = walnut.read("orders", 0);
                Appender appender = walnut.resume("orders", "shop")) {
            long next = 0;
            for (var record : reader) {
                assertThat(record.offset()).isEqualTo(next);
                assertThat(record.value()).isEqualTo(order(next++).value());
            }
            assertThat(next).isEqualTo(RECORDS);
            assertThat(walnut.cursor("orders", "billing")).hasValue(7);
            assertThat(appender.resumedAt()).isEqualTo(RECORDS);
        }
    }

    private void checkKafkaGroup() throws Exception {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                regions.address("far1", "kafka"),
                "group.id",
                "audit",
                "auto.offset.reset",
                "none");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("events"));
            List<String> values = new ArrayList<>();
            await("a record", () -> {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
                return !values.isEmpty();
            });
            assertThat(values).containsExactly("next");
        }
    }

    private void checkThatOldMembersAreRefused() throws Exception {
        Logger logger = (Logger) LoggerFactory.getLogger(OtherClusters.class);
        ListAppender<ILoggingEvent> warnings = new ListAppender<>();
        warnings.list = new CopyOnWriteArrayList<>();
        warnings.start();
        logger.addAppender(warnings);
        try (Walnut walnut = regions.connect("far1")) {
            var before = walnut.status();
            assertThatThrownBy(() -> regions.run("walnut server --config walnut.yaml --set cluster.id="
                            + before.clusterId() + " # on host1"))
                    .hasMessageContaining("can join only with an empty directory");

            startTheOldCluster();
            await(
                    "a refusal",
                    () -> warnings.list.stream()
                            .anyMatch(
                                    warning -> warning.getFormattedMessage().contains("from which s1 has taken over")));
            assertThat(walnut.status().term()).isEqualTo(before.term());
            assertThat(walnut.describe("orders").endOffset()).isEqualTo(RECORDS);
        } finally {
            logger.detachAppender(warnings);
        }
        StandbyRegions.HOME.forEach(regions::stop);
    }

    private static Record order(long number) {
        return Record.of("order %1000d".formatted(number).getBytes(UTF_8));
    }
}
