package io.walnut.deploy;

import static io.walnut.deploy.Release.NAME;
import static io.walnut.deploy.Release.NAMESPACE;
import static io.walnut.deploy.Release.NODES;
import static io.walnut.deploy.Release.await;
import static io.walnut.deploy.Release.pod;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.deploy.ServiceLoad.Clients;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The commands of the guide, under load, on the three machines that {@code deploy/kubernetes/run-tests} starts. */
@Tag("kubernetes")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class KubernetesTest {
    private static final Path CHECKOUT = Path.of("..");
    private static final Path PREVIOUS_RELEASE = Path.of("../target/kubernetes/previous-release");

    /** Lets six pods fit on two cores. */
    private static final String SMALL = """
            kafka: {enabled: true}
            rest: {enabled: true}
            resources: {requests: {cpu: 200m, memory: 384Mi}}
            extraEnv:
              - {name: WALNUT_JAVA_OPTS, value: "-XX:TieredStopAtLevel=1"}
              - {name: WALNUT_CLIENT_JAVA_OPTS, value: "-XX:TieredStopAtLevel=1"}
            """;

    private final Release release = new Release();
    private final Guide guide;

    KubernetesTest(@TempDir Path directory) {
        guide = new Guide(directory);
    }

    @BeforeEach
    void createNamespace() throws Exception {
        assertThat(System.getenv("KUBECONFIG"))
                .as("the cluster of 'deploy/kubernetes/cluster run'")
                .isEqualTo(System.getenv("STATE") + "/kubeconfig");
        release.remove();
        release.kubectl("create", "namespace", NAMESPACE);
        release.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted");
        release.kubectl("config", "set-context", "--current");
        guide.useChartOf(CHECKOUT);
        guide.set(SMALL);
    }

    @Test
    void tenRollingChangesFailNoCall() throws Exception {
        install();
        try (ServiceLoad load = load(Clients.DEFAULT)) {
            for (int change = 1; change <= Integer.getInteger("walnut.changes", 10); change++) {
                List<String> before = pods();
                upgrade("config: {snapshot: {every: " + change + "h}}");
                assertThat(pods()).hasSize(3).doesNotContainAnyElementsOf(before);
                load.awaitProgress("change " + change);
            }
            assertStoredOnce(load);
        }
    }

    @Test
    void previousReleaseIsUpgraded() throws Exception {
        guide.useChartOf(PREVIOUS_RELEASE);
        guide.set("image: {tag: previous}");
        guide.run("install");
        release.awaitReady(3);
        assertThat(status()).contains("0.5.0-SNAPSHOT");
        try (ServiceLoad load = load(Clients.WITH_TIMEOUTS)) {
            guide.useChartOf(CHECKOUT);
            upgrade("image: {tag: local}");
            System.out.println(release.kubectl("get", "pods"));
            load.awaitProgress("upgraded");
            assertThat(status()).doesNotContain("0.5.0-SNAPSHOT").contains("machines: node");
            assertStoredOnce(load);
        }
    }

    @Test
    void badChangesAreRefusedAndARollbackRepairsAForcedOne() throws Exception {
        install();
        Map<String, String> records;
        try (ServiceLoad load = load(Clients.DEFAULT)) {

            assertRefused("access: {rules: {rights: [{who: anyone, verbs: [raed]}]}}", "raed");
            assertRefused("ports: {peer: 7431}", "the members have stored");
            assertRefused("ports: {client: 7430}", "the members have stored");
            assertRefused("tls: {adminSecret: stranger}", "The secret stranger is missing");
            guide.shell("""
                    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=admin:stranger -keyout tls.key -out tls.crt
                    kubectl create secret generic stranger --from-file=tls.key,tls.crt,ca.crt=tls.crt
                    """).orThrow();
            assertRefused("tls: {adminSecret: stranger}", "Cannot reach the cluster");
            assertRefused("config: {wal: {segment-sise: 64MiB}}", "wal.segment-size");
            load.awaitProgress("refused");
            records = load.finish();
        }

        int good = Manifests.YAML
                .readTree(release.helm("get", "metadata", "logs", "--output=yaml"))
                .get("revision")
                .asInt();
        release.helm(
                "upgrade", "logs", Release.CHART, "--reuse-values", "--no-hooks", "--set=config.wal.segment-sise=1");
        release.kubectl("delete", "pod", pod(0));
        await(
                "no pod is ready",
                () -> release.field("statefulset/" + NAME, ".status.readyReplicas")
                        .isEmpty());
        assertThat(guide.attempt("rollback", "REVISION=" + (good - 1)).err())
                .as("a return to the refused revision")
                .contains("wal.segment-size");
        long begin = System.nanoTime();
        guide.run("rollback", "REVISION=" + good);
        System.out.println(
                "load: the rollback took " + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begin) + " s");
        assertStored(records);
    }

    @Test
    void scalingAndDrainingFailNoCall() throws Exception {
        install();
        List<String> first = pods();
        try (ServiceLoad load = load(Clients.DEFAULT)) {
            upgrade("replicaCount: 5");
            release.awaitVoters(5);
            release.walnut(pod(0), "", "cluster", "transfer-leader", pod(4));
            load.awaitProgress("3 to 5");
            upgrade("replicaCount: 3");
            release.awaitVoters(3);
            load.awaitProgress("5 to 3");
            guide.run("rollback", "REVISION=2");
            release.awaitVoters(5);
            guide.run("upgrade");
            release.awaitVoters(3);
            load.awaitProgress("to 5 on the kept volumes, and back");
            assertThat(pods()).isEqualTo(first);

            release.walnut(pod(0), "", "cluster", "transfer-leader", pod(0));
            String machine = machineOf(pod(0));
            try {
                guide.run("drain", "MACHINE=" + machine);
                assertThat(release.tryKubectl("drain", machineOf(pod(1)), "--delete-emptydir-data", "--timeout=3s")
                                .err())
                        .contains("disruption budget");
                assertRefused("heap: 400m", "Not ready: " + pod(0));
            } finally {
                release.kubectl("uncordon", machine, machineOf(pod(1)));
            }
            release.awaitReady(3);
            load.awaitProgress("drained");
            assertStoredOnce(load);
        }
    }

    @Test
    void machineOfTheLeaderIsOffAndThenLost() throws Exception {
        install();
        try (ServiceLoad load = load(Clients.WITH_TIMEOUTS)) {
            String machine = machineOf(release.leader());
            machines("off", machine);
            load.awaitProgress("the leader's machine is off");
            machines("on", machine);
            await(
                    "the pod has restarted",
                    () -> release.kubectl(
                                    "get", "pods", NODES, "--output=jsonpath={..containerStatuses[0].restartCount}")
                            .contains("1"));
            release.awaitVoters(3);
            load.awaitProgress("it is on again");

            String pod = release.leader();
            String lost = machineOf(pod);
            String spare = "node" + (Integer.parseInt(lost.substring("node".length())) + 3); // in the same zone
            machines("off", lost);
            load.awaitProgress("the leader's machine is lost");
            machines("add", spare);
            guide.run("lost-machine", "MACHINE=" + lost, "POD=" + pod);
            release.awaitVoters(3);
            load.awaitProgress("it is replaced");
            assertThat(status()).contains(spare + " (" + pod + ")").doesNotContain("shared-");
            assertStoredOnce(load);
        }
    }

    @Test
    void majorityOnOneMachineIsPreventedOrReported() throws Exception {
        install();
        String machine = machineOf(pod(2));
        release.kubectl("cordon", machine);
        try {
            guide.run("replace-volume", "POD=" + pod(2));
            await(
                    "the pod cannot be placed",
                    () -> release.field("pod/" + pod(2), ".status.conditions[0].message")
                            .contains("topology spread"));

            upgrade("topologySpreadConstraints: null");
            await(
                    "both alarms are raised",
                    () -> status().contains(pod(2) + " shared-machine, " + pod(2) + " shared-zone"));
        } finally {
            release.kubectl("uncordon", machine);
        }
        guide.run("replace-volume", "POD=" + pod(2));
        release.awaitReady(3);
        await("the alarms have ended", () -> !status().contains("alarms"));
    }

    @Test
    void scheduledBackupIsRestored() throws Exception {
        guide.shell("""
                kubectl create --filename - <<END
                apiVersion: v1
                kind: PersistentVolumeClaim
                metadata: {name: backups}
                spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
                END
                """).orThrow();
        guide.set("backup: {location: 'pvc://backups'}");
        install();
        Map<String, String> before;
        Map<String, String> after;
        try (ServiceLoad load = load(Clients.DEFAULT)) {
            assertThat(guide.run("backup")).contains("copied_bytes", "kept");
            load.awaitProgress("backed up");
            before = load.acknowledged();
            upgrade("backup: {schedule: '* * * * *', keep: 1}");
            await(
                    "a scheduled backup is complete",
                    () -> release.field("jobs", "..status.succeeded").contains("1"));
            after = load.finish();
        }
        release.helm("uninstall", "logs", "--wait", "--cascade=foreground");
        await(
                "the release has left no pod",
                () -> release.kubectl("get", "pods", "--output=name").isEmpty());
        release.kubectl("delete", "pvc", NODES);

        guide.set("backup: {schedule: '@yearly'}");
        guide.run("restore", "CLUSTER=" + NAMESPACE + "-logs");
        release.kubectl("rollout", "status", "statefulset/restored-walnut");
        for (String log : before.keySet()) {
            String restored = release.walnut("restored-walnut-2", "", "read", log, "--node=localhost:7420");
            assertThat(restored).startsWith(before.get(log));
            assertThat(after.get(log)).startsWith(restored);
        }
        release.helm("test", "restored");
        assertThat(guide.shell("helm upgrade restored deploy/helm/walnut --values values.yaml")
                        .err())
                .containsAnyOf("the members have stored", "is for a restored cluster");
    }

    @Test
    void applyingTwiceChangesNothing() throws Exception {
        useProductionValues();
        String clientSide = Guide.commands("apply").replace(" --server-side", "");
        guide.shell(clientSide).orThrow();
        release.awaitReady(3);
        String secrets = release.field("secrets", ".items[*].metadata.resourceVersion");
        List<String> first = pods();
        try (ServiceLoad load = load(Clients.DEFAULT)) {
            guide.shell(clientSide).orThrow();
            guide.run("apply");
            guide.run("apply");
            assertThat(guide.shell(Guide.commands("apply").replace("kubectl apply", "kubectl diff"))
                            .orThrow())
                    .isEmpty();
            assertThat(release.field("secrets", ".items[*].metadata.resourceVersion"))
                    .isEqualTo(secrets);

            String nodes = release.field("secret/" + NAME + "-tls", ".data");
            guide.set("tls: {clients: [orders]}");
            guide.run("check");
            guide.run("apply");
            release.kubectl("wait", "jobs", "--all", "--for=condition=Complete", "--timeout=2m");
            assertThat(release.field("secret/" + NAME + "-client-orders", ".data"))
                    .contains("tls.key");
            assertThat(release.field("secret/" + NAME + "-tls", ".data")).isEqualTo(nodes);
            assertThat(pods()).isEqualTo(first);

            guide.set("{config: {cluster: {join: always}}, tls: {revision: 2}}");
            guide.run("apply");
            release.awaitReady(3);
            assertThat(release.field("secret/" + NAME + "-tls", ".data")).isNotEqualTo(nodes);
            load.awaitProgress("applied");

            guide.set("ports: {peer: 7431}");
            Shell.Ended check = guide.attempt("check");
            assertThat(check.exitCode()).isNotZero();
            assertThat(check.out()).contains("the members have stored");
            assertStoredOnce(load);
        }
    }

    /** Without a pause between restarts, a cached address has no time to expire. */
    private void useProductionValues() throws Exception {
        guide.set(Files.readString(Path.of(Release.CHART, "values-production.yaml")));
        guide.set("minReadySeconds: 0");
    }

    private void install() throws Exception {
        useProductionValues();
        assertThat(guide.run("install")).contains("Read a record over HTTP", "Listed the Kafka brokers");
        release.awaitReady(3);
        assertThat(status()).contains("zone1 (", "zone2 (", "zone3 (").doesNotContain("shared-");
    }

    private void upgrade(String values) throws Exception {
        guide.set(values);
        guide.run("upgrade");
    }

    private void assertRefused(String values, String reason) throws Exception {
        String good = Files.readString(guide.values());
        List<String> before = pods();
        String generation = release.field("statefulset/" + NAME, ".metadata.generation");
        guide.set(values);

        Shell.Ended ended = guide.attempt("upgrade");

        System.out.println(ended.out() + ended.err());
        assertThat(ended.exitCode()).isNotZero();
        assertThat(ended.out() + ended.err()).contains(reason);
        assertThat(release.field("statefulset/" + NAME, ".metadata.generation")).isEqualTo(generation);
        assertThat(pods()).isEqualTo(before);
        Files.writeString(guide.values(), good);
    }

    private ServiceLoad load(Clients clients) throws Exception {
        return new ServiceLoad(release.unpack(NAME + "-admin", guide.directory().resolve("admin")), clients);
    }

    private void assertStoredOnce(ServiceLoad load) throws Exception {
        assertStored(load.finish());
    }

    private void assertStored(Map<String, String> records) throws Exception {
        for (var log : records.entrySet()) {
            assertThat(release.walnut(pod(0), "", "read", log.getKey())).isEqualTo(log.getValue());
        }
        release.walnut(pod(0), "", "cluster", "hash"); // fails if the members differ
    }

    private String status() throws Exception {
        return release.walnut(pod(0), "", "cluster", "status");
    }

    private List<String> pods() throws Exception {
        return List.of(release.kubectl("get", "pods", NODES, "--output=jsonpath={.items[*].metadata.uid}")
                .split(" ", -1));
    }

    private String machineOf(String pod) throws Exception {
        return release.field("pod/" + pod, ".spec.nodeName");
    }

    private static void machines(String command, String machine) throws Exception {
        Shell.run(Map.of(), "", List.of("kubernetes/cluster", command, machine)).orThrow();
    }
}
