package io.walnut.chaos.compatibility;

import static org.apache.kafka.common.IsolationLevel.READ_COMMITTED;
import static org.apache.kafka.common.IsolationLevel.READ_UNCOMMITTED;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("process")
@Isolated
@Execution(ExecutionMode.SAME_THREAD)
class FlinkTest {
    private static final String SOURCE = "source";
    private static final String TARGET = "target";

    @Tag("slow")
    @ParameterizedTest
    @ValueSource(strings = {"DEFAULT", "POOLING"})
    void restoredJobCommitsTheOpenTransactionsOfItsCheckpoint(String naming, @TempDir Path directory) throws Exception {
        List<String> program =
                InstalledPrograms.compile("flink", "FlinkCopy", directory, "-Djava.io.tmpdir=" + directory);
        try (var cluster = DistributionCluster.secure(3, Map.of())) {
            KafkaProbe kafka = cluster.probe();
            kafka.create(SOURCE, Map.of());
            kafka.create(TARGET, Map.of());
            String settings =
                    InstalledPrograms.writeSettings(directory.resolve("client.properties"), kafka.settings(Map.of()));
            Path checkpoints = Files.createDirectory(directory.resolve("checkpoints"));
            Path freeze = directory.resolve("freeze");
            List<String> job = Stream.concat(
                            program.stream(),
                            Stream.of(settings, SOURCE, TARGET, naming, checkpoints.toString(), freeze.toString()))
                    .toList();

            try (var input = new SteadyInput(kafka, SOURCE)) {
                Path checkpoint;
                try (var first = new ChildProcess("flink-" + naming + "-first", job)) {
                    cluster.killLeaderDuring(first, TARGET);
                    Files.createFile(freeze);
                    checkpoint = first.await("the last checkpoint is complete")
                            .until(() -> lastCheckpoint(first, checkpoints), Optional::isPresent)
                            .orElseThrow();
                }
                Files.delete(freeze);

                Map<String, TransactionDescription> open = openTransactions(kafka);
                assertThat(open.values()).isNotEmpty().allSatisfy(transaction -> {
                    assertThat(transaction.state()).isEqualTo(TransactionState.ONGOING);
                    assertThat(transaction.transactionTimeoutMs())
                            .isEqualTo(Duration.ofHours(1).toMillis());
                    assertThat(transaction.topicPartitions())
                            .extracting(TopicPartition::topic)
                            .containsOnly(TARGET);
                });
                List<String> pending = pendingPositions(kafka);
                assertThat(pending).isNotEmpty();
                cluster.killLeader();
                cluster.startNodes();
                assertThat(openTransactions(kafka))
                        .usingRecursiveComparison()
                        .ignoringFieldsMatchingRegexes(".*coordinatorId")
                        .isEqualTo(open);
                assertThat(committedPositions(kafka)).doesNotContainAnyElementsOf(pending);

                try (var second = new ChildProcess("flink-" + naming + "-second", job, checkpoint.toString())) {
                    kafka.awaitProgress(second, TARGET);
                    List<TopicEntry> written = input.finish();
                    kafka.awaitLast(second, TARGET, written);

                    assertThat(kafka.read(TARGET)).isEqualTo(written);
                    // Records that were aborted and written again would have other offsets.
                    assertThat(committedPositions(kafka)).containsAll(pending);
                    System.out.printf(
                            "%d records; %d of them were in the open transactions %s%n",
                            written.size(), pending.size(), open);
                }
            }
        }
    }

    /** Returns the checkpoint after which the job has frozen, once that checkpoint is complete. */
    private static Optional<Path> lastCheckpoint(ChildProcess job, Path checkpoints) throws IOException {
        List<String> names = job.output();
        try (Stream<Path> jobs = Files.list(checkpoints)) {
            return jobs.flatMap(each -> names.stream().map(each::resolve))
                    .filter(checkpoint -> Files.exists(checkpoint.resolve("_metadata")))
                    .findFirst();
        }
    }

    private static Map<String, TransactionDescription> openTransactions(KafkaProbe kafka) throws Exception {
        var ongoing = new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING));
        // In version 4.4.0, listTransactions fails with "Unexpected key set" if the client's cached metadata lacks a
        // restarted broker.
        try (Admin admin = Admin.create(kafka.settings(Map.of()))) {
            List<String> ids = admin.listTransactions(ongoing).all().get().stream()
                    .map(TransactionListing::transactionalId)
                    .toList();
            return admin.describeTransactions(ids).all().get();
        }
    }

    /** Returns the positions of the records that the open transactions hold back. */
    private static List<String> pendingPositions(KafkaProbe kafka) throws Exception {
        Map<TopicPartition, Long> stable = kafka.endOffsets(TARGET, READ_COMMITTED);
        return kafka.records(TARGET, READ_UNCOMMITTED).stream()
                .filter(record ->
                        record.offset() >= stable.getOrDefault(new TopicPartition(TARGET, record.partition()), 0L))
                .map(FlinkTest::position)
                .toList();
    }

    private static List<String> committedPositions(KafkaProbe kafka) {
        return kafka.records(TARGET, READ_COMMITTED).stream()
                .map(FlinkTest::position)
                .toList();
    }

    private static String position(ConsumerRecord<?, ?> record) {
        return record.partition() + "@" + record.offset();
    }
}
