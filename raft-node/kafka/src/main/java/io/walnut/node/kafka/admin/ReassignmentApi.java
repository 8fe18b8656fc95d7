package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.StateVersion;
import java.util.List;
import java.util.Set;
import org.apache.kafka.common.errors.InvalidReplicaAssignmentException;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.message.AlterPartitionReassignmentsRequestData.ReassignablePartition;
import org.apache.kafka.common.message.AlterPartitionReassignmentsRequestData.ReassignableTopic;
import org.apache.kafka.common.message.AlterPartitionReassignmentsResponseData;
import org.apache.kafka.common.message.AlterPartitionReassignmentsResponseData.ReassignablePartitionResponse;
import org.apache.kafka.common.message.AlterPartitionReassignmentsResponseData.ReassignableTopicResponse;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AlterPartitionReassignmentsRequest;
import org.apache.kafka.common.requests.AlterPartitionReassignmentsResponse;
import org.apache.kafka.common.requests.ApiError;

/**
 * Changes the replication factor that a topic reports, at the leader. No record moves, because every member stores every partition.
 * Without this request, Terraform changes a factor by deleting the topic and creating it again. Thread-safe.
 */
final class ReassignmentApi {
    /** Bounds the size of Metadata responses, because a factor may exceed the number of voters. */
    private static final int MAX_FACTOR = 16;

    private final LogCatalog logs;
    private final TopicAccess access;
    private final AlterConfigsApi configs;

    ReassignmentApi(LogCatalog logs, TopicAccess access, AlterConfigsApi configs) {
        this.logs = logs;
        this.access = access;
        this.configs = configs;
    }

    AlterPartitionReassignmentsResponse handle(CallContext call, AlterPartitionReassignmentsRequest request) {
        AdminRequests.checkDistinct(request.data().topics(), ReassignableTopic::name);
        return new AlterPartitionReassignmentsResponse(new AlterPartitionReassignmentsResponseData()
                .setErrorMessage(null)
                .setResponses(AdminRequests.concurrently(request.data().topics(), topic -> respond(call, topic))));
    }

    private ReassignableTopicResponse respond(CallContext call, ReassignableTopic asked) {
        ApiError ofTopic = AdminRequests.attempt(() -> reassign(call, asked));
        var response = new ReassignableTopicResponse().setName(asked.name());
        for (ReassignablePartition partition : asked.partitions()) {
            ApiError error = ofTopic.isSuccess() && partition.replicas() == null
                    ? new ApiError(Errors.NO_REASSIGNMENT_IN_PROGRESS)
                    : ofTopic;
            // A message for each of very many partitions would make the response far larger than the request.
            String message = response.partitions().isEmpty() ? error.message() : null;
            response.partitions()
                    .add(new ReassignablePartitionResponse()
                            .setPartitionIndex(partition.partitionIndex())
                            .setErrorCode(error.error().code())
                            .setErrorMessage(message));
        }
        return response;
    }

    private void reassign(CallContext call, ReassignableTopic asked) throws ServiceException {
        Topic topic = access.require(call, asked.name());
        for (ReassignablePartition partition : asked.partitions()) {
            if (partition.partitionIndex() < 0 || partition.partitionIndex() >= topic.partitions()) {
                throw new UnknownTopicOrPartitionException(
                        "topic '" + topic.name() + "' has no partition " + partition.partitionIndex());
            }
        }
        List<List<Integer>> assignments = asked.partitions().stream()
                .filter(partition -> partition.replicas() != null)
                .map(ReassignablePartition::replicas)
                .toList();
        if (assignments.isEmpty()) {
            return;
        }
        int factor = factorOf(assignments);
        if (!logs.supports(StateVersion.TOPIC_DECLARATIONS)) {
            throw new PolicyViolationException("a replication factor needs version " + StateVersion.TOPIC_DECLARATIONS
                    + " of the state, but the cluster has version " + logs.stateVersion()
                    + "; try again when the upgrade is finalized");
        }
        configs.changeTopic(call, topic, Set.of(), false, before -> before.withReplicationFactor(factor));
    }

    /** Returns the replication factor that follows from the replicas of one or more partitions. */
    static int factorOf(List<List<Integer>> assignments) {
        int factor = assignments.getFirst().size();
        for (List<Integer> replicas : assignments) {
            if (replicas.isEmpty()
                    || replicas.size() != factor
                    || replicas.stream().distinct().count() != factor) {
                throw new InvalidReplicaAssignmentException("a partition has the replicas " + replicas
                        + "; expected distinct brokers, at least one, and equally many for each partition");
            }
        }
        return checkFactor(factor);
    }

    static int checkFactor(int factor) {
        if (factor < 1 || factor > MAX_FACTOR) {
            throw new InvalidReplicationFactorException(
                    "the replication factor is " + factor + "; expected 1 to " + MAX_FACTOR);
        }
        return factor;
    }
}
