package io.walnut.simulation.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.CalmCluster;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ProduceRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a node has seen of a Kafka producer in an earlier term must not decide anything in a later one. */
class KafkaLeaderChangeTest {
    private static final String LOG = "a";
    private static final String ID = "id";

    @TempDir
    Path directory;

    private ScriptedGroup group;
    private KafkaNetwork network;
    private BrokerConnections brokers;

    @Test
    void producerContinuesInANewLogAtTheNodeThatRefusedItsFirstBatch() throws IOException {
        run(_ -> {
            create(Map.of());
            var sender = new BatchSender(brokers, null, new ProducerEpoch(42, 0));
            ProduceRequest first = batch(sender, "first");
            assertThat(brokers.exchange(group.nodes.get(1), List.of(first)))
                    .map(BrokerConnections::errorOf)
                    .containsExactly(Errors.NOT_LEADER_OR_FOLLOWER);
            append(first);
            elect(1);
            change((service, call) -> service.deletes().delete(call, LOG, Command.ANY_LOG, false));
            create(Map.of());
            append(batch(sender, "second"));
        });
    }

    @Test
    void batchThatWaitsForAQuotaDoesNotJoinTheNextTransaction() throws IOException {
        run(_ -> {
            create(Map.of(Setting.MAX_BYTES_PER_SECOND, 1000L));
            ProducerEpoch producer = brokers.client.call(
                    (node, call) -> node.service().transactions().init(call, ID, 60_000, null));
            ServiceChange join = (service, call) -> service.transactions().join(call, ID, producer, List.of(LOG));
            var sender = new BatchSender(brokers, ID, producer);
            change(join);
            append(batch(sender, "x".repeat(5000)));
            var givenUp = network
                    .new SimulatedConnection(
                            brokers.client, group.nodes.getFirst().running().orElseThrow())
                    .send(batch(sender, "given up"));
            brokers.client.environment.sleep(Duration.ofMillis(100));
            elect(1);
            change((service, call) -> service.transactions().end(call, ID, producer, false));
            change(join);
            elect(0);
            assertThat(givenUp).isNotDone();
            assertThat(givenUp.get()).map(BrokerConnections::errorOf).contains(Errors.NOT_ENOUGH_REPLICAS);
            assertThat(group.model.find(LOG).orElseThrow().live()).isEmpty();
        });
    }

    @Test
    void twoLateCopiesOfABatchDoNotOvertakeTheOneBeforeIt() throws IOException {
        run(_ -> {
            create(Map.of());
            var sender = new BatchSender(brokers, null, new ProducerEpoch(42, 0));
            ProduceRequest first = batch(sender, "first");
            ProduceRequest second = batch(sender, "second");
            SimulatedNode.Running follower = group.nodes.get(1).running().orElseThrow();
            var givenUp = List.of(
                    network.new SimulatedConnection(brokers.client, follower),
                    network.new SimulatedConnection(brokers.client, follower));
            for (var connection : givenUp) {
                assertThat(connection.send(first).get())
                        .map(BrokerConnections::errorOf)
                        .contains(Errors.NOT_LEADER_OR_FOLLOWER);
            }
            elect(1);
            for (var connection : givenUp) {
                assertThat(connection.send(second).get())
                        .map(BrokerConnections::errorOf)
                        .contains(Errors.NOT_ENOUGH_REPLICAS);
            }
            append(first);
            append(second);
        });
    }

    private interface ServiceChange {
        void apply(NodeService service, CallContext call) throws ServiceException;
    }

    private void change(ServiceChange change) throws Exception {
        brokers.client.call((node, call) -> {
            change.apply(node.service(), call);
            return null;
        });
    }

    private void create(Map<Setting, Long> settings) throws Exception {
        brokers.client.call((node, call) -> node.service().logs().create(call, LOG, settings, false));
        brokers.client.environment.sleep(Duration.ofSeconds(1)); // simulated time, in which the followers apply it
    }

    private void append(ProduceRequest request) throws Exception {
        assertThat(BrokerConnections.errorOf(brokers.call(request))).isEqualTo(Errors.NONE);
    }

    private static ProduceRequest batch(BatchSender sender, String value) {
        return sender.request(LOG, List.of(new WrittenRecord("k", value, 1, BatchWriter.FOR_EVER)), Compression.NONE);
    }

    private void elect(int node) {
        group.elect(group.nodes.get(node));
    }

    private void run(SimulatedClient.Task task) throws IOException {
        CalmCluster.run(directory, scene -> {
            group = scene.group;
            network = new KafkaNetwork(scene);
            brokers = new BrokerConnections(network, "The producer");
            brokers.client.start(scene.scheduler.random(), task);
        });
    }
}
