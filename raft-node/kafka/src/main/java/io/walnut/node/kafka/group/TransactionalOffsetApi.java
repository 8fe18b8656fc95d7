package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.transaction.TransactionErrors.withTransactionErrors;

import io.walnut.node.kafka.transaction.DelayedRequestGuard;
import io.walnut.node.kafka.transaction.TransactionErrors;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.producer.TransactionOperations;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.TransactionInfo;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.AddOffsetsToTxnResponseData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AddOffsetsToTxnRequest;
import org.apache.kafka.common.requests.AddOffsetsToTxnResponse;
import org.apache.kafka.common.requests.TxnOffsetCommitRequest;
import org.apache.kafka.common.requests.TxnOffsetCommitResponse;

/** Commits offsets as part of a transaction. They are batches of that transaction in the group log. */
final class TransactionalOffsetApi {
    private final Groups groups;
    private final GroupAccess access;
    private final TransactionOperations transactions;
    private final DelayedRequestGuard guard;

    TransactionalOffsetApi(
            Groups groups, GroupAccess access, TransactionOperations transactions, DelayedRequestGuard guard) {
        this.groups = groups;
        this.access = access;
        this.transactions = transactions;
        this.guard = guard;
    }

    void addTo(Apis apis) {
        apis.add(ApiKeys.ADD_OFFSETS_TO_TXN, 0, 4, AddOffsetsToTxnRequest.class, withTransactionErrors(this::join));
        apis.add(ApiKeys.TXN_OFFSET_COMMIT, 0, 5, TxnOffsetCommitRequest.class, withTransactionErrors(this::commit));
    }

    private AddOffsetsToTxnResponse join(KafkaRequest<AddOffsetsToTxnRequest> request) throws ServiceException {
        AddOffsetsToTxnRequestData data = request.body().data();
        var producer = new ProducerEpoch(data.producerId(), data.producerEpoch());
        authorize(request.call(), data.transactionalId(), data.groupId());
        EmbeddedCoordinator _ = groups.coordinator(); // creates the log
        try (var _ = guard.enter(request, data.transactionalId(), producer)) {
            transactions.joinInternal(request.call(), data.transactionalId(), producer, Groups.LOG_NAME);
        }
        return new AddOffsetsToTxnResponse(new AddOffsetsToTxnResponseData());
    }

    private TxnOffsetCommitResponse commit(KafkaRequest<TxnOffsetCommitRequest> request) throws ServiceException {
        TxnOffsetCommitRequestData data = request.body().data().duplicate();
        var producer = new ProducerEpoch(data.producerId(), data.producerEpoch());
        CallContext call = request.call();
        authorize(call, data.transactionalId(), data.groupId());
        EmbeddedCoordinator coordinator = groups.coordinator();
        var response = TxnOffsetCommitResponse.newBuilder(false);
        var offsets = new CommitCheck(
                access,
                coordinator,
                call,
                data.groupId(),
                data.topics().stream().map(topic -> topic.name()),
                response::addPartition);
        for (var topic : data.topics()) {
            offsets.removeRefused(
                    topic.name(),
                    topic.partitions(),
                    TxnOffsetCommitRequestPartition::partitionIndex,
                    TxnOffsetCommitRequestPartition::committedMetadata);
        }
        data.topics().removeIf(topic -> topic.partitions().isEmpty());
        data.topics().forEach(topic -> topic.setTopicId(offsets.topicId(topic.name())));
        Errors refusal = verify(call, data.transactionalId(), producer);
        if (refusal != Errors.NONE) {
            response.merge(TxnOffsetCommitRequest.getErrorResponse(data, refusal));
        } else if (!data.topics().isEmpty()) {
            try (var _ = guard.enter(request, data.transactionalId(), producer)) {
                if (!transactions.hasJoined(Groups.LOG_NAME, producer)) {
                    if (!DelayedRequestGuard.joinsImplicitly(request.body())) {
                        // The state machine would refuse the offsets as well, but only after the coordinator has
                        // created the group.
                        Errors error = TransactionErrors.notJoined(request.body());
                        return response.merge(TxnOffsetCommitRequest.getErrorResponse(data, error))
                                .build();
                    }
                    transactions.joinInternal(call, data.transactionalId(), producer, Groups.LOG_NAME);
                }
                response.merge(coordinator.commitInTransaction(request.context(), data));
            }
        }
        return response.build();
    }

    private void authorize(CallContext call, String transactionalId, String group) throws ServiceException {
        transactions.authorize(call, transactionalId);
        access.checkGroup(call, ServiceOperation.MOVE_CURSOR, group).maybeThrow();
    }

    /** Checks that the producer belongs to the id for which the caller has permission. The state machine checks the rest. */
    private Errors verify(CallContext call, String transactionalId, ProducerEpoch producer) throws ServiceException {
        return transactions
                .describe(call, transactionalId)
                .map(TransactionInfo::producer)
                .filter(current -> current.producerId() == producer.producerId())
                .map(current -> current.equals(producer) ? Errors.NONE : Errors.INVALID_PRODUCER_EPOCH)
                .orElse(Errors.INVALID_PRODUCER_ID_MAPPING);
    }
}
