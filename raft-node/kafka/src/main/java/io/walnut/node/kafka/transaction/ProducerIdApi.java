package io.walnut.node.kafka.transaction;

import static io.walnut.node.kafka.transaction.TransactionErrors.withTransactionErrors;

import io.walnut.node.kafka.admin.DynamicConfigs;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.producer.TransactionOperations;
import io.walnut.wal.logs.ProducerEpoch;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.InitProducerIdResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.InitProducerIdRequest;
import org.apache.kafka.common.requests.InitProducerIdResponse;

/** Gives producers their ids and epochs. */
public final class ProducerIdApi {
    private static final int NONE = -1;

    private final TransactionOperations transactions;
    private final RandomGenerator random;
    private final DynamicConfigs settings;

    public ProducerIdApi(NodeService service) {
        this.transactions = service.transactions();
        this.settings = new DynamicConfigs(service);
        this.random = service.environment().random();
    }

    public void addTo(Apis apis) {
        apis.add(ApiKeys.INIT_PRODUCER_ID, 0, 5, InitProducerIdRequest.class, withTransactionErrors(this::init));
    }

    /** A producer without a transactional id gets a random id, so any node can answer without a write. */
    private InitProducerIdResponse init(KafkaRequest<InitProducerIdRequest> request) throws ServiceException {
        InitProducerIdRequestData data = request.body().data();
        ProducerEpoch producer = data.transactionalId() == null
                ? new ProducerEpoch(random.nextLong(1, Long.MAX_VALUE), 0)
                : nextEpoch(request.call(), data);
        return new InitProducerIdResponse(new InitProducerIdResponseData()
                .setProducerId(producer.producerId())
                .setProducerEpoch((short) producer.epoch()));
    }

    private ProducerEpoch nextEpoch(CallContext call, InitProducerIdRequestData data) throws ServiceException {
        transactions.authorize(call, data.transactionalId());
        int timeoutMs = data.transactionTimeoutMs();
        if (timeoutMs < 1 || timeoutMs > settings.ofCoordinators().maxTransactionTimeoutMs()) {
            throw Errors.INVALID_TRANSACTION_TIMEOUT.exception();
        }
        boolean isNew = data.producerId() == NONE && data.producerEpoch() == NONE;
        if (!isNew && (data.producerId() < 0 || data.producerEpoch() < 0)) {
            throw new InvalidRequestException("found only one of producer id and epoch, expected both or neither");
        }
        return transactions.init(
                call,
                data.transactionalId(),
                timeoutMs,
                isNew ? null : new ProducerEpoch(data.producerId(), data.producerEpoch()));
    }
}
