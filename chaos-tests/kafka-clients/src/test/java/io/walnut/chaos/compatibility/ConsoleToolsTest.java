package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@Tag("process")
@ExtendWith(DistributionCluster.Shared.class)
class ConsoleToolsTest {
    private final KafkaProbe kafka;

    ConsoleToolsTest(KafkaProbe kafka) {
        this.kafka = kafka;
    }

    @Test
    @Tag("slow")
    void toolsCreateChangeAndDeleteATopic() throws Exception {
        String topics = "kafka-topics.sh --topic managed ";
        String configs = "kafka-configs.sh --entity-type topics --entity-name managed ";
        run(topics + "--create --partitions 2 --replication-factor 3 --config retention.ms=86400000");
        run(topics + "--alter --partitions 3");
        assertThat(run("kafka-topics.sh --list")).contains("managed");
        assertThat(run(topics + "--describe"))
                .hasSize(4)
                .first()
                .asString()
                .contains("PartitionCount: 3 ReplicationFactor: 3", "retention.ms=86400000");
        assertThat(run(topics + "--describe --unavailable-partitions")).isEmpty();
        assertThat(run(topics + "--describe --under-min-isr-partitions")).isEmpty();

        run(configs + "--alter --add-config cleanup.policy=compact --delete-config retention.ms");
        assertThat(run(configs + "--describe")).hasSize(2).last().asString().startsWith("cleanup.policy=compact ");
        assertThat(run("kafka-configs.sh --broker 1 --describe --all"))
                .anyMatch(line -> line.startsWith("num.partitions="));

        run(topics + "--delete");
        assertThat(run("kafka-topics.sh --list")).doesNotContain("managed");
    }

    @Test
    void toolsWriteReadAndRewindAGroup() throws Exception {
        String groups = "kafka-consumer-groups.sh --group console ";
        String consumer = "kafka-console-consumer.sh --topic lines --group console ";
        ConsoleTools.run(
                "kafka-console-producer.sh --topic lines --bootstrap-server " + kafka.servers(), "a\nb\nc\nd\ne\n");
        assertThat(run("kafka-get-offsets.sh --topic lines")).containsExactly("lines:0:5");

        assertThat(run(consumer + "--from-beginning --max-messages 3")).containsExactly("a", "b", "c");
        assertThat(run("kafka-consumer-groups.sh --list")).contains("console");
        assertThat(run(groups + "--describe")).contains("console lines 0 3 5 2 - - -");

        run(groups + "--reset-offsets --topic lines --shift-by -2 --execute");
        assertThat(run(consumer + "--max-messages 4")).containsExactly("b", "c", "d", "e");

        run(groups + "--delete");
        assertThat(run("kafka-consumer-groups.sh --list")).doesNotContain("console");
    }

    @Test
    @Tag("slow")
    void getOffsetsSearchesByTheTimesOfRecords() throws Exception {
        kafka.create("timed", Map.of());
        kafka.write(
                "timed",
                Stream.of(1000, 2000, 4000, 3000)
                        .map(ms -> new TopicEntry(0, ms, null, "x", List.of()))
                        .toList(),
                Map.of());

        String offsets = "kafka-get-offsets.sh --topic-partitions timed:0 --time ";
        assertThat(run(offsets + "earliest")).containsExactly("timed:0:0");
        assertThat(run(offsets + "1500")).containsExactly("timed:0:1");
        assertThat(run(offsets + "max-timestamp")).containsExactly("timed:0:2");
    }

    private List<String> run(String commandLine) throws Exception {
        return ConsoleTools.run(commandLine + " --bootstrap-server " + kafka.servers());
    }
}
