package io.walnut.deploy;

import static io.walnut.deploy.Manifests.named;
import static io.walnut.deploy.Manifests.only;
import static io.walnut.deploy.Manifests.resources;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import io.walnut.client.HostPort;
import io.walnut.node.config.NodeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the chart renders for Kafka clients. No test connects to any of the addresses. */
@Tag("full")
class ChartKafkaTest {
    private static final String EXTERNAL = "external: {enabled: true}, kafka: {enabled: true}";

    @TempDir
    Path directory;

    @Test
    void nothingMentionsKafkaByDefault() throws IOException {
        assertThat(render("external: {enabled: true}").toString()).doesNotContain("kafka", "7423");
    }

    @Test
    void oneValueAdvertisesAServiceForEachPod() throws Exception {
        List<JsonNode> resources = render("kafka: {enabled: true}, config: {kafka: {partitions: 6}}");
        NodeConfig config = config(resources, variablesOfPod2(resources));
        HostPort advertised = config.kafka().advertised(config.self().client());

        assertThat(advertised).hasToString("walnut-2.logs.svc.cluster.local:7423");
        assertThat(named(resources, "Service", "walnut-2").findValuesAsText("port"))
                .containsExactly("7423");
        assertThat(config.kafka().partitions()).isEqualTo(6);
        assertThat(certified(resources, "dnsNames")).contains(advertised.host());
        assertThat(named(resources, "Service", "walnut").findValuesAsText("port"))
                .contains("7423");
        assertThat(clientPortsOfPolicy(resources)).containsExactly("7420", "7423");
    }

    @ParameterizedTest
    @CsvSource({
        "NodePort, '', 192.0.2.7:30025, nodePort,",
        "NodePort, k8s.example.com, k8s.example.com:30025, nodePort, dnsNames",
        "NodePort, 192.0.2.9, 192.0.2.9:30025, nodePort, ipAddresses",
        "NodePort, 2001:db8::1, [2001:db8::1]:30025, nodePort, ipAddresses",
        "LoadBalancer, {pod}.example.com, walnut-2.example.com:7424, port, dnsNames"
    })
    void aPodAdvertisesItsExternalService(String type, String host, String expected, String portField, String names)
            throws Exception {
        // With cluster.join, the pod runs walnut without start.sh.
        List<JsonNode> resources = render("config: {cluster: {join: always}}, external: {enabled: true, type: " + type
                + "}, kafka: {enabled: true, externalHost: '" + host + "'}");
        NodeConfig config = config(resources, runCommandOfPod2(resources));
        HostPort advertised = config.kafka().externalAddress().orElseThrow();
        JsonNode service = named(resources, "Service", "walnut-2-external").at("/spec/ports/1");

        assertThat(advertised).hasToString(expected);
        assertThat(service.path(portField).asInt()).isEqualTo(advertised.port());
        assertThat(container(resources).at("/ports"))
                .filteredOn(port -> port.path("name").equals(service.path("targetPort")))
                .extracting(port -> port.path("containerPort").asInt())
                .containsExactly(config.kafka().externalPort());
        assertThat(clientPortsOfPolicy(resources)).containsExactly("7420", "7423", "7424");
        if (!host.isEmpty()) {
            assertThat(certified(resources, names)).contains(host.replace("{pod}", "walnut-2"));
        }
    }

    @Test
    void loadBalancersWithoutNamesGetNoKafkaPort() throws IOException {
        assertThat(render("external: {enabled: true, type: LoadBalancer}, kafka: {enabled: true}")
                        .toString())
                .contains("7423")
                .doesNotContain("7424");
    }

    @Test
    void annotationsOfAnExternalServiceCanNameItsPod() throws IOException {
        List<JsonNode> resources = render("external: {enabled: true, annotations: {name: '{pod}.example.com'}}");

        assertThat(named(resources, "Service", "walnut-1-external")
                        .at("/metadata/annotations/name")
                        .asText())
                .isEqualTo("walnut-1.example.com");
    }

    @Test
    void scalingDoesNotChangeThePods() throws IOException {
        assertThat(only(render(EXTERNAL + ", replicaCount: 5"), "StatefulSet").at("/spec/template"))
                .isEqualTo(only(render(EXTERNAL), "StatefulSet").at("/spec/template"));
    }

    @ParameterizedTest
    @CsvSource({
        "type: LoadBalancer, k8s.example.com, must contain {pod}",
        "firstNodePort: 30020, k8s.example.com, must differ by at least 7",
        "type: NodePort, k8s.example.com:9092, externalHost"
    })
    void addressesThatCannotWorkAreRefused(String external, String host, String message) {
        assertThatThrownBy(() -> render("external: {enabled: true, " + external
                        + "}, kafka: {enabled: true, externalHost: '" + host + "'}"))
                .hasMessageContaining(message);
    }

    private List<JsonNode> render(String values) throws IOException {
        String all = "{tls: {issuerRef: {name: ca}}, networkPolicy: {enabled: true}, " + values + "}";
        return resources(new Helm(Path.of("helm", "walnut").toAbsolutePath())
                .template()
                .withName("walnut")
                .withNamespace("logs")
                .withValuesFile(Files.writeString(directory.resolve("values.yaml"), all)));
    }

    private static JsonNode container(List<JsonNode> resources) {
        return only(resources, "StatefulSet").at("/spec/template/spec/containers/0");
    }

    private static Map<String, String> variablesOfPod2(List<JsonNode> resources) {
        Map<String, String> fields = Map.of("metadata.name", "walnut-2", "status.hostIP", "192.0.2.7");
        Map<String, String> variables = new HashMap<>();
        for (JsonNode variable : container(resources).at("/env")) {
            String field = variable.at("/valueFrom/fieldRef/fieldPath").asText();
            variables.put(
                    variable.path("name").asText(),
                    fields.getOrDefault(
                            field, variable.path("value").asText().replace("$(WALNUT_NODE_ID)", "walnut-2")));
        }
        variables.put(
                "WALNUT_PEERS",
                named(resources, "ConfigMap", "walnut-members")
                        .at("/data/peers")
                        .asText());
        return variables;
    }

    /** Returns the variables with which the command starts {@code walnut}. */
    private Map<String, String> runCommandOfPod2(List<JsonNode> resources) throws Exception {
        Shell.install(directory.resolve("bin/walnut"), "env | grep ^WALNUT_");
        Map<String, String> variables = variablesOfPod2(resources);
        variables.put("PATH", directory.resolve("bin") + ":" + System.getenv("PATH"));
        return Shell.run(variables, "", texts(container(resources).at("/command")))
                .orThrow()
                .lines()
                .map(line -> line.split("=", 2))
                .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    }

    private NodeConfig config(List<JsonNode> resources, Map<String, String> variables) throws Exception {
        String yaml =
                named(resources, "ConfigMap", "walnut").at("/data/walnut.yaml").asText();
        return NodeConfig.load(Files.writeString(directory.resolve("walnut.yaml"), yaml), variables, Map.of());
    }

    private static List<String> certified(List<JsonNode> resources, String field) {
        return texts(named(resources, "Certificate", "walnut-tls").at("/spec/" + field));
    }

    private static List<String> clientPortsOfPolicy(List<JsonNode> resources) {
        return only(resources, "NetworkPolicy").at("/spec/ingress/1").findValuesAsText("port");
    }

    private static List<String> texts(JsonNode array) {
        return array.valueStream().map(JsonNode::asText).toList();
    }
}
