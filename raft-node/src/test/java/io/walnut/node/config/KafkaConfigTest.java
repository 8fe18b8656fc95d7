package io.walnut.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.HostPort;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Only parses addresses, and connects to none of them. */
class KafkaConfigTest {
    private static KafkaConfig load(String settings) throws ConfigException {
        Map<String, String> flags = new HashMap<>();
        String base =
                "node.id=n1 node.data-dir=data node.bind-host=127.0.0.1 cluster.id=c cluster.peers=n1=a:7421:7420 ";
        for (String setting : (base + settings).strip().split(" ", -1)) {
            String[] parts = setting.split("=", 2);
            flags.put(parts[0], parts[1]);
        }
        return NodeConfig.load(null, Map.of(), flags).kafka();
    }

    @Test
    void thePortIsOffByDefault() throws ConfigException {
        assertThat(load("")).isEqualTo(new KafkaConfig(0, Optional.empty(), 0, Optional.empty(), true, 1, "", false));
    }

    @ParameterizedTest
    @CsvSource({"auto, a:7423", "b, b:7423", "b:9092, b:9092", "[::1], [::1]:7423"})
    void theAdvertisedAddressDefaultsToTheClientHostAndTheKafkaPort(String given, String advertised)
            throws ConfigException {
        assertThat(load("kafka.port=7423 kafka.address=" + given).advertised(HostPort.parse("a:7420")))
                .hasToString(advertised);
    }

    @Test
    void theExternalAddressCountsOnlyIfItsPortIsOn() throws ConfigException {
        String settings = "kafka.port=7423 kafka.external-address=b";
        assertThat(load(settings).externalAddress()).isEmpty();
        assertThat(load(settings + " kafka.external-port=7424").externalAddress())
                .contains(new HostPort("b", 7424));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "kafka.port=7422 | kafka.port and http.port must differ",
                "kafka.port=1 kafka.external-port=1 kafka.external-address=b | kafka.external-port and kafka.port must",
                "kafka.external-port=1 kafka.external-address=b | set kafka.port",
                "kafka.port=1 kafka.external-port=2 | kafka.external-address is missing",
                "kafka.address=0.0.0.0:7423 | a host that clients can connect to",
                "kafka.address=PLAINTEXT://a:1 | expected host:port",
                "kafka.partitions=0 | from 1 to",
                "kafka.port=1 node.bind-host=0.0.0.0 | TLS is off",
                "kafka.port=1 node.id=rack811-1 cluster.peers=rack811-1=a:2:3,rack854-1=b:2:3 | same Kafka broker id"
            })
    void aWrongConfigurationIsRefused(String settings, String message) {
        assertThatThrownBy(() -> load(settings))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(message);
    }

    @ParameterizedTest
    @CsvSource({"n1, 1", "n15, 15", "walnut-0, 789779000", "walnut-2, 789779002", "east, 398570000"})
    void brokerIdsNeverChange(String node, int broker) {
        assertThat(BrokerIds.of(node)).isEqualTo(broker);
    }

    @Test
    void similarNodeIdsHaveDifferentBrokerIds() {
        assertThat(Stream.of("n1", "n01", "N1", "1", "n1001", "n", "n0", "east", "east0", "east-1", "west-1")
                        .map(BrokerIds::of))
                .doesNotHaveDuplicates();
    }
}
