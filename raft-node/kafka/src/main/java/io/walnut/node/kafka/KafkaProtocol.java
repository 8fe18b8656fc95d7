package io.walnut.node.kafka;

import io.walnut.node.KafkaModule;
import io.walnut.node.kafka.transaction.ProducerIdApi;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaPort;
import java.io.IOException;
import java.util.function.Consumer;

/** Assembles the handlers of all requests, and opens the Kafka ports. */
public final class KafkaProtocol implements KafkaModule {
    @Override
    public void start(NodeParts node, Consumer<AutoCloseable> opened) throws IOException {
        Apis apis = new Apis();
        new ProducerIdApi().addTo(apis);

        opened.accept(KafkaPort.open(node.config(), apis, node.access(), node.metrics()));
    }
}
