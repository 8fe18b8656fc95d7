package io.walnut.node.kafka;

import io.walnut.node.KafkaModule;
import io.walnut.node.kafka.admin.AdminApis;
import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.fetch.DescribeProducersApi;
import io.walnut.node.kafka.fetch.FetchApi;
import io.walnut.node.kafka.fetch.ListOffsetsApi;
import io.walnut.node.kafka.group.Groups;
import io.walnut.node.kafka.produce.ProduceApi;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.transaction.DelayedRequestGuard;
import io.walnut.node.kafka.transaction.ProducerIdApi;
import io.walnut.node.kafka.transaction.TransactionAdminApi;
import io.walnut.node.kafka.transaction.TransactionApi;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaPort;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.cluster.LeadershipView;
import java.io.IOException;
import java.util.function.Consumer;

/** Assembles the handlers of all requests, and opens the Kafka ports. */
public final class KafkaProtocol implements KafkaModule {
    @Override
    public void start(NodeParts node, Consumer<AutoCloseable> opened) throws IOException {
        try {
            open(node, opened);
        } catch (LinkageError e) {
            String found = KafkaLibraries.found();
            if (found.equals(KafkaLibraries.VERSION)) {
                throw e;
            }
            throw KafkaLibraries.mismatch(found, e);
        }
    }

    private static void open(NodeParts node, Consumer<AutoCloseable> opened) throws IOException {
        Topics topics = new Topics(node.service(), node.config());
        Brokers brokers = new Brokers(node.cluster(), node.config());
        opened.accept(brokers);
        Groups groups = new Groups(node.service(), node.cluster(), topics, node.config(), node.metrics());
        opened.accept(groups);
        Apis apis = new Apis(node.service().catalog()::stateVersion);
        new AdminApis(node.service(), node.forwarded(), topics, brokers, node.config()).addTo(apis);
        DelayedRequestGuard guard =
                addRecordApis(apis, node.service(), node.cluster().leadership(), topics, brokers);
        new TransactionAdminApi(node.service(), node.cluster(), topics).addTo(apis);
        groups.addTo(apis, brokers, guard);

        opened.accept(KafkaPort.open(
                node.config(), apis, node.access(), node.service().access()::catchUp, node.metrics()));
    }

    /** Adds the handlers that write and read records, which also run in the simulation. Returns the guard of their transactions. */
    public static DelayedRequestGuard addRecordApis(
            Apis apis, NodeService service, LeadershipView leadership, Topics topics, Brokers brokers) {
        var guard = new DelayedRequestGuard(service, leadership);
        new ProduceApi(service, leadership, topics, guard).addTo(apis);
        new FetchApi(service, topics, brokers).addTo(apis);
        new ListOffsetsApi(service, topics).addTo(apis);
        new ProducerIdApi(service).addTo(apis);
        new DescribeProducersApi(service, topics).addTo(apis);
        new TransactionApi(service, topics, guard).addTo(apis);
        return guard;
    }
}
