package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("process")
@ExtendWith(DistributionCluster.Shared.class)
class ClientLibrariesTest {
    private static final String PYTHON = System.getProperty("walnut.python", "/usr/bin/python3");

    enum Library {
        OLD_JAVA,
        KAFKAJS,
        CONFLUENT_KAFKA,
        KAFKA_PYTHON
    }

    @ParameterizedTest
    @CsvSource({"classic,false", "classic,true", "consumer,false", "consumer,true"})
    void newestJavaClientCopiesATopic(String protocol, boolean transactional, KafkaProbe kafka) throws Exception {
        var job = CopyJob.prepare(kafka, "java-" + protocol + "-" + transactional);
        JavaCopyProgram.run(job.arguments(transactional), Map.of("group.protocol", protocol));
        job.verify();
    }

    @ParameterizedTest
    @EnumSource
    void copiesATopic(Library library, KafkaProbe kafka) throws Exception {
        CopyJob.prepare(kafka, library + "-plain").run(program(library), false);
    }

    @ParameterizedTest
    @EnumSource(names = {"OLD_JAVA", "KAFKAJS", "CONFLUENT_KAFKA"})
    void copiesATopicInATransaction(Library library, KafkaProbe kafka) throws Exception {
        CopyJob.prepare(kafka, library + "-transaction").run(program(library), true);
    }

    /** Each response has room for one record, and ends in a gap. Compaction leaves the same gaps as an abort. */
    @ParameterizedTest
    @EnumSource
    void getsNoRecordForAGapAtTheEndOfAResponse(Library library, KafkaProbe kafka) throws Exception {
        var job = new CopyJob(kafka, library + "-gap");
        kafka.create(job.source(), Map.of());
        for (String key : List.of("a", "b")) {
            kafka.write(job.source(), List.of(new TopicEntry(0, 1, key, key.repeat(600_000), List.of())), Map.of());
            kafka.writeAndAbort(job.source(), TopicEntry.samples(0, 3));
        }
        kafka.commit(job.group(), job.source(), 0);

        ChildProcess.run(job.group(), program(library), kafka.servers(), job.group(), job.source(), job.target(), "2");

        assertThat(kafka.read(job.target())).extracting(TopicEntry::key).containsExactly("a", "b");
    }

    private static List<String> program(Library library) throws InterruptedException {
        return switch (library) {
            case OLD_JAVA -> ChildProcess.java("old-client", JavaCopyProgram.class.getName());
            case KAFKAJS -> {
                ChildProcess.require(
                        "install Node.js, and run 'npm ci' in chaos-tests/kafka-clients/src/test/node",
                        "node",
                        "src/test/node/node_modules/kafkajs");
                yield List.of("node", "src/test/node/copy.js");
            }
            case CONFLUENT_KAFKA -> {
                ChildProcess.require(
                        "install the package python3-confluent-kafka", PYTHON, "-c", "import confluent_kafka");
                yield List.of(PYTHON, "src/test/python/copy_with_confluent_kafka.py");
            }
            case KAFKA_PYTHON -> {
                ChildProcess.require("install the package python3-kafka", PYTHON, "-c", "import kafka");
                yield List.of(PYTHON, "src/test/python/copy_with_kafka_python.py");
            }
        };
    }
}
