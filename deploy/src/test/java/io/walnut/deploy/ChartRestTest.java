package io.walnut.deploy;

import static io.walnut.deploy.Manifests.named;
import static io.walnut.deploy.Manifests.only;
import static io.walnut.deploy.Manifests.resources;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.RestConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class ChartRestTest {
    @TempDir
    Path directory;

    @Test
    void thePortIsOffByDefault() throws IOException {
        assertThat(render("").toString()).doesNotContain("7425");
    }

    @Test
    void oneValueOpensThePortUnderTheNamesOfTheService() throws Exception {
        List<JsonNode> resources =
                render("rest: {enabled: true}, config: {rest: {origins: 'https://shop.example.com'}}");
        String yaml =
                named(resources, "ConfigMap", "walnut").at("/data/walnut.yaml").asText();
        NodeConfig config = NodeConfig.load(
                Files.writeString(directory.resolve("walnut.yaml"), yaml),
                Map.of(),
                Map.of("node.id", "n1", "node.data-dir", "data", "cluster.peers", "n1=127.0.0.1:7421:7420"));

        assertThat(config.rest()).isEqualTo(new RestConfig(7425, Set.of("https://shop.example.com")));
        assertThat(config.console().hosts()).contains("walnut", "walnut.logs.svc.cluster.local");
        assertThat(named(resources, "Service", "walnut").findValuesAsText("port"))
                .contains("7425");
        assertThat(only(resources, "StatefulSet").findValuesAsText("containerPort"))
                .contains("7425");
        assertThat(only(resources, "NetworkPolicy").at("/spec/ingress/1").findValuesAsText("port"))
                .containsExactly("7420", "7425");
    }

    @ParameterizedTest
    @ValueSource(strings = {"rest: {port: 8080}", "rest.port: '8080'", "kafka: {port: 9092}", "http: {port: 80}"})
    void aPortThatTheServicesDoNotFollowIsRefused(String setting) {
        assertThatThrownBy(() -> render("rest: {enabled: true}, kafka: {enabled: true}, config: {" + setting + "}"))
                .hasMessageContaining("Set ports." + setting.split("\\W", 2)[0] + " instead");
    }

    @Test
    void configMayRepeatAPortOrOpenOneWithoutAService() throws IOException {
        assertThat(render("config: {rest: {port: 8080}, client: {port: 7420}}").toString())
                .contains("port: 8080");
    }

    private List<JsonNode> render(String values) throws IOException {
        String all = "{tls: {enabled: false}, networkPolicy: {enabled: true}, " + values + "}";
        return resources(new Helm(Path.of("helm", "walnut").toAbsolutePath())
                .template()
                .withName("walnut")
                .withNamespace("logs")
                .withValuesFile(Files.writeString(directory.resolve("values.yaml"), all)));
    }
}
