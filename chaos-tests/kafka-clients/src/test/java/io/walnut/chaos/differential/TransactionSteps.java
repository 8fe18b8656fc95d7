package io.walnut.chaos.differential;

import static io.walnut.chaos.differential.Step.Kind.CHANGE;
import static io.walnut.chaos.differential.Step.Kind.QUERY;
import static io.walnut.chaos.differential.Step.Kind.WAIT;

import io.walnut.chaos.compatibility.ChildProcess;
import io.walnut.chaos.compatibility.DistributionCluster;
import io.walnut.chaos.differential.RecordSteps.ProducerState;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.DescribeTransactionsRequestData;
import org.apache.kafka.common.message.DescribeTransactionsResponseData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.EndTxnResponseData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.InitProducerIdResponseData;
import org.apache.kafka.common.message.ListTransactionsRequestData;
import org.apache.kafka.common.message.ProduceResponseData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.awaitility.Awaitility;

/** Runs transactions in both versions of the protocol, also with wrong epochs and in the wrong order. */
final class TransactionSteps {

    static final List<Step> ALL = List.of(
            new Step(
                    "initialize",
                    4,
                    CHANGE,
                    client ->
                            initialize(client, client.transactionalId(), client.mostly(600_000, 0, Integer.MAX_VALUE))),
            new Step("write in a transaction", 12, CHANGE, client -> write(client, client.transactionalId())),
            new Step("commit offsets in a transaction", 4, CHANGE, TransactionSteps::commitOffsets),
            new Step("end a transaction", 9, CHANGE, client -> end(client, client.transactionalId())),
            new Step("describe transactions", 6, QUERY, TransactionSteps::describe));

    static final Step TIME_OUT = new Step("let a transaction time out", 1, WAIT, TransactionSteps::timeOut);

    private record Claim(long id, short epoch) {}

    private TransactionSteps() {}

    private static ProducerState producer(ClientState client, String id) throws Exception {
        if (!client.producers.containsKey(id)) {
            String user = client.user;
            client.user = DistributionCluster.USER;
            initialize(client, id, 600_000);
            client.user = user;
        }
        return client.producers.get(id);
    }

    private static Claim claim(ClientState client, ProducerState producer) {
        return client.mostly(
                new Claim(producer.id, producer.epoch),
                new Claim(producer.id, (short) Math.max(0, producer.epoch - 1)),
                new Claim(producer.id + 1_000_000, producer.epoch));
    }

    private static void initialize(ClientState client, String id, int timeoutMs) throws Exception {
        var request = new InitProducerIdRequestData().setTransactionalId(id).setTransactionTimeoutMs(timeoutMs);
        ProducerState known = client.producers.get(id);
        if (known != null && client.oneIn(2)) {
            Claim claim = claim(client, known);
            // See Difference.REPEATED_INITIALIZATION.
            request.setProducerId(claim.id)
                    .setProducerEpoch(claim.epoch == known.epoch - 1 ? known.epoch : claim.epoch);
        }
        var response = client.send(request, InitProducerIdResponseData.class).orElseThrow();
        if (client.oneIn(6)) { // as if the answer had been lost
            response = client.send(request, InitProducerIdResponseData.class).orElseThrow();
        }

        if (response.errorCode() == 0) {
            ProducerState producer = client.producers.computeIfAbsent(id, _ -> new ProducerState());
            producer.begin(response.producerId(), response.producerEpoch());
            producer.endsEpochs = known == null ? client.oneIn(2) : known.endsEpochs;
        }
    }

    private static void write(ClientState client, String id) throws Exception {
        ProducerState producer = producer(client, id);
        var partition = new TopicPartition(client.transactionalTopic(), client.mostly(client.random.nextInt(2), 7));
        if (!producer.endsEpochs && !client.oneIn(12)) {
            Claim claim = claim(client, producer);
            var add = new AddPartitionsToTxnRequestData()
                    .setV3AndBelowTransactionalId(id)
                    .setV3AndBelowProducerId(claim.id)
                    .setV3AndBelowProducerEpoch(claim.epoch);
            add.v3AndBelowTopics()
                    .add(new AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic()
                            .setName(partition.topic())
                            .setPartitions(client.mostly(List.of(partition.partition()), List.of(0, 7))));
            client.send(add);
        }
        Claim claim = claim(client, producer);
        SimpleRecord[] records = RecordSteps.records(client);
        int sequence = producer.sequences.getOrDefault(partition, 0);
        var request = RecordSteps.request(
                        partition,
                        MemoryRecords.withTransactionalRecords(
                                RecordSteps.codec(client), claim.id, claim.epoch, sequence, records))
                .setTransactionalId(client.mostly(id, (String) null));
        short version = producer.endsEpochs ? 12 : client.version(ApiKeys.PRODUCE, 7, 11);
        if (RecordSteps.errorOf(client.send(request, version, ProduceResponseData.class)) == Errors.NONE) {
            producer.sequences.put(partition, sequence + records.length);
        }
    }

    private static void commitOffsets(ClientState client) throws Exception {
        String id = client.transactionalId();
        client.hasCommittedInTransaction = true;
        String group = client.group();
        ProducerState producer = producer(client, id);
        Claim claim = claim(client, producer);
        if (!producer.endsEpochs && !client.oneIn(12)) {
            client.send(new AddOffsetsToTxnRequestData()
                    .setTransactionalId(id)
                    .setProducerId(claim.id)
                    .setProducerEpoch(claim.epoch)
                    .setGroupId(group));
        }
        short version = producer.endsEpochs ? 5 : client.version(ApiKeys.TXN_OFFSET_COMMIT, 0, 4);
        var partition = new TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition()
                .setPartitionIndex(client.partition())
                .setCommittedOffset(100 + client.random.nextInt(100));
        var request = new TxnOffsetCommitRequestData()
                .setTransactionalId(id)
                .setProducerId(claim.id)
                .setProducerEpoch(claim.epoch)
                .setGroupId(group)
                .setTopics(List.of(new TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic()
                        .setName(client.topic())
                        .setPartitions(List.of(partition))));
        if (version >= 3) {
            GroupSteps.MemberState member = GroupSteps.member(client, group);
            request.setMemberId(member.id()).setGenerationIdOrMemberEpoch(member.generation());
        }
        client.send(request, version, ApiMessage.class);
    }

    private static void end(ClientState client, String id) throws Exception {
        ProducerState producer = producer(client, id);
        Claim claim = claim(client, producer);
        var request = new EndTxnRequestData()
                .setTransactionalId(id)
                .setProducerId(claim.id)
                .setProducerEpoch(claim.epoch)
                .setCommitted(!client.oneIn(3));
        var response = client.send(
                        request,
                        producer.endsEpochs ? 5 : client.version(ApiKeys.END_TXN, 0, 4),
                        EndTxnResponseData.class)
                .orElseThrow();

        if (response.errorCode() == 0 && producer.endsEpochs) {
            client.seen.note("newEpochs", response.producerEpoch() - producer.epoch);
            if (response.producerEpoch() != producer.epoch) {
                producer.begin(response.producerId(), response.producerEpoch());
            }
        }
        awaitState(client, id, state -> !state.startsWith("Prepare"));
    }

    private static void awaitState(ClientState client, String id, Predicate<String> wanted) {
        var request = new DescribeTransactionsRequestData().setTransactionalIds(List.of(id));
        Awaitility.await("the end of a transaction")
                .atMost(ChildProcess.TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(5))
                .pollInSameThread()
                .until(() -> wanted.test(((DescribeTransactionsResponseData) client.side.require(request, 0))
                        .transactionStates()
                        .getFirst()
                        .transactionState()));
    }

    private static void timeOut(ClientState client) throws Exception {
        String id = client.prefix + "slow-" + client.random.nextInt(Integer.MAX_VALUE);
        initialize(client, id, 2000);
        write(client, id);
        awaitState(client, id, state -> state.equals("Empty") || state.equals("CompleteAbort"));
        switch (client.random.nextInt(3)) {
            case 0 -> write(client, id);
            case 1 -> end(client, id);
            default -> initialize(client, id, 600_000);
        }
        client.side.require(
                new InitProducerIdRequestData().setTransactionalId(id).setTransactionTimeoutMs(600_000),
                4); // nothing times out later
    }

    private static void describe(ClientState client) throws Exception {
        if (client.oneIn(2)) {
            client.send(new DescribeTransactionsRequestData().setTransactionalIds(List.of(client.transactionalId())));

        } else {
            client.send(new ListTransactionsRequestData()
                    .setStateFilters(client.any(List.of(), List.of("Ongoing"), List.of("CompleteCommit", "nonsense")))
                    .setDurationFilter(client.mostly(-1, 3_600_000))
                    .setTransactionalIdPattern(client.any(null, null, ".*id1", "(")));
            client.keepOwn("transactionStates");
        }
    }
}
