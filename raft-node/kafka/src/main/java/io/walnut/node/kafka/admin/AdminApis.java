package io.walnut.node.kafka.admin;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.cluster.ForwardedCalls;
import io.walnut.node.service.log.LogCatalog;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.AlterConfigsRequest;
import org.apache.kafka.common.requests.AlterPartitionReassignmentsRequest;
import org.apache.kafka.common.requests.AlterUserScramCredentialsRequest;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.CreatePartitionsRequest;
import org.apache.kafka.common.requests.CreateTopicsRequest;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteRecordsRequest;
import org.apache.kafka.common.requests.DeleteTopicsRequest;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeClusterRequest;
import org.apache.kafka.common.requests.DescribeConfigsRequest;
import org.apache.kafka.common.requests.DescribeLogDirsRequest;
import org.apache.kafka.common.requests.DescribeUserScramCredentialsRequest;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.ListPartitionReassignmentsRequest;
import org.apache.kafka.common.requests.MetadataRequest;

/** The handlers of this package, with the versions of their requests. */
public final class AdminApis {
    private final LeaderDispatch leader;
    private final MetadataApi metadata;
    private final ClusterInfoApi cluster;
    private final TopicChangeApi changes;
    private final DeleteRecordsApi records;
    private final DescribeConfigsApi describeConfigs;
    private final AlterConfigsApi alterConfigs;
    private final ReassignmentApi reassignments;
    private final AclApi acls;
    private final ScramApi users;

    public AdminApis(NodeService service, ForwardedCalls forwarded, Topics topics, Brokers brokers, NodeConfig config) {
        LogCatalog logs = service.catalog();
        var access = new TopicAccess(topics);
        var dynamic = new DynamicConfigs(service);
        var schemas = ConfigSchemas.of(config);
        this.leader = new LeaderDispatch(logs, brokers, forwarded);
        this.metadata = new MetadataApi(
                logs, topics, access, brokers, leader, config.kafka().autoCreate());
        this.cluster = new ClusterInfoApi(logs, topics, brokers, config.dataDir());
        this.changes = new TopicChangeApi(
                logs,
                service.deletes(),
                topics,
                access,
                brokers,
                dynamic,
                schemas.topic(),
                config.kafka().partitions());
        this.records = new DeleteRecordsApi(logs, service.trims(), topics, brokers);
        this.describeConfigs = new DescribeConfigsApi(logs, access, dynamic, schemas);
        this.alterConfigs = new AlterConfigsApi(logs, service.alters(), topics, access, dynamic, schemas);
        this.reassignments = new ReassignmentApi(logs, access, alterConfigs);
        this.acls = new AclApi(service.access());
        this.users = new ScramApi(service.access());
    }

    public void addTo(Apis apis) {
        apis.add(ApiKeys.METADATA, 0, 12, MetadataRequest.class, metadata::handle);
        apis.add(ApiKeys.DESCRIBE_CLUSTER, 0, 2, DescribeClusterRequest.class, cluster::describe);
        apis.add(ApiKeys.DESCRIBE_LOG_DIRS, 1, 5, DescribeLogDirsRequest.class, cluster::describeLogDirs);
        apis.add(
                ApiKeys.LIST_PARTITION_REASSIGNMENTS,
                0,
                0,
                ListPartitionReassignmentsRequest.class,
                cluster::listReassignments);
        apis.add(ApiKeys.DELETE_RECORDS, 0, 2, DeleteRecordsRequest.class, records::handle);
        apis.add(ApiKeys.DESCRIBE_CONFIGS, 1, 4, DescribeConfigsRequest.class, describeConfigs::handle);
        leader.add(apis, ApiKeys.CREATE_TOPICS, 2, 7, CreateTopicsRequest.class, changes::create);
        leader.add(apis, ApiKeys.DELETE_TOPICS, 1, 6, DeleteTopicsRequest.class, changes::delete);
        leader.add(apis, ApiKeys.CREATE_PARTITIONS, 0, 3, CreatePartitionsRequest.class, changes::grow);
        leader.add(apis, ApiKeys.ALTER_CONFIGS, 0, 2, AlterConfigsRequest.class, alterConfigs::replace);
        leader.add(
                apis,
                ApiKeys.INCREMENTAL_ALTER_CONFIGS,
                0,
                1,
                IncrementalAlterConfigsRequest.class,
                alterConfigs::update);
        leader.add(
                apis,
                ApiKeys.ALTER_PARTITION_REASSIGNMENTS,
                0,
                0,
                AlterPartitionReassignmentsRequest.class,
                reassignments::handle);
        apis.add(ApiKeys.DESCRIBE_ACLS, 1, 3, DescribeAclsRequest.class, acls::describe);
        leader.add(apis, ApiKeys.CREATE_ACLS, 1, 3, CreateAclsRequest.class, acls::create);
        leader.add(apis, ApiKeys.DELETE_ACLS, 1, 3, DeleteAclsRequest.class, acls::delete);
        apis.add(
                ApiKeys.DESCRIBE_USER_SCRAM_CREDENTIALS,
                0,
                0,
                DescribeUserScramCredentialsRequest.class,
                users::describe);
        leader.add(
                apis, ApiKeys.ALTER_USER_SCRAM_CREDENTIALS, 0, 0, AlterUserScramCredentialsRequest.class, users::alter);
        AbsentFeatures.addTo(apis);
        leader.serveFollowers();
    }
}
