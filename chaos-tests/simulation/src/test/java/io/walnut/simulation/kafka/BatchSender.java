package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.record.BatchWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.ProduceResponse;

/** Numbers and sends the batches of one epoch of a producer, up to five at once. After an error, the producer needs a new epoch. */
final class BatchSender {
    private static final List<Compression> CODECS = List.of(
            Compression.NONE,
            Compression.NONE,
            Compression.NONE,
            Compression.gzip().build(),
            Compression.snappy().build(),
            Compression.lz4().build(),
            Compression.zstd().build());

    final ProducerEpoch producer;

    /** From 12 on, a batch adds its partition to the transaction. */
    short version = 11;

    private final BrokerConnections brokers;
    private final Scene scene;
    private final String transactionalId;
    private final Map<String, Integer> nextSequences = new HashMap<>();

    /** The logs in which a late copy of an old batch may have reset the sequence, as it can in Kafka. */
    final Set<String> repeatedIn = new HashSet<>();

    /** Whether the sender abandons batches after one attempt and then reuses their sequences, as librdkafka does when the application aborts. */
    boolean impatient;

    /** Whether a transaction of this epoch has been aborted. See "Delayed requests" in docs/reference/kafka.md. */
    boolean hasAborted;

    /** The logs in which the sender has reused sequences. An abandoned batch may have taken them first. */
    private final Set<String> reusedIn = new HashSet<>();

    /** For each name, the first record of the last batch that was appended under it. */
    private final Map<String, ModelRecord> lastAppended = new HashMap<>();

    private record SentBatch(List<WrittenRecord> records, int sequence, ProduceRequest request) {}

    /** The transactional id is null for a producer that is only idempotent. */
    BatchSender(BrokerConnections brokers, String transactionalId, ProducerEpoch producer) {
        this.brokers = brokers;
        this.scene = brokers.scene;
        this.transactionalId = transactionalId;
        this.producer = producer;
    }

    /**
     * Sends new batches until all are acknowledged, or returns the error of the oldest one that is not.
     *
     * @param appended gets the first record of each batch that enters a log
     */
    Errors send(RandomGenerator random, String log, Consumer<ModelRecord> appended) throws Exception {
        // With version 12, a transaction cannot continue in a topic that was created again.
        boolean mustContinue = scene.model.version() >= StateVersion.ANY_SEQUENCE && version < 12;
        boolean begins = !nextSequences.containsKey(log);
        List<SentBatch> pending = new ArrayList<>();
        for (int left = scene.calm ? 2 : 1 + random.nextInt(1 + random.nextInt(5)); left > 0; left--) {
            List<WrittenRecord> records = newRecords(random, log);
            WrittenRecord before =
                    pending.isEmpty() ? null : pending.getLast().records.getFirst();
            int sequenceBefore = pending.isEmpty() ? 0 : pending.getLast().sequence;
            scene.model.promises.whenAppended(
                    records.getFirst(),
                    appended.andThen(record -> judge(record, before, sequenceBefore))
                            .andThen(record -> lastAppended.put(log, record)));
            pending.add(new SentBatch(
                    records, nextSequences.getOrDefault(log, 0), request(log, records, Scene.pick(random, CODECS))));
        }
        for (int attempt = 0; attempt < (impatient ? 1 : BrokerConnections.ATTEMPTS) && !pending.isEmpty(); attempt++) {
            List<SentBatch> sent = List.copyOf(pending);
            var errors = new ProducerErrors(scene);
            List<AbstractResponse> responses = brokers.exchange(
                    begins && attempt == 0 && !scene.calm && random.nextInt(4) == 0
                            ? brokers.client.anyNode(random)
                            : brokers.leaderFor(attempt),
                    sent.stream().map(SentBatch::request).toList());
            if (begins && responses.isEmpty()) {
                repeatedIn.add(log); // with sequence 0, even a copy that is refused makes the producer look new
            }
            for (int i = 0; i < responses.size(); i++) {
                var answer = ((ProduceResponse) responses.get(i))
                        .data()
                        .responses()
                        .iterator()
                        .next()
                        .partitionResponses()
                        .getFirst();
                Errors error = Errors.forCode(answer.errorCode());
                SentBatch batch = sent.get(i);
                brokers.client.say("gets " + (error == Errors.NONE ? "offset " + answer.baseOffset() : error) + " for "
                        + batch.records);
                errors.judge(error, producer, log, batch.sequence);
                if (error == Errors.NONE) {
                    scene.model.promises.acknowledged(log, answer.baseOffset(), batch.records);
                    pending.remove(batch);
                } else if (batch.equals(pending.getFirst()) && !BrokerConnections.isRetriable(error)) {
                    boolean lostSequence =
                            error == Errors.OUT_OF_ORDER_SEQUENCE_NUMBER || error == Errors.UNKNOWN_PRODUCER_ID;
                    boolean mayBePinned = hasAborted && !scene.calm && error == Errors.UNKNOWN_PRODUCER_ID;
                    check(
                            !lostSequence
                                    || (transactionalId != null && wasEvicted(log))
                                    || !mustContinue
                                    || repeatedIn.contains(log)
                                    || reusedIn.contains(log)
                                    || mayBePinned
                                    || wasRestarted(log),
                            "a Kafka producer continues its sequence",
                            answer::errorMessage);
                    if (error != Errors.UNKNOWN_PRODUCER_ID
                            || answer.logStartOffset() >= 0
                            || brokers.separatesRecords) {
                        return error;
                    }
                }
            }
        }
        if (impatient && !pending.isEmpty()) {
            pending.forEach(batch -> nextSequences.merge(log, -batch.records.size(), Integer::sum));
            reusedIn.add(log);
        }
        return pending.isEmpty() ? Errors.NONE : Errors.REQUEST_TIMED_OUT;
    }

    /** errors.md: a producer "that is displaced during a transaction must abort it". Bug: forgotten-kafka-producer. */
    private boolean wasEvicted(String log) {
        return scene.model
                .partitionSince(log, -1)
                .anyMatch(each -> each.producers.evicted.contains(producer.producerId()));
    }

    /**
     * errors.md: "Clients count sequences for each name", so a log that returns to a name lacks those that went to its namesake. Under another
     * name, its producers "begin at sequence 0". Bug: undelete-restarts-producers.
     */
    private boolean wasRestarted(String log) {
        ModelRecord last = lastAppended.get(log);
        return scene.model
                .partitionSince(log, -1)
                .anyMatch(each -> each.producers.hasRestarted(producer.producerId(), producer.epoch())
                        || (last != null
                                && !each.equals(last.log)
                                && each.createdIndex < last.appendedIndex
                                && each.namedIndex > last.appendedIndex));
    }

    /** Kafka's records always have a time, and never a time to live. Few lack a key, because a compacted log refuses those. */
    private List<WrittenRecord> newRecords(RandomGenerator random, String log) {
        List<WrittenRecord> records = scene.calm
                ? List.of(new WrittenRecord(Scene.anyKey(random), scene.newValue()))
                : scene.newRecords(random, log);
        return records.stream()
                .map(record -> new WrittenRecord(
                        record.key() == null && random.nextInt(4) > 0 ? Scene.anyKey(random) : record.key(),
                        record.value(),
                        record.eventMs() == BatchWriter.BATCH_TIME ? scene.scheduler.millis() : record.eventMs(),
                        BatchWriter.FOR_EVER))
                .toList();
    }

    private void judge(ModelRecord record, WrittenRecord before, int sequenceBefore) {
        // errors.md: after an undelete, "A sequence from before is refused." The transaction can then only abort.
        // upgrades.md: before version 6, the first records to a new name "fail with POLICY_VIOLATION". Bug:
        // rename-keeps-sequences.
        boolean refused = (transactionalId != null || scene.model.returns.wasRenamedInVersion5(record.log))
                && scene.model.returns.mayRefuseAppend(
                        record.log.name, producer.producerId(), producer.epoch(), sequenceBefore);
        // kafka.md: such a client "must begin a new epoch when it gives up a batch". Bug: kafka-batch-overtakes.
        check(
                before == null
                        || refused
                        || reusedIn.contains(record.log.name)
                        || !scene.model.promises.copies(before).isEmpty(),
                "no batch overtakes an earlier one",
                () -> record + " precedes " + before);
        if (refused && before != null && scene.model.promises.copies(before).isEmpty()) {
            scene.model.promises.whenAppended(
                    before,
                    late -> check(
                            !late.log.equals(record.log) || reusedIn.contains(late.log.name),
                            "no batch overtakes an earlier one",
                            () -> record + " precedes " + late));
        }
        // exceptions.md: a Kafka producer can store a batch twice "after the log has forgotten it".
        // Bug: kafka-retry-stored-again.
        for (ModelRecord copy : scene.model.promises.copies(record.payload)) {
            check(
                    !copy.log.equals(record.log)
                            || (transactionalId == null
                                    && record.log.producers.hasForgottenSince(
                                            producer.producerId(), copy.appendedIndex)),
                    "a record is stored once",
                    () -> record + " repeats " + copy);
            repeatedIn.add(record.log.name);
        }
    }

    ProduceRequest request(String log, List<WrittenRecord> records, Compression codec) {
        int sequence = nextSequences.merge(log, records.size(), Integer::sum) - records.size();
        brokers.client.say("sends " + records + " to " + log + " with sequence " + sequence
                + (codec.equals(Compression.NONE) ? "" : " in " + codec.type()));
        MemoryRecords batch = MemoryRecords.withRecords(
                RecordBatch.MAGIC_VALUE_V2,
                0,
                codec,
                TimestampType.CREATE_TIME,
                producer.producerId(),
                (short) producer.epoch(),
                sequence,
                RecordBatch.NO_PARTITION_LEADER_EPOCH,
                transactionalId != null,
                records.stream()
                        .map(record -> new SimpleRecord(
                                record.eventMs(),
                                bytes(record.key()),
                                bytes(record.value()),
                                record.headers().stream()
                                        .map(header -> new RecordHeader(header.name(), header.value()))
                                        .toArray(RecordHeader[]::new)))
                        .toArray(SimpleRecord[]::new));
        TopicPartition partition = BrokerConnections.partitionOf(log);
        var data = new ProduceRequestData()
                .setAcks((short) -1)
                .setTimeoutMs(30_000)
                .setTransactionalId(transactionalId);
        data.topicData()
                .add(new ProduceRequestData.TopicProduceData()
                        .setName(partition.topic())
                        .setPartitionData(List.of(new ProduceRequestData.PartitionProduceData()
                                .setIndex(partition.partition())
                                .setRecords(batch))));
        return new ProduceRequest(data, version);
    }

    private static byte[] bytes(String text) {
        return text == null ? null : text.getBytes(StandardCharsets.UTF_8);
    }
}
