package io.walnut.node.kafka;

import io.walnut.node.KafkaModule;
import io.walnut.node.kafka.admin.AdminApis;
import io.walnut.node.kafka.broker.Brokers;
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
import java.io.IOException;
import java.util.function.Consumer;

/** Assembles the handlers of all requests, and opens the Kafka ports. */
public final class KafkaProtocol implements KafkaModule {
    @Override
    public void start(NodeParts node, Consumer<AutoCloseable> opened) throws IOException {
        Topics topics = new Topics(node.service(), node.config());
        Brokers brokers = new Brokers(node.cluster(), node.config());
        opened.accept(brokers);
        Groups groups = new Groups(node.service(), node.cluster(), topics, node.config(), node.metrics());
        opened.accept(groups);
        DelayedRequestGuard guard =
                new DelayedRequestGuard(node.cluster(), node.service().transactions());

        Apis apis = new Apis();
        new AdminApis(node.service(), node.forwarded(), topics, brokers, node.config()).addTo(apis);
        new ProduceApi(node.service(), node.cluster(), topics, guard).addTo(apis);
        new FetchApi(node.service(), topics, brokers).addTo(apis);
        new ListOffsetsApi(node.service(), topics).addTo(apis);
        new ProducerIdApi(node.service().transactions()).addTo(apis);
        new TransactionApi(node.service(), topics, guard).addTo(apis);
        new TransactionAdminApi(node.service().transactions(), node.cluster(), topics).addTo(apis);
        groups.addTo(apis, brokers, guard);

        opened.accept(KafkaPort.open(node.config(), apis, node.access(), node.metrics()));
    }
}
