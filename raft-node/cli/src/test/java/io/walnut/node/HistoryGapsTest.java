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
    void start(@TempDir Path directory) throws Exception {
        cluster = new StorageCluster(directory, new Members(1));
        cluster.start(1);
        cluster.awaitReady();
        apply(new Command.Upgrade(StateVersion.latest()));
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
        topic.alter(INDEXED);
        apply(new Command.Trim("t/1", Command.ANY_LOG, 1));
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
        long cutoffMs = walnut.describe("t/0").lastAppend().orElseThrow().toEpochMilli();
        long dayMs = Duration.ofDays(1).toMillis();
        topic.alter(LogSettings.UNCHANGED.withMaxAge(Duration.ofDays(1)));
        apply(new Command.Retain(
                cutoffMs + dayMs,
                List.of(new Command.Retain.Due(walnut.describe("t/1").id(), 1, cutoffMs, 0))));
        topic.alter(INDEXED);
        assertThat(values(history.all())).containsExactly("b", "c");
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
        walnut.append("t/1", Record.of("other".getBytes(UTF_8), new byte[0]));
        walnut.append("t/1", Record.of("other".getBytes(UTF_8), new byte[0]));
        walnut.trim("t/1", 1);
        walnut.compact("t/1");
        topic.alter(INDEXED);
        pause();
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
