package io.walnut.node;

import static io.walnut.node.CommandResult.run;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.log.LogCommand;
import io.walnut.cli.tail.TailCommand;
import io.walnut.client.LogReader;
import io.walnut.node.service.Batches;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The cleaner and the command line on one node, whose log has a transactional producer. */
@Tag("full")
class AbortedRecordsTest {
    private static final ProducerEpoch PRODUCER = new ProducerEpoch(7, 0);
    private static final int LARGE_BYTES = 100_000;

    private final StorageCluster cluster;
    private final long logId;
    private long sequence;

    AbortedRecordsTest(@TempDir Path directory) throws Exception {
        cluster = new StorageCluster(directory, new Members(1));
        cluster.heapBatches = 8;
        cluster.start(1);
        cluster.awaitReady();
        cluster.walnut.createLog("log");
        logId = cluster.walnut.describe("log").id();
        apply(new Command.Upgrade(StateVersion.latest()));
        apply(new Command.InitTransactions(0, "t", 900_000, PRODUCER.producerId(), null));
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private void apply(Command command) {
        var _ = cluster.member(1).writes().submit(command.encode()).join();
    }

    private void appendInTransaction(String... values) {
        EncodedBatch batch = Batches.of(values);
        var item = new Command.AppendItem(
                logId,
                PRODUCER.producerId(),
                0,
                sequence,
                values.length,
                batch.getCrc32C(),
                batch.getRecords().asReadOnlyByteBuffer());
        sequence += values.length;
        apply(new Command.JoinTransaction(0, "t", PRODUCER, List.of(logId)));
        apply(new Command.Append(0, List.of(item.inTransaction())));
    }

    private void end(boolean commit) {
        apply(new Command.EndTransaction(0, "t", PRODUCER, commit));
    }

    private List<String> tail(int lines) {
        return run(cluster, TailCommand::new, "-n", "" + lines, "log")
                .output()
                .lines()
                .toList();
    }

    @Test
    void describeShowsTheStableOffsetWhileATransactionIsOpen() {
        appendInTransaction("a", "b");
        assertThat(describe()).containsPattern("stable_offset +0");
        end(true);
        assertThat(describe()).contains("end_offset").doesNotContain("stable_offset");
        appendInTransaction("c");
        assertThat(describe()).containsPattern("stable_offset +2");
    }

    private String describe() {
        return run(
                        cluster,
                        terminal -> Objects.requireNonNull(LogCommand.withSubcommands(terminal)
                                        .getSubcommands()
                                        .get("describe"))
                                .getCommand(),
                        "log")
                .output();
    }

    @Test
    void theCleanerFreesAbortedBatchesAndKeepsCommittedAndOpenOnes() throws Exception {
        appendInTransaction("committed");
        end(true);
        for (int i = 0; i < 20; i++) {
            appendInTransaction("<aborted:" + i + ">" + "x".repeat(LARGE_BYTES));
            if (i % 10 == 5) {
                cluster.append("log", i, 0);
            }
        }
        cluster.snapshot();
        assertThat(clean()).isLessThan(LARGE_BYTES);
        assertThat(cluster.record(1, "aborted", 5).file()).exists();

        end(false);
        appendInTransaction("open");
        cluster.snapshot();
        assertThat(clean()).isGreaterThan(19L * LARGE_BYTES);
        assertThatThrownBy(() -> cluster.record(1, "aborted", 5)).hasMessageContaining("does not have");

        cluster.stop(1);
        cluster.start(1);
        cluster.awaitReady();
        assertThat(tail(100)).containsExactly("committed", "<log:5>", "<log:15>");
        end(true);
        assertThat(tail(100)).containsExactly("committed", "<log:5>", "<log:15>", "open");
    }

    private long clean() throws InterruptedException {
        return cluster.clean().stream()
                .mapToLong(report -> report.getFreedBytes())
                .sum();
    }

    @Test
    void tailFromTheEndShowsAllOfAnOpenTransaction() throws Exception {
        appendInTransaction("old");
        end(true);
        appendInTransaction("debit");
        var tail = new FutureTask<>(
                () -> run(cluster, TailCommand::new, "-f", "-n", "0", "log").output());
        Thread printer = Thread.ofPlatform().daemon().start(tail);
        await(
                "the tail has its start",
                () -> Arrays.stream(printer.getStackTrace())
                        .anyMatch(frame -> frame.getClassName().equals(LogReader.class.getName())));
        appendInTransaction("credit");
        end(true);
        cluster.walnut.seal("log");

        assertThat(tail.get().lines()).containsExactly("debit", "credit");
    }

    @Test
    void tailShowsTheLastReadableRecords() {
        appendInTransaction("a", "b", "c", "d", "e");
        end(true);
        appendInTransaction(Collections.nCopies(1000, "aborted").toArray(String[]::new));
        assertThat(tail(2)).containsExactly("d", "e");

        end(false);
        assertThat(tail(1)).containsExactly("e");

        appendInTransaction("f");
        end(true);
        assertThat(tail(3)).containsExactly("d", "e", "f");
        assertThat(tail(7)).containsExactly("a", "b", "c", "d", "e", "f");
        assertThat(tail(0)).isEmpty();
    }
}
