package io.walnut.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Streams;
import io.walnut.client.KeyHistory;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.io.TempDir;

/** Histories that reach back to a time in which their topic kept none. */
@Tag("full")
class HistoryGapsTest {
    private static final byte[] KEY = "k".getBytes(UTF_8);
    private static final LogSettings INDEXED =
            LogSettings.UNCHANGED.withIndexKeys(true).withCompactByKey(false);
    private static final LogSettings COMPACTED = LogSettings.KEEP_ALL.withCompactByKey(true);

    private StorageCluster cluster;
    private Walnut walnut;
    private PartitionedLog topic;
    private KeyHistory history;

    @BeforeEach
    void start(@TempDir Path directory, TestInfo test) throws Exception {
        cluster = new StorageCluster(directory, new Members(1));
        cluster.start(1);
        cluster.awaitReady();
        apply(new Command.Upgrade(
                test.getTags().contains("state-5") ? StateVersion.KEY_HISTORY : StateVersion.latest()));
        walnut = cluster.walnut;
        topic = walnut.partitioned("t");
        history = walnut.history("t", KEY);
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    @Test
    void aTrimBeforeTheIndexIsNoSilentGap() throws Exception {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        walnut.trim("t/1", 1);
        topic.alter(INDEXED);
        append("t/1", "d");

        assertRefused();
        assertThatThrownBy(() -> values(history.readAfter("t/0", 0))).hasMessageContaining("may have a gap");
        assertThat(values(history.readAfter("t/0", 1))).containsExactly("d");
        assertThat(values(history.readLast(2))).containsExactly("c", "d");
        assertThat(values(walnut.history("t/0", KEY).all())).containsExactly("a", "c");
        List<TopicRecord> newestFirst = new ArrayList<>();
        assertThatThrownBy(() -> history.readBackwards().forEach(newestFirst::add))
                .hasMessageContaining("may have a gap");
        assertThat(values(newestFirst)).containsExactly("d", "c");

        cluster.snapshot();
        cluster.stop(1);
        cluster.start(1);
        cluster.awaitReady();
        assertRefused();

        walnut.trim("t/0", 1);
        assertThat(values(history.all())).containsExactly("c", "d");
    }

    @Test
    void aTrimThatWasPlannedBeforeTheIndexCountsAsEarlier() {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        long searchedLsn = cluster.member(1).logs().pages().state().nextLsn();
        topic.alter(INDEXED);
        apply(new Command.Trim("t/1", Command.ANY_LOG, 1, searchedLsn, 0));
        assertRefused();
    }

    @Test
    void aTrimAfterTheIndexShortensTheHistory() {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        topic.alter(INDEXED);
        assertThat(values(history.all())).containsExactly("a", "b", "c");

        walnut.trim("t/1", 1);
        assertThat(values(history.all())).containsExactly("c");
    }

    @Test
    void retentionByAgeLeavesNoGap() {
        topic.create(2, LogSettings.KEEP_ALL);
        append("t/1", "a");
        append("t/0", "b");
        append("t/1", "c");
        Duration age = Duration.ofDays(1);
        topic.alter(LogSettings.UNCHANGED.withMaxAge(age).withMaxBytes(1 << 30));
        long laterMs =
                walnut.describe("t/0").lastAppend().orElseThrow().plus(age).toEpochMilli();
        cluster.member(1).logs().pages().state().retention().expiry(laterMs, 10).forEach(this::apply);
        assertThat(walnut.describe("t/1").startOffset()).isEqualTo(1);

        topic.alter(INDEXED);
        assertThat(values(history.all())).containsExactly("b", "c");
    }

    @Test
    void aTrimOfOnlyOlderRecordsLeavesNoGap() {
        topic.create(2, LogSettings.KEEP_ALL);
        append("t/1", "a");
        append("t/0", "b");
        append("t/1", "c");
        walnut.trim("t/1", 1);
        topic.alter(INDEXED);
        assertThat(values(history.all())).containsExactly("b", "c");
    }

    @Test
    void aSwitchWithoutAnEarlierRemovalLeavesNoGap() {
        topic.create(3, COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        append("t/0", "a");
        append("t/0", "b");
        appendOtherKey("t/1");
        appendOtherKey("t/2");
        topic.alter(INDEXED);
        topic.alter(LogSettings.UNCHANGED.withIndexKeys(false));
        List.of("t/0", "t/1", "t/2").forEach(log -> walnut.alter(log, INDEXED));

        walnut.trim("t/1", 1);
        deleteForcibly("t/2");
        assertThat(values(history.all())).containsExactly("a", "b");
    }

    @Test
    void aPartitionThatHasReturnedLeavesNoGap() {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        deleteForcibly("t/1");
        undelete("t/1");
        topic.alter(INDEXED);
        assertThat(values(history.all())).containsExactly("a", "b", "c");
    }

    @Test
    void aPartitionThatReturnsWhileTheIndexIsOffHasMissedTheMarksOfATrim() {
        topic.create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        append("t/1", "a");
        append("t/0", "b");
        append("t/0", "c");
        deleteForcibly("t/1");
        walnut.trim("t/0", 1);
        topic.alter(LogSettings.UNCHANGED.withIndexKeys(false));
        undelete("t/1");
        topic.alter(INDEXED);
        assertThatThrownBy(history::all).hasMessageContaining("may have a gap after offset 0 of 't/1'");
    }

    @Test
    void aPartitionThatReturnsWhileTheIndexIsOffHasMissedTheMarksOfADeletion() {
        topic.create(3, LogSettings.KEEP_ALL.withIndexKeys(true));
        append("t/2", "a");
        append("t/1", "b");
        append("t/0", "c");
        deleteForcibly("t/2");
        deleteForcibly("t/1");
        topic.grow(2);
        topic.alter(LogSettings.UNCHANGED.withIndexKeys(false));
        undelete("t/2");
        topic.alter(INDEXED);
        assertThatThrownBy(history::all).hasMessageContaining("may have a gap after offset 0 of 't/2'");
    }

    @Test
    void aDeletedNumberedLogIsNoSilentGap() {
        walnut.createLog("t/0");
        walnut.createLog("t/1");
        appendAcrossPartitions();
        deleteForcibly("t/1");
        topic.declare(true);
        topic.alter(INDEXED);
        assertRefused();
    }

    @Test
    @Tag("state-5")
    void aTrimBeforeTheUpgradeIsNoSilentGap() {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        walnut.trim("t/1", 1);
        apply(new Command.Upgrade(StateVersion.latest()));
        topic.alter(INDEXED);
        assertRefused();
    }

    @Test
    @Tag("state-5")
    void aRecordFromBeforeTheUpgradeMayHaveBeenInAnyPartition() {
        String home = "t/" + PartitionedLog.partitionOf(KEY, 2);
        String other = home.equals("t/0") ? "t/1" : "t/0";
        topic.create(2, COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        append(home, "a");
        append(other, "b");
        append(other, "c");
        apply(new Command.Upgrade(StateVersion.latest()));
        walnut.alter(other, LogSettings.UNCHANGED.withMinCompactionLag(Duration.ZERO));
        walnut.compact(other);
        topic.alter(INDEXED);
        assertThatThrownBy(history::all).hasMessageContaining("may have a gap after offset 0 of '" + home + "'");
    }

    @Test
    @Tag("state-5")
    void aPartitionThatWasDeletedBeforeTheUpgradeIsNoSilentGap() {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        deleteForcibly("t/1");
        apply(new Command.Upgrade(StateVersion.latest()));
        topic.alter(INDEXED);
        assertRefused();
    }

    @Test
    void aSearchFromBeforeASwitchIsRepeated() {
        topic.create(2, COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        appendAcrossPartitions();
        deleteForcibly("t/1");
        undelete("t/1");
        topic.alter(INDEXED);
        walnut.trim("t/1", 1);
        assertThat(values(history.all())).containsExactly("c");
    }

    @Test
    void aSearchThatHasLeftOutAPartitionUncoversNoValueLater() {
        topic.create(2, LogSettings.KEEP_ALL);
        walnut.alter("t/1", INDEXED);
        append("t/0", "old");
        append("t/1", "new");
        deleteForcibly("t/1");
        undelete("t/1");
        topic.alter(INDEXED);
        walnut.trim("t/1", 1);
        assertThat(topic.get(KEY)).isEmpty();
    }

    @Test
    void aDeleteThatWasCopiedWithoutAGrowthIsShownOnce() {
        topic.create(2, COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        append("t/0", "a");
        append("t/1", "b");
        topic.append(Record.delete(KEY));
        topic.alter(INDEXED);
        assertThat(values(history.all())).containsExactly("a", "b", "deleted");
        assertThat(values(history.readLast(2))).containsExactly("b", "deleted");
        assertThat(values(history.readBackwards())).containsExactly("deleted", "b", "a");
    }

    @Test
    void aPartitionThatIsIndexedLaterThanTheOthersHasNotBeenSearched() {
        topic.create(2, LogSettings.KEEP_ALL);
        walnut.alter("t/1", INDEXED);
        appendAcrossPartitions();
        walnut.trim("t/1", 1);
        walnut.alter("t/0", INDEXED);
        assertRefused();
    }

    @Test
    void aPartitionThatWasDeletedBeforeTheIndexIsNoSilentGap() {
        topic.create(2, LogSettings.KEEP_ALL);
        appendAcrossPartitions();
        apply(new Command.Delete("t/1", Command.ANY_LOG));
        topic.alter(INDEXED);
        assertRefused();
        assertThat(values(history.readLast(1))).containsExactly("c");
    }

    @Test
    void numberedLogsKeepTheirGapsWhenTheyAreDeclared() {
        walnut.createLog("t/0");
        walnut.createLog("t/1");
        appendAcrossPartitions();
        walnut.trim("t/1", 1);
        topic.alter(INDEXED);
        assertRefused();

        topic.declare(true);
        assertRefused();
    }

    @Test
    void aDeclarationDoesNotHideTheTrimsOfIndexedLogs() {
        walnut.createLog("t/0", LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.createLog("t/1", LogSettings.KEEP_ALL.withIndexKeys(true));
        appendAcrossPartitions();
        walnut.trim("t/1", 1);
        topic.declare(true);
        assertRefused();
    }

    @Test
    void aCompactionOfAnotherPartitionIsNoSilentGap() {
        topic.create(2, COMPACTED);
        append("t/0", "a");
        append("t/1", "b");
        append("t/1", "c");
        walnut.compact("t/1");
        topic.alter(INDEXED);
        assertRefused();
        assertThat(values(history.readLast(1))).containsExactly("c");
    }

    @Test
    void aHistoryBeginsWithTheValueThatACompactionHasLeft() {
        topic.create(2, COMPACTED);
        append("t/1", "a");
        append("t/0", "b");
        appendOtherKey("t/1");
        appendOtherKey("t/1");
        walnut.trim("t/1", 1);
        walnut.compact("t/1");
        topic.alter(LogSettings.UNCHANGED.withCompactByKey(false));
        topic.alter(INDEXED);
        append("t/1", "c");
        assertThat(values(history.all())).containsExactly("b", "c");
    }

    @Test
    void aDeleteThatWasCopiedIsShownOnce() {
        byte[] moved = IntStream.range(0, 100)
                .mapToObj(number -> ("k" + number).getBytes(UTF_8))
                .filter(key -> PartitionedLog.partitionOf(key, 2) == 1)
                .findFirst()
                .orElseThrow();
        topic.create(1, COMPACTED.withMinCompactionLag(Duration.ofDays(1)));
        topic.append(Record.of(moved, "a".getBytes(UTF_8)));
        topic.grow(2);
        topic.append(Record.delete(moved));
        topic.alter(INDEXED);
        topic.append(Record.of(moved, "b".getBytes(UTF_8)));

        KeyHistory events = walnut.history("t", moved);
        assertThat(values(events.all())).containsExactly("a", "deleted", "b");
        assertThat(values(events.readLast(3))).containsExactly("a", "deleted", "b");
        assertThat(values(events.readLast(2))).containsExactly("deleted", "b");
        assertThat(values(events.readBackwards())).containsExactly("b", "deleted", "a");
        assertThat(values(walnut.history("t/0", moved).all())).containsExactly("a", "deleted");
    }

    @Test
    void aReaderThatHasPausedLearnsOfACompaction() {
        walnut.createLog("t", LogSettings.KEEP_ALL.withIndexKeys(true));
        append("t", "a");
        var reader = history.read();
        assertThat(values(reader)).containsExactly("a");

        append("t", "b");
        append("t", "c");
        walnut.alter("t", LogSettings.UNCHANGED.withCompactByKey(true));
        walnut.compact("t");
        walnut.alter("t", INDEXED);
        assertThatThrownBy(() -> reader.poll(Duration.ZERO)).isInstanceOf(WalnutException.OffsetTrimmed.class);

        assertThatThrownBy(() -> values(history.readAfter("t", 0))).isInstanceOf(WalnutException.OffsetTrimmed.class);

        var next = history.read();
        assertThat(values(next)).containsExactly("c");
        append("t", "d");
        assertThat(values(List.of(requireNonNull(next.poll(Duration.ofSeconds(10))))))
                .containsExactly("d");
    }

    private void assertRefused() {
        assertThatThrownBy(history::all)
                .isInstanceOf(WalnutException.Refused.class)
                .hasMessageContaining("may have a gap after offset 0 of 't/0'");
    }

    private void appendAcrossPartitions() {
        append("t/0", "a");
        append("t/1", "b");
        append("t/0", "c");
    }

    /** Each record gets a time of its own. */
    private void append(String log, String value) {
        walnut.append(log, Record.of(KEY, value.getBytes(UTF_8)));
        pause();
    }

    private void appendOtherKey(String log) {
        walnut.append(log, Record.of("other".getBytes(UTF_8), new byte[0]));
        pause();
    }

    private void deleteForcibly(String log) {
        walnut.admin()
                .call(
                        LogServiceGrpc.getDeleteLogMethod(),
                        DeleteLogRequest.newBuilder()
                                .setName(log)
                                .setForce(true)
                                .build());
    }

    private void undelete(String log) {
        walnut.undelete(walnut.listDeleted(log).getFirst(), log);
    }

    private static void pause() {
        long now = System.currentTimeMillis();
        while (System.currentTimeMillis() <= now) {
            Thread.onSpinWait();
        }
    }

    private void apply(Command command) {
        var _ = cluster.member(1).writes().submit(command.encode()).join();
    }

    private static List<String> values(Iterable<TopicRecord> records) {
        return Streams.stream(records)
                .map(each -> each.record().isDelete()
                        ? "deleted"
                        : new String(each.record().value(), UTF_8))
                .toList();
    }
}
