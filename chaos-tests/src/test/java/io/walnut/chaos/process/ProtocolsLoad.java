package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Appends consecutive numbers through gRPC, through HTTP with idempotency keys, and through Kafka with and without transactions. */
final class ProtocolsLoad implements AutoCloseable {
    private static final Duration PAUSE = Duration.ofMillis(20);
    private static final Duration PATIENCE = Duration.ofMinutes(2);

    private final LocalCluster cluster;
    private final Walnut walnut;
    private final NumberedLoad grpc;
    private final HttpClient http = HttpClient.newHttpClient();
    private final KafkaProducer<String, String> idempotent;
    private final KafkaProducer<String, String> transactional;
    private final List<Writer> writers;
    private volatile boolean stopping;
    private int requests;

    private interface Append {
        void number(String value) throws Exception;
    }

    private record Writer(String log, AtomicLong acknowledged, FutureTask<Long> task) {}

    ProtocolsLoad(LocalCluster cluster, Walnut walnut) throws IOException {
        this.cluster = cluster;
        this.walnut = walnut;
        this.grpc = new NumberedLoad(walnut, PAUSE);
        this.idempotent = producer("enable.idempotence", "true");
        this.transactional = producer("transactional.id", "load");
        walnut.createLog("posted");
        transactional.initTransactions();
        this.writers = List.of(
                start("posted", this::post),
                start(
                        "produced/0",
                        value -> idempotent
                                .send(new ProducerRecord<>("produced", value))
                                .get()),
                start("committed/0", this::abortAndCommit));
    }

    private KafkaProducer<String, String> producer(String key, String value) throws IOException {
        return new KafkaProducer<>(
                Map.of("bootstrap.servers", cluster.kafkaEndpoints(), key, value),
                new StringSerializer(),
                new StringSerializer());
    }

    private Writer start(String log, Append append) {
        var acknowledged = new AtomicLong();
        var task = new FutureTask<>(() -> {
            while (!stopping) {
                append.number(acknowledged.toString());
                acknowledged.incrementAndGet();
                LockSupport.parkNanos(PAUSE.toNanos());
            }
            return acknowledged.get();
        });
        Thread.ofPlatform().daemon().name(log).start(task);
        return new Writer(log, acknowledged, task);
    }

    /** Uses the nodes in turn, as a load balancer would. */
    private void post(String value) throws Exception {
        await("a node takes the record", PATIENCE, () -> {
            NodeLayout node = cluster.nodes().get(requests++ % cluster.nodes().size());
            var request = HttpRequest.newBuilder(
                            URI.create("http://127.0.0.1:" + cluster.restPort(node.id()) + "/v1/records/posted"))
                    .header("Idempotency-Key", value)
                    .timeout(PATIENCE)
                    .POST(HttpRequest.BodyPublishers.ofString(value));
            try {
                HttpResponse<String> response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
                assertThat(response.statusCode()).as(response.body()).isIn(200, 503, 504);
                return response.statusCode() == 200;
            } catch (IOException e) {
                return false; // that node is down
            }
        });
    }

    private void abortAndCommit(String value) throws Exception {
        transactional.beginTransaction();
        transactional.send(new ProducerRecord<>("committed", "aborted")).get();
        transactional.abortTransaction();
        transactional.beginTransaction();
        transactional.send(new ProducerRecord<>("committed", value)).get();
        transactional.commitTransaction();
    }

    /** Waits until each protocol has made progress. Fails if an append has failed. */
    void awaitMore() throws Exception {
        grpc.awaitMore(20);
        for (Writer writer : writers) {
            long enough = writer.acknowledged.get() + 10;
            await(
                    "appends to " + writer.log,
                    PATIENCE,
                    () -> writer.acknowledged.get() >= enough || writer.task.isDone());
            if (writer.task.isDone()) {
                writer.task.get();
            }
        }
    }

    /** Stops, and checks that each node has each acknowledged record once and in order, and no other. */
    void verify() throws Exception {
        stopping = true;
        grpc.verifyAt(cluster.nodes());
        for (Writer writer : writers) {
            List<String> expected = LongStream.range(0, writer.task.get())
                    .mapToObj(Long::toString)
                    .toList();
            assertThat(LogContent.of(walnut, writer.log)).as(writer.log).isEqualTo(expected);
            System.out.println(expected.size() + " records in " + writer.log);
        }
        assertThat(LogContent.commonHash(walnut)).isNotEmpty();
    }

    @Override
    public void close() {
        stopping = true;
        idempotent.close(Duration.ZERO);
        transactional.close(Duration.ZERO);
        http.shutdownNow();
        grpc.close();
    }
}
