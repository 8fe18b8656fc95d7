package io.walnut.node.kafka.group;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.transaction.TransactionErrors;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.security.Scope;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.producer.TransactionOperations;
import java.util.List;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.FindCoordinatorResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.FindCoordinatorRequest;
import org.apache.kafka.common.requests.FindCoordinatorRequest.CoordinatorType;
import org.apache.kafka.common.requests.FindCoordinatorResponse;

/** Names the leader as the coordinator of every group and transactional id. Any node answers, without counting towards a quota. */
final class FindCoordinatorApi {
    private final Brokers brokers;
    private final GroupAccess access;
    private final TransactionOperations transactions;

    FindCoordinatorApi(Brokers brokers, GroupAccess access, TransactionOperations transactions) {
        this.brokers = brokers;
        this.access = access;
        this.transactions = transactions;
    }

    void addTo(Apis apis) {
        apis.add(ApiKeys.FIND_COORDINATOR, 0, 5, FindCoordinatorRequest.class, this::find);
    }

    private FindCoordinatorResponse find(KafkaRequest<FindCoordinatorRequest> request) {
        FindCoordinatorRequestData data = request.body().data();
        boolean batched = request.body().version() >= FindCoordinatorRequest.MIN_BATCHED_VERSION;
        Node leader = brokers.view(request.external()).leader().orElse(Node.noNode());
        var response = new FindCoordinatorResponseData();
        for (String key : batched ? data.coordinatorKeys() : List.of(data.key())) {
            Errors error = check(request.call(), data.keyType(), key);
            if (error == Errors.NONE && leader.isEmpty()) {
                error = Errors.COORDINATOR_NOT_AVAILABLE;
            }
            Node node = error == Errors.NONE ? leader : Node.noNode();
            if (!batched) {
                return FindCoordinatorResponse.prepareOldResponse(error, node);
            }
            response.coordinators().add(FindCoordinatorResponse.prepareCoordinatorResponse(error, key, node));
        }
        return new FindCoordinatorResponse(response);
    }

    private Errors check(CallContext call, byte type, String key) {
        if (type == CoordinatorType.GROUP.id()) {
            return access.checkGroup(call, ServiceOperation.DESCRIBE, key);
        }
        if (type != CoordinatorType.TRANSACTION.id()) {
            return Errors.INVALID_REQUEST;
        }
        try {
            // Describing a transaction needs less than using its id, and begins with this request too.
            if (!call.may(ServiceOperation.DESCRIBE, Scope.TRANSACTIONAL_IDS + key)) {
                transactions.authorize(call, key);
            }
            return Errors.NONE;
        } catch (ServiceException e) {
            return TransactionErrors.of(e);
        }
    }
}
