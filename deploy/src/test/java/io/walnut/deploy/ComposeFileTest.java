package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class ComposeFileTest {
    @Test
    void everyNodeHasItsOwnNameVolumeAndAddressAmongThePeers() throws IOException {
        JsonNode compose =
                new YAMLMapper().readTree(Path.of("compose", "compose.yaml").toFile());
        String peers = compose.at("/x-environment/WALNUT_PEERS").asText();

        for (String node : List.of("n1", "n2", "n3")) {
            JsonNode service = compose.at("/services/" + node);
            assertThat(service.at("/environment/WALNUT_NODE_ID").asText()).isEqualTo(node);
            assertThat(service.at("/volumes/0").asText()).isEqualTo(node + ":/var/lib/walnut");
            assertThat(peers.split(",")).contains(node + "=" + node + ":7421:7420");
            assertThat(compose.at("/volumes/" + node).isMissingNode()).isFalse();
            assertThat(service.at("/ports"))
                    .as("the advertised Kafka address is published")
                    .extracting(JsonNode::asText)
                    .contains(service.at("/environment/WALNUT_KAFKA_EXTERNAL_ADDRESS")
                                    .asText() + ":"
                            + compose.at("/x-environment/WALNUT_KAFKA_EXTERNAL_PORT")
                                    .asText());
        }
        assertThat(compose.at("/services"))
                .filteredOn(service -> !service.has("profiles"))
                .hasSize(3);
    }

    @Test
    void monitoringMountsFilesThatExistAndScrapesEveryNode() throws IOException {
        Path directory = Path.of("compose");
        JsonNode services = new YAMLMapper()
                .readTree(directory.resolve("compose.yaml").toFile())
                .at("/services");

        for (String service : List.of("prometheus", "grafana")) {
            assertThat(services.at("/" + service + "/volumes"))
                    .extracting(JsonNode::asText)
                    .filteredOn(mount -> mount.startsWith("."))
                    .isNotEmpty()
                    .allSatisfy(mount -> assertThat(directory.resolve(mount.substring(0, mount.indexOf(':'))))
                            .isRegularFile());
        }
        assertThat(directory.resolve("prometheus.yaml")).content().contains("n1:7422", "n2:7422", "n3:7422");
    }

    @Test
    void everyNodeRunsWithoutRightsAndIsAskedForItsHealth() throws IOException {
        JsonNode node = new YAMLMapper()
                .readTree(Path.of("compose", "compose.yaml").toFile())
                .at("/x-node");

        assertThat(node.at("/image").asText()).doesNotContain("latest");
        assertThat(node.at("/read_only").asBoolean()).isTrue();
        assertThat(node.at("/tmpfs/0").asText()).startsWith("/tmp:exec");
        assertThat(node.at("/cap_drop/0").asText()).isEqualTo("ALL");
        assertThat(node.at("/healthcheck/test/1").asText()).isEqualTo("walnut-ready");
    }
}
