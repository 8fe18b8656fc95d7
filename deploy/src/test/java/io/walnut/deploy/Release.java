package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;

/** A release of the chart in the cluster that {@code WALNUT_TEST_KUBECONFIG} names, operated with helm and kubectl. */
final class Release {
    static final String RELEASE = "logs";
    static final String NAME = "logs-walnut";
    static final String CHART = Path.of("helm", "walnut").toAbsolutePath().toString();
    static final String NODES = "--selector=app.kubernetes.io/name=walnut,app.kubernetes.io/instance=" + RELEASE;
    static final String NAMESPACE = "walnut-test";

    private static final Duration DEADLINE = Duration.ofMinutes(5);
    private static final ObjectMapper JSON = new ObjectMapper();

    private final String kubeconfig = Objects.requireNonNull(
            System.getenv("WALNUT_TEST_KUBECONFIG"), "WALNUT_TEST_KUBECONFIG must name the configuration of a cluster");

    static String pod(int ordinal) {
        return NAME + "-" + ordinal;
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        Await.await(what, DEADLINE, condition);
    }

    // ---- Helm

    /** The property {@code walnut.values} may name a file with what this cluster needs, such as a storage class. */
    void install(String chart, String... settings) throws Exception {
        List<String> arguments = new ArrayList<>(List.of("install", RELEASE, chart, "--create-namespace"));
        String values = System.getProperty("walnut.values", "");
        if (!values.isEmpty()) {
            arguments.add("--values=" + values);
        }
        helm(with(arguments, settings));
    }

    void upgrade(String... settings) throws Exception {
        helm(with(List.of("upgrade", RELEASE, CHART, "--reuse-values", "--wait"), settings));
    }

    private static String[] with(List<String> arguments, String... settings) {
        List<String> all = new ArrayList<>(arguments);
        for (String setting : settings) {
            all.add("--set=" + setting);
        }
        return all.toArray(String[]::new);
    }

    String helm(String... arguments) throws Exception {
        return Shell.run(Map.of(), "", command("helm", arguments)).orThrow();
    }

    // ---- Kubernetes

    String kubectl(String... arguments) throws Exception {
        return tryKubectl(arguments).orThrow();
    }

    Shell.Ended tryKubectl(String... arguments) throws Exception {
        return Shell.run(Map.of(), "", command("kubectl", arguments));
    }

    List<String> command(String program, String... arguments) {
        List<String> command = new ArrayList<>(List.of(program, "--kubeconfig", kubeconfig, "--namespace", NAMESPACE));
        command.addAll(List.of(arguments));
        return command;
    }

    String field(String object, String path) throws Exception {
        return kubectl("get", object, "--ignore-not-found", "--output=jsonpath={" + path + "}");
    }

    String uid(String pod) throws Exception {
        return field("pod/" + pod, ".metadata.uid");
    }

    /** Waits until exactly so many pods exist, and all are ready and up to date. */
    void awaitReady(int count) throws Exception {
        await(count + " pods are ready", () -> {
            JsonNode set = JSON.readTree(kubectl("get", "statefulset", NAME, "--output=json"));
            List<JsonNode> pods = JSON.readTree(kubectl("get", "pods", NODES, "--output=json"))
                    .at("/items")
                    .valueStream()
                    .toList();
            return set.at("/status/observedGeneration").equals(set.at("/metadata/generation"))
                    && pods.size() == count
                    && pods.stream().allMatch(pod -> isReady(pod, set.at("/status/updateRevision")));
        });
    }

    private static boolean isReady(JsonNode pod, JsonNode revision) {
        return pod.at("/status/containerStatuses/0/ready").asBoolean()
                && pod.at("/metadata/deletionTimestamp").isMissingNode()
                && pod.at("/metadata/labels/controller-revision-hash").equals(revision);
    }

    void stop() throws Exception {
        kubectl("scale", "statefulset/" + NAME, "--replicas=0");
        awaitReady(0);
    }

    /** Writes the files of a secret into a directory. */
    Path unpack(String secret, Path directory) throws Exception {
        Files.createDirectories(directory);
        for (var file : JSON.readTree(field("secret/" + secret, ".data")).properties()) {
            Files.write(
                    directory.resolve(file.getKey()),
                    Base64.getDecoder().decode(file.getValue().asText()));
        }
        return directory;
    }

    void remove() throws Exception {
        kubectl(
                "delete",
                "clusterrole,clusterrolebinding",
                NAMESPACE + ":" + NAME + ":zone",
                NAMESPACE + ":restored-walnut:zone",
                "--ignore-not-found");
        kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found", "--wait=true");
    }

    // ---- the command line in a pod

    String walnut(String pod, String input, String... arguments) throws IOException, InterruptedException {
        List<String> command = command("kubectl", "exec", "-i", pod, "--", "walnut");
        command.addAll(List.of(arguments));
        return Shell.run(Map.of(), input, command).orThrow();
    }

    private List<JsonNode> members() throws Exception {
        return JSON.readTree(walnut(pod(0), "", "cluster", "members", "--output=json"))
                .valueStream()
                .toList();
    }

    String leader() throws Exception {
        return members().stream()
                .filter(member -> member.at("/leads").asBoolean())
                .map(member -> member.at("/node").asText())
                .findFirst()
                .orElseThrow();
    }

    /** Waits until so many pods are ready and vote, and checks that there is no other member. */
    void awaitVoters(int count) throws Exception {
        awaitReady(count);
        await(
                "every member votes",
                () -> members().stream()
                        .allMatch(member -> member.at("/state").asText().equals("voter")));
        assertThat(members())
                .extracting(member -> member.at("/node").asText())
                .containsExactlyInAnyOrderElementsOf(
                        IntStream.range(0, count).mapToObj(Release::pod).toList());
    }

    /** Waits until each pod's own copy of a log is this text. */
    void awaitCopies(int pods, String log, String expected) throws Exception {
        for (int i = 0; i < pods; i++) {
            String pod = pod(i);
            await(
                    "all records are on " + pod,
                    () -> walnut(pod, "", "read", log, "--node", "localhost:7420")
                            .equals(expected));
        }
    }
}
