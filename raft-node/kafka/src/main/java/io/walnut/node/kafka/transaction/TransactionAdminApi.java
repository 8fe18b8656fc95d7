package io.walnut.node.kafka.transaction;

import static io.walnut.node.kafka.transaction.TransactionErrors.withTransactionErrors;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.ClientRegex;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.producer.TransactionOperations;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.TransactionInfo;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.common.errors.CoordinatorLoadInProgressException;
import org.apache.kafka.common.message.DescribeTransactionsResponseData;
import org.apache.kafka.common.message.DescribeTransactionsResponseData.TopicData;
import org.apache.kafka.common.message.ListTransactionsRequestData;
import org.apache.kafka.common.message.ListTransactionsResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.DescribeTransactionsRequest;
import org.apache.kafka.common.requests.DescribeTransactionsResponse;
import org.apache.kafka.common.requests.ListTransactionsRequest;
import org.apache.kafka.common.requests.ListTransactionsResponse;
import org.jspecify.annotations.Nullable;

/** Lists and describes transactions. */
public final class TransactionAdminApi {
    private final TransactionOperations transactions;
    private final ClusterOperations cluster;
    private final Topics topics;
    private final InstantSource clock;

    public TransactionAdminApi(NodeService service, ClusterOperations cluster, Topics topics) {
        this.transactions = service.transactions();
        this.clock = service.environment();
        this.cluster = cluster;
        this.topics = topics;
    }

    public void addTo(Apis apis) {
        apis.add(ApiKeys.LIST_TRANSACTIONS, 0, 2, ListTransactionsRequest.class, withTransactionErrors(this::list));
        apis.add(ApiKeys.DESCRIBE_TRANSACTIONS, 0, 0, DescribeTransactionsRequest.class, this::describe);
    }

    /** Clients ask every broker and join the answers, so only the leader lists transactions. */
    private ListTransactionsResponse list(KafkaRequest<ListTransactionsRequest> request) throws ServiceException {
        ListTransactionsRequestData filter = request.body().data();
        Predicate<String> ids = matcher(filter.transactionalIdPattern());
        List<TransactionInfo> all;
        try {
            all = transactions.list(request.call());
        } catch (ServiceException e) {
            if (e.isRetryable()) {
                throw new CoordinatorLoadInProgressException(
                        e.getMessage()); // the only error after which clients retry
            }
            throw e;
        }
        Set<String> states = Set.copyOf(filter.stateFilters());
        Set<Long> producers = Set.copyOf(filter.producerIdFilters());
        var response = new ListTransactionsResponseData()
                .setUnknownStateFilters(states.stream()
                        .filter(state -> TransactionState.parse(state) == TransactionState.UNKNOWN)
                        .toList());
        if (cluster.termStatus().leading()) {
            long nowMs = clock.millis();
            response.setTransactionStates(all.stream()
                    .filter(each -> ids.test(each.id()))
                    .filter(each -> states.isEmpty() || states.contains(stateOf(each)))
                    .filter(each -> producers.isEmpty()
                            || producers.contains(each.producer().producerId()))
                    .filter(each -> filter.durationFilter() < 0
                            || (isOpen(each) && nowMs - each.sinceMs() > filter.durationFilter()))
                    .map(each -> new ListTransactionsResponseData.TransactionState()
                            .setTransactionalId(each.id())
                            .setProducerId(each.producer().producerId())
                            .setTransactionState(stateOf(each)))
                    .toList());
        }
        return new ListTransactionsResponse(response);
    }

    private static Predicate<String> matcher(@Nullable String pattern) {
        return pattern == null || pattern.isEmpty() ? _ -> true : ClientRegex.compile(pattern)::matches;
    }

    private DescribeTransactionsResponse describe(KafkaRequest<DescribeTransactionsRequest> request) {
        var response = new DescribeTransactionsResponseData();
        boolean unavailable = false;
        for (String id : new LinkedHashSet<>(request.body().data().transactionalIds())) {
            var state = new DescribeTransactionsResponseData.TransactionState().setTransactionalId(id);
            response.transactionStates().add(state);
            if (unavailable) { // each further id could wait as long as the one that has failed
                state.setErrorCode(Errors.COORDINATOR_NOT_AVAILABLE.code());
                continue;
            }
            try {
                transactions
                        .describe(request.call(), id)
                        .ifPresentOrElse(
                                found -> fill(state, request.call(), found),
                                () -> state.setErrorCode(Errors.TRANSACTIONAL_ID_NOT_FOUND.code()));
            } catch (ServiceException e) {
                state.setErrorCode(TransactionErrors.of(e).code());
                unavailable = e.isRetryable();
            }
        }
        return new DescribeTransactionsResponse(response);
    }

    private void fill(
            DescribeTransactionsResponseData.TransactionState state, CallContext call, TransactionInfo transaction) {
        state.setTransactionState(stateOf(transaction))
                .setProducerId(transaction.producer().producerId())
                .setProducerEpoch((short) transaction.producer().epoch())
                .setTransactionTimeoutMs(transaction.timeoutMs())
                .setTransactionStartTimeMs(isOpen(transaction) ? transaction.sinceMs() : -1);
        Map<String, List<Integer>> partitions = new TreeMap<>();
        for (LogInfo log : transactions.logsOf(call, transaction)) {
            topics.topicOf(log.name())
                    .ifPresent(topic -> partitions
                            .computeIfAbsent(topic.name(), _ -> new ArrayList<>())
                            .add(
                                    topic.plain()
                                            ? 0
                                            : Integer.parseInt(log.name()
                                                    .substring(topic.name().length() + 1))));
        }
        partitions.forEach((topic, numbers) ->
                state.topics().add(new TopicData().setTopic(topic).setPartitions(numbers)));
    }

    private static boolean isOpen(TransactionInfo transaction) {
        return transaction.status() == TransactionInfo.Status.OPEN;
    }

    private static String stateOf(TransactionInfo transaction) {
        TransactionState state = switch (transaction.status()) {
            case EMPTY -> TransactionState.EMPTY;
            case OPEN -> TransactionState.ONGOING;
            case COMMITTED -> TransactionState.COMPLETE_COMMIT;
            case ABORTED -> TransactionState.COMPLETE_ABORT;
        };
        return state.toString();
    }
}
