package io.walnut.chaos.workload.kafka;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.workload.Workload;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.jspecify.annotations.Nullable;

/** Settings of the clients. Their timeouts are shorter than many faults, so that the clients retry and give up during a run. */
final class KafkaClientSettings {
    /** The least time between two steps of a client. It keeps the history small, because the checker holds it in memory. */
    static final Duration PAUSE = Duration.ofMillis(100);

    static final Duration CALL_TIMEOUT = Duration.ofSeconds(10);
    private static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");

    private KafkaClientSettings() {}

    static Map<String, Object> common(List<Cluster.Node> nodes, String clientId) {
        Map<String, Object> settings = new HashMap<>();
        settings.put(
                "bootstrap.servers",
                nodes.stream().map(Cluster.Node::kafkaEndpoint).toList());
        settings.put("client.id", clientId);
        settings.put("request.timeout.ms", 2_000);
        settings.put("socket.connection.setup.timeout.ms", 1_000);
        settings.put("socket.connection.setup.timeout.max.ms", 2_000);
        settings.put("metadata.max.age.ms", 5_000); // also how long a consumer stays with a follower
        settings.put("metric.reporters", List.of());
        settings.put("enable.metrics.push", false);
        return settings;
    }

    static Map<String, Object> producer(Workload.Context context, @Nullable String transactionalId) {
        Random random = context.random();
        Map<String, Object> settings =
                common(context.nodes(), "producer-" + context.recorder().newProcess());
        settings.put("enable.idempotence", true);
        settings.put("compression.type", CODECS.get(random.nextInt(CODECS.size())));
        // Small batches fill the pipeline. On a slow machine, they would make every large transaction time out.
        settings.put("batch.size", transactionalId == null && random.nextBoolean() ? 1_024 : 65_536);
        // When a batch expires outside a transaction, the client may renumber later batches that are already stored.
        // No broker can recognise those duplicates.
        settings.put(
                "delivery.timeout.ms", transactionalId != null && random.nextBoolean() ? 3_000 : Integer.MAX_VALUE);
        settings.put("max.block.ms", CALL_TIMEOUT.toMillis());
        if (transactionalId != null) {
            settings.put("transactional.id", transactionalId);
            settings.put("transaction.timeout.ms", random.nextInt(4) == 0 ? 2_000 : 30_000);
        }
        return settings;
    }

    static Map<String, Object> consumer(
            Workload.Context context, WorkloadGroup group, GroupProtocol protocol, String rack) {
        Map<String, Object> settings = common(context.nodes(), "consumer-" + context.number());
        settings.put("group.id", group.id());
        settings.put("group.protocol", protocol.name());
        settings.put("client.rack", rack);
        settings.put("isolation.level", "read_committed");
        settings.put("enable.auto.commit", false);
        settings.put("auto.offset.reset", "earliest");
        settings.put("allow.auto.create.topics", false);
        settings.put("max.poll.records", 200);
        settings.put("max.poll.interval.ms", 30_000);
        settings.put("default.api.timeout.ms", (int) CALL_TIMEOUT.toMillis());
        if (protocol == GroupProtocol.CLASSIC) {
            settings.put("session.timeout.ms", 6_000);
            settings.put("heartbeat.interval.ms", 1_000);
        }
        return settings;
    }
}
