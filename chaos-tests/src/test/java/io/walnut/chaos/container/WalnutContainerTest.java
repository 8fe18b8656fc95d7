package io.walnut.chaos.container;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.testcontainers.WalnutContainer;
import java.io.InputStream;
import java.net.URI;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests {@code walnut-testcontainers}. It is here because the image is, so that the module builds without the node. */
@Tag("container")
class WalnutContainerTest {
    @Test
    void theNodeServesAtItsMappedPortsWithTheGivenSettings() throws Exception {
        DockerEngine.require();
        try (var node = new WalnutContainer(DockerEngine.IMAGE)
                .withSetting("limits.record-size", "1KiB")
                .withKafka()) {
            node.start();
            try (Walnut walnut = Walnut.connect(node.getEndpoints());
                    InputStream metrics =
                            URI.create(node.getHttpUrl() + "/metrics").toURL().openStream()) {
                walnut.createLog("orders");
                walnut.append("orders", Record.of(new byte[] {7}));

                assertThat(walnut.describe("orders").endOffset()).isEqualTo(1);
                assertThat(walnut.status().members().getFirst().clientAddress()).isEqualTo(node.getEndpoints());
                assertThatThrownBy(() -> walnut.append("orders", Record.of(new byte[2048])))
                        .isInstanceOf(WalnutException.RecordTooLarge.class);
                assertThat(new String(metrics.readAllBytes(), UTF_8)).contains("walnut_ready");
            }
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", node.getBootstrapServers()))) {
                assertThat(admin.describeCluster().nodes().get())
                        .extracting(broker -> broker.host() + ":" + broker.port())
                        .containsExactly(node.getBootstrapServers());
            }
        }
    }
}
