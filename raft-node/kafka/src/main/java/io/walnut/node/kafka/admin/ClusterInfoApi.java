package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogName;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.EndpointType;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.errors.MismatchedEndpointTypeException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.UnsupportedEndpointTypeException;
import org.apache.kafka.common.message.DescribeClusterResponseData;
import org.apache.kafka.common.message.DescribeClusterResponseData.DescribeClusterBroker;
import org.apache.kafka.common.message.DescribeLogDirsResponseData;
import org.apache.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsPartition;
import org.apache.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsResult;
import org.apache.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsTopic;
import org.apache.kafka.common.message.ListPartitionReassignmentsResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.DescribeClusterRequest;
import org.apache.kafka.common.requests.DescribeClusterResponse;
import org.apache.kafka.common.requests.DescribeLogDirsRequest;
import org.apache.kafka.common.requests.DescribeLogDirsResponse;
import org.apache.kafka.common.requests.ListPartitionReassignmentsRequest;
import org.apache.kafka.common.requests.ListPartitionReassignmentsResponse;

/** Answers DescribeCluster, DescribeLogDirs and ListPartitionReassignments from this node's view. Thread-safe. */
final class ClusterInfoApi {
    private static final Map<AclOperation, ServiceOperation> OPERATIONS = Map.of(
            AclOperation.DESCRIBE, ServiceOperation.INSPECT,
            AclOperation.DESCRIBE_CONFIGS, ServiceOperation.STATUS,
            AclOperation.IDEMPOTENT_WRITE, ServiceOperation.STATUS,
            AclOperation.CREATE, ServiceOperation.CREATE, // on the empty name, which only a grant on all logs covers
            AclOperation.ALTER, ServiceOperation.CHANGE_ACCESS,
            AclOperation.ALTER_CONFIGS, ServiceOperation.CONFIGURE,
            AclOperation.CLUSTER_ACTION, ServiceOperation.CHANGE_CLUSTER);

    private static final int PARTITION_BYTES = 200;

    private final LogCatalog logs;
    private final Topics topics;
    private final Brokers brokers;
    private final Path dataDirectory;

    ClusterInfoApi(LogCatalog logs, Topics topics, Brokers brokers, Path dataDirectory) {
        this.logs = logs;
        this.topics = topics;
        this.brokers = brokers;
        this.dataDirectory = dataDirectory;
    }

    static int authorizedOperations(CallContext call) {
        return TopicAccess.bits(OPERATIONS, call, "");
    }

    DescribeClusterResponse describe(KafkaRequest<DescribeClusterRequest> request) throws ServiceException {
        admit(request.call(), ServiceOperation.STATUS);
        EndpointType type = EndpointType.fromId(request.body().data().endpointType());
        if (type == EndpointType.UNKNOWN) {
            throw new UnsupportedEndpointTypeException("the endpoint type "
                    + request.body().data().endpointType() + " does not exist; ask for brokers (1)");
        }
        if (type != EndpointType.BROKER) {
            throw new MismatchedEndpointTypeException(
                    "Walnut has no separate controllers; connect with bootstrap.servers");
        }
        Brokers.View view = brokers.view(request.external());
        var response =
                new DescribeClusterResponseData().setClusterId(view.clusterId()).setControllerId(view.controllerId());
        for (Node node : view.nodes()) {
            response.brokers()
                    .add(new DescribeClusterBroker()
                            .setBrokerId(node.id())
                            .setHost(node.host())
                            .setPort(node.port())
                            .setRack(node.rack()));
        }
        if (request.body().data().includeClusterAuthorizedOperations()) {
            response.setClusterAuthorizedOperations(authorizedOperations(request.call()));
        }
        return new DescribeClusterResponse(response);
    }

    /** Every member has every partition, so none is ever being reassigned. */
    ListPartitionReassignmentsResponse listReassignments(KafkaRequest<ListPartitionReassignmentsRequest> request)
            throws ServiceException {
        admit(request.call(), ServiceOperation.STATUS);
        return new ListPartitionReassignmentsResponse(
                new ListPartitionReassignmentsResponseData().setErrorMessage(null));
    }

    /** Reports the size of each partition. Partitions that do not exist are left out, as in Kafka. */
    DescribeLogDirsResponse describeLogDirs(KafkaRequest<DescribeLogDirsRequest> request) throws ServiceException {
        admit(request.call(), ServiceOperation.INSPECT);
        long count = partitions(request.call(), request.body())
                .limit(AdminRequests.MAX_DESCRIBED + 1)
                .count();
        if (count > AdminRequests.MAX_DESCRIBED) {
            throw new PolicyViolationException(
                    "a response can describe at most " + AdminRequests.MAX_DESCRIBED + " partitions");
        }
        AdminRequests.reserve(request, count * PARTITION_BYTES);
        Map<String, DescribeLogDirsTopic> sizes = new TreeMap<>();
        for (TopicPartition partition :
                partitions(request.call(), request.body()).toList()) {
            logs.sizeBytes(topics.logName(partition.topic(), partition.partition()))
                    .ifPresent(bytes -> sizes.computeIfAbsent(
                                    partition.topic(), name -> new DescribeLogDirsTopic().setName(name))
                            .partitions()
                            .add(new DescribeLogDirsPartition()
                                    .setPartitionIndex(partition.partition())
                                    .setPartitionSize(bytes)));
        }
        var directory = new DescribeLogDirsResult()
                .setLogDir(dataDirectory.toAbsolutePath().toString())
                .setTopics(List.copyOf(sizes.values()));
        try {
            FileStore disk = Files.getFileStore(dataDirectory);
            directory.setTotalBytes(disk.getTotalSpace()).setUsableBytes(disk.getUsableSpace());
        } catch (IOException e) {
            directory.setErrorCode(Errors.KAFKA_STORAGE_ERROR.code());
        }
        return new DescribeLogDirsResponse(new DescribeLogDirsResponseData().setResults(List.of(directory)));
    }

    /** The permission on the cluster covers all topics, except those of unfinished restores. */
    private Stream<TopicPartition> partitions(CallContext call, DescribeLogDirsRequest request) {
        return partitions(request)
                .filter(each ->
                        !LogName.isOfRestore(each.topic()) || call.may(ServiceOperation.DESCRIBE, each.topic()));
    }

    private Stream<TopicPartition> partitions(DescribeLogDirsRequest request) {
        return request.isAllTopicPartitions()
                ? topics.list()
                        .flatMap(topic -> IntStream.range(0, topic.partitions())
                                .mapToObj(index -> new TopicPartition(topic.name(), index)))
                : request.data().topics().stream()
                        .flatMap(asked -> topics.find(asked.topic()).stream()
                                .flatMap(topic -> asked.partitions().stream()
                                        .filter(index -> index >= 0 && index < topic.partitions())
                                        .map(index -> new TopicPartition(topic.name(), index))));
    }

    private void admit(CallContext call, ServiceOperation operation) throws ServiceException {
        AdminRequests.authorizeOnCluster(call, operation);
        AdminRequests.admit(logs, call);
    }
}
