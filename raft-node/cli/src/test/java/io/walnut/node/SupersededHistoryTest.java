package io.walnut.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Lists;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.keys.HiddenValues;
import io.walnut.node.keys.KeyIndex;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.task.Environment;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.TopicServiceGrpc;
import io.walnut.protocol.v1.UndeleteRequest;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The leader marks values before a trim, which can then fail, or be called off by a change of the retention. */
@Tag("full")
class SupersededHistoryTest {
    private static final byte[] KEY = "k".getBytes(UTF_8);

    @TempDir
    Path keyDirectory;

    private StorageCluster cluster;
    private Walnut walnut;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        cluster = new StorageCluster(directory, new Members(1));
        cluster.start(1);
        cluster.awaitReady();
        apply(new Command.Upgrade(StateVersion.latest()));
        walnut = cluster.walnut;
        walnut.partitioned("t").create(3, LogSettings.KEEP_ALL.withIndexKeys(true));
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    @Test
    void aMarkHidesNothingUntilItsTrimIsApplied() {
        walnut.append("t/0", put("a"));
        walnut.append("t/1", put("b"));
        walnut.append("t/0", put("c"));
        walnut.append("t/0", put("d"));

        markFirstRecord("t/1", "t/0", 2);
        assertThat(history()).containsExactly("a", "b", "c", "d");

        walnut.trim("t/0", 2);
        assertThat(history()).containsExactly("d");
    }

    /** The batches from {@code split} go to their partitions, as those of release 0.4.0 do, and there the key is still at that offset. */
    @Test
    void aConditionOnAValueThatATrimHasSupersededIsNotRouted() {
        walnut.append("t/1", put("a"));
        var topic = walnut.partitioned("t");
        var unchanged = AppendCondition.keyAt(KEY, 0);
        assertThat(topic.split(unchanged, List.of(put("c"))))
                .extracting(LogAppend::log)
                .containsExactly("t/1");

        walnut.append("t/0", otherKey(), put("b"));
        walnut.trim("t/0", 2);

        assertThat(topic.get(KEY)).isEmpty();
        assertThatThrownBy(() -> topic.split(unchanged, List.of(put("c"))))
                .isInstanceOf(WalnutException.KeyMismatch.class)
                .hasMessageContaining("the key is absent");
    }

    @Test
    void aMarkIsFoundBehindManyRecordsAndTheMarksOfOtherKeys() {
        walnut.append("t/1", put("a"));
        walnut.append("t/0", put("b"));
        List<String> later = IntStream.range(0, 300).mapToObj(i -> "c" + i).toList();
        for (List<String> values : Lists.partition(later, 100)) {
            walnut.append("t/1", values.stream().map(SupersededHistoryTest::put).toArray(Record[]::new));
            walnut.append("t/1", otherKey());
        }
        walnut.append("t/0", otherKey());

        walnut.trim("t/0", 2);
        assertThat(history()).isEqualTo(later);
    }

    @Test
    void aSmallerTrimOfOtherKeysLeavesTheHistoryWhole() throws Exception {
        walnut.append("t/1", put("a"));
        walnut.append("t/0", otherKey());
        walnut.append("t/0", put("b"));
        markFirstRecord("t/1", "t/0", 2);

        walnut.trim("t/0", 1);
        assertThat(history()).containsExactly("a", "b");

        cluster.snapshot();
        cluster.stop(1);
        cluster.start(1);
        cluster.awaitReady();
        assertThat(history()).containsExactly("a", "b");
    }

    @Test
    void aSmallerTrimThatRemovesTheKeyDoesNotWaitForTheLargerOne() {
        walnut.append("t/1", put("a"));
        walnut.append("t/0", put("b"), otherKey());
        markFirstRecord("t/1", "t/0", 2);

        walnut.trim("t/0", 1);
        assertThat(history()).isEmpty();
    }

    @Test
    void aTrimOfAThirdPartitionAlsoPassesAValueThatWaits() {
        walnut.append("t/1", put("a"));
        walnut.append("t/0", put("b"));
        walnut.append("t/2", put("c"));
        markFirstRecord("t/1", "t/0", 1);

        walnut.trim("t/2", 1);
        assertThat(history()).isEmpty();
    }

    @Test
    void theHistoryReturnsWithADeletedPartition() {
        walnut.append("t/1", put("a"));
        walnut.append("t/2", otherKey(), put("b"));
        walnut.trim("t/2", 1);

        deleteLastPartition();
        assertThat(history()).isEmpty();

        walnut.undelete(walnut.listDeleted("t/2").getFirst(), "t/2");
        assertThat(history()).containsExactly("a", "b");
    }

    @Test
    void aPartitionDoesNotReturnUnaskedIfANewerRecordOfItsKeyIsGone() {
        walnut.append("t/2", put("a"));
        deleteLastPartition();
        walnut.append("t/1", put("b"));
        walnut.trim("t/1", 1);
        walnut.append("t/0", put("c"));

        var deleted = walnut.listDeleted("t/2").getFirst();
        assertThatThrownBy(() -> walnut.undelete(deleted, "t/2")).hasMessageContaining("a gap in its history");
        assertThat(history()).containsExactly("c");

        walnut.admin()
                .call(
                        TopicServiceGrpc.getUndeleteMethod(),
                        UndeleteRequest.newBuilder()
                                .setName("t/2")
                                .setLogId(deleted.id())
                                .setNewName("t/2")
                                .setForce(true)
                                .build());
        assertThat(history()).containsExactly("a", "c");
    }

    @Test
    void aNewNameOfTheTopicDoesNotAvoidThatRefusal() {
        walnut.append("t/2", put("a"));
        deleteLastPartition();
        var partition = walnut.listDeleted("t/2").getFirst();
        walnut.append("t/1", put("b"));
        walnut.trim("t/1", 1);
        walnut.delete("t");
        walnut.undelete(
                walnut.listDeleted("t").stream()
                        .filter(log -> log.name().equals("t"))
                        .findAny()
                        .orElseThrow(),
                "u");
        assertThatThrownBy(() -> walnut.undelete(partition, "u/2")).hasMessageContaining("a gap in its history");
    }

    @Test
    void aNewNumberOrADetourDoesNotAvoidThatRefusal() {
        walnut.append("t/2", put("a"));
        deleteLastPartition();
        var partition = walnut.listDeleted("t/2").getFirst();
        walnut.append("t/1", put("b"));
        walnut.trim("t/1", 1);
        walnut.createLog("t/2");
        assertThatThrownBy(() -> walnut.undelete(partition, "t/3")).hasMessageContaining("a gap in its history");

        walnut.undelete(partition, "beside");
        walnut.delete("beside");
        var single = walnut.listDeleted("beside").getFirst();
        assertThatThrownBy(() -> walnut.undelete(single, "t/3")).hasMessageContaining("a gap in its history");
    }

    @Test
    void aPartitionOfAnotherTopicDoesNotAvoidThatRefusal() {
        walnut.partitioned("other").create(3, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("t/2", put("a"));
        walnut.append("other/1", put("b"));
        walnut.trim("other/1", 1);
        deleteLastPartition();
        var partition = walnut.listDeleted("t/2").getFirst();
        assertThatThrownBy(() -> walnut.undelete(partition, "other/3")).hasMessageContaining("a gap in its history");
    }

    @Test
    void aPartitionDoesNotReturnBetweenThePreparationOfATrimAndTheTrim() throws Exception {
        walnut.append("t/2", put("a"));
        deleteLastPartition();
        walnut.append("t/1", put("b"));
        prepareTrim("t/1", this::apply);
        var deleted = walnut.listDeleted("t/2").getFirst();
        assertThatThrownBy(() -> walnut.undelete(deleted, "t/2")).hasMessageContaining("a gap in its history");
    }

    @Test
    void aTrimIsPreparedAgainIfAPartitionHasReturnedMeanwhile() {
        walnut.append("t/2", put("a"));
        deleteLastPartition();
        walnut.append("t/1", put("b"));
        assertThatThrownBy(() -> prepareTrim("t/1", notice -> {
                    walnut.undelete(walnut.listDeleted("t/2").getFirst(), "t/2");
                    apply(notice);
                }))
                .hasMessageContaining("has got or lost a partition");
        walnut.trim("t/1", 1);
        assertThat(history()).isEmpty();
    }

    @Test
    void aLogBehindAGapDoesNotJoinBetweenThePreparationOfATrimAndTheTrim() throws Exception {
        createLogBehindGap("u");
        prepareTrim("u/0", this::apply);
        assertThatThrownBy(() -> walnut.createLog("u/1")).hasMessageContaining("a gap in its history");
    }

    @Test
    void aTrimIsPreparedAgainIfALogHasJoinedMeanwhile() {
        createLogBehindGap("u");
        assertThatThrownBy(() -> prepareTrim("u/0", notice -> {
                    walnut.createLog("u/1");
                    apply(notice);
                }))
                .hasMessageContaining("has got or lost a partition");
        walnut.trim("u/0", 1);
        assertThat(walnut.history("u", KEY).all()).isEmpty();
    }

    @Test
    void aLogBehindAGapDoesNotJoinBetweenThePreparationOfItsOwnTrimAndTheTrim() throws Exception {
        createLogBehindGap("u");
        walnut.append("u/2", put("c"));
        prepareTrim("u/2", this::apply);
        assertThatThrownBy(() -> walnut.createLog("u/1")).hasMessageContaining("a gap in its history");
    }

    @Test
    void aTrimIsPreparedAgainIfItsLogHasJoinedMeanwhile() {
        createLogBehindGap("u");
        assertThatThrownBy(() -> prepareTrim("u/2", notice -> {
                    walnut.createLog("u/1");
                    apply(notice);
                }))
                .hasMessageContaining("has got or lost a partition");
    }

    @Test
    void oneNoticeServesAllPartitionsOfATrim() throws Exception {
        Map<Long, Long> trims = new HashMap<>();
        for (String log : List.of("t/0", "t/1", "t/2")) {
            walnut.append(log, put("a"));
            trims.put(walnut.describe(log).id(), 1L);
        }
        List<Command> commands = new ArrayList<>();
        prepare(trims, commands::add);
        assertThat(commands).hasSize(1);
    }

    @Test
    void aDeletionIsNoLossOfTheDeletedLog() {
        walnut.createLog("n/0", LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("n/0", put("a"));
        walnut.append("t/2", otherKey());
        deleteLastPartition();
        walnut.undelete(walnut.listDeleted("t/2").getFirst(), "n/1");
        assertThat(walnut.history("n", KEY).all()).hasSize(1);
    }

    @Test
    void aTrimAndTheClosingOfAGapAtOnceUncoverNothing() {
        for (int round = 0; round < 100; round++) {
            String topic = "race-" + round;
            createLogBehindGap(topic);
            var closing = CompletableFuture.runAsync(() -> walnut.createLog(topic + "/1"));
            walnut.trim(topic + "/0", 1);
            closing.exceptionally(refusal -> {
                        assertThat(refusal).hasMessageContaining("a gap in its history");
                        return null;
                    })
                    .join();
            assertThat(walnut.history(topic, KEY).all()).as(topic).isEmpty();
        }
    }

    private void createLogBehindGap(String topic) {
        walnut.createLog(topic + "/2", LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append(topic + "/2", put("a"));
        walnut.partitioned(topic).create(1, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append(topic + "/0", put("b"));
    }

    private void prepareTrim(String log, TopicTrims.Applier<RuntimeException> applier) throws Exception {
        prepare(Map.of(walnut.describe(log).id(), 1L), applier);
    }

    private void prepare(Map<Long, Long> trims, TopicTrims.Applier<RuntimeException> applier) throws Exception {
        var pages = cluster.member(1).logs().pages();
        try (var keys = new KeyIndex(pages, keyDirectory, CompletableFuture::new, () -> false, Environment.system())) {
            new TopicTrims(pages, new HiddenValues(pages, keys, Environment.system()), Environment.system())
                    .prepare(trims, Duration.ofSeconds(10), applier);
        }
    }

    private void deleteLastPartition() {
        walnut.admin()
                .call(
                        LogServiceGrpc.getDeleteLogMethod(),
                        DeleteLogRequest.newBuilder()
                                .setName("t/2")
                                .setForce(true)
                                .build());
    }

    private void markFirstRecord(String log, String trimmed, long trimOffset) {
        OffsetRanges first = new OffsetRanges.Builder().add(0, 1).build();
        apply(new Command.Supersede(
                walnut.describe(log).id(), first, walnut.describe(trimmed).id(), trimOffset));
    }

    private static Record otherKey() {
        return Record.of("other".getBytes(UTF_8), new byte[0]);
    }

    private void apply(Command command) {
        var _ = cluster.member(1).writes().submit(command.encode()).join();
    }

    private static Record put(String value) {
        return Record.of(KEY, value.getBytes(UTF_8));
    }

    private List<String> history() {
        return walnut.history("t", KEY).all().stream()
                .map(each -> new String(each.record().value(), UTF_8))
                .toList();
    }
}
