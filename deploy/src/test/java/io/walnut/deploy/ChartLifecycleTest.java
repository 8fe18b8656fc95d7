package io.walnut.deploy;

import static io.walnut.deploy.Release.CHART;
import static io.walnut.deploy.Release.NAME;
import static io.walnut.deploy.Release.NODES;
import static io.walnut.deploy.Release.await;
import static io.walnut.deploy.Release.pod;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The life of a release in any Kubernetes. {@code deploy/helm/try-on-cluster.sh} says what it needs, and runs it. */
@Tag("kubernetes")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class ChartLifecycleTest {
    private static final String LOG = "orders";
    private static final String FIRST_RELEASE = "cd3651e";

    /** Lets five pods fit on two cores. */
    private static final String SMALL = "minReadySeconds=0,resources.requests.cpu=100m,resources.requests.memory=384Mi,"
            + "extraEnv[0].name=WALNUT_JAVA_OPTS,extraEnv[0].value=-XX:TieredStopAtLevel=1,"
            + "extraEnv[1].name=WALNUT_CLIENT_JAVA_OPTS,extraEnv[1].value=-XX:TieredStopAtLevel=1";

    private final Release release = new Release();

    @TempDir
    Path directory;

    @BeforeEach
    @AfterEach
    void removeNamespace() throws Exception {
        release.remove();
    }

    @Test
    void defaultsServeClientsInsideAndOutside() throws Exception {
        release.install(CHART);
        release.awaitVoters(3);
        assertThat(release.helm("test", Release.RELEASE, "--logs")).contains("Appended 100 records and read them back");
        assertConfined(pod(0));

        release.walnut(pod(0), "one\n", "append", "--create", LOG);
        Path tailed = directory.resolve("tailed");
        Process tail = new ProcessBuilder(release.command("kubectl", "exec", pod(1), "--", "walnut", "tail", "-f", LOG))
                .redirectOutput(tailed.toFile())
                .start();
        try {
            await("the tail has begun", () -> Files.readString(tailed).equals("one\n"));
            release.walnut(pod(2), "two\n", "append", LOG);
            await("the tail follows", () -> Files.readString(tailed).equals("one\ntwo\n"));
        } finally {
            tail.destroy();
        }

        release.upgrade("external.enabled=true");
        try (OutsideLoad load = load(3)) {
            load.awaitProgress("defaults");
            release.awaitCopies(3, OutsideLoad.LOG, load.finish());
        }
        renewCertificates();
    }

    @Test
    void kafkaClientsWorkInsideAndOutside() throws Exception {
        byte[] hash = MessageDigest.getInstance("SHA-256").digest(KafkaRoundTrip.TOKEN.getBytes(UTF_8));
        release.install(
                CHART,
                SMALL,
                "kafka.enabled=true,external.enabled=true,kafka.externalHost=127.0.0.1",
                "access.rules.tokens[0].who=client:shop,access.rules.tokens[0].sha256="
                        + HexFormat.of().formatHex(hash),
                "access.rules.rights[0].who=client:shop,access.rules.rights[0].logs=orders/*",
                "access.rules.rights[0].verbs={create,append,read}");
        release.awaitReady(3);
        String outside = "127.0.0.1:30023,127.0.0.1:30024,127.0.0.1:30025";
        assertThat(release.helm("get", "notes", Release.RELEASE)).contains("outside: " + outside);
        String ca = release.unpack(NAME + "-tls", directory).resolve("ca.crt").toString();

        assertThat(KafkaRoundTrip.run(outside, ca, "one")).startsWith("[one] from 127.0.0.1:3002");
        assertThat(kafkaRoundTripInPod("two"))
                .startsWith("[one, two] from logs-walnut-")
                .endsWith(".svc.cluster.local:7423");
        release.kubectl("delete", "pod", release.leader());
        assertThat(KafkaRoundTrip.run(outside, ca, "three")).startsWith("[one, two, three]");

        release.awaitReady(3);
        release.awaitCopies(3, "orders/0", "one\ntwo\nthree\n");
    }

    @Test
    void aSingleNodeGrowsAndShrinks() throws Exception {
        release.install(CHART, SMALL, "replicaCount=1");
        release.walnut(pod(0), "one\n", "append", "--create", LOG);

        release.upgrade("replicaCount=3");
        release.awaitVoters(3);
        release.awaitCopies(3, LOG, "one\n");

        release.upgrade("replicaCount=1");
        release.awaitVoters(1);
        release.kubectl("delete", "pod", pod(0));
        release.awaitReady(1);
        release.walnut(pod(0), "two\n", "append", LOG);
        release.awaitCopies(1, LOG, "one\ntwo\n");
    }

    @Test
    void volumesAreKeptAndRefilledButEmptyOnesFoundNoSecondCluster() throws Exception {
        release.install(CHART, SMALL);
        release.awaitReady(3);
        release.walnut(pod(0), "one\n", "append", "--create", LOG);

        loseVolume(release.leader());
        release.awaitVoters(3);
        release.awaitCopies(3, LOG, "one\n");

        uninstall();
        release.install(CHART, SMALL);
        release.awaitReady(3);
        release.walnut(pod(0), "two\n", "append", LOG);
        release.awaitCopies(3, LOG, "one\ntwo\n");

        // The only node with data stays away, so nobody can tell the empty majority that the cluster exists.
        release.stop();
        release.kubectl("delete", "pvc", "data-" + pod(0), "data-" + pod(1));
        release.kubectl("scale", "statefulset/" + NAME, "--replicas=2");
        for (String pod : List.of(pod(0), pod(1))) {
            await(
                    pod + " has started",
                    () -> release.field("pod/" + pod, ".status.containerStatuses[0].started")
                            .equals("true"));
        }
        assertThatThrownBy(() -> release.walnut(pod(0), "", "log", "create", "second", "--deadline=20s"))
                .hasMessageContaining("exit code 4");

        uninstall();
        release.kubectl("delete", "pvc", "--all");
        release.install(CHART, SMALL);
        assertThat(release.walnut(pod(0), "", "log", "ls", "--output=jsonl")).isEmpty();
    }

    @Test
    void theFirstChartUpgradesWithItsValuesAndSwitchesToTlsWhileStopped() throws Exception {
        String export = "git -C .. archive " + FIRST_RELEASE + ":deploy/helm/walnut | tar -x -C \"$0\"";
        var _ = Shell.run(Map.of(), "", List.of("bash", "-o", "pipefail", "-c", export, directory.toString()))
                .orThrow();
        release.install(
                directory.toString(), "image.tag=local", "replicas=3", "heap=256m", "resources.requests.cpu=100m");
        release.awaitReady(3);
        release.walnut(pod(0), "before\n", "append", "--create", LOG);

        assertThatThrownBy(() -> release.upgrade("replicaCount=5")).hasMessageContaining("replicaCount=3 first");
        release.upgrade(SMALL);
        release.awaitReady(3);
        assertThat(release.field("configmap/" + NAME + "-founded", ".data.founded"))
                .isEqualTo("true");
        assertThat(release.field("configmap/" + NAME, ".data")).doesNotContain("dir: /etc/walnut-tls");
        assertThatThrownBy(() -> release.upgrade("tls.enabled=true")).hasMessageContaining("--replicas=0");

        release.stop();
        release.upgrade("tls.enabled=true");
        release.awaitReady(3);
        assertThat(servedCertificate(pod(1))).isEqualTo(secret("tls.crt"));
        assertThat(release.walnut(pod(1), "", "read", LOG)).isEqualTo("before\n");
    }

    /** The server only checks the objects. Whoever applied a rendered mark would have it before the cluster is founded. */
    @Test
    void renderedObjectsAreValidAndDoNotSayThatTheClusterIsFounded() throws Exception {
        String rendered = release.helm(
                "template", Release.RELEASE, CHART, "--set=networkPolicy.enabled=true,metrics.dashboard.enabled=true");
        Path file = Files.writeString(directory.resolve("rendered.yaml"), rendered);
        release.kubectl("create", "namespace", Release.NAMESPACE);

        assertThat(release.kubectl("apply", "--dry-run=server", "--output=name", "--filename=" + file))
                .contains("job.batch/logs-walnut-resize", "networkpolicy", "walnut-dashboard")
                .doesNotContain("walnut-founded");
    }

    private String kafkaRoundTripInPod(String value) throws Exception {
        String name = KafkaRoundTrip.class.getName();
        String file = name.replace('.', '/') + ".class";
        String script = "base64 -d | install -D /dev/stdin /tmp/" + file
                + " && java -Xmx128m -cp '/tmp:/opt/walnut/lib/*' \"$@\"";
        List<String> command = release.command("kubectl", "exec", "-i", pod(0), "--", "sh", "-c", script, "sh");
        command.addAll(List.of(name, NAME + "." + Release.NAMESPACE + ".svc:7423", "/etc/walnut-tls/ca.crt", value));
        byte[] bytes = Files.readAllBytes(Path.of("target/test-classes", file));
        return Shell.run(Map.of(), Base64.getEncoder().encodeToString(bytes), command)
                .orThrow();
    }

    private void assertConfined(String pod) throws Exception {
        assertThat(release.kubectl("exec", pod, "--", "cat", "/proc/1/status"))
                .contains(
                        "Uid:\t7420\t7420", "CapEff:\t0000000000000000", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1");
        assertThat(release.kubectl("exec", pod, "--", "cat", "/proc/1/cmdline")).contains("-Xmx768m");
        for (String place : List.of("/x", "/opt/walnut/lib/x", "/etc/walnut/x", "/var/tmp/x")) {
            assertThat(release.tryKubectl("exec", pod, "--", "touch", place).err())
                    .contains("Read-only file system");
        }
    }

    private void loseVolume(String pod) throws Exception {
        String claim = "pvc/data-" + pod;
        String lost = release.field(claim, ".metadata.uid");
        release.kubectl("delete", claim, "--wait=false");
        // Before Kubernetes 1.27, a pod that is created while its old claim still exists gets no new one.
        await(claim + " is a new claim", () -> {
            release.kubectl("delete", "pod", pod, "--ignore-not-found");
            return !List.of("", lost).contains(release.field(claim, ".metadata.uid"));
        });
    }

    private void uninstall() throws Exception {
        release.helm("uninstall", Release.RELEASE);
        await(
                "all pods are gone",
                () -> release.kubectl("get", "pods", NODES, "--output=name").isEmpty());
    }

    private OutsideLoad load(int pods) throws Exception {
        List<String> endpoints = new ArrayList<>();
        for (int i = 0; i < pods; i++) {
            endpoints.add("127.0.0.1:" + release.field("service/" + pod(i) + "-external", ".spec.ports[0].nodePort"));
        }
        return new OutsideLoad(Walnut.builder()
                .endpoints(String.join(",", endpoints))
                .tls(Tls.fromDirectory(release.unpack(NAME + "-admin", directory.resolve("admin"))))
                .build());
    }

    private List<String> uids(int pods) throws Exception {
        List<String> uids = new ArrayList<>();
        for (int i = 0; i < pods; i++) {
            uids.add(release.uid(pod(i)));
        }
        return uids;
    }

    private void renewCertificates() throws Exception {
        List<String> before = uids(3);
        String ca = secret("ca.crt");
        String first = secret("tls.crt");
        release.upgrade("tls.clients[0]=orders");
        assertThat(secret("tls.crt")).isEqualTo(first);

        release.upgrade("tls.revision=2");
        String second = secret("tls.crt");
        assertThat(second).isNotEqualTo(first);
        assertThat(secret("ca.crt")).isEqualTo(ca);
        // A change of the pod makes the kubelet update its volumes now, not within a minute or two.
        release.kubectl("annotate", "pod", pod(2), "renewed=true");
        await("the new certificate is served", () -> servedCertificate(pod(2)).equals(second));
        assertThat(uids(3)).isEqualTo(before);
    }

    private String secret(String file) throws Exception {
        return Files.readString(
                release.unpack(NAME + "-tls", directory.resolve("nodes")).resolve(file));
    }

    private String servedCertificate(String pod) throws Exception {
        return release.kubectl(
                "exec", pod, "--", "sh", "-c", "openssl s_client -alpn h2 -connect 127.0.0.1:7420 | openssl x509");
    }
}
