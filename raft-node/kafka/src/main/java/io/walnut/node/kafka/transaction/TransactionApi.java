package io.walnut.node.kafka.transaction;

import static io.walnut.node.kafka.transaction.TransactionErrors.withTransactionErrors;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.producer.TransactionOperations;
import io.walnut.wal.logs.ProducerEpoch;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnResponseData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.EndTxnResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AddPartitionsToTxnRequest;
import org.apache.kafka.common.requests.AddPartitionsToTxnResponse;
import org.apache.kafka.common.requests.EndTxnRequest;
import org.apache.kafka.common.requests.EndTxnResponse;

/** Adds partitions to transactions, and ends transactions. */
public final class TransactionApi {
    private final TransactionOperations transactions;
    private final LogCatalog catalog;
    private final Topics topics;
    private final DelayedRequestGuard guard;

    public TransactionApi(NodeService service, Topics topics, DelayedRequestGuard guard) {
        this.transactions = service.transactions();
        this.catalog = service.catalog();
        this.topics = topics;
        this.guard = guard;
    }

    public void addTo(Apis apis) {
        apis.add(
                ApiKeys.ADD_PARTITIONS_TO_TXN,
                0,
                3,
                AddPartitionsToTxnRequest.class,
                withTransactionErrors(this::addPartitions));
        apis.add(ApiKeys.END_TXN, 0, 5, EndTxnRequest.class, withTransactionErrors(this::end));
    }

    /** Adds all partitions or none. */
    private AddPartitionsToTxnResponse addPartitions(KafkaRequest<AddPartitionsToTxnRequest> request)
            throws ServiceException {
        AddPartitionsToTxnRequestData data = request.body().data();
        CallContext call = request.call();
        String id = data.v3AndBelowTransactionalId();
        var producer = new ProducerEpoch(data.v3AndBelowProducerId(), data.v3AndBelowProducerEpoch());
        transactions.authorize(call, id);

        Map<TopicPartition, Errors> results = new LinkedHashMap<>();
        for (TopicPartition partition : AddPartitionsToTxnRequest.getPartitions(data.v3AndBelowTopics())) {
            results.put(partition, check(call, partition));
        }
        if (results.containsValue(Errors.UNKNOWN_TOPIC_OR_PARTITION)) {
            catalog.barrier(call);
            results.replaceAll(
                    (partition, error) -> error == Errors.UNKNOWN_TOPIC_OR_PARTITION ? check(call, partition) : error);
        }
        if (results.values().stream().allMatch(Errors.NONE::equals)) {
            try (var _ = guard.enter(request, id, producer)) {
                transactions.join(
                        call,
                        id,
                        producer,
                        results.keySet().stream().map(this::logName).toList());
            }
        } else {
            results.replaceAll((_, error) -> error == Errors.NONE ? Errors.OPERATION_NOT_ATTEMPTED : error);
        }
        return new AddPartitionsToTxnResponse(new AddPartitionsToTxnResponseData()
                .setResultsByTopicV3AndBelow(AddPartitionsToTxnResponse.resultForTransaction(id, results)
                        .topicResults()));
    }

    private Errors check(CallContext call, TopicPartition partition) {
        try {
            String log = topics.logName(call, ServiceOperation.APPEND, partition.topic(), partition.partition());
            return catalog.find(log).isPresent() ? Errors.NONE : Errors.UNKNOWN_TOPIC_OR_PARTITION;
        } catch (ServiceException e) {
            return e.isRetryable() ? TransactionErrors.of(e) : Errors.TOPIC_AUTHORIZATION_FAILED;
        } catch (ApiException e) {
            return Errors.forException(e);
        }
    }

    private String logName(TopicPartition partition) {
        return topics.logName(partition.topic(), partition.partition());
    }

    private EndTxnResponse end(KafkaRequest<EndTxnRequest> request) throws ServiceException {
        EndTxnRequestData data = request.body().data();
        var producer = new ProducerEpoch(data.producerId(), data.producerEpoch());
        transactions.authorize(request.call(), data.transactionalId());
        try (var _ = guard.enter(request, data.transactionalId(), producer)) {
            if (DelayedRequestGuard.endsEpoch(request.body())) {
                ProducerEpoch next =
                        transactions.endEpoch(request.call(), data.transactionalId(), producer, data.committed());
                return new EndTxnResponse(new EndTxnResponseData()
                        .setProducerId(next.producerId())
                        .setProducerEpoch((short) next.epoch()));
            }
            transactions.end(request.call(), data.transactionalId(), producer, data.committed());
        }
        return new EndTxnResponse(new EndTxnResponseData());
    }
}
