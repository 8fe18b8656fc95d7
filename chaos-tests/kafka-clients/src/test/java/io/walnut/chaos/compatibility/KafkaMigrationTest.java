package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows the migration guide, with its configuration and commands, from one broker of Apache Kafka. Both clusters need a login. */
@Tag("process")
class KafkaMigrationTest {
    private static final Path GUIDE = Path.of("../../docs/operate/migrate-from-kafka.md");
    private static final String TOPIC = "orders";
    private static final String GROUP = "billing";
    private static final Map<String, String> TOPIC_CONFIGS =
            Map.of("retention.ms", "864000000", "segment.bytes", "16777216");

    @Test
    @Tag("slow")
    void consumersContinueOnWalnut(@TempDir Path directory) throws Exception {
        try (var cluster = DistributionCluster.secure(3, Map.of())) {
            moveTo(cluster, directory);
        }
    }

    private static void moveTo(DistributionCluster cluster, Path directory) throws Exception {
        KafkaProbe walnut = cluster.probe();
        try (var broker = new ApacheKafka(directory, "");
                var kafka = new KafkaProbe(broker.servers(), broker.credentials())) {
            writeHistory(kafka);
            carryAclsOver(kafka, cluster, directory);
            migrate(kafka, walnut, directory);
            assertThat(kafka.admin().listTopics().names().get()).containsExactly(TOPIC);
        }
        walnut.write(TOPIC, TopicEntry.samples(900, 1200), Map.of());

        assertThat(walnut.read(TOPIC)).containsExactlyElementsOf(TopicEntry.samples(90, 1200));
        assertThat(walnut.consume(GROUP, TOPIC)).containsExactlyElementsOf(TopicEntry.samples(900, 1200));
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        var configs = Objects.requireNonNull(
                walnut.admin().describeConfigs(List.of(resource)).all().get().get(resource));
        TOPIC_CONFIGS.forEach(
                (key, value) -> assertThat(configs.get(key).value()).as(key).isEqualTo(value));
    }

    /** The deleted and the aborted records make the offsets of the two clusters differ. */
    private static void writeHistory(KafkaProbe kafka) throws Exception {
        kafka.create(TOPIC, TOPIC_CONFIGS);
        // Kafka confirms a new topic before its broker serves it.
        Awaitility.await()
                .atMost(ChildProcess.TIMEOUT)
                .ignoreExceptionsInstanceOf(ExecutionException.class)
                .until(() -> kafka.endOffsets(TOPIC).size() == TopicEntry.PARTITIONS);
        kafka.commit(GROUP, TOPIC, 80);
        kafka.write(TOPIC, TopicEntry.samples(0, 300), Map.of());
        kafka.writeAndAbort(TOPIC, TopicEntry.samples(2000, 2030));
        kafka.write(TOPIC, TopicEntry.samples(300, 600), Map.of());
        kafka.admin()
                .deleteRecords(KafkaProbe.eachPartition(TOPIC, RecordsToDelete.beforeOffset(30)))
                .all()
                .get();
    }

    private static void migrate(KafkaProbe kafka, KafkaProbe walnut, Path directory) throws Exception {
        Path settings = directory.resolve("mm2.properties");
        String guide = Files.readString(GUIDE)
                .replace("kafka-1:9092", kafka.servers())
                .replace("walnut-1:7423", walnut.servers());
        // The added settings save a scan of every class on the class path.
        Files.writeString(
                settings,
                find(guide, "(?s)```properties\n(.*?)```")
                        + "plugin.discovery=service_load\nwalnut.plugin.discovery=service_load\n"
                        + properties("kafka.", kafka) + properties("walnut.", walnut));
        String[] arguments = Stream.concat(
                        Stream.of(settings.toString()),
                        Stream.of(find(guide, "connect-mirror-maker.sh mm2.properties (.*)")
                                .split(" ")))
                .toArray(String[]::new);
        String describeGroup = find(guide, "(kafka-consumer-groups.sh --bootstrap-server " + walnut.servers() + " .*)");

        try (var mirror = new ChildProcess(
                "mirror-maker", ChildProcess.java("org.apache.kafka.connect.mirror.MirrorMaker"), arguments)) {
            mirror.await("the history is copied").until(() -> walnut.read(TOPIC).size() >= 510);
            kafka.write(TOPIC, TopicEntry.samples(600, 900), Map.of());
            assertThat(kafka.consume(GROUP, TOPIC)).containsExactlyElementsOf(TopicEntry.samples(240, 900));

            mirror.await("the last records are copied")
                    .until(() -> walnut.read(TOPIC).size() >= 810);
            mirror.await("the offsets are copied")
                    .untilAsserted(
                            () -> assertThat(walnut.committedOffsets(GROUP)).isEqualTo(walnut.endOffsets(TOPIC)));
            assertThat(ConsoleTools.run(describeGroup + " --command-config "
                            + Files.writeString(directory.resolve("walnut.properties"), properties("", walnut))))
                    .filteredOn(line -> line.matches("billing orders \\d \\d+ \\d+ 0 .*"))
                    .hasSize(TopicEntry.PARTITIONS);
            mirror.stop();
        }
    }

    private static String find(String guide, String regex) {
        Matcher matcher = Pattern.compile(regex).matcher(guide);
        assertThat(matcher.find()).as("%s contains %s", GUIDE, regex).isTrue();
        return matcher.group(1);
    }

    private static String properties(String prefix, KafkaProbe cluster) {
        return cluster.settings(Map.of()).entrySet().stream()
                .map(setting -> prefix + setting.getKey() + "=" + setting.getValue() + "\n")
                .collect(Collectors.joining());
    }

    private static void carryAclsOver(KafkaProbe kafka, DistributionCluster cluster, Path directory) throws Exception {
        List<AclBinding> acls = List.of(
                new AclBinding(
                        new ResourcePattern(ResourceType.TOPIC, "ord", PatternType.PREFIXED),
                        new AccessControlEntry("User:CN=billing", "*", AclOperation.READ, AclPermissionType.ALLOW)),
                new AclBinding(
                        new ResourcePattern(ResourceType.GROUP, "a:b, c", PatternType.LITERAL),
                        new AccessControlEntry("User:*", "*", AclOperation.ALL, AclPermissionType.DENY)));
        kafka.admin().createAcls(acls).all().get();
        Awaitility.await()
                .atMost(ChildProcess.TIMEOUT)
                .until(() -> kafka.admin()
                                .describeAcls(AclBindingFilter.ANY)
                                .values()
                                .get()
                                .size()
                        == acls.size());
        String guide = Files.readString(GUIDE)
                .replace("kafka-1:9092", kafka.servers())
                .replace(
                        "admin.properties",
                        Files.writeString(directory.resolve("admin.properties"), properties("", kafka))
                                .toString());
        Path listing = Files.write(
                directory.resolve("acls.txt"), ConsoleTools.run(find(guide, "(kafka-acls.sh .*) > acls.txt")));

        cluster.runAsAdmin(find(guide, "\nwalnut (acl import .*)")
                .replace("acls.txt", listing.toString())
                .split(" ", -1));

        assertThat(cluster.probe()
                        .admin()
                        .describeAcls(AclBindingFilter.ANY)
                        .values()
                        .get())
                .containsAll(acls);
    }
}
