package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.wire.Apis;
import java.util.List;
import java.util.Objects;
import org.apache.kafka.common.message.DescribeClientQuotasResponseData;
import org.apache.kafka.common.message.ElectLeadersRequestData;
import org.apache.kafka.common.message.ElectLeadersResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.DescribeClientQuotasRequest;
import org.apache.kafka.common.requests.DescribeClientQuotasResponse;
import org.apache.kafka.common.requests.ElectLeadersRequest;
import org.apache.kafka.common.requests.ElectLeadersResponse;

/**
 * Answers the requests for features that Walnut does not have. Some tools send them without negotiating, and others infer the version of
 * Kafka from the requests that a broker lists.
 */
final class AbsentFeatures {

    private AbsentFeatures() {}

    static void addTo(Apis apis) {
        String tokens = "Walnut has no delegation tokens; use a password or an access token";
        refuse(apis, ApiKeys.CREATE_DELEGATION_TOKEN, Errors.DELEGATION_TOKEN_AUTH_DISABLED, tokens);
        refuse(apis, ApiKeys.RENEW_DELEGATION_TOKEN, Errors.DELEGATION_TOKEN_AUTH_DISABLED, tokens);
        refuse(apis, ApiKeys.EXPIRE_DELEGATION_TOKEN, Errors.DELEGATION_TOKEN_AUTH_DISABLED, tokens);
        refuse(apis, ApiKeys.DESCRIBE_DELEGATION_TOKEN, Errors.DELEGATION_TOKEN_AUTH_DISABLED, tokens);
        refuse(apis, ApiKeys.ALTER_REPLICA_LOG_DIRS, Errors.LOG_DIR_NOT_FOUND, "a node has only one data directory");
        apis.add(ApiKeys.ELECT_LEADERS, 0, 2, ElectLeadersRequest.class, request -> noElection(request.body()));
        refuse(
                apis,
                ApiKeys.ALTER_CLIENT_QUOTAS,
                Errors.POLICY_VIOLATION,
                "Walnut has quotas of its own; set quota.client-bytes on the nodes");
        apis.add(
                ApiKeys.DESCRIBE_CLIENT_QUOTAS,
                0,
                1,
                DescribeClientQuotasRequest.class,
                _ -> new DescribeClientQuotasResponse(new DescribeClientQuotasResponseData().setErrorMessage(null)));
    }

    /** No node is preferred, so every partition has the leader that it should have. */
    private static ElectLeadersResponse noElection(ElectLeadersRequest request) {
        var response = new ElectLeadersResponseData();
        for (var topic : Objects.requireNonNullElse(
                request.data().topicPartitions(), List.<ElectLeadersRequestData.TopicPartitions>of())) {
            response.replicaElectionResults()
                    .add(new ElectLeadersResponseData.ReplicaElectionResult()
                            .setTopic(topic.topic())
                            .setPartitionResult(topic.partitions().stream()
                                    .map(index -> new ElectLeadersResponseData.PartitionResult()
                                            .setPartitionId(index)
                                            .setErrorCode(Errors.ELECTION_NOT_NEEDED.code())
                                            .setErrorMessage(null))
                                    .toList()));
        }
        return new ElectLeadersResponse(response);
    }

    private static void refuse(Apis apis, ApiKeys key, Errors error, String reason) {
        apis.add(key, key.oldestVersion(), key.latestVersion(false), AbstractRequest.class, _ -> {
            throw error.exception(reason);
        });
    }
}
