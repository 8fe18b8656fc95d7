package io.walnut.node;

import static io.walnut.node.BackupTest.json;
import static io.walnut.node.BackupTest.run;
import static io.walnut.node.LogContractTest.record;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.contentOf;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.hash.Hashing;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.DeletedLog;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogInfo;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.admin.RemoteImport;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogExport;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code walnut backup restore-log}, against three nodes in this process. */
@Tag("full")
class RestoreLogTest {
    private static Members cluster;
    private static Walnut walnut;
    private static Path audit;

    @TempDir
    Path backups;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new Members(3);
        audit = Files.createDirectory(directory.resolve("audit"));
        for (int n = 1; n <= 3; n++) {
            cluster.start(
                    n,
                    cluster.config(
                            n,
                            "test",
                            directory.resolve("n" + n),
                            Map.of(
                                    "raft.election-timeout",
                                    "3s",
                                    "index.heap-batches",
                                    "200",
                                    "audit.file",
                                    audit.resolve("n" + n).toString())));
        }
        cluster.awaitReady();
        walnut = Walnut.connect(cluster.endpoints());
    }

    @AfterAll
    static void stop() {
        walnut.close();
        cluster.close();
    }

    private JsonNode backUp() throws IOException {
        return json("backup", "create", backups, "--endpoints", cluster.endpoints());
    }

    private String restore(int exitCode, String log, String name, String... more) {
        return run(
                exitCode,
                Stream.concat(
                                Stream.of(
                                        "backup",
                                        "restore-log",
                                        backups,
                                        log,
                                        "--as",
                                        name,
                                        "--endpoints",
                                        cluster.endpoints()),
                                Stream.of(more))
                        .toArray());
    }

    private String warningsOfRestore(String log, String name) {
        var err = new StringWriter();
        run(0, err, new Object[] {
            "backup", "restore-log", backups, log, "--as", name, "--endpoints", cluster.endpoints()
        });
        return err.toString();
    }

    /** Returns all that a restore promises to keep of each record. */
    static List<String> content(Walnut client, String log) {
        List<String> records = new ArrayList<>();
        try (LogReader reader = client.read(log, client.describe(log).startOffset())) {
            for (StoredRecord stored : reader) {
                records.add(List.of(
                                stored.offset(),
                                stored.key().map(Arrays::toString),
                                Arrays.hashCode(stored.value()),
                                stored.headers().stream()
                                        .map(header -> header.name() + Arrays.toString(header.value()))
                                        .toList(),
                                stored.isDelete(),
                                stored.record().timeToLive(),
                                stored.record().time().orElse(stored.timestamp()))
                        .toString());
            }
        }
        return records;
    }

    private static Record keyed(Object key) {
        return Record.of(key.toString().getBytes(UTF_8), "secret".getBytes(UTF_8));
    }

    @Test
    void aDeletedLogReturnsWithItsOffsetsGapsCursorsAndSettings() throws Exception {
        walnut.createLog(
                "state",
                LogSettings.KEEP_ALL
                        .withCompactByKey(true)
                        .withCompression(LogSettings.Compression.ZSTD)
                        .withMaxAge(Duration.ofDays(9))
                        .withMaxRecordBytes(5000));
        walnut.append(
                "state",
                IntStream.range(0, 1000)
                        .mapToObj(i -> keyed(i % 2 == 0 ? "hot" : i))
                        .toArray(Record[]::new));
        walnut.append(
                "state",
                keyed("full").withHeaders(Header.of("h", new byte[] {1})).withTime(Instant.ofEpochSecond(7)),
                keyed("expiring").withTimeToLive(Duration.ofDays(1)),
                Record.delete(new byte[] {'9'}),
                keyed("expired").withTime(Instant.ofEpochSecond(7)).withTimeToLive(Duration.ofSeconds(1)));
        walnut.compact("state");
        walnut.trim("state", 5);
        walnut.commitCursor("state", "billing", 700);
        walnut.fence("state", 3);
        walnut.seal("state");
        List<String> records = content(walnut, "state");
        var before = walnut.details("state");
        assertThat(before.compactedRecords()).isGreaterThan(490);
        backUp();
        walnut.delete("state");

        restore(0, "state", "state-again");
        // The expired record may hide a value that the reader with the cursor has seen, so it outlasts a compaction.
        walnut.compact("state-again");
        var after = walnut.details("state-again");
        assertThat(content(walnut, "state-again")).isEqualTo(records);
        assertThat(List.of(after.log().startOffset(), after.log().endOffset(), after.writerEpoch()))
                .containsExactly(5L, 1004L, 3L);
        assertThat(after.log().sealed()).isTrue();
        assertThat(after.settings()).isEqualTo(before.settings());
        assertThat(walnut.cursor("state-again", "billing")).hasValue(700);
        assertThat(restore(1, "state", "state-again")).contains("overwrites nothing");
        run(0, "cluster", "hash", "--endpoints", cluster.endpoints());
        await("the audit log has the import", () -> audited().contains("FinishRestore"));
        assertThat(audited()).contains("state-again").doesNotContain("secret", "billing");
    }

    @Test
    void aTopicIsNotRestoredOntoAPartition() throws Exception {
        walnut.partitioned("source").create(1, LogSettings.KEEP_ALL);
        walnut.partitioned("target").create(3, LogSettings.KEEP_ALL);
        walnut.append("source/0", keyed("kept"));
        backUp();

        for (String partition : List.of("target/0", "target/1", "target/2")) {
            assertThat(restore(1, "source", partition)).contains("is a partition of 'target'");
        }
        assertThat(walnut.list("target/")).hasSize(3);
        restore(0, "source/0", "target/1");
        assertThat(content(walnut, "target/1")).isEqualTo(content(walnut, "source/0"));
        walnut.commitCursor("target/1", "kafka/readers", 0);
        assertThat(restore(1, "source/0", "target/0")).contains("'kafka/readers' lose its offsets");
    }

    @Test
    void aRestoredPartitionFollowsAPauseOfItsTopic() throws Exception {
        walnut.createLog("old-jobs");
        walnut.queue("old-jobs", "q").create();
        walnut.append("old-jobs", record("job"));
        backUp();
        walnut.partitioned("paused").create(2, LogSettings.KEEP_ALL);
        JobQueue queue = walnut.queue("paused", "q");
        queue.create();
        queue.pause();

        restore(0, "old-jobs", "paused/0");
        restore(0, "old-jobs", "paused/1");
        assertThat(queue.take(10, Duration.ZERO)).isEmpty();
        queue.resume();
        assertThat(walnut.queue("paused/0", "q").take(10, Duration.ZERO)).hasSize(1);
        assertThat(walnut.queue("paused/1", "q").take(10, Duration.ZERO)).hasSize(1);
    }

    @Test
    void aCopyOfACopyKnowsWhatItSharesWithEachSource() throws Exception {
        walnut.createLog("first");
        walnut.append("first", record("a"));
        backUp();
        restore(0, "first", "second");
        walnut.append("first", record("only in the first"), record("only in the first"));
        walnut.append("second", record("b"));
        backUp();
        restore(0, "second", "third");
        restore(0, "first", "sibling");

        var logs =
                cluster.node(cluster.leader()).member().logs().pages().state().logs();
        Function<String, LogAncestry> of =
                name -> logs.ancestry(walnut.describe(name).id()).orElseThrow();
        LogAncestry first = of.apply("first");
        LogAncestry second = of.apply("second");
        LogAncestry third = of.apply("third");
        assertThat(logs.sharedEnd(third, third)).isEqualTo(Long.MAX_VALUE);
        assertThat(logs.sharedEnd(third, second)).isEqualTo(2);
        assertThat(logs.sharedEnd(third, first)).isEqualTo(1);
        assertThat(logs.sharedEnd(first, third)).isEqualTo(1);
        assertThat(third.lowestSharedEnd()).as("for an offset of 0.5.0").isEqualTo(1);
        walnut.createLog("foreign");
        assertThat(logs.sharedEnd(third, of.apply("foreign"))).isZero();
        assertThat(logs.sharedEnd(third, new LogAncestry(first.logId(), first.storedCreatedMs() - 1, Map.of())))
                .as("for a log of another cluster that has the id of a source")
                .isZero();

        var purged = new LogAncestry(Long.MAX_VALUE, second.storedCreatedMs(), second.sharedEnds());
        assertThat(logs.sharedEnd(of.apply("sibling"), purged))
                .as("for a copy that no longer exists")
                .isEqualTo(1);
    }

    @Test
    void aRestoreDoesNotCopyTheIdempotencyKeysOfEarlierRestoresAgain() throws Exception {
        walnut.createLog("repeated");
        Instant first = walnut.append("repeated", AppendCondition.idempotencyKey("1"), keyed("value"))
                .timestamp();
        walnut.createLog("unrelated");
        await(() -> walnut.append("unrelated", AppendCondition.idempotencyKey("" + System.nanoTime()), keyed("value"))
                .timestamp()
                .isAfter(first));
        IntSupplier keys = () -> new LogExport(
                        cluster.node(cluster.leader()).member().logs().pages().state())
                .recentKeys()
                .size();
        for (int round = 0; round < 3; round++) {
            int before = keys.getAsInt();
            backUp();
            restore(0, "repeated", "repeated-" + round);
            assertThat(keys.getAsInt()).isEqualTo(before + 1);
        }
        backUp();
        restore(0, "repeated-2", "repeated-twice");
        assertThat(walnut.append("repeated-twice", AppendCondition.idempotencyKey("1"), keyed("value"))
                        .duplicate())
                .isTrue();
    }

    @Test
    void aLogOfManySmallBatchesIsRestored() throws Exception {
        walnut.createLog("small");
        IntStream.range(0, 8_000) // appends with an idempotency key share no batch
                .mapToObj(n ->
                        walnut.appendAsync("small", AppendCondition.idempotencyKey("" + n), Record.of(new byte[1])))
                .toList()
                .forEach(CompletableFuture::join);
        backUp();
        restore(0, "small", "small-copy");
        assertThat(content(walnut, "small-copy")).hasSize(8_000).isEqualTo(content(walnut, "small"));
    }

    @Test
    void aRestoredCopyPassesOnTheIdempotencyKeyOfARecordThatIsGone() throws Exception {
        walnut.createLog("emptied", LogSettings.KEEP_ALL.withCompactByKey(true).withKeepDeletes(Duration.ofMillis(1)));
        Instant kept = walnut.append("emptied", Record.of("stays".getBytes(UTF_8), new byte[1]))
                .timestamp();
        Record delete = Record.delete("gone".getBytes(UTF_8));
        await(() -> walnut.append("emptied", delete).timestamp().isAfter(kept));
        walnut.append("emptied", AppendCondition.idempotencyKey("last"), delete);
        await(() -> {
            walnut.compact("emptied");
            return content(walnut, "emptied").size() == 1;
        });
        backUp();
        restore(0, "emptied", "emptied-once");
        backUp();
        restore(0, "emptied-once", "emptied-twice");
        assertThat(walnut.append("emptied-twice", AppendCondition.idempotencyKey("last"), delete)
                        .duplicate())
                .isTrue();
    }

    @Test
    void aRestoreOfAnIdleCopyLeavesOutTheLaterKeysOfOtherLogs() throws Exception {
        walnut.createLog("idle");
        walnut.append("idle", keyed("value"));
        backUp();
        restore(0, "idle", "idle-once");
        walnut.createLog("busy-with-keys");
        Instant restored = walnut.append("busy-with-keys", keyed("value")).timestamp();
        await(() -> walnut.append("busy-with-keys", keyed("value")).timestamp().isAfter(restored));
        walnut.append("busy-with-keys", AppendCondition.idempotencyKey("later"), keyed("value"));
        backUp();

        var export = new LogExport(
                cluster.node(cluster.leader()).member().logs().pages().state());
        long before = export.firstRecentKey() + export.recentKeys().size();
        restore(0, "idle-once", "idle-twice");
        assertThat(export.firstRecentKey() + export.recentKeys().size()).isEqualTo(before);
    }

    @Test
    void aRestoredTopicKnowsTheIdempotencyKeyOfItsDeletedPartition() throws Exception {
        var topic = walnut.partitioned("narrowed");
        topic.create(2, LogSettings.KEEP_ALL);
        byte[] key = {0};
        while (!topic.partition(key).name().equals("narrowed/1")) {
            key[0]++;
        }
        Instant kept = walnut.append("narrowed/0", keyed("value")).timestamp();
        await(() -> walnut.append("narrowed/1", keyed("value")).timestamp().isAfter(kept));
        topic.append(AppendCondition.idempotencyKey("last"), Record.of(key, key));
        walnut.admin()
                .call(
                        LogServiceGrpc.getDeleteLogMethod(),
                        DeleteLogRequest.newBuilder()
                                .setName("narrowed/1")
                                .setForce(true)
                                .build());
        backUp();
        restore(0, "narrowed", "narrowed-copy");
        assertThatThrownBy(() -> walnut.partitioned("narrowed-copy")
                        .append(AppendCondition.idempotencyKey("last"), Record.of(key, key)))
                .isInstanceOf(WalnutException.LogNotFound.class);
    }

    @Test
    void thePartitionsOfARestoredTopicHaveLostNothingAsNumberedLogs() throws Exception {
        byte[] key = {1};
        walnut.partitioned("pair").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("pair/0", Record.of(new byte[] {0}, key));
        walnut.append("pair/1", Record.of(key, key));
        backUp();
        restore(0, "pair", "pair-once");
        backUp();
        restore(0, "pair-once/1", "apart/1");
        restore(0, "pair-once/0", "apart/0");
        assertThat(walnut.history("apart", key).all()).hasSize(1);
    }

    /** A cluster time that jumps ahead trims the stored keys like this. */
    @Test
    void aRestoreCopiesTheIdempotencyKeysThatAreLeftOnlyInTheHeap() throws Exception {
        walnut.createLog("remembered");
        Instant first = walnut.append("remembered", AppendCondition.idempotencyKey("first"), keyed("value"))
                .timestamp();
        await(() -> walnut.append("remembered", keyed("value")).timestamp().isAfter(first));
        IntStream.range(0, 2_100)
                .mapToObj(n -> walnut.appendAsync("remembered", AppendCondition.idempotencyKey("" + n), keyed("value")))
                .toList()
                .forEach(CompletableFuture::join);
        var leader = cluster.node(cluster.leader()).member();
        var state = leader.logs().pages().state();
        var keys = state.keys();
        await(() ->
                keys.idempotencyLog().filter(log -> log.endOffset() >= 2_048).isPresent());
        var stored = keys.idempotencyLog().orElseThrow();
        long nowMs = state.timeMs();
        var due = new Command.Retain.Due(
                stored.id(),
                stored.endOffset() - 1,
                nowMs - state.logs().settings(stored.id()).maxAgeMs(),
                0);
        leader.submit(new Command.Retain(nowMs, List.of(due)).encode()).join();
        assertThat(keys.idempotencyLog().orElseThrow().startOffset()).isEqualTo(stored.endOffset() - 1);

        backUp();
        restore(0, "remembered", "remembered-copy");

        for (String log : List.of("remembered", "remembered-copy")) {
            assertThat(walnut.append(log, AppendCondition.idempotencyKey("first"), keyed("value")))
                    .as(log)
                    .extracting(Appended::firstOffset, Appended::duplicate)
                    .containsExactly(0L, true);
        }
    }

    @Test
    void aClientThatHasWrittenToALogAppendsToItUnderOtherNames() throws Exception {
        walnut.createLog("payments");
        walnut.append("payments", AppendCondition.idempotencyKey("1"), keyed("same"));
        backUp();
        restore(0, "payments", "payments-copy");
        walnut.delete("payments");
        walnut.undelete(walnut.listDeleted("payments").getFirst(), "payments-old");

        for (String log : List.of("payments-copy", "payments-old")) {
            assertThat(walnut.append(log, AppendCondition.idempotencyKey("2"), keyed("same")))
                    .extracting(Appended::firstOffset, Appended::duplicate)
                    .containsExactly(1L, false);
            assertThat(walnut.append(log, AppendCondition.idempotencyKey("1"), keyed("same"))
                            .duplicate())
                    .isTrue();
            assertThat(content(walnut, log)).hasSize(2);
        }
        walnut.delete("payments-old");
        walnut.undelete(walnut.listDeleted("payments-old").getFirst(), "payments");
        assertThat(walnut.append("payments", AppendCondition.idempotencyKey("3"), keyed("same"))
                        .firstOffset())
                .isEqualTo(2);
    }

    @Test
    void aNamedProducerOfANamesakeIsNotTakenForThatOfTheUndeletedLog() {
        walnut.createLog("imports");
        try (Appender old = walnut.resume("imports", "importer")) {
            old.add(keyed("old"));
        }
        walnut.delete("imports");
        DeletedLog deleted = walnut.listDeleted("imports").getFirst();
        walnut.createLog("imports");
        Appender running = walnut.resume("imports", "importer");
        walnut.delete("imports");
        walnut.undelete(deleted, "imports");

        running.add(keyed("new"));

        assertThatThrownBy(running::close).isInstanceOf(WalnutException.OutOfSequence.class);
        assertThat(content(walnut, "imports")).hasSize(1);
    }

    @Test
    void aQueueReturnsWithItsUnfinishedJobs() throws Exception {
        walnut.createLog("jobs");
        walnut.append("jobs", keyed(0), keyed(1), keyed(2), keyed(3));
        JobQueue queue = walnut.queue("jobs", "q");
        queue.create(QueueSettings.DEFAULTS.withMaxAttempts(7).withBackoff(Duration.ZERO));
        List<Job> taken = queue.take(3, Duration.ZERO);
        queue.ack(taken.get(1));
        queue.release(List.of(taken.get(0).receipt()), "failed");
        backUp();
        restore(0, "jobs", "jobs-again");
        JobQueue restored = walnut.queue("jobs-again", "q");
        assertThat(restored.describe().maxAttempts()).isEqualTo(7);
        assertThat(restored.take(10, Duration.ZERO))
                .extracting(job -> job.record().offset() + " in attempt " + job.attempt())
                .containsExactly("0 in attempt 2", "3 in attempt 1");
        assertThat(restored.describe().locked()).isEqualTo(3);
    }

    private static String audited() {
        return Stream.of("n1", "n2", "n3")
                .map(node -> contentOf(audit.resolve(node).toFile()))
                .collect(Collectors.joining());
    }

    @Test
    void theDefaultIsTheStateJustBeforeTheDeletion() throws Exception {
        walnut.createLog("neighbour");
        walnut.createLog("orders");
        walnut.append("orders", record("a"));
        String first = backUp().get("id").asText();
        walnut.append("neighbour", Record.of(new byte[900_000])); // keeps the next segment from the cleaner
        walnut.append("orders", record("b"));
        walnut.delete("orders");
        backUp();

        restore(0, "orders", "orders");
        restore(0, "orders", "orders-earlier", "--backup", first);
        walnut.append("orders", record("c"));
        assertThat(LogContractTest.values(walnut.read("orders", 0))).containsExactly("a", "b", "c");
        assertThat(LogContractTest.values(walnut.read("orders-earlier", 0))).containsExactly("a");
        assertThat(restore(1, "odrers", "unused")).contains("no backup has a log 'odrers'");
        assertThat(restore(1, "orders", "neighbour")).contains("overwrites nothing");
        assertThat(walnut.list("unused")).isEmpty();
    }

    @Test
    void aFailedRestoreStaysHiddenAndContinuesWhereItStopped() throws Exception {
        walnut.createLog("large");
        walnut.append("large", Record.of(new byte[1 << 20]), record("small"));
        String first = backUp().get("id").asText();
        walnut.append("large", record("first order"));
        backUp();
        Path block = BackupTest.damageBelow(backups);

        assertThat(restore(7, "large", "copy")).contains("offset 2", "unfinished");
        assertThat(walnut.list("copy")).isEmpty();
        LogInfo working = walnut.list("_restore/").getFirst();
        assertThat(working.endOffset()).isEqualTo(2);
        assertThatThrownBy(() -> walnut.append(working.name(), record("intruder")))
                .isInstanceOf(WalnutException.Fenced.class);
        assertThat(restore(1, "large", "copy", "--backup", first))
                .contains("unfinished restore of another log or point");

        String index = json("backup", "ls", backups).at("/1/index").asText();
        Files.writeString(block, Files.readString(block, ISO_8859_1).replace("girst order", "first order"), ISO_8859_1);
        backUp();
        assertThat(new ObjectMapper()
                        .readTree(restore(0, "large", "copy", "--to-index", index))
                        .get("copied_records")
                        .asInt())
                .isOne();
        assertThat(content(walnut, "copy")).isEqualTo(content(walnut, "large"));
    }

    @Test
    void repeatedCallsAddNothingAndWrongCallsAreRefused() {
        long start = 1L << 40;
        RemoteImport target =
                new RemoteImport(walnut.admin(), "raw", walnut.createLog("raw").id(), 99);
        byte[] bytes = RecordBatch.newBuilder()
                .addRecords(io.walnut.protocol.v1.Record.newBuilder())
                .build()
                .toByteArray();
        int crc = Hashing.crc32c().hashBytes(bytes).asInt();
        RecordPage page = page(start, bytes, crc, start + 3);

        assertThatThrownBy(() -> target.add(0, page)).hasMessageContaining("is not reserved");
        target.begin();
        target.begin();
        assertThatThrownBy(() -> target.add(1, page)).hasMessageContaining("which ends at 0");
        assertThatThrownBy(() -> target.add(0, page(start, bytes, crc, start)))
                .hasMessageContaining("found a batch at offset");
        assertThatThrownBy(() -> target.add(0, page(start, bytes, crc + 1, start + 1)))
                .hasMessageContaining("checksum");
        assertThatThrownBy(() -> target.add(0, RecordPage.empty(Long.MAX_VALUE)))
                .hasMessageContaining("expected at most");
        target.add(0, page);
        target.add(0, page);
        assertThatThrownBy(() -> target.finish(start, 0)).isInstanceOf(WalnutException.OffsetMismatch.class);
        target.finish(start + 3, 0);
        walnut.append("raw", record("next"));
        target.finish(start + 3, 0);
        assertThatThrownBy(target::begin).isInstanceOf(WalnutException.OffsetMismatch.class);
        assertThat(content(walnut, "raw"))
                .satisfiesExactly(
                        one -> assertThat(one).startsWith("[" + start + ","),
                        one -> assertThat(one).startsWith("[" + (start + 3) + ","));
    }

    private static RecordPage page(long offset, byte[] batch, int crc32c, long nextOffset) {
        return new RecordPage(
                List.of(new RecordPage.Run(offset, 1, 5, ByteBuffer.wrap(batch), crc32c)),
                OffsetRanges.NONE,
                nextOffset);
    }

    @Test
    void theSearchFindsLogsThatWereCreatedAndPurgedBetweenTwoBackups() throws Exception {
        for (String value : List.of("first", "second", "third")) {
            walnut.createLog("reused");
            walnut.append("reused", record(value));
            if (value.equals("first")) {
                backUp();
            }
            walnut.delete("reused");
            walnut.listDeleted("reused").forEach(walnut::purge);
        }
        backUp();
        restore(0, "reused", "last");
        walnut.createLog("reused");
        backUp();
        restore(0, "reused", "last-deleted", "--deleted");
        for (String copy : List.of("last", "last-deleted")) {
            assertThat(LogContractTest.values(walnut.read(copy, 0))).containsExactly("third");
        }

        walnut.createLog("brief");
        walnut.append("brief", record("only"));
        walnut.delete("brief");
        walnut.listDeleted("brief").forEach(walnut::purge);
        backUp();
        restore(0, "brief", "brief");
        assertThat(LogContractTest.values(walnut.read("brief", 0))).containsExactly("only");
    }

    private long createWith(String log, String value) {
        long id = walnut.createLog(log).id();
        walnut.append(log, record(value));
        return id;
    }

    private DeletedLog deleted(String log, long id) {
        return walnut.listDeleted(log).stream()
                .filter(each -> each.id() == id)
                .findAny()
                .orElseThrow();
    }

    @Test
    void theLogThatWasDeletedLastIsRestoredWhateverItsId() throws Exception {
        long old = createWith("twice", "old");
        walnut.delete("twice");
        long young = createWith("twice", "young");
        walnut.delete("twice");
        walnut.undelete(deleted("twice", old), "twice");
        backUp();
        restore(0, "twice", "twice-not-undeleted", "--deleted");
        walnut.delete("twice");
        backUp();

        assertThat(warningsOfRestore("twice", "twice-default"))
                .contains("with the id " + old, "--id chooses one: " + young + " (deleted at");
        restore(0, "twice", "twice-deleted", "--deleted");
        assertThat(new ObjectMapper()
                        .readTree(restore(0, "twice", "twice-by-id", "--id=" + young))
                        .get("source_id")
                        .asLong())
                .isEqualTo(young);
        assertThat(restore(1, "twice", "twice-none", "--id=" + (young + 1000)))
                .contains("no backup has a log 'twice' with the id", old + " (deleted at");

        // The backup still keeps both earlier logs, but not this one.
        createWith("twice", "purged");
        walnut.delete("twice");
        walnut.purge(walnut.listDeleted("twice").stream()
                .filter(log -> log.id() > young)
                .findAny()
                .orElseThrow());
        backUp();
        restore(0, "twice", "twice-purged");

        assertThat(Stream.of("not-undeleted", "default", "deleted", "by-id", "purged")
                        .flatMap(copy -> LogContractTest.values(walnut.read("twice-" + copy, 0)).stream()))
                .containsExactly("young", "old", "old", "young", "purged");
    }

    @Test
    void anEmptyNamesakeIsRestoredWithAWarningThatNamesTheEarlierLog() throws Exception {
        long full = createWith("recreated", "old");
        backUp();
        walnut.delete("recreated");
        walnut.purge(deleted("recreated", full));
        long empty = walnut.createLog("recreated").id();
        backUp();
        walnut.createLog("after-recreated");
        backUp(); // neither has the earlier log, nor the entry that has deleted it

        assertThat(warningsOfRestore("recreated", "recreated-copy"))
                .contains("with the id " + empty, "--id chooses one: " + full + " (", "has no records", "--deleted");
        restore(0, "recreated", "recreated-copy", "--id=" + full);
        assertThat(LogContractTest.values(walnut.read("recreated-copy", 0))).containsExactly("old");

        walnut.append("recreated", record("new"));
        backUp();
        assertThat(warningsOfRestore("recreated", "recreated-filled"))
                .contains("--id chooses one: " + full + " (")
                .doesNotContain("has no records");
    }

    @Test
    void aRestoreMentionsANamesakeThatExistedOnlyBetweenTwoEarlierBackups() throws Exception {
        backUp();
        long brief = createWith("passing", "old");
        walnut.delete("passing");
        walnut.purge(deleted("passing", brief));
        backUp();
        createWith("passing", "new");
        backUp();

        assertThat(warningsOfRestore("passing", "passing-copy")).contains("was deleted before", "--deleted");
    }

    /** Returns the partitions and offsets of the records of a key, oldest first. */
    static List<String> history(Walnut client, String topic, String key) {
        return client.history(topic, key.getBytes(UTF_8)).all().stream()
                .map(found -> found.log().substring(topic.length()) + "@"
                        + found.record().offset())
                .toList();
    }

    @Test
    void aCopyOfNumberedLogsRefusesAGetThatMayReturnAnOlderValue() throws Exception {
        for (int number = 0; number < 2; number++) {
            walnut.createLog("numbered/" + number, LogSettings.KEEP_ALL.withIndexKeys(true));
            walnut.append("numbered/" + number, keyed("k"));
        }
        walnut.trim("numbered/1", 1);
        backUp();
        restore(0, "numbered", "numbered-copy");

        assertThatThrownBy(() -> walnut.get("numbered-copy", "k".getBytes(UTF_8)))
                .isInstanceOf(WalnutException.Refused.class);
    }

    @Test
    void aCopyKeepsTheOrderOfAKeyWithinOneEntry() throws Exception {
        walnut.partitioned("events").create(3, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.partitioned("prices").create(3, LogSettings.KEEP_ALL.withCompactByKey(true));
        for (String topic : List.of("events", "prices")) {
            walnut.appendAll(Stream.of(2, 0, 1)
                    .map(number -> LogAppend.to(topic + "/" + number, keyed("k")))
                    .toList());
        }
        // A delete yields to a value of its entry, also if the entry is larger than a usual request.
        byte[] key = "large".getBytes(UTF_8);
        walnut.appendAll(List.of(
                LogAppend.to("prices/0", Record.of(key, new byte[600_000])),
                LogAppend.to("prices/1", Record.of(new byte[] {1}, new byte[600_000]), Record.delete(key))));
        backUp();
        restore(0, "events", "events-copy");
        restore(0, "prices", "prices-copy");

        assertThat(history(walnut, "events-copy", "k"))
                .isEqualTo(history(walnut, "events", "k"))
                .containsExactly("/2@0", "/0@0", "/1@0");
        for (String topic : List.of("prices", "prices-copy")) {
            assertThat(walnut.partitioned(topic)
                            .get("k".getBytes(UTF_8))
                            .orElseThrow()
                            .log())
                    .endsWith("/1");
            assertThat(walnut.partitioned(topic).get(key)).as(topic).isPresent();
        }
        assertThat(restore(1, "events/0", "events-one-by-one/0")).contains("in the same millisecond");
    }

    /** Concurrent atomic appends get an entry each, and often the same time. */
    @Test
    void aDeleteStaysBehindAValueOfTheSameMillisecond() throws Exception {
        walnut.partitioned("ties").create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        List<byte[]> keys =
                IntStream.range(0, 200).mapToObj(key -> new byte[] {(byte) key}).toList();
        keys.stream()
                .flatMap(key -> Stream.of(
                        LogAppend.to("ties/0", Record.of(key, key)), LogAppend.to("ties/1", Record.delete(key))))
                .map(append -> walnut.appendAllAsync(List.of(append)))
                .toList()
                .forEach(CompletableFuture::join);
        backUp();
        restore(0, "ties", "ties-copy");

        assertThat(keys.stream()
                        .map(key -> walnut.get("ties-copy", key).isPresent())
                        .toList())
                .isEqualTo(keys.stream()
                        .map(key -> walnut.get("ties", key).isPresent())
                        .toList());
    }

    @Test
    void anEntryThatMustStayWholeIsRefusedIfItExceedsTheLimit(@TempDir Path directory) throws Exception {
        byte[] key = {1};
        for (String topic : List.of("paired", "unpaired")) {
            walnut.partitioned(topic).create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
            walnut.appendAll(List.of(
                    LogAppend.to(topic + "/0", Record.of(topic.equals("paired") ? key : new byte[0], new byte[40_000])),
                    LogAppend.to(topic + "/1", Record.of(new byte[] {2}, new byte[40_000]), Record.delete(key))));
        }
        backUp();
        try (Members small = new Members(1)) {
            var limits =
                    Map.of("limits.record-size", "64KiB", "limits.batch-size", "64KiB", "limits.entry-size", "64KiB");
            small.start(1, small.config(1, "small", directory, limits));
            small.awaitReady();
            run(0, "backup", "restore-log", backups, "unpaired", "--as", "a", "--endpoints", small.endpoints());
            assertThat(run(
                            2,
                            "backup",
                            "restore-log",
                            backups,
                            "paired",
                            "--as",
                            "b",
                            "--endpoints",
                            small.endpoints()))
                    .contains("limits.entry-size");
        }
    }

    @Test
    void theSearchIgnoresACommandThatDidNotCreateTheLog() throws Exception {
        walnut.partitioned("shrunk").create(2, LogSettings.KEEP_ALL);
        backUp();
        walnut.append("shrunk/1", record("only"));
        walnut.partitioned("shrunk").delete();
        walnut.listDeleted("shrunk").forEach(walnut::purge);
        walnut.partitioned("shrunk").create(1, LogSettings.KEEP_ALL);
        backUp();
        restore(0, "shrunk/1", "second-partition");
        assertThat(LogContractTest.values(walnut.read("second-partition", 0))).containsExactly("only");
    }

    @Test
    void theSearchWarnsIfALaterLogOfThatNameMayBeMissing() throws Exception {
        walnut.createLog("early");
        backUp();
        walnut.delete("early");
        walnut.listDeleted("early").forEach(walnut::purge);
        backUp();
        assertThat(warningsOfRestore("early", "early-1")).doesNotContain("warning");

        walnut.createLog("filler-1");
        String middle = backUp().get("id").asText();
        walnut.createLog("filler-2");
        backUp();
        try (Stream<Path> files = Files.walk(backups)) {
            Files.delete(files.filter(file -> file.getFileName().toString().startsWith(middle))
                    .findFirst()
                    .orElseThrow());
        }
        assertThat(warningsOfRestore("early", "early-2")).contains("may lack the entries from index", "was created at");
    }

    @Test
    void partitionsAreNotRestoredOneAtATimeIfThatCouldChangeAKey() throws Exception {
        walnut.partitioned("tied").create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        walnut.appendAll(List.of(LogAppend.to("tied/0", keyed("a")), LogAppend.to("tied/1", keyed("a"), keyed("b"))));
        backUp();
        restore(0, "tied/0", "same-values/0");

        walnut.appendAll(List.of(
                LogAppend.to("tied/0", keyed("b")), LogAppend.to("tied/1", Record.delete("b".getBytes(UTF_8)))));
        backUp();
        assertThat(restore(1, "tied/0", "one-by-one/0")).contains("in the same millisecond", "the whole topic 'tied'");
        restore(0, "tied", "whole");
        assertThat(walnut.partitioned("whole").get("b".getBytes(UTF_8))).isPresent();
    }

    @Test
    void aLogComesBackWithoutTheSettingsThatWouldEmptyOrSealIt() throws Exception {
        Duration limit = Duration.ofSeconds(5);
        walnut.createLog(
                "aging",
                LogSettings.KEEP_ALL.withMaxAge(limit).withIdleSeal(limit).withMaxRecords(9));
        walnut.append("aging", record("old"));
        Instant due = Instant.now().plus(limit);
        walnut.delete("aging");
        backUp();
        await("the limits have passed", () -> Instant.now().isAfter(due));

        restore(0, "aging", "aging-restored");
        assertThat(walnut.undelete(walnut.listDeleted("aging").getFirst(), "aging"))
                .isEqualTo(new DeletedLog.Undeleted(true, true));
        for (String log : List.of("aging", "aging-restored")) {
            assertThat(walnut.details(log).settings()).isEqualTo(LogSettings.KEEP_ALL.withMaxRecords(9));
            assertThat(LogContractTest.values(walnut.read(log, 0))).containsExactly("old");
        }
    }
}
