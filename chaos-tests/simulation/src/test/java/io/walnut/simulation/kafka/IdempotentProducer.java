package io.walnut.simulation.kafka;

import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.ProducerEpoch;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.InitProducerIdRequest;
import org.apache.kafka.common.requests.InitProducerIdResponse;

/** A producer that runs for ever. Like the Java client, it raises its epoch by itself when it gives up a batch. */
final class IdempotentProducer {
    final SimulatedClient client;
    private final BrokerConnections brokers;
    private BatchSender sender;

    IdempotentProducer(KafkaNetwork network, String name) {
        this.brokers = new BrokerConnections(network, name);
        this.client = brokers.client;
    }

    /** Returns whether all batches were acknowledged. */
    boolean produce(RandomGenerator random, String log) throws Exception {
        if (sender == null) {
            var data =
                    new InitProducerIdRequestData().setTransactionalId(null).setTransactionTimeoutMs(Integer.MAX_VALUE);
            var response =
                    (InitProducerIdResponse) brokers.call(new InitProducerIdRequest.Builder(data).build((short) 4));
            if (response.error() != Errors.NONE) {
                return false;
            }
            sender = new BatchSender(
                    brokers,
                    null,
                    new ProducerEpoch(
                            response.data().producerId(), response.data().producerEpoch()));
        }
        int epoch = sender.producer.epoch();
        Errors error = sender.send(random, log, _ -> {
            if (sender.producer.epoch() > epoch) {
                sender.repeatedIn.add(log); // a log that had forgotten the producer now knows only the old epoch
            }
        });
        boolean acknowledged = error == Errors.NONE;
        if (!acknowledged) {
            client.say("gives up its batches, and raises its epoch");
            sender = new BatchSender(
                    brokers, null, new ProducerEpoch(sender.producer.producerId(), sender.producer.epoch() + 1));
        }
        return acknowledged;
    }
}
