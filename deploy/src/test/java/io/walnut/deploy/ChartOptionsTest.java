package io.walnut.deploy;

import static io.walnut.deploy.Manifests.YAML;
import static io.walnut.deploy.Manifests.named;
import static io.walnut.deploy.Manifests.only;
import static io.walnut.deploy.Manifests.resources;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the chart renders for scaling, monitoring, cert-manager and the network. Helm-java renders no hooks. */
@Tag("full")
class ChartOptionsTest {
    private static final Path CHART = Path.of("helm", "walnut").toAbsolutePath();
    private static final String ISSUER = "tls: {issuerRef: {name: ca, kind: ClusterIssuer}}\n";

    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource({"'', 3", "replicas: 5, 5", "replicaCount: 7, 7", "replicas: 5|replicaCount: 3, 3"})
    void replicaCountTakesPrecedenceOverItsEarlierName(String values, int pods) throws IOException {
        assertThat(only(render(ISSUER + values.replace('|', '\n')), "StatefulSet")
                        .at("/spec/replicas")
                        .asInt())
                .isEqualTo(pods);
    }

    @ParameterizedTest
    @CsvSource({"'', ''", "'config: {cluster: {join: always}}', true", "'config: {cluster.join: always}', true"})
    void joinAlwaysInTheValuesTakesThePlaceOfTheFoundedConfigMap(String values, String founded) throws IOException {
        JsonNode node = only(render(ISSUER + values), "StatefulSet").at("/spec/template/spec/containers/0");
        JsonNode variable = Manifests.environment(node, "FOUNDED");

        assertThat(variable.path("value").asText()).isEqualTo(founded);
        assertThat(variable.has("valueFrom")).isEqualTo(founded.isEmpty());
    }

    @Test
    void scalingChangesNeitherThePodsNorTheirCertificate() throws IOException {
        List<JsonNode> three = render(ISSUER);
        List<JsonNode> five = render(ISSUER + "replicaCount: 5");

        assertThat(only(five, "StatefulSet").at("/spec/template"))
                .isEqualTo(only(three, "StatefulSet").at("/spec/template"));
        assertThat(named(five, "Certificate", "walnut-tls")).isEqualTo(named(three, "Certificate", "walnut-tls"));
    }

    @Test
    void theHookChecksTheRolloutExactlyWhenThePodsChange() throws Exception {
        Path chart = chartWithoutHookAnnotations();
        JsonNode installed =
                named(render(chart, ISSUER), "ConfigMap", "walnut-members").at("/data");
        letTheFirstPodBeDown();

        for (String values : List.of("", "replicaCount: 5", "networkPolicy: {enabled: true}")) {
            assertThat(runHook(chart, values, installed).orThrow()).as(values).contains("walnut-2");
        }
        for (String values : List.of("image: {tag: '2'}", "config: {wal: {segment-size: 32MiB}}", "heap: 1g")) {
            Shell.Ended ended = runHook(chart, values, installed);
            assertThat(ended.exitCode()).as(values).isOne();
            assertThat(ended.err()).contains("Not ready: walnut-0. This change would restart walnut-2 first");
            String accepted = "\nacceptRisk: " + ended.err().strip().replaceAll("(?s).*acceptRisk=", "");
            assertThat(runHook(chart, values + accepted, installed).exitCode()).isZero();
            assertThat(runHook(chart, "heap: 2g" + accepted, installed).exitCode())
                    .isOne();
        }
        assertThat(runHook(chart, "tls: {issuerRef: {name: other}}", installed).err())
                .contains("source of the certificates");
        assertThat(runHook(chart, "persistence: {size: 20Gi}", installed).err()).contains("edit their claims");
        assertThat(runHook(chart, "clusterId: other", installed).err()).contains("the members have stored");
        assertThat(runHook(chart, "clusterDomain: other", installed).err()).contains("the members have stored");
    }

    @Test
    void theTemplateAndTheHookAcceptTheSameRisk() throws Exception {
        Path chart = chartWithoutHookAnnotations();
        JsonNode installed = named(render(chart, ISSUER), "ConfigMap", "walnut-members");
        letTheFirstPodBeDown();
        String ofTheHook =
                runHook(chart, "heap: 1g", installed.at("/data")).err().strip().replaceAll("(?s).*acceptRisk=", "");

        // Stands in for the upgrade of a cluster in which only the first pod is not ready.
        String ready = "(`{'status':{'conditions':[{'type':'Ready','status':'True'}]}}` | fromYaml)";
        Files.writeString(chart.resolve("templates/upgrade.yaml"), "{{ include `walnut.requireReadyPods` . }}");
        Path template = chart.resolve("templates/_pods.tpl");
        Files.writeString(
                template,
                Files.readString(template)
                        .replace(
                                "include \"walnut.installed\" (list . \"ConfigMap\" (print $name \"-members\"))",
                                "`" + installed + "`")
                        .replace(
                                "lookup \"v1\" \"Pod\" $.Release.Namespace $pod",
                                "ternary dict " + ready + " (eq . 0)"));

        assertThatThrownBy(() -> render(chart, ISSUER + "heap: 1g"))
                .hasMessageContainingAll("Not ready: walnut-0", "acceptRisk=" + ofTheHook);
        assertThat(render(chart, ISSUER + "heap: 1g\nacceptRisk: " + ofTheHook)).isNotEmpty();
    }

    private void letTheFirstPodBeDown() throws IOException {
        Shell.install(directory.resolve("bin/sleep"), "");
        Shell.install(directory.resolve("bin/walnut"), """
                echo '{"node":"walnut-0","error":"no answer"}'
                printf '{"node":"walnut-%s","error":null}\\n' 1 2
                """);
    }

    /** Runs the command of the job with the variables that Kubernetes would give it. */
    private Shell.Ended runHook(Path chart, String values, JsonNode installed) throws Exception {
        JsonNode job = only(render(chart, ISSUER + values), "Job");
        assertThat(job.at("/metadata/annotations/hook").asText()).isEqualTo("pre-upgrade");
        JsonNode container = job.at("/spec/template/spec/containers/0");
        Map<String, String> environment = new HashMap<>();
        for (JsonNode variable : container.at("/env")) {
            JsonNode key = variable.at("/valueFrom/configMapKeyRef/key");
            JsonNode value = key.isMissingNode() ? variable.at("/value") : installed.path(key.asText());
            environment.put(variable.at("/name").asText(), value.asText());
        }
        environment.put("PATH", directory.resolve("bin") + ":" + System.getenv("PATH"));
        return Shell.run(
                environment,
                "",
                container.at("/command").valueStream().map(JsonNode::asText).toList());
    }

    @Test
    void theDocumentedValuesForOpenShiftLeaveAllIdsToTheCluster() throws IOException {
        String documented = Files.readString(Path.of("../docs/operate/kubernetes.md"))
                .split("### OpenShift", 2)[1]
                .split("```(yaml)?", 3)[1];

        assertThat(render(chartWithoutHookAnnotations(), ISSUER + documented))
                .filteredOn(each -> each.at("/spec/template/spec").isObject())
                .hasSize(2)
                .allSatisfy(each -> assertThat(each.at("/spec/template/spec").toString())
                        .contains("\"runAsNonRoot\":true", "RuntimeDefault")
                        .doesNotContain("runAsUser", "runAsGroup", "\"fsGroup\""));
    }

    @Test
    void aVolumeIsGivenToTheUserOfTheSecurityContext() throws IOException {
        JsonNode pod = only(render(ISSUER + """
                podSecurityContext: {runAsUser: 1000680000, runAsGroup: 5, fsGroup: 5}
                persistence: {takeOwnership: true}
                """), "StatefulSet").at("/spec/template/spec");

        assertThat(pod.at("/securityContext/runAsUser").asText()).isEqualTo("1000680000");
        assertThat(pod.at("/initContainers/0/command/1").asText()).isEqualTo("1000680000:5");
    }

    @ParameterizedTest
    @CsvSource({"'', 0", "Local, 3"})
    void externalServicesCanKeepTheAddressesOfClients(String policy, int services) throws IOException {
        assertThat(render(ISSUER + "external: {enabled: true, trafficPolicy: '" + policy + "'}"))
                .filteredOn(each -> each.at("/spec").has("externalTrafficPolicy"))
                .hasSize(services)
                .allMatch(
                        each -> each.at("/spec/externalTrafficPolicy").asText().equals(policy));
    }

    /** Only a renewal brings a renewed CA into the secrets. */
    @ParameterizedTest
    @CsvSource({"'', 2160h", "'days: 365', 8760h"})
    void certManagerRenewsCertificatesOftenByDefault(String days, String duration) throws IOException {
        assertThat(render("tls: {issuerRef: {name: ca}, " + days + "}"))
                .filteredOn(each -> each.at("/kind").asText().equals("Certificate"))
                .extracting(each -> each.at("/spec/duration").asText())
                .containsOnly(duration);
    }

    @Test
    void certManagerIssuesWhatThePodsMount() throws IOException {
        List<JsonNode> resources = render("tls: {issuerRef: {name: ca}, clients: [orders], extraIPs: [192.0.2.1]}");
        JsonNode nodes = named(resources, "Certificate", "walnut-tls").at("/spec");

        assertThat(resources)
                .noneMatch(resource -> resource.at("/kind").asText().equals("Secret"));
        assertThat(only(resources, "StatefulSet").findValuesAsText("secretName"))
                .containsExactlyInAnyOrder(
                        nodes.at("/secretName").asText(),
                        named(resources, "Certificate", "walnut-admin")
                                .at("/spec/secretName")
                                .asText());
        assertThat(nodes.at("/commonName").asText()).isEqualTo("peer:*");
        assertThat(nodes.toString())
                .contains("server auth", "client auth", "192.0.2.1", "walnut-6.walnut-headless.logs.svc.cluster.local");
        assertThat(named(resources, "Certificate", "walnut-client-orders")
                        .at("/spec/commonName")
                        .asText())
                .isEqualTo("client:orders");
    }

    @Test
    void prometheusGetsACertificateAndOnlyTheRightToReadMetrics() throws IOException {
        List<JsonNode> resources = render(ISSUER + """
                access: {rules: {rights: [{who: anyone, verbs: [status]}]}}
                metrics: {serviceMonitor: {enabled: true, labels: {release: monitoring}}}
                """);
        JsonNode monitor = only(resources, "ServiceMonitor");
        JsonNode rules = YAML.readTree(Base64.getDecoder()
                .decode(only(resources, "Secret").at("/data/access.yaml").asText()));

        assertThat(monitor.at("/metadata/labels/release").asText()).isEqualTo("monitoring");
        assertThat(resources)
                .filteredOn(each ->
                        each.at("/kind").asText().equals("Service") && selects(monitor.at("/spec/selector"), each))
                .containsExactly(named(resources, "Service", "walnut-headless"));
        assertThat(monitor.at("/spec/endpoints/0/tlsConfig/keySecret/name"))
                .isEqualTo(named(resources, "Certificate", "walnut-client-prometheus")
                        .at("/spec/secretName"));
        assertThat(rules.at("/rights"))
                .isEqualTo(YAML.readTree(
                        "[{who: anyone, verbs: [status]}, {who: 'client:prometheus', verbs: [metrics]}]"));
    }

    @Test
    void alertsAndDashboardAreTheShippedFiles() throws IOException {
        List<JsonNode> resources =
                render(ISSUER + "metrics: {prometheusRule: {enabled: true}, dashboard: {enabled: true}}");
        JsonNode dashboard = named(resources, "ConfigMap", "walnut-dashboard");

        assertThat(only(resources, "PrometheusRule").at("/spec"))
                .isEqualTo(YAML.readTree(CHART.resolve("files/alerts.yaml").toFile()));
        assertThat(dashboard.at("/metadata/labels/grafana_dashboard").asText()).isEqualTo("1");
        assertThat(dashboard.at("/data/walnut.json").asText())
                .isEqualToIgnoringNewLines(Files.readString(CHART.resolve("files/dashboard.json")));
    }

    @Test
    void alertsLinkToTheGivenRunbooks() throws IOException {
        assertThat(only(
                                render(
                                        ISSUER
                                                + "metrics: {prometheusRule: {enabled: true, runbookUrl: 'https://example.org/r'}}"),
                                "PrometheusRule")
                        .findValuesAsText("runbook_url"))
                .isNotEmpty()
                .allMatch(url -> url.startsWith("https://example.org/r#walnut"));
    }

    @Test
    void podsGetTheirPlacementAndLabelsButKeepTheirSelector() throws IOException {
        String digest = "sha256:" + "a".repeat(64);
        JsonNode set = only(render(ISSUER + """
                image: {tag: "1", digest: "%s"}
                priorityClassName: storage
                serviceAccountName: logs
                podLabels: {team: a, app.kubernetes.io/name: other}
                podAnnotations: {note: "a: b"}
                topologySpreadConstraints: [{topologyKey: zone}, {topologyKey: rack, maxSkew: 2, labelSelector: {}}]
                """.formatted(digest)), "StatefulSet");
        JsonNode pod = set.at("/spec/template");

        assertThat(Stream.of(
                                "/spec/containers/0/image",
                                "/spec/priorityClassName",
                                "/spec/serviceAccountName",
                                "/metadata/labels/team",
                                "/metadata/labels/app.kubernetes.io~1name",
                                "/metadata/annotations/note",
                                "/spec/topologySpreadConstraints/0/maxSkew",
                                "/spec/topologySpreadConstraints/1/maxSkew")
                        .map(path -> pod.at(path).asText()))
                .containsExactly("walnut:1@" + digest, "storage", "logs", "a", "walnut", "a: b", "1", "2");
        assertThat(pod.findValues("topologySpreadConstraints").getFirst().findValues("labelSelector"))
                .containsExactly(set.at("/spec/selector"), YAML.readTree("{}"));
    }

    @Test
    void furtherVolumesJoinThoseOfTheChart() throws IOException {
        JsonNode pod = only(render(ISSUER + """
                extraVolumes: [{name: backups, persistentVolumeClaim: {claimName: shared}}]
                extraVolumeMounts: [{name: backups, mountPath: /backups}]
                """), "StatefulSet").at("/spec/template/spec");

        assertThat(pod.at("/volumes").findValuesAsText("name")).contains("config", "tmp", "backups");
        assertThat(pod.at("/containers/0/volumeMounts").findValuesAsText("mountPath"))
                .contains("/var/lib/walnut", "/backups");
    }

    @Test
    void onlyNodesReachThePeerPort() throws IOException {
        List<JsonNode> resources =
                render(ISSUER + "networkPolicy: {enabled: true, clientsFrom: [{ipBlock: {cidr: 192.0.2.0/24}}]}");
        JsonNode rules = only(resources, "NetworkPolicy").at("/spec/ingress");
        JsonNode nodes = only(resources, "StatefulSet").at("/spec/selector");

        assertThat(rules)
                .filteredOn(rule -> rule.findValuesAsText("port").contains("7421"))
                .flatExtracting(rule -> rule.at("/from").valueStream().toList())
                .extracting(peer -> peer.at("/podSelector"))
                .containsExactly(nodes);
        assertThat(rules.at("/1/from/1/ipBlock/cidr").asText()).isEqualTo("192.0.2.0/24");
        assertThat(rules.at("/2/from")).isEqualTo(YAML.readTree("[{podSelector: {}}]"));
    }

    @Test
    void theDefaultImageIsOfThisVersion() throws IOException {
        String version = Files.readString(Path.of("../pom.xml")).split("</?revision>", 3)[1];

        assertThat(render(ISSUER).stream().flatMap(each -> each.findValuesAsText("image").stream()))
                .containsOnly("walnut:" + version.replace('+', '_'));
    }

    @Test
    void versionsWithAPlusMakeValidLabelsAndTags() throws IOException {
        Path chart = copyChart();
        Files.writeString(
                chart.resolve("Chart.yaml"),
                "{apiVersion: v2, name: walnut, version: 1.2.3+" + "a".repeat(49) + ".b, appVersion: 1.2.3+abc}");
        JsonNode pod = only(render(chart, ISSUER), "StatefulSet").at("/spec/template");

        assertThat(pod.at("/metadata/labels"))
                .allSatisfy(label -> assertThat(label.asText()).matches("[A-Za-z0-9]([\\w.-]{0,61}[A-Za-z0-9])?"));
        assertThat(pod.at("/spec/containers/0/image").asText()).isEqualTo("walnut:1.2.3_abc");
    }

    @Test
    void renderingWithTlsIsRepeatable() throws IOException {
        assertThat(render("tls: {clients: [orders]}")).isEqualTo(render("tls: {clients: [orders]}"));
    }

    @Test
    void backupsNeedOneValueAndReachTheStoreLikeTheArchive() throws IOException {
        JsonNode job =
                only(render(ISSUER + """
                tier: {location: "s3://archive/a", region: eu-west-1, credentialsSecret: aws, encryptionSecret: keys}
                backup: {location: "s3://backups/b/"}
                """), "CronJob").findValue("containers").get(0);

        assertThat(job.at("/args"))
                .extracting(JsonNode::asText)
                .containsExactly(
                        "s3://backups/b/logs-walnut",
                        "--s3-credentials=static",
                        "--key-file=/etc/walnut-backup-keys/keys.json");
        assertThat(job.findValuesAsText("mountPath")).contains("/etc/walnut-backup-keys");
        assertThat(Manifests.environment(job, "AWS_REGION").at("/value").asText())
                .isEqualTo("eu-west-1");
        assertThat(Manifests.environment(job, "AWS_ACCESS_KEY_ID")
                        .at("/valueFrom/secretKeyRef/name")
                        .asText())
                .isEqualTo("aws");
    }

    @Test
    void aRecoveryMayTakeAnHour() throws IOException {
        JsonNode probe = only(render(ISSUER), "StatefulSet").at("/spec/template/spec/containers/0/startupProbe");

        assertThat(probe.at("/periodSeconds").asInt()
                        * probe.at("/failureThreshold").asInt())
                .isEqualTo(3600);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "tls: {issuerRef: {name: ca}, existingSecret: nodes} | remove one or the other",
                "tls: {issuerRef: {name: ca}, enabled: false} | need TLS",
                "{tls: {existingSecret: nodes}, metrics: {serviceMonitor: {enabled: true}}} | Set metrics.serviceMonitor.tlsSecret",
                "{podSecurityContext: {runAsNonRoot: true}, persistence: {takeOwnership: true}} | Set podSecurityContext.runAsUser",
                "replicaCount: 4 | replicaCount"
            })
    void valuesThatCannotWorkAreRefused(String values, String reason) {
        assertThatThrownBy(() -> render(values)).hasMessageContaining(reason);
    }

    private Path copyChart() throws IOException {
        Path chart = directory.resolve("walnut");
        try (Stream<Path> files = Files.walk(CHART)) {
            for (Path file : files.toList()) {
                Files.copy(file, chart.resolve(CHART.relativize(file)));
            }
        }
        return chart;
    }

    /** Returns a copy of the chart in which the jobs are ordinary objects, so that they are rendered. */
    private Path chartWithoutHookAnnotations() throws IOException {
        Path chart = copyChart();
        Path pods = chart.resolve("templates/_jobs.tpl");
        Files.writeString(pods, Files.readString(pods).replace("helm.sh/hook", "hook"));
        return chart;
    }

    private static boolean selects(JsonNode selector, JsonNode object) {
        return object.at("/metadata/labels")
                .properties()
                .containsAll(selector.at("/matchLabels").properties());
    }

    private List<JsonNode> render(String values) throws IOException {
        return render(CHART, values);
    }

    private List<JsonNode> render(Path chart, String values) throws IOException {
        return resources(new Helm(chart)
                .template()
                .withName("walnut")
                .withNamespace("logs")
                .withValuesFile(Files.writeString(directory.resolve("values.yaml"), values)));
    }
}
