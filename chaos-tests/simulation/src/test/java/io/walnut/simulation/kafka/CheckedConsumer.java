package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.ServiceException;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.ListOffsetsRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.FetchMetadata;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.requests.ListOffsetsResponse;

/** Fetches and lists offsets at any node, in old and new versions, and has the model check each answer. */
final class CheckedConsumer {
    final SimulatedClient client;
    private final BrokerConnections brokers;
    private final Scene scene;
    private final Model model;

    /** The fetch session at each node. */
    private final Map<SimulatedNode, OpenSession> sessions = new HashMap<>();

    private record OpenSession(FetchMetadata next, TopicPartition partition, long offset) {}

    CheckedConsumer(KafkaNetwork network, String name) {
        this.brokers = new BrokerConnections(network, name);
        this.client = brokers.client;
        this.scene = network.scene;
        this.model = scene.model;
    }

    void poll(RandomGenerator random) throws Exception {
        String log = scene.anyLog(random);
        long position = scene.anyOffset(random, log);
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            position = fetch(random, log, position);
        }
    }

    /** Connect and Streams wait for this, also if the log ends in a gap. */
    void readToEnd(RandomGenerator random, ModelLog log) throws Exception {
        long position = log.start;
        // If a consumer moves to another node, the range that was fetched for it stays in the cache for half of this
        // time.
        long patienceMs =
                scene.group.nodes.getFirst().config.tier().readTimeout().toMillis();
        long movedMs = scene.scheduler.millis();
        for (int fruitless = 0; position < log.stableOffset(); ) {
            long from = position;
            position = Math.max(fetch(random, log.name, from), log.start);
            fruitless = position > from ? 0 : fruitless + 1;
            movedMs = position > from ? scene.scheduler.millis() : movedMs;
            check(
                    fruitless < 30 || (fruitless < 1000 && scene.scheduler.millis() - movedMs < patienceMs),
                    "a consumer reaches the end",
                    () -> "it stays at offset " + from + " of " + log.name);
        }
    }

    /** Returns the consumer's next position. */
    private long fetch(RandomGenerator random, String name, long from) throws Exception {
        SimulatedNode at = client.anyNode(random);
        boolean committed = random.nextInt(4) > 0;
        short version = Scene.pick(random, List.of(4, 5, 10, 11, 12)).shortValue();
        TopicPartition partition = BrokerConnections.partitionOf(name);
        var data = new FetchRequestData()
                .setMinBytes(Scene.pick(random, List.of(0, 1, 1, 500)))
                .setMaxWaitMs(random.nextInt(400))
                .setIsolationLevel((committed ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED).id())
                .setTopics(List.of(new FetchRequestData.FetchTopic()
                        .setTopic(partition.topic())
                        .setPartitions(List.of(new FetchRequestData.FetchPartition()
                                .setPartition(partition.partition())
                                .setFetchOffset(from)
                                .setPartitionMaxBytes(Scene.pick(random, List.of(1, 300, 1 << 20)))))));
        OpenSession session =
                version >= 10 && random.nextInt(4) > 0 ? useSession(sessions.remove(at), data, partition, from) : null;
        var linearizable = new ReadCheck(model);
        var local = new ReadCheck(
                model, at.running().map(node -> node.member().appliedIndex()).orElse(-1L));
        client.say("fetches " + name + " from offset " + from + " at " + at.id + " in version " + version
                + (committed ? "" : ", uncommitted"));
        for (AbstractResponse response : brokers.exchange(at, List.of(new FetchRequest(data, version)))) {
            Errors error = BrokerConnections.errorOf(response);
            var fetched = ((FetchResponse) response).data();
            if (session != null && fetched.sessionId() != 0) {
                sessions.put(
                        at,
                        new OpenSession(
                                new FetchMetadata(fetched.sessionId(), session.next.epoch() + 1), partition, from));
            }
            if (fetched.responses().isEmpty()) {
                return from;
            }
            // The answer does not say from which log of this name it comes.
            List<ModelLog> logs = model.partitionSince(name, local.entitled()).toList();
            if (error == Errors.OFFSET_OUT_OF_RANGE && !linearizable.everHeld(name, (log, _) -> log.start > from)) {
                linearizable.failure(
                        name, from, ServiceException.of(ServiceException.Code.OFFSET_BEYOND_END, error.name()));
            } else if (error == Errors.UNKNOWN_TOPIC_OR_PARTITION && logs.size() == 1) {
                linearizable.failure(name, from, ServiceException.notFound(name));
            } else if (error == Errors.NONE && logs.size() == 1) {
                return judge(
                        local,
                        logs.getFirst(),
                        from,
                        committed,
                        fetched.responses().getFirst().partitions().getFirst());
            }
        }
        return from;
    }

    /** Makes a request begin a session, or continue one with only the changes. */
    private static OpenSession useSession(
            OpenSession last, FetchRequestData data, TopicPartition partition, long offset) {
        FetchMetadata metadata = last == null ? FetchMetadata.INITIAL : last.next;
        data.setSessionId(metadata.sessionId()).setSessionEpoch(metadata.epoch());
        if (last != null && !last.partition.equals(partition)) {
            data.forgottenTopicsData()
                    .add(new FetchRequestData.ForgottenTopic()
                            .setTopic(last.partition.topic())
                            .setPartitions(List.of(last.partition.partition())));
        } else if (last != null && last.offset == offset) {
            data.setTopics(List.of());
        }
        return new OpenSession(metadata, partition, offset);
    }

    private long judge(
            ReadCheck expected, ModelLog log, long from, boolean committed, FetchResponseData.PartitionData answer) {
        SortedMap<Long, WrittenRecord> found = new TreeMap<>();
        long next = from;
        for (RecordBatch batch : FetchResponse.recordsOrFail(answer).batches()) {
            batch.ensureValid();
            for (var fetched : batch) {
                if (!batch.isControlBatch() && fetched.offset() >= next) {
                    ModelRecord record = log.records.get(fetched.offset());
                    check(
                            record != null
                                    && Objects.equals(record.payload.key(), text(fetched.key()))
                                    && Objects.equals(record.payload.value(), text(fetched.value()))
                                    && Math.abs(record.timeMs() - fetched.timestamp())
                                            <= model.clocks.slackSince(record.appendedIndex),
                            "records are unaltered",
                            () -> "found " + fetched + ", expected " + record);
                    check(
                            record.removedIndex > expected.entitled(),
                            "a reader gets only visible records",
                            record::toString);
                    found.put(record.offset, record.payload);
                }
            }
            next = Math.max(next, batch.nextOffset());
        }
        // ReadCheck knows only readers that stop at open transactions.
        long hidden = found.keySet().stream()
                .filter(offset -> !committed && log.records.get(offset).visibleIndex == ModelRecord.NEVER)
                .findFirst()
                .orElse(next);
        expected.page(log, from, hidden, found.headMap(hidden));
        expected.end(log, answer.lastStableOffset());
        check(next <= log.end, "a consumer stays within the log", () -> log.name);
        return next;
    }

    private static String text(ByteBuffer bytes) {
        return bytes == null ? null : StandardCharsets.UTF_8.decode(bytes).toString();
    }

    /** Asks for the start, the stable end, or the first record from a time on. */
    void listOffsets(RandomGenerator random) throws Exception {
        String name = scene.anyLog(random);
        long timeMs = Scene.pick(
                random,
                List.of(
                        ListOffsetsRequest.EARLIEST_TIMESTAMP,
                        ListOffsetsRequest.LATEST_TIMESTAMP,
                        scene.scheduler.millis() - Scene.anyDuration(random).toMillis(),
                        model.find(name)
                                .map(log -> log.records.lastEntry())
                                .map(last -> last.getValue().timeMs())
                                .orElse(0L)));
        TopicPartition partition = BrokerConnections.partitionOf(name);
        var request = ListOffsetsRequest.Builder.forConsumer(true, IsolationLevel.READ_COMMITTED)
                .setTargetTimes(List.of(new ListOffsetsRequestData.ListOffsetsTopic()
                        .setName(partition.topic())
                        .setPartitions(List.of(new ListOffsetsRequestData.ListOffsetsPartition()
                                .setPartitionIndex(partition.partition())
                                .setTimestamp(timeMs)))))
                .build((short) 7);
        long index = model.index();
        for (AbstractResponse response : brokers.exchange(client.anyNode(random), List.of(request))) {
            if (BrokerConnections.errorOf(response) == Errors.NONE
                    && index == model.index()
                    && model.find(name).isPresent()
                    && (timeMs < 0
                            || model.find(name)
                                    .orElseThrow()
                                    .live()
                                    .allMatch(record -> model.clocks.slackSince(record.appendedIndex) == 0))) {
                long found = ((ListOffsetsResponse) response)
                        .topics()
                        .getFirst()
                        .partitions()
                        .getFirst()
                        .offset();
                long expected = offsetAt(model.find(name).orElseThrow(), timeMs);
                check(
                        found == expected,
                        "a search agrees with a scan",
                        () -> "ListOffsets finds offset " + found + " of " + name + " for " + timeMs + ", expected "
                                + expected);
            }
        }
    }

    private long offsetAt(ModelLog log, long timeMs) {
        if (timeMs < 0) {
            return timeMs == ListOffsetsRequest.EARLIEST_TIMESTAMP ? log.start : log.stableOffset();
        }
        return log.live()
                .filter(record -> record.isReadableAt(model.index()) && record.timeMs() >= timeMs)
                .mapToLong(record -> record.offset)
                .findFirst()
                .orElse(ListOffsetsResponse.UNKNOWN_OFFSET);
    }
}
