package io.walnut.deploy;

import static io.walnut.deploy.Manifests.named;
import static io.walnut.deploy.Manifests.only;
import static io.walnut.deploy.Manifests.resources;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.config.S3Config;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the chart renders for tiered storage. No test connects to a store. */
@Tag("full")
class ChartTierTest {
    @TempDir
    Path directory;

    @Test
    void tieredStorageIsOffByDefaultAndNeedsOneValue() throws Exception {
        assertThat(config(render("")).tierStore()).isEmpty();
        ObjectStoreConfig store =
                config(render("location: s3://archive/prod")).tierStore().orElseThrow();
        assertThat(store.location()).isEqualTo("s3://archive/prod");
        assertThat(store.s3().credentials()).isEqualTo(S3Config.CredentialSource.STATIC);
        assertThat(store.keyFile()).isEmpty();
    }

    @Test
    void eachConfiguredFileComesFromItsSecret() throws Exception {
        List<JsonNode> resources = render(
                "location: s3://archive, region: eu-west-1, endpoint: 'https://s3.example.com', credentialsSecret: login, caSecret: trust, encryptionSecret: cipher");
        ObjectStoreConfig store = config(resources).tierStore().orElseThrow();
        assertThat(store.s3().region()).contains("eu-west-1");
        assertThat(store.s3().endpoint()).contains("https://s3.example.com");
        assertThat(Stream.of(
                                store.s3().accessKeyFile(),
                                store.s3().secretKeyFile(),
                                store.s3().caFile(),
                                store.keyFile())
                        .map(file -> origin(resources, file.orElseThrow())))
                .containsExactly(
                        "login/AWS_ACCESS_KEY_ID", "login/AWS_SECRET_ACCESS_KEY", "trust/ca.crt", "cipher/keys.json");
    }

    @Test
    void aRoleExcludesAnAccessKey() throws Exception {
        String role = "location: s3://archive, credentials: web-identity";
        assertThat(config(render(role)).tierStore().orElseThrow().s3().credentials())
                .isEqualTo(S3Config.CredentialSource.WEB_IDENTITY);
        assertThatThrownBy(() -> render(role + ", credentialsSecret: login"))
                .hasMessageContaining("remove one of them");
    }

    private static String origin(List<JsonNode> resources, Path file) {
        JsonNode pod = only(resources, "StatefulSet").at("/spec/template/spec");
        JsonNode mount = find(pod.at("/containers/0/volumeMounts"), "mountPath", String.valueOf(file.getParent()));
        return find(pod.at("/volumes"), "name", mount.path("name").asText())
                        .at("/secret/secretName")
                        .asText() + "/" + file.getFileName();
    }

    private static JsonNode find(JsonNode array, String field, String value) {
        return array.valueStream()
                .filter(item -> item.path(field).asText().equals(value))
                .findFirst()
                .orElseThrow();
    }

    private List<JsonNode> render(String tier) throws IOException {
        return resources(new Helm(Path.of("helm", "walnut").toAbsolutePath())
                .template()
                .withName("walnut")
                .withNamespace("logs")
                .withValuesFile(Files.writeString(
                        directory.resolve("values.yaml"), "{tls: {issuerRef: {name: ca}}, tier: {" + tier + "}}")));
    }

    private NodeConfig config(List<JsonNode> resources) throws Exception {
        String yaml =
                named(resources, "ConfigMap", "walnut").at("/data/walnut.yaml").asText();
        return NodeConfig.load(
                Files.writeString(directory.resolve("walnut.yaml"), yaml),
                Map.of("WALNUT_NODE_ID", "n1", "WALNUT_DATA_DIR", "data", "WALNUT_PEERS", "n1=127.0.0.1:11001:11000"),
                Map.of());
    }
}
