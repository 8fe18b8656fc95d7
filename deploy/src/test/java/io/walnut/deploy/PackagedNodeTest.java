package io.walnut.deploy;

import static io.walnut.deploy.Manifests.YAML;
import static io.walnut.deploy.Manifests.environment;
import static io.walnut.deploy.Manifests.named;
import static io.walnut.deploy.Manifests.only;
import static io.walnut.deploy.Manifests.resources;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.certs.DevAuthority;
import io.walnut.client.Record;
import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import io.walnut.pem.Pem;
import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts a node on each configuration that we ship. Only its paths, ports and members are replaced. */
@Tag("full")
class PackagedNodeTest {
    private final Map<String, String> variables = new HashMap<>();

    @TempDir
    Path root;

    @Test
    void theChartsCertificatesAndRulesWork() throws Exception {
        Path values = Files.writeString(root.resolve("values.yaml"), """
                tls: {clients: [orders], issuedBy: helm}
                access: {rules: {rights: [{who: "client:orders", logs: "orders/*", verbs: [append]}]}}
                """);
        List<JsonNode> resources = resources(new Helm(Path.of("helm/walnut").toAbsolutePath())
                .template()
                .withName("walnut")
                .withNamespace("logs")
                .withValuesFile(values));
        JsonNode pod = only(resources, "StatefulSet").at("/spec/template/spec");
        mountSecrets(resources, pod);
        String adminPath = environment(pod.at("/containers/0"), "WALNUT_CLIENT_TLS_DIR")
                .at("/value")
                .asText();
        variables.put("WALNUT_CLIENT_TLS_DIR", root + adminPath);
        NodeConfig config = configure(
                named(resources, "ConfigMap", "walnut").at("/data/walnut.yaml").asText());

        try (var _ = start(config, "--tls");
                Walnut admin = connect(config, Path.of(root + adminPath));
                Walnut orders = connect(config, unpack(resources, "walnut-client-orders", root.resolve("orders")))) {
            admin.createLog("orders/new");
            assertThat(orders.append("orders/new", Record.of(new byte[1])).firstOffset())
                    .isZero();
            assertThatThrownBy(() -> orders.createLog("bills")).isInstanceOf(WalnutException.PermissionDenied.class);
        }
        assertThat(isReady(config, "--tls")).isFalse();
        assertThat(pod.findValuesAsText("secretName")).doesNotContain("walnut-ca");
        assertThat(Pem.certificates(root.resolve("etc/walnut-tls/tls.crt"))
                        .getFirst()
                        .getSubjectAlternativeNames())
                .extracting(name -> name.get(1).toString())
                .contains("walnut.logs.svc.cluster.local", "walnut-2.walnut-headless.logs.svc.cluster.local");
    }

    @Test
    void theSampleConfigurationUsesTls() throws Exception {
        Path tls = DevAuthority.at(root.resolve("ca"))
                .issue(root.resolve("etc/walnut/tls"), "peer:n1", List.of("127.0.0.1"));
        NodeConfig config = configure(Files.readString(Path.of("src/distribution/conf/walnut.yaml")));

        try (var _ = start(config, "--tls");
                Walnut walnut = connect(config, tls)) {
            assertThat(walnut.status().members()).hasSize(1);
            assertThat(isReady(config, ""))
                    .as("the image's health check, which knows nothing of the file")
                    .isTrue();
        }
    }

    @Test
    void theVariablesOfComposeAllowPlaintext() throws Exception {
        YAML.readTree(Path.of("compose/compose.yaml").toFile())
                .at("/x-environment")
                .forEachEntry((name, value) -> variables.put(name, value.asText()));
        List<Integer> ports = FreePorts.onLoopback(2);
        variables.replace("WALNUT_KAFKA_PORT", "" + ports.get(0));
        variables.replace("WALNUT_KAFKA_EXTERNAL_PORT", "" + ports.get(1));
        variables.put("WALNUT_KAFKA_EXTERNAL_ADDRESS", "127.0.0.1");
        NodeConfig config = configure("config: {version: 2}");

        start(config, "").close();
        assertThat(isReady(config, "")).isFalse();
    }

    /** The README of the archive puts all of lib on the class path, with the jars of the node and the logback.xml of the command line. */
    @Test
    void theClientRunsOnAnOlderJavaBesideTheJarsOfTheNode() throws Exception {
        Path java = olderJava();
        Path program = Files.writeString(root.resolve("CreateLog.java"), """
                class CreateLog {
                    public static void main(String[] args) {
                        try (var walnut = io.walnut.client.Walnut.connect(args[0])) {
                            System.out.println(walnut.createLog("orders").name());
                        }
                    }
                }
                """);
        NodeConfig config = configure("{config: {version: 2}, cluster: {id: one}, tls: {allow-plaintext: true}}");

        try (var _ = start(config, "")) {
            Shell.Ended ended =
                    java(java, program.toString(), "127.0.0.1:" + config.ports().client());

            assertThat(ended.orThrow()).contains("orders").doesNotContain("logback");
            assertThat(ended.err()).contains("INFO ").doesNotContain("DEBUG", "Error");
        }
    }

    @Test
    void theStatusOfAReadyNodeHasTheFieldsThatTheChartsHookReads() throws Exception {
        NodeConfig config = configure(
                "{config: {version: 2}, cluster: {id: one}, node: {machine: m, zone: z}, tls: {allow-plaintext: true}}");
        try (var _ = start(config, "")) {
            Path java = Path.of(System.getProperty("java.home"));
            assertThat(java(
                                    java,
                                    WalnutCli.class.getName(),
                                    "--endpoints=127.0.0.1:" + config.ports().client(),
                                    "cluster",
                                    "status",
                                    "--output=jsonl")
                            .orThrow())
                    .hasLineCount(1)
                    .contains(
                            "\"node\":\"n1\"",
                            "\"error\":null",
                            "\"leader\":\"n1\"",
                            "\"version\":\"",
                            "\"machine\":\"m\"",
                            "\"zone\":\"z\"");
        }
    }

    private static Path olderJava() throws IOException {
        Path installed = Path.of("/usr/lib/jvm");
        try (Stream<Path> homes = Files.isDirectory(installed) ? Files.list(installed) : Stream.empty()) {
            for (Path home : homes.sorted().toList()) {
                Path release = home.resolve("release");
                if (Files.exists(home.resolve("bin/javac"))
                        && Files.exists(release)
                        && Files.readString(release).matches("(?s).*JAVA_VERSION=\"(1[7-9]|2[0-4]).*")) {
                    return home;
                }
            }
        }
        return Prerequisites.missing("this test needs a JDK from 17 to 24 under " + installed);
    }

    private static Shell.Ended java(Path javaHome, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(
                javaHome.resolve("bin/java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path")));
        command.addAll(List.of(arguments));
        return Shell.run(Map.of("WALNUT_LOG_LEVEL", "INFO"), "", command);
    }

    private void mountSecrets(List<JsonNode> resources, JsonNode pod) throws IOException {
        for (JsonNode volume : pod.at("/volumes")) {
            for (JsonNode mount : pod.at("/containers/0/volumeMounts")) {
                if (volume.has("secret") && mount.at("/name").equals(volume.at("/name"))) {
                    unpack(
                            resources,
                            volume.at("/secret/secretName").asText(),
                            Path.of(root + mount.at("/mountPath").asText()));
                }
            }
        }
    }

    private static Path unpack(List<JsonNode> resources, String secret, Path directory) throws IOException {
        var named = resources.stream()
                .filter(each -> each.at("/metadata/name").asText().equals(secret))
                .toList();
        Files.createDirectories(directory);
        for (var file : only(named, "Secret").at("/data").properties()) {
            Files.write(
                    directory.resolve(file.getKey()),
                    Base64.getDecoder().decode(file.getValue().asText()));
        }
        return directory;
    }

    private NodeConfig configure(String yaml) throws Exception {
        try (var client = new ServerSocket(0);
                var peer = new ServerSocket(0);
                var http = new ServerSocket(0)) {
            return NodeConfig.load(
                    Files.writeString(root.resolve("walnut.yaml"), yaml.replace("/etc/", root + "/etc/")),
                    variables,
                    Map.of(
                            "node.id", "n1",
                            "node.data-dir", root + "/data",
                            "wal.segment-size", "16MiB",
                            "cluster.peers", "n1=127.0.0.1:" + peer.getLocalPort() + ":" + client.getLocalPort(),
                            "client.port", "" + client.getLocalPort(),
                            "peer.port", "" + peer.getLocalPort(),
                            "http.port", "" + http.getLocalPort()));
        }
    }

    private static Node start(NodeConfig config, String checkOption) throws Exception {
        Node node = Node.start(config, Throwable::printStackTrace);
        try {
            await("the health check to pass", Duration.ofMinutes(2), () -> isReady(config, checkOption));
            return node;
        } catch (Exception | AssertionError e) {
            node.close();
            throw e;
        }
    }

    private static boolean isReady(NodeConfig config, String option) throws Exception {
        var check = new ProcessBuilder("src/distribution/bin/walnut-ready", option).redirectErrorStream(true);
        check.environment().put("WALNUT_HTTP_PORT", "" + config.ports().http());
        Process process = check.start();
        System.out.print(new String(process.getInputStream().readAllBytes(), UTF_8));
        return process.waitFor() == 0;
    }

    private static Walnut connect(NodeConfig config, Path tls) {
        return Walnut.builder()
                .endpoints("127.0.0.1:" + config.ports().client())
                .tls(Tls.fromDirectory(tls))
                .build();
    }
}
