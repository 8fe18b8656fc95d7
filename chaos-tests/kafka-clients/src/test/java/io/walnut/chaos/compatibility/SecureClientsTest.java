package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;

/** Client libraries log in with SCRAM, and copy a topic in a group while the leader is killed. */
@Tag("process")
@Isolated
@Execution(ExecutionMode.SAME_THREAD)
class SecureClientsTest {
    private static final String GROUP = "copiers";
    private static final String SOURCE = "source";
    private static final String TARGET = "target";
    private static final String DEBIAN_GO_PATH = "/usr/share/gocode";

    @Test
    @Tag("slow")
    void saramaListsAclsAndCopiesEachRecordOnce(@TempDir Path directory) throws Exception {
        ChildProcess.require(InstalledPrograms.ADVICE, "go", "version");
        for (String library : List.of("Shopify/sarama", "xdg-go/scram")) {
            Prerequisites.require(
                    Files.isDirectory(Path.of(DEBIAN_GO_PATH, "src/github.com", library)),
                    library + " is missing; " + InstalledPrograms.ADVICE);
        }
        String program = directory.resolve("copy").toString();
        List<String> go = List.of("env", "GO111MODULE=off", "GOPATH=" + DEBIAN_GO_PATH, "go");
        ChildProcess.run("sarama-build", go, "build", "-o", program, "src/test/programs/sarama/copy.go");

        try (var cluster = DistributionCluster.secure(3, Map.of());
                var input = createTopics(cluster.probe());
                var copier = start(cluster, "sarama", List.of(program))) {
            KafkaProbe kafka = cluster.probe();
            kafka.awaitProgress(copier, TARGET);
            cluster.killLeader();
            // If its connection fails, a group of Sarama 1.22 does not look for another coordinator, but waits for the
            // old one.
            cluster.startNodes();
            kafka.awaitProgress(copier, TARGET);

            verifyCopy(kafka, copier, input.finish());
            verifyOffsets(kafka, copier);

            var acls = kafka.admin().describeAcls(AclBindingFilter.ANY).values().get();
            assertThat(copier.output())
                    .isNotEmpty()
                    .containsExactlyInAnyOrderElementsOf(
                            acls.stream().map(SecureClientsTest::asPrinted).toList());
        }
    }

    @Test
    @Tag("slow")
    void idempotentAiokafkaCopiesEachRecordOnce() throws Exception {
        List<String> program = aiokafka();
        try (var cluster = DistributionCluster.secure(3, Map.of());
                var input = createTopics(cluster.probe());
                var copier = start(cluster, "aiokafka-idempotent", program)) {
            cluster.killLeaderDuring(copier, TARGET);

            verifyCopy(cluster.probe(), copier, input.finish());
            verifyOffsets(cluster.probe(), copier);
        }
    }

    /**
     * A transactional producer of aiokafka 0.10 needs a restart after a kill of the leader. It waits for the killed node, and then
     * fails with a KeyError in {@code add_coordinator}, because its group and its transactions had the same coordinator.
     */
    @Test
    @Tag("slow")
    void transactionalAiokafkaCopiesEachRecordOnceIfItIsRestarted() throws Exception {
        List<String> program = aiokafka();
        try (var cluster = DistributionCluster.secure(3, Map.of());
                var input = createTopics(cluster.probe())) {
            KafkaProbe kafka = cluster.probe();
            try (var first = start(cluster, "aiokafka-transactional-first", program, "copier")) {
                kafka.awaitProgress(first, TARGET);
                cluster.killLeader();
            }
            cluster.startNodes();
            try (var second = start(cluster, "aiokafka-transactional-second", program, "copier")) {
                kafka.awaitProgress(second, TARGET);

                verifyCopy(kafka, second, input.finish());
                verifyOffsets(kafka, second);
            }
        }
    }

    /** Debian 12's librdkafka sends a nonce that Kafka 4 refuses. */
    @Test
    @Tag("slow")
    void kcatLogsInOnlyWithTheRightPassword() throws Exception {
        ChildProcess.require("install the package kcat", "kcat", "-V");
        try (var cluster = DistributionCluster.secure(1, Map.of())) {
            cluster.probe().create(SOURCE, Map.of());
            List<String> kcat = List.of(
                    "kcat",
                    "-L",
                    "-b",
                    cluster.servers(),
                    "-Xsecurity.protocol=SASL_SSL",
                    "-Xssl.ca.location=" + cluster.authority(),
                    "-Xsasl.mechanism=SCRAM-SHA-512",
                    "-Xsasl.username=" + DistributionCluster.USER);

            assertThat(ChildProcess.run("kcat-scram", kcat, "-Xsasl.password=" + DistributionCluster.PASSWORD))
                    .anyMatch(line -> line.contains(SOURCE));
            assertThatThrownBy(() -> ChildProcess.run("kcat-scram-wrong", kcat, "-Xsasl.password=wrong"))
                    .hasMessageContaining("the password is wrong");
        }
    }

    private static List<String> aiokafka() {
        return List.of(
                InstalledPrograms.home("aiokafka").resolve("bin/python").toString(),
                "src/test/programs/aiokafka/copy_with_aiokafka.py");
    }

    private static SteadyInput createTopics(KafkaProbe kafka) throws Exception {
        kafka.create(SOURCE, Map.of());
        kafka.create(TARGET, Map.of());
        return new SteadyInput(kafka, SOURCE);
    }

    private static ChildProcess start(DistributionCluster cluster, String name, List<String> program, String... more)
            throws IOException {
        Stream<String> common = Stream.of(
                cluster.servers(),
                cluster.authority().toString(),
                DistributionCluster.USER,
                DistributionCluster.PASSWORD,
                GROUP,
                SOURCE,
                TARGET);
        return new ChildProcess(name, Stream.concat(program.stream(), common).toList(), more);
    }

    private static void verifyCopy(KafkaProbe kafka, ChildProcess copier, List<TopicEntry> written) {
        kafka.awaitLast(copier, TARGET, written);
        assertThat(kafka.read(TARGET)).isEqualTo(written);
        System.out.printf("%d records%n", written.size());
    }

    private static void verifyOffsets(KafkaProbe kafka, ChildProcess copier) {
        copier.await("the group has committed the end")
                .untilAsserted(() -> assertThat(kafka.committedOffsets(GROUP)).isEqualTo(kafka.endOffsets(SOURCE)));
    }

    private static String asPrinted(AclBinding acl) {
        return "%d %s %s %s %d %d"
                .formatted(
                        acl.pattern().resourceType().code(),
                        acl.pattern().name(),
                        acl.entry().principal(),
                        acl.entry().host(),
                        acl.entry().operation().code(),
                        acl.entry().permissionType().code());
    }
}
