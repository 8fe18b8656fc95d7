package io.walnut.node.config;

import io.walnut.client.HostPort;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The ports for Kafka clients. Such a client connects only to the addresses that the nodes advertise, so a cluster that has different
 * addresses in two networks needs a port for each.
 *
 * @param port 0 if the node does not serve Kafka clients
 * @param address the advertised address of {@code port}; empty to use the host of the node's client address
 * @param externalPort the port for clients in a second network, or 0
 * @param externalAddress the advertised address of {@code externalPort}; present if and only if that port is on
 * @param autoCreate whether a client may create a topic by using it
 * @param partitions the number of partitions of a topic whose creator asks for no particular number
 * @param rack the rack or zone of this node; empty for none
 */
public record KafkaConfig(
        int port,
        Optional<HostPort> address,
        int externalPort,
        Optional<HostPort> externalAddress,
        boolean autoCreate,
        int partitions,
        String rack,
        boolean acceptsTls12) {
    private static final Set<String> WILDCARDS = Set.of("0.0.0.0", "[::]");

    public boolean enabled() {
        return port != 0;
    }

    /** Returns the advertised address of {@link #port} at a node with this client address. */
    public HostPort advertised(HostPort clientAddress) {
        return address.orElseGet(() -> new HostPort(clientAddress.host(), port));
    }

    static KafkaConfig of(Map<String, Found> values) throws ConfigException {
        int port = NodeConfig.get(values, Settings.KAFKA_PORT);
        int externalPort = NodeConfig.get(values, Settings.KAFKA_EXTERNAL_PORT);
        Optional<HostPort> external = address(values, Settings.KAFKA_EXTERNAL_ADDRESS, externalPort);
        if (externalPort != 0 && port == 0) {
            throw new ConfigException(
                    "kafka.external-port is set, but kafka.port is 0; set kafka.port, too, usually to 7423");
        }
        if (externalPort != 0 && external.isEmpty()) {
            throw new ConfigException("kafka.external-address is missing; set it to the host:port at which clients"
                    + " reach kafka.external-port of this node");
        }
        return new KafkaConfig(
                port,
                address(values, Settings.KAFKA_ADDRESS, port),
                externalPort,
                external,
                NodeConfig.get(values, Settings.KAFKA_AUTO_CREATE),
                NodeConfig.get(values, Settings.KAFKA_PARTITIONS),
                NodeConfig.get(values, Settings.KAFKA_RACK),
                NodeConfig.get(values, Settings.KAFKA_MIN_TLS).equals("1.2"));
    }

    private static Optional<HostPort> address(Map<String, Found> values, Setting<Optional<String>> setting, int port)
            throws ConfigException {
        return NodeConfig.get(values, setting).filter(_ -> port != 0).map(text -> HostPort.parse(text, port));
    }

    /** Checks an address whose port may be omitted. Returns empty for the word {@code unset}. */
    static Optional<String> checkAddress(String text, String unset) {
        if (text.strip().equals(unset)) {
            return Optional.empty();
        }
        if (WILDCARDS.contains(HostPort.parse(text, 1).host())) {
            throw new IllegalArgumentException("expected a host that clients can connect to");
        }
        return Optional.of(text);
    }

    static String checkTlsVersion(String text) {
        if (!Set.of("1.2", "1.3").contains(text.strip())) {
            throw new IllegalArgumentException("expected 1.2 or 1.3");
        }
        return text.strip();
    }

    void requireDistinctPorts(NodeConfig.Ports others) throws ConfigException {
        Map<Integer, Setting<Integer>> used = new HashMap<>();
        used.put(others.client(), Settings.CLIENT_PORT);
        used.put(others.peer(), Settings.PEER_PORT);
        used.put(others.http(), Settings.HTTP_PORT);
        reserve(used, port, Settings.KAFKA_PORT);
        reserve(used, externalPort, Settings.KAFKA_EXTERNAL_PORT);
    }

    private static void reserve(Map<Integer, Setting<Integer>> used, int port, Setting<Integer> setting)
            throws ConfigException {
        Setting<Integer> other = used.put(port, setting);
        if (port != 0 && other != null) {
            throw new ConfigException(setting.key() + " and " + other.key() + " must differ; both are " + port);
        }
    }
}
