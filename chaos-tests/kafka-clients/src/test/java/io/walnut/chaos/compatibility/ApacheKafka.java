package io.walnut.chaos.compatibility;

import static io.walnut.chaos.compatibility.DistributionCluster.PASSWORD;
import static io.walnut.chaos.compatibility.DistributionCluster.USER;

import io.walnut.node.net.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.security.scram.ScramLoginModule;

/** One broker of Apache Kafka, with ACLs. Clients log in with SCRAM and without TLS, and the user of a secure cluster may do everything. */
public final class ApacheKafka implements AutoCloseable {

    private final int port;
    private final ChildProcess process;

    /** @param more further lines of {@code server.properties} */
    public ApacheKafka(Path directory, String more) throws Exception {
        List<Integer> ports = FreePorts.onLoopback(3);
        port = ports.get(0);
        String login = ScramLoginModule.class.getName() + " required;";
        Path settings = Files.writeString(
                directory.resolve("server.properties"),
                """
                process.roles=broker,controller
                node.id=1
                listeners=CLIENTS://127.0.0.1:%1$s,CONTROLLER://127.0.0.1:%2$s,BROKERS://127.0.0.1:%3$s
                listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT
                inter.broker.listener.name=BROKERS
                controller.listener.names=CONTROLLER
                controller.quorum.voters=1@127.0.0.1:%2$s
                sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
                listener.name.clients.scram-sha-256.sasl.jaas.config=%4$s
                listener.name.clients.scram-sha-512.sasl.jaas.config=%4$s
                authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
                super.users=User:ANONYMOUS;User:%5$s
                log.dirs=%6$s
                group.initial.rebalance.delay.ms=0
                offsets.topic.num.partitions=1
                offsets.topic.replication.factor=1
                transaction.state.log.num.partitions=1
                transaction.state.log.replication.factor=1
                transaction.state.log.min.isr=1
                share.coordinator.state.topic.num.partitions=1
                share.coordinator.state.topic.replication.factor=1
                share.coordinator.state.topic.min.isr=1
                """.formatted(port, ports.get(1), ports.get(2), login, USER, directory.resolve("kafka")) + more);
        ConsoleTools.run("kafka-storage.sh format --cluster-id=" + Uuid.randomUuid() + " --config " + settings
                + " --add-scram SCRAM-SHA-512=[name=" + USER + ",password=" + PASSWORD + "]");
        process = new ChildProcess("kafka-broker-" + port, ChildProcess.java("kafka.Kafka"), settings.toString());
        process.await("Kafka has started").until(() -> process.log().contains("Kafka Server started"));
    }

    public String servers() {
        return "127.0.0.1:" + port;
    }

    public Map<String, String> credentials() {
        return Map.of(
                "security.protocol",
                "SASL_PLAINTEXT",
                "sasl.mechanism",
                "SCRAM-SHA-512",
                "sasl.jaas.config",
                ScramLoginModule.class.getName() + " required username=\"" + USER + "\" password=\"" + PASSWORD
                        + "\";");
    }

    @Override
    public void close() {
        process.close();
    }
}
