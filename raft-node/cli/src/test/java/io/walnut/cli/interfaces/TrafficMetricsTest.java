package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.hash.Hashing;
import io.walnut.client.CursorMove;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.admin.RemoteImport;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Every path that appends or reads records shows in the metrics from which the dashboard, the alerts and the console's charts are made. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TrafficMetricsTest {
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final Record RECORD = Record.of(KEY, "value".getBytes(UTF_8));
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    private AllPorts ports;
    private Walnut walnut;
    private int logs;

    /** How much the metrics have risen. */
    record Traffic(long appends, long appendedRecords, long errors, long readRecords) {}

    /** Gets a log with one record and the queues {@code jobs} and {@code share/group}, and an empty topic with two partitions. */
    interface Action {
        void run(String log, String topic) throws Exception;
    }

    record Row(String name, Traffic expected, Action action) {
        @Override
        public String toString() {
            return name;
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

    Stream<Row> paths() {
        var oneAppend = new Traffic(1, 1, 0, 0);
        var twoRecords = new Traffic(1, 2, 0, 0);
        var oneRead = new Traffic(0, 0, 0, 1);
        var readAndAppend = new Traffic(1, 1, 0, 1);
        return Stream.of(
                new Row("append", oneAppend, (log, _) -> walnut.append(log, RECORD)),
                new Row("appender", oneAppend, (log, _) -> {
                    try (var appender = walnut.appender(log)) {
                        appender.add(RECORD);
                    }
                }),
                new Row(
                        "atomic append",
                        twoRecords,
                        (log, topic) -> walnut.appendAll(
                                List.of(LogAppend.to(log, RECORD), LogAppend.to(topic + "/0", RECORD)))),
                new Row(
                        "failed atomic append",
                        new Traffic(1, 0, 1, 0),
                        (log, _) -> assertThatThrownBy(() -> walnut.appendAll(
                                        List.of(LogAppend.to(log, RECORD)), CursorMove.of(log, "c", 1, 1)))
                                .isInstanceOf(WalnutException.CursorMoved.class)),
                new Row(
                        "HTTP append to a missing log",
                        new Traffic(0, 0, 1, 0),
                        (log, _) -> assertThatThrownBy(() -> ports.rest("POST", "records/" + log + "-missing", "x"))
                                .hasMessageContaining("log_not_found")),
                new Row(
                        "move of a cursor",
                        new Traffic(0, 0, 0, 0),
                        (log, _) -> walnut.appendAll(List.of(), CursorMove.of(log, "c", 0, 1))),
                new Row("HTTP append", oneAppend, (log, _) -> ports.rest("POST", "records/" + log + "?key=k", "a")),
                new Row(
                        "HTTP append to partitions",
                        new Traffic(1, 16, 0, 0),
                        (_, topic) -> ports.rest(
                                "POST",
                                "records/" + topic + "?format=records",
                                String.join(
                                        "\n",
                                        LongStream.range(0, 16)
                                                .mapToObj(n -> "{'key':'k" + n + "','value':'v'}")
                                                .toList()))),
                new Row("web hook", oneAppend, (_, topic) -> ports.rest("POST", "hooks/" + topic, "a")),
                new Row(
                        "Kafka produce",
                        oneAppend,
                        (_, topic) -> ports.producer
                                .send(new ProducerRecord<>(topic, "a"))
                                .get()),
                new Row("Kafka transaction", oneAppend, (_, topic) -> produceInTransaction(topic)),
                new Row("import", oneAppend, (_, topic) -> importOneRecord(topic + "/0")),
                new Row(
                        "result of a job",
                        readAndAppend,
                        (log, topic) -> jobs(log).ack(List.of(take(log)), List.of(LogAppend.to(topic + "/0", RECORD)))),
                new Row("failed result of a job", new Traffic(1, 0, 1, 1), (log, topic) -> {
                    List<String> receipts = List.of(take(log));
                    walnut.seal(topic + "/0");
                    assertThatThrownBy(() -> jobs(log).ack(receipts, List.of(LogAppend.to(topic + "/0", RECORD))))
                            .isInstanceOf(WalnutException.LogSealed.class);
                }),
                new Row(
                        "dead letter of a queue",
                        readAndAppend,
                        (log, _) -> jobs(log).reject(List.of(take(log)), "no")),
                new Row(
                        "result of a worker",
                        readAndAppend,
                        (log, topic) -> work(log, topic, (_, _) -> List.of(LogAppend.to(topic + "/0", RECORD)), 0)),
                new Row(
                        "dead letter of a worker",
                        readAndAppend,
                        (log, topic) -> work(
                                log,
                                topic,
                                (_, _) -> {
                                    throw new IllegalStateException("no");
                                },
                                1)),
                new Row("read", oneRead, (log, _) -> {
                    try (var reader = walnut.read(log, 0)) {
                        assertThat(reader.next()).isNotNull();
                    }
                }),
                new Row("tail", oneRead, (log, _) -> {
                    try (var reader = walnut.tail(log, 0)) {
                        assertThat(reader.next()).isNotNull();
                    }
                }),
                new Row(
                        "get",
                        oneRead,
                        (log, _) -> assertThat(walnut.get(log, KEY)).isPresent()),
                new Row("take", oneRead, (log, _) -> take(log)),
                new Row("HTTP read", oneRead, (log, _) -> ports.rest("records/" + log)),
                new Row("HTTP get", oneRead, (log, _) -> ports.rest("keys/" + log + "?key=key")),
                new Row("HTTP take", oneRead, (log, _) -> ports.rest("POST", "jobs/" + log + "?queue=jobs", "")),
                new Row("Kafka fetch", oneRead, (log, _) -> fetch(log)),
                new Row("Kafka share fetch", oneRead, (log, _) -> shareFetch(log)));
    }

    @ParameterizedTest
    @MethodSource("paths")
    void aPathShowsInTheMetrics(Row row) throws Exception {
        String log = "log" + logs++;
        walnut.createLog(log, LogSettings.KEEP_ALL.withCompactByKey(true));
        walnut.partitioned(log + "-topic").create(2, LogSettings.KEEP_ALL);
        for (String queue : List.of("jobs", "share/group")) {
            var _ = walnut.queue(log, queue).create();
        }
        walnut.append(log, RECORD);
        Traffic before = since(new Traffic(0, 0, 0, 0));
        long appendedBytes = metric("walnut_append_bytes_total");
        long readBytes = metric("walnut_read_bytes_total");

        row.action.run(log, log + "-topic");

        await("the metrics show " + row.expected, () -> since(before).equals(row.expected));
        await(
                "bytes are counted with their records",
                () -> metric("walnut_append_bytes_total") > appendedBytes == row.expected.appendedRecords > 0
                        && metric("walnut_read_bytes_total") > readBytes == row.expected.readRecords > 0);
        await("nothing is in flight", () -> metric("walnut_append_in_flight_bytes") == 0);
    }

    private Traffic since(Traffic before) {
        return new Traffic(
                metric("walnut_append_duration_seconds_count") - before.appends,
                metric("walnut_append_records_total") - before.appendedRecords,
                metric("walnut_append_errors_total") - before.errors,
                metric("walnut_read_records_total") - before.readRecords);
    }

    private long metric(String series) {
        return (long) ports.members.metric(1, series).orElse(0);
    }

    private JobQueue jobs(String log) {
        return walnut.queue(log, "jobs");
    }

    private String take(String log) {
        return jobs(log).take(1, PATIENCE).getFirst().receipt();
    }

    private void work(String log, String deadLetterLog, Worker.Handler handler, int deadLetters) {
        try (Worker _ =
                walnut.worker(log + "-group", log).deadLetters(deadLetterLog, 1).start(handler)) {
            await(
                    "the worker has passed the record",
                    () -> Long.valueOf(1).equals(walnut.details(log).cursors().get(log + "-group")));
        }
        assertThat(metric("walnut_worker_dead_letters_total{cursor=\"" + log + "-group\",log=\"" + log + "\"}"))
                .isEqualTo(deadLetters);
    }

    private void importOneRecord(String log) {
        byte[] bytes = RecordBatch.newBuilder()
                .addRecords(io.walnut.protocol.v1.Record.newBuilder())
                .build()
                .toByteArray();
        var batch = new RecordPage.Run(
                0,
                1,
                0,
                ByteBuffer.wrap(bytes),
                Hashing.crc32c().hashBytes(bytes).asInt());
        var target = new RemoteImport(walnut.admin(), log, walnut.describe(log).id(), 1);
        target.begin();
        target.add(0, new RecordPage(List.of(batch), OffsetRanges.NONE, 1));
    }

    private void produceInTransaction(String topic) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "transactional.id", topic);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            var _ = producer.send(new ProducerRecord<>(topic, "a"));
            producer.commitTransaction();
        }
    }

    private void fetch(String log) {
        try (var consumer = ports.consumer(log, "classic")) {
            consumer.assign(List.of(new TopicPartition(log, 0)));
            assertThat(consumer.poll(PATIENCE)).hasSize(1);
        }
    }

    private void shareFetch(String log) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", ports.members.addresses("kafka"), "group.id", "group");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(log));
            assertThat(consumer.poll(PATIENCE)).hasSize(1);
        }
    }
}
