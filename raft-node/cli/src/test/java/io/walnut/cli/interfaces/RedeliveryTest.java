package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.CursorLease;
import io.walnut.client.CursorMove;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.ReportFailureRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code group redeliver} gives a failed record back to its group, once, and changes no log. Each group has the name of its log. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RedeliveryTest {
    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final byte[] KEY = "key".getBytes(UTF_8);

    private AllPorts ports;
    private Walnut walnut;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        walnut = ports.java;
    }

    @AfterAll
    void stop() {
        ports.close();
    }

    private void create(String name, LogSettings settings, String... values) {
        walnut.createLog(name, settings);
        walnut.append(name, Stream.of(values).map(RedeliveryTest::record).toArray(Record[]::new));
    }

    private static Record record(String value) {
        return Record.of(KEY, value.getBytes(UTF_8));
    }

    private static String text(StoredRecord record) {
        return new String(record.value(), UTF_8);
    }

    private List<StoredRecord> records(String log) {
        List<StoredRecord> records = new ArrayList<>();
        try (LogReader reader = walnut.read(log, 0)) {
            reader.forEach(records::add);
        }
        return records;
    }

    private List<String> values(String log) {
        return records(log).stream().map(RedeliveryTest::text).toList();
    }

    private Worker.Builder worker(String name) {
        return walnut.worker(name, name).lease(LEASE).onFailure((_, _) -> {});
    }

    private ConsumerGroups.Summary group(String name) {
        return walnut.groups().describe(name).summary();
    }

    /** Makes every record of a log a letter in {@code NAME.dead}. */
    private void failAll(String name) {
        walnut.createLogIfAbsent(name + ".dead");
        try (Worker _ = worker(name).deadLetters(name + ".dead", 1).startForEach((_, _) -> {
            throw new IOException("a bug");
        })) {
            await(() -> walnut.describe(name + ".dead").endOffset()
                    == walnut.describe(name).endOffset());
        }
    }

    /** Gives the only record of a log a second letter. */
    private void failAgain(String name) {
        ports.cli("", "group seek " + name + " 0");
        try (Worker _ = worker(name).deadLetters(name + ".dead", 1).startForEach((_, _) -> {
            throw new IOException("a bug");
        })) {
            await(() -> walnut.describe(name + ".dead").endOffset() == 2);
        }
    }

    private static String redeliver(String name) {
        return "group redeliver " + name + " " + name + ".dead";
    }

    @ParameterizedTest
    @ValueSource(strings = {"open", "sealed"})
    void aRunningWorkerGetsTheRecordOnceAndNothingElseChanges(String name) throws Exception {
        create(name, LogSettings.KEEP_ALL.withIndexKeys(true), "first", "poison", "last");
        if (name.equals("sealed")) {
            walnut.seal(name);
        }
        walnut.createLog(name + ".out");
        walnut.createLog(name + ".dead");
        walnut.commitCursor(name, "other", 3);
        var fixed = new AtomicBoolean();
        try (Worker _ = worker(name).deadLetters(name + ".dead", 1).start((_, records) -> {
            if (!fixed.get() && records.stream().anyMatch(each -> text(each).equals("poison"))) {
                throw new IOException("a bug");
            }
            return records.stream()
                    .map(each -> LogAppend.to(name + ".out", record(each.offset() + text(each))))
                    .toList();
        })) {
            await(() -> values(name + ".out").size() == 2);
            assertThat(ports.cli("", "group describe " + name)).contains("walnut " + redeliver(name));

            assertThat(ports.cli(redeliver(name)).path("redelivered").asInt()).isOne();
            await(() -> walnut.describe(name + ".dead").endOffset() == 2);
            assertThat(records(name + ".dead")).map(DeadLetter::of).allMatch(letter -> letter.offset() == 1);

            fixed.set(true);
            assertThat(ports.cli(redeliver(name) + " --dry-run")
                            .path("to_redeliver")
                            .asInt())
                    .isOne();
            assertThat(group(name).lag()).isZero();
            assertThat(ports.cli(redeliver(name)).at("/targets/" + name).asInt())
                    .isOne();
            await(() -> group(name).state().equals("up-to-date"));
            assertThat(ports.cli(redeliver(name)).path("redelivered").asInt()).isZero();
        }
        assertThat(values(name + ".out")).containsExactly("0first", "2last", "1poison");
        assertThat(values(name)).containsExactly("first", "poison", "last");
        assertThat(walnut.details(name).cursors()).isEqualTo(Map.of(name, 3L, "other", 3L));
    }

    @Test
    void stoppedWorkersShowTheLagAndBeginWithTheRedeliveries() throws Exception {
        int count = 1_100; // more than one answer to a lease holds
        create(
                "many",
                LogSettings.KEEP_ALL,
                Stream.generate(() -> "x").limit(count).toArray(String[]::new));
        walnut.commitCursor("many", "many", count);
        walnut.createLog("many.dead");
        walnut.append("many.dead", record("a"), record("b"));
        var log = walnut.describe("many");
        for (int half = 0; half < 2; half++) {
            List<Long> offsets =
                    LongStream.range(0, count / 2).map(i -> 2 * i).boxed().toList();
            long shift = half;
            walnut.groups()
                    .redeliver(
                            "many",
                            Map.of(
                                    log,
                                    offsets.stream()
                                            .map(offset -> offset + shift)
                                            .toList()),
                            CursorMove.of("many.dead", "replay/many", half, half + 1));
        }
        walnut.append("many", record("new"));
        assertThat(group("many").lag()).isEqualTo(count + 1);
        assertThat(walnut.cursors("many").getFirst().lag()).isEqualTo(count + 1);
        assertThat(ports.cli("group describe many")
                        .at("/positions/0/to_redeliver")
                        .asInt())
                .isEqualTo(count);

        List<Long> seen = new CopyOnWriteArrayList<>();
        try (Worker _ = walnut.worker("many", "many").startForEach((_, record) -> {
            seen.add(record.offset());
            return List.of();
        })) {
            await(() -> group("many").lag() == 0);
        }
        assertThat(seen).isEqualTo(LongStream.rangeClosed(0, count).boxed().toList());
    }

    @Test
    void aRedeliveredRecordThatBlocksItsLogIsShownAndASeekCancelsIt() throws Exception {
        create("blocks", LogSettings.KEEP_ALL, "poison");
        failAll("blocks");
        ports.cli(redeliver("blocks"));
        try (Worker _ = worker("blocks").startForEach((_, _) -> {
            throw new IOException("still a bug");
        })) {
            await(() -> !walnut.groups().describe("blocks").failures().isEmpty());
        }
        assertThat(walnut.groups().describe("blocks").failures())
                .singleElement()
                .matches(failure -> failure.offset() == 0 && failure.error().contains("still a bug"));

        assertThat(ports.cli("", "group describe blocks"))
                .contains("walnut read --from 0 --max 1 -o jsonl blocks")
                .doesNotContain("group redeliver");

        assertThat(ports.run("", "group seek blocks end").err()).contains("cancels the redelivery of 1 records");
        assertThat(group("blocks").lag()).isZero();
        assertThat(walnut.groups().describe("blocks").failures()).isEmpty();
    }

    @Test
    void aWorkerReportsARecordThatIsTrimmedWhileItWaits() throws Exception {
        create("late", LogSettings.KEEP_ALL, "gone", "gone too", "kept");
        failAll("late");
        ports.cli(redeliver("late"));
        walnut.trim("late", 2);
        List<Object> seen = new CopyOnWriteArrayList<>();
        try (Worker _ = worker("late")
                .onFailure((_, e) -> seen.add(e.getClass()))
                .startForEach((_, record) -> {
                    seen.add(text(record));
                    return List.of();
                })) {
            await(() -> group("late").lag() == 0);
        }
        assertThat(seen).containsExactly(WalnutException.OffsetTrimmed.class, "kept");
    }

    @Test
    void aLogThatIsCompactedAfterTheRequestDeliversNothingAgain() throws Exception {
        create("table", LogSettings.KEEP_ALL, "old", "new");
        failAll("table");
        ports.cli(redeliver("table"));
        walnut.alter("table", LogSettings.KEEP_ALL.withCompactByKey(true));
        List<Object> seen = new CopyOnWriteArrayList<>();
        try (Worker _ = worker("table")
                .onFailure((_, e) -> seen.add(e.getClass()))
                .startForEach((_, record) -> {
                    seen.add(text(record));
                    return List.of();
                })) {
            await(() -> !seen.isEmpty() && group("table").lag() == 0);
        }
        assertThat(seen).containsExactly(WalnutException.Refused.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"sought", "removed", "set"})
    void aLetterIsRefusedIfTheGroupHasReadItsRecordAgain(String name) throws Exception {
        create(name, LogSettings.KEEP_ALL, "first", "second");
        failAll(name);
        ports.cli("", name.equals("sought") ? "group seek sought 1" : "group rm " + name);
        if (name.equals("set")) {
            walnut.commitCursor(name, name, 1);
        }
        try (Worker _ = worker(name).start((_, _) -> List.of())) {
            await(() -> walnut.cursor(name, name).orElse(0) == 2);
        }
        assertThat(ports.run("", redeliver(name) + " --dry-run").err()).contains("may have processed that record");
        assertThat(ports.cli(redeliver(name) + " --dry-run --even-if-processed")
                        .path("to_redeliver")
                        .asInt())
                .isEqualTo(2);

        walnut.createLog(name + ".retries");
        String replay = "group replay " + name + " " + name + ".dead --dry-run";
        for (String options : List.of("", " --force", " --skip", " --to " + name + ".retries")) {
            assertThat(ports.run("", replay + options).err()).contains("may have processed that record");
        }
        assertThat(ports.cli(replay + " --even-if-processed").path("to_replay").asInt())
                .isEqualTo(2);

        String first = records(name + ".dead").getFirst().timestamp().toString();
        assertThat(ports.cli(redeliver(name) + " --even-if-processed --before-time " + first)
                        .path("redelivered")
                        .asInt(-1))
                .isZero();

        int older = name.equals("sought") ? 1 : 0;
        assertThat(ports.cli(redeliver(name) + " --skip-reason processed")
                        .path("redelivered")
                        .asInt())
                .isEqualTo(older);
        assertThat(group(name).lag()).isEqualTo(older);
        assertThat(group(name).lettersToReplay()).isZero();
    }

    @Test
    void aLetterNeedsADecisionOnceItsGroupHasWorkedInACopyOfItsLog(@TempDir Path backups) throws Exception {
        create("twinned", LogSettings.KEEP_ALL, "poison");
        failAll("twinned");
        walnut.createLog("twinned.retries");
        ports.cli("", "backup create " + backups);
        ports.cli("", "backup restore-log " + backups + " twinned --as twinned.copy");
        List<String> commands = List.of(
                redeliver("twinned") + " --log twinned",
                "group replay twinned twinned.dead --log twinned --to twinned.retries");
        for (String command : commands) {
            ports.cli("", command + " --dry-run");
        }

        ports.cli("", "group seek twinned 0 --log twinned.copy");
        walnut.commitCursor("twinned.copy", "twinned", 1);
        for (String then : List.of("log ls", "log rm twinned.copy", "log undelete twinned.copy")) {
            ports.cli("", then);
            for (String command : commands) {
                assertThat(ports.run("", command).err()).as(then).contains("may have processed that record");
            }
        }
        purge("twinned.copy");
        for (String command : commands) {
            assertThat(ports.run("", command).err()).contains("may have processed that record");
        }
    }

    @Test
    void aLetterOfACopyNeedsADecisionOnceItsGroupHasWorkedInTheOriginal(@TempDir Path backups) throws Exception {
        create("model", LogSettings.KEEP_ALL, "poison");
        ports.cli("", "backup create " + backups);
        ports.cli("", "backup restore-log " + backups + " model --as replica");
        failAll("replica");
        String command = redeliver("replica") + " --log replica";
        ports.cli("", command + " --dry-run");

        ports.cli("", "group seek replica end --log model");
        assertThat(ports.run("", command).err()).contains("may have processed that record");
        purge("model");
        assertThat(ports.run("", command).err()).contains("may have processed that record");
    }

    @Test
    void neitherAnUnrelatedRestoredLogNorAnUntouchedCopyStopsARedelivery(@TempDir Path backups) throws Exception {
        create("stranger", LogSettings.KEEP_ALL, "other");
        walnut.trim("stranger", 1);
        JobQueue queue = queueWithTimer("kin", "poison");
        rejectOne(queue, "kin.dead");
        ports.cli("", "backup create " + backups);

        ports.cli("", "backup restore-log " + backups + " kin --as kin.copy");
        ports.cli("", "backup restore-log " + backups + " stranger --as stranger.copy");
        walnut.commitCursor("stranger.copy", "kin", 1);
        walnut.delete("kin.copy");
        ports.cli("", "log undelete kin.copy");
        ports.cli("", redeliver("kin") + " --log kin");
        assertThat(queue.describe().depth()).isEqualTo(2);
    }

    @Test
    void aJobBehindATimerCountsAsWorkInACopyThatIsOlderThanTheLetter(@TempDir Path backups) throws Exception {
        JobQueue queue = queueWithTimer("early", "poison");
        ports.cli("", "backup create " + backups);
        ports.cli("", "backup restore-log " + backups + " early --as early.copy");
        rejectOne(queue, "early.dead");
        String command = redeliver("early") + " --log early";
        ports.cli("", command + " --dry-run");

        JobQueue copy = walnut.queue("early.copy", "early");
        copy.ack(copy.take(1, Duration.ofSeconds(10)).getFirst());
        assertThat(ports.run("", command).err()).contains("may have processed that record in a restored copy");

        walnut.delete("early");
        assertThat(ports.run("", "group replay early early.dead --to early.copy")
                        .err())
                .contains("may have processed that record in a restored copy");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDeletedOriginalCountsAsFarAsTheGroupHasGotThere(boolean processed, @TempDir Path backups) throws Exception {
        String name = "mistake-" + processed;
        walnut.partitioned(name).create(1, LogSettings.KEEP_ALL);
        ports.cli("", "queue create " + name + " " + name + " --dead-letter-log " + name + ".dead");
        ports.cli("", "log grow " + name + " 2");
        walnut.append(name + "/1", record("job"));
        ports.cli("", "backup create " + backups);
        JobQueue queue = walnut.queue(name, name);
        if (processed) {
            queue.ack(queue.take(1, Duration.ofSeconds(10)).getFirst());
        }
        walnut.delete(name);
        ports.cli("", "backup restore-log " + backups + " " + name + " --as " + name);
        rejectOne(walnut.queue(name, name), name + ".dead");

        assertThat(ports.run("", redeliver(name)).err().contains("may have processed that record"))
                .isEqualTo(processed);
        assertThat(walnut.queue(name, name).describe().depth()).isEqualTo(processed ? 0 : 1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aQueueThatIsRemovedFromACopyCountsIfItHasWorkedThere(boolean worked, @TempDir Path backups) throws Exception {
        String name = "left-" + worked;
        JobQueue queue = queueWithTimer(name, "poison");
        ports.cli("", "backup create " + backups);
        ports.cli("", "backup restore-log " + backups + " " + name + " --as " + name + ".copy");
        rejectOne(queue, name + ".dead");
        if (worked) {
            JobQueue copy = walnut.queue(name + ".copy", name);
            copy.ack(copy.take(1, Duration.ofSeconds(10)).getFirst());
        }
        ports.cli("", "queue rm " + name + ".copy " + name);

        assertThat(ports.run("", redeliver(name)).err().contains("may have processed that record in a restored copy"))
                .isEqualTo(worked);
        assertThat(queue.describe().depth()).isEqualTo(worked ? 1 : 2);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aReplayKnowsOfASeekAfterItsGroupIsRemoved(boolean purged) throws Exception {
        String name = "disbanded-" + purged;
        create(name, LogSettings.KEEP_ALL, "first", "second");
        awaitLaterTime();
        failAll(name);
        ports.cli("", "group seek " + name + " 1");
        walnut.groups().delete(name);
        if (purged) {
            purge(name);
        }
        walnut.createLog(name + ".retries");
        String replay = "group replay " + name + " " + name + ".dead --to " + name + ".retries";

        assertThat(ports.run("", replay).err()).contains("offset 1", "from which the group has been removed");
        assertThat(values(name + ".retries")).containsExactly("first");
        ports.cli("", replay + " --even-if-processed");
        assertThat(values(name + ".retries")).containsExactly("first", "second");
    }

    @Test
    void aLetterNeedsADecisionIfTheLostPositionOfItsGroupMayHaveBeenEvicted() throws Exception {
        for (String name : List.of("evicted", "staying")) {
            create(name, LogSettings.KEEP_ALL, "poison");
            awaitLaterTime();
            failAll(name);
        }
        walnut.groups().delete("evicted");
        String replay = "group replay evicted evicted.dead --to staying --dry-run";
        ports.cli("", replay);

        for (int round = 0; round < 100; round++) {
            create("churn", LogSettings.KEEP_ALL, "any");
            var log = walnut.describe("churn");
            walnut.appendAll(
                    List.of(),
                    IntStream.range(0, 100)
                            .mapToObj(number -> CursorMove.of(log, "reader-" + number, 0, 1))
                            .toArray(CursorMove[]::new));
            purge("churn");
        }
        assertThat(ports.run("", replay).err()).contains("too many cursors have been removed");
        ports.cli("", redeliver("staying"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"removed", "deleted", "purged", "renamed"})
    void aRecordWithTwoLettersIsReplayedOnceWhateverHasBecomeOfItsLog(String fate) throws Exception {
        String name = "twice-" + fate;
        create(name, LogSettings.KEEP_ALL, "poison");
        failAll(name);
        if (fate.equals("renamed")) {
            walnut.delete(name);
            ports.cli("", "log undelete " + name + " --as " + name + ".new");
            ports.cli("", "group seek " + name + " 0");
            try (Worker _ = walnut.worker(name, name + ".new")
                    .onFailure((_, _) -> {})
                    .deadLetters(name + ".dead", 1)
                    .startForEach((_, _) -> {
                        throw new IOException("a bug");
                    })) {
                await(() -> walnut.describe(name + ".dead").endOffset() == 2);
            }
        } else {
            failAgain(name);
        }
        switch (fate) {
            case "removed" -> walnut.groups().delete(name);
            case "deleted" -> walnut.delete(name);
            case "purged" -> purge(name);
            default -> {}
        }
        walnut.createLog(name + ".retries");
        String replay = "group replay " + name + " " + name + ".dead --even-if-processed --to " + name + ".retries";
        if (fate.equals("renamed")) {
            assertThat(ports.run("", replay).err()).contains("the same offset and content");
            replay += " --skip-reason repeated-elsewhere";
        }
        ports.cli("", replay);
        assertThat(values(name + ".retries")).containsExactly("poison");
    }

    @Test
    void theLastLetterCountsInALogThatWasUndeletedBeforeTheFirst() throws Exception {
        create("recovered", LogSettings.KEEP_ALL, "poison");
        walnut.delete("recovered");
        ports.cli("", "log undelete recovered");
        awaitLaterTime();
        failAll("recovered");
        failAgain("recovered");
        ports.cli("", "group replay recovered recovered.dead");
        assertThat(values("recovered")).containsExactly("poison", "poison");
    }

    @Test
    void aLetterOfALogThatWasRestoredEmptyDoesNotReplaceThatOfItsPredecessor(@TempDir Path backups) throws Exception {
        walnut.createLog("blank");
        walnut.queue("blank", "blank").create(QueueSettings.DEFAULTS.withDeadLetterLog("blank.dead"));
        ports.cli("", "backup create " + backups);
        walnut.append("blank", record("tick"));
        rejectOne(walnut.queue("blank", "blank"), "blank.dead");
        purge("blank");
        ports.cli("", "backup restore-log " + backups + " blank --as blank");
        walnut.append("blank", record("tick"));
        JobQueue queue = walnut.queue("blank", "blank");
        queue.reject(List.of(queue.take(1, Duration.ofSeconds(10)).getFirst().receipt()), "a bug");
        await(() -> walnut.describe("blank.dead").endOffset() == 2);
        walnut.trim("blank", 1);

        walnut.createLog("blank.retries");
        String replay = "group replay blank blank.dead --to blank.retries --even-if-processed";
        assertThat(ports.run("", replay).err()).contains("the later letter at offset 1 of 'blank.dead'");
        ports.cli("", replay + " --even-if-repeated");
        assertThat(values("blank.retries")).containsExactly("tick", "tick");
    }

    @Test
    void aLogThatIsStillEmptyAfterItsRestoreDoesNotHideARepeat(@TempDir Path backups) throws Exception {
        walnut.createLog("void");
        walnut.queue("void", "void").create(QueueSettings.DEFAULTS.withDeadLetterLog("void.dead"));
        ports.cli("", "backup create " + backups);
        walnut.append("void", record("job"));
        rejectOne(walnut.queue("void", "void"), "void.dead");
        walnut.delete("void");
        ports.cli("", "backup restore-log " + backups + " void --as void");
        ports.cli("", "log undelete void --as void-wrong");
        ports.cli("", "group seek void 0 --log void-wrong");
        JobQueue queue = walnut.queue("void-wrong", "void");
        queue.reject(List.of(queue.take(1, Duration.ofSeconds(10)).getFirst().receipt()), "a bug");
        await(() -> walnut.describe("void.dead").endOffset() == 2);

        walnut.createLog("void.retries");
        String replay = "group replay void void.dead --to void.retries --even-if-processed";
        assertThat(ports.run("", replay).err()).contains("the same offset and content is from 'void-wrong'");
        ports.cli("", replay + " --skip-reason repeated-elsewhere");
        assertThat(values("void.retries")).containsExactly("job");
    }

    @Test
    void skippingRepeatsDoesNotSkipAnEqualJobOfAnotherPartition() throws Exception {
        walnut.partitioned("twins").create(2, LogSettings.KEEP_ALL);
        JobQueue queue = walnut.queue("twins", "twins");
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog("twins.dead"));
        for (String partition : walnut.partitioned("twins").logs()) {
            walnut.append(partition, record("rebuild"));
            queue.reject(
                    List.of(queue.take(1, Duration.ofSeconds(10)).getFirst().receipt()), "a bug");
        }
        await(() -> walnut.describe("twins.dead").endOffset() == 2);
        ports.cli("", "log rm twins");
        ports.cli("", "log undelete twins");

        String command = redeliver("twins") + " --even-if-processed --skip-reason repeated";
        assertThat(ports.run("", command).err()).contains("cannot redeliver", "--skip-reason repeated-elsewhere");
        assertThat(ports.cli("", command + " --even-if-repeated")).contains("twins/0=1, twins/1=1");
    }

    @Test
    void everyLaterLetterUnderAnotherNameCounts() throws Exception {
        walnut.createLog("nomad");
        walnut.queue("nomad", "nomad").create(QueueSettings.DEFAULTS.withDeadLetterLog("nomad.dead"));
        walnut.append("nomad", record("job"));
        rejectOne(walnut.queue("nomad", "nomad"), "nomad.dead");
        List<String> names = List.of("nomad", "nomad-b", "nomad-c", "nomad");
        for (int i = 1; i < names.size(); i++) {
            awaitLaterTime();
            walnut.delete(names.get(i - 1));
            ports.cli("", "log undelete " + names.get(i - 1) + " --as " + names.get(i));
            ports.cli("", "group seek nomad 0 --log " + names.get(i));
            JobQueue queue = walnut.queue(names.get(i), "nomad");
            queue.reject(
                    List.of(queue.take(1, Duration.ofSeconds(10)).getFirst().receipt()), "a bug");
            int letters = i + 1;
            await(() -> walnut.describe("nomad.dead").endOffset() == letters);
        }

        walnut.createLog("nomad.retries");
        String replay = "group replay nomad nomad.dead --to nomad.retries --even-if-processed --even-if-repeated"
                + " --skip-reason repeated-elsewhere";
        assertThat(ports.run("", replay).err()).contains("is from 'nomad-b', another from 'nomad-c'");
        assertThat(values("nomad.retries")).containsExactly("job");
    }

    @Test
    void theLetterOfADrillDoesNotDisplaceThatOfTheOriginal(@TempDir Path backups) throws Exception {
        JobQueue queue = queueWithTimer("drilled", "poison");
        ports.cli("", "backup create " + backups);
        rejectOne(queue, "drilled.dead");
        ports.cli("", "backup restore-log " + backups + " drilled --as drilled.copy");
        JobQueue copy = walnut.queue("drilled.copy", "drilled");
        copy.create(QueueSettings.DEFAULTS.withDeadLetterLog("drilled.copy.dead"));
        rejectOne(copy, "drilled.copy.dead");

        String replay = "group replay drilled drilled.dead --even-if-processed";
        assertThat(ports.run("", replay).err()).contains("the same offset and content");
        assertThat(ports.run("", replay + " --force").err()).contains("--prefer-usable");
        ports.cli("", replay + " --prefer-usable");
        assertThat(values("drilled")).containsExactly("timer", "poison", "poison");
    }

    @Test
    void aLetterBeforeTheLimitIsNotLeftOutForOneThatNeedsItsOwnDecision() throws Exception {
        create("limited", LogSettings.KEEP_ALL, "poison");
        failAll("limited");
        awaitLaterTime();
        failAgain("limited");
        ports.cli("", "group seek limited 0");
        walnut.groups().delete("limited");
        walnut.createLog("limited.retries");

        ports.cli(
                "",
                "group replay limited limited.dead --even-if-processed --to limited.retries --before-time "
                        + records("limited.dead").getLast().timestamp());
        assertThat(values("limited.retries")).containsExactly("poison");
    }

    @Test
    void aReplayComparesTheWholeTopicAndSparesACompactedTarget() throws Exception {
        walnut.partitioned("spread").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("spread/0", record("held"));
        walnut.createLog(
                "spread.table", LogSettings.KEEP_ALL.withIndexKeys(true).withCompactByKey(true));
        create("roundabout", LogSettings.KEEP_ALL, "sold", "held");
        failAll("roundabout");

        String replay = "group replay roundabout roundabout.dead --dry-run --to ";
        assertThat(ports.run("", replay + "spread/1").err()).contains("already has an identical record");
        ports.cli("", replay + "spread.table");

        walnut.createLog("uneven/0", LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.createLog("uneven/1");
        assertThat(ports.run("", replay + "uneven/0").err()).contains("cannot tell", "--force");
    }

    @Test
    void equalRecordsOfTwoPurgedLogsOfOneNameAreBothReplayedWithoutAWarning() throws Exception {
        walnut.createLog("namesake.dead");
        for (int letters = 1; letters <= 2; letters++) {
            awaitLaterTime();
            create("namesake", LogSettings.KEEP_ALL, "poison");
            awaitLaterTime();
            long expected = letters;
            try (Worker _ = worker("namesake").deadLetters("namesake.dead", 1).startForEach((_, _) -> {
                throw new IOException("a bug");
            })) {
                await(() -> walnut.describe("namesake.dead").endOffset() == expected);
            }
            purge("namesake");
        }
        walnut.createLog("namesake.retries");
        assertThat(ports.run("", "group replay namesake namesake.dead --to namesake.retries")
                        .err())
                .isEmpty();
        assertThat(values("namesake.retries")).containsExactly("poison", "poison");
    }

    @Test
    void aSeekInAnotherPurgedLogDoesNotStopAReplay() throws Exception {
        create("bystander", LogSettings.KEEP_ALL, "other");
        create("innocent", LogSettings.KEEP_ALL, "poison");
        awaitLaterTime();
        failAll("innocent");
        walnut.commitCursor("bystander", "innocent", 1);
        ports.cli("", "group seek innocent 0 --log bystander");
        purge("bystander");
        purge("innocent");
        walnut.createLog("innocent.retries");
        ports.cli("", "group replay innocent innocent.dead --to innocent.retries");
        assertThat(values("innocent.retries")).containsExactly("poison");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aTrimmedCopyOfAHistoryIsRecognizedWithoutTheGroup(boolean purged, @TempDir Path backups) throws Exception {
        String name = "saga-" + purged;
        create(name, LogSettings.KEEP_ALL.withIndexKeys(true), "poison");
        failAll(name);
        ports.cli("", "backup create " + backups);
        ports.cli("", "backup restore-log " + backups + " " + name + " --as " + name + ".new");
        walnut.trim(name + ".new", 1);
        walnut.groups().delete(name);
        if (purged) {
            purge(name);
        }
        String replay = "group replay " + name + " " + name + ".dead --even-if-processed --force --to " + name + ".new";
        assertThat(ports.run("", replay).err()).contains("keeps the history of its keys");
    }

    @Test
    void anEventDoesNotReturnToItsHistoryThroughALogForRetries() throws Exception {
        create("ledger", LogSettings.KEEP_ALL.withIndexKeys(true), "opened", "held", "sold");
        create("detour", LogSettings.KEEP_ALL, "held");
        failAll("detour");
        String replay = "group replay detour detour.dead --to ledger";
        assertThat(ports.run("", replay).err()).contains("already has an identical record");
        assertThat(values("ledger")).containsExactly("opened", "held", "sold");
        ports.cli("", replay + " --force");
        assertThat(values("ledger")).containsExactly("opened", "held", "sold", "held");
    }

    @Test
    void anEventThatAnEarlierReplayHasStoredNeedsADecision() throws Exception {
        create("inbox", LogSettings.KEEP_ALL, "paid");
        failAll("inbox");
        awaitLaterTime();
        walnut.createLog("inbox.store", LogSettings.KEEP_ALL.withIndexKeys(true));
        String replay = "group replay inbox inbox.dead --to inbox.store";
        ports.cli("", replay);

        ports.cli("", "group seek replay/inbox 0");
        assertThat(ports.run("", replay + " --skip-reason history").err())
                .contains("cannot replay", "already has an identical record", "--skip-reason maybe-in-history");
        ports.cli("", replay + " --skip-reason maybe-in-history");
        assertThat(values("inbox.store")).containsExactly("paid");

        ports.cli("", "group seek replay/inbox 0");
        ports.cli("", replay + " --skip-reason maybe-in-history --force");
        assertThat(values("inbox.store")).containsExactly("paid");
    }

    @Test
    void aLogWithAnIdenticalRecordAtTheLettersOffsetCountsAsItsOwn() throws Exception {
        create("chance.store", LogSettings.KEEP_ALL.withIndexKeys(true), "paid");
        awaitLaterTime();
        create("chance", LogSettings.KEEP_ALL, "paid");
        failAll("chance");

        // Two logs may have swapped their names, which an older state does not store.
        assertThat(ports.run("", "group replay chance chance.dead --to chance.store --force")
                        .err())
                .contains("cannot replay", "--skip-reason history");
        assertThat(values("chance.store")).containsExactly("paid");
    }

    @Test
    void oppositeDecisionsForTheSameLettersAreRefused() throws Exception {
        create("undecided", LogSettings.KEEP_ALL, "paid");
        failAll("undecided");
        for (String verb : List.of("redeliver", "replay")) {
            for (String options :
                    List.of("--even-if-processed --skip-reason processed", "--restored --skip-reason restored")) {
                assertThat(ports.run("", "group " + verb + " undecided undecided.dead " + options)
                                .err())
                        .contains("expected only one of them");
            }
        }
        assertThat(walnut.cursor("undecided.dead", "replay/undecided")).isEmpty();
    }

    @Test
    void aPersonDecidesAboutIdenticalEventsOfOneRunAndAScriptIsWarned() throws Exception {
        String[] events = Collections.nCopies(250, "clicked").toArray(String[]::new);
        create("echo", LogSettings.KEEP_ALL, events);
        failAll("echo");
        walnut.createLog("echo.store", LogSettings.KEEP_ALL.withIndexKeys(true));
        String replay = "group replay echo echo.dead --to echo.store";
        assertThat(ports.run("", replay + " --dry-run", true).err())
                .contains("cannot replay the letter at offset 1", "--force");
        assertThat(ports.run("", replay + " --dry-run --skip-reason maybe-in-history")
                        .err())
                .contains("would skip the letter at offset 249");
        walnut.append("echo.dead", record("not a letter"));
        assertThat(ports.run("", replay).err()).contains("count as further events: 249", "it is not a dead letter");
        assertThat(values("echo.store")).containsExactly(events);
    }

    @Test
    void aDeleteMakesAnotherRecordButAnEventTimeDoesNot() {
        walnut.createLog("unlike");
        walnut.append("unlike", record(""), Record.delete(KEY), record("paid").withTime(Instant.EPOCH));
        failAll("unlike");
        create("unlike.store", LogSettings.KEEP_ALL.withIndexKeys(true), "paid");
        ports.cli("", "group replay unlike unlike.dead --to unlike.store --skip-reason maybe-in-history");
        assertThat(values("unlike.store")).containsExactly("paid", "", "");
    }

    @Test
    void aReplayGetsPastAWriterOfTheSameKeys() throws Exception {
        walnut.partitioned("busy").create(3, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.createLog("busy.inbox");
        List<Record> events = IntStream.range(0, 100)
                .mapToObj(number -> Record.of(new byte[] {(byte) number}, new byte[1]))
                .toList();
        walnut.append("busy.inbox", events.toArray(Record[]::new));
        failAll("busy.inbox");

        var done = new AtomicBoolean();
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<Integer> writes = threads.submit(() -> {
                int count = 0;
                while (!done.get()) {
                    walnut.append("busy", Record.of(new byte[] {(byte) (count++ % events.size())}, new byte[2]));
                }
                return count;
            });
            try {
                ports.cli("", "group replay busy.inbox busy.inbox.dead --to busy");
            } finally {
                done.set(true);
            }
            int others = writes.get();
            assertThat(walnut.partitioned("busy").describe().topic().recordCount())
                    .isEqualTo(events.size() + others);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"log", "topic", "partition", "numbered"})
    void twoGroupsThatReplayAtOnceStoreEachEventOnce(String kind) throws Exception {
        String name = "race-" + kind;
        String store = name + ".store";
        LogSettings indexed = LogSettings.KEEP_ALL.withIndexKeys(true);
        switch (kind) {
            case "log" -> walnut.createLog(store, indexed);
            case "numbered" -> List.of("/0", "/1").forEach(number -> walnut.createLog(store + number, indexed));
            default -> walnut.partitioned(store).create(2, indexed);
        }
        String target = kind.equals("log") || kind.equals("topic") ? store : store + "/1";
        String[] events =
                IntStream.range(0, 300).mapToObj(number -> "event " + number).toArray(String[]::new);
        List<String> groups = List.of(name + "-a", name + "-b");
        for (String group : groups) {
            create(group, LogSettings.KEEP_ALL, events);
            failAll(group);
        }
        List<String> commands = groups.stream()
                .map(group -> "group replay " + group + " " + group + ".dead --to " + target
                        + " --skip-reason history --skip-reason maybe-in-history")
                .toList();
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            commands.forEach(command -> threads.execute(() -> ports.run("", command)));
        }
        commands.forEach(command -> ports.cli("", command));
        assertThat(values(kind.equals("log") ? store : store + "/1")).containsExactlyInAnyOrder(events);
    }

    @Test
    void anIncompleteLetterGivesWayToALaterOneInAnyPartition() throws Exception {
        walnut.createLog("bulky");
        for (int number = 0; number < 8; number++) {
            walnut.append("bulky", Record.of(new byte[] {(byte) number}, new byte[3_000]));
        }
        ports.cli("", "log create bulky.dead --partitions 4 --max-record-bytes 1000");
        for (int letters : List.of(8, 16)) {
            try (Worker _ = worker("bulky").deadLetters("bulky.dead", 1).startForEach((_, _) -> {
                throw new IOException("a bug");
            })) {
                await(() -> walnut.partitioned("bulky.dead").describe().topic().recordCount() == letters);
            }
            if (letters == 8) {
                ports.cli("", "log alter bulky.dead --max-record-bytes 100000");
                ports.cli("", "group seek bulky 0");
            }
        }
        ports.cli("", "group replay bulky bulky.dead --even-if-processed");
        assertThat(walnut.describe("bulky").endOffset()).isEqualTo(16);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anIncompleteLetterIsComparedWithThatOfACopy(boolean first, @TempDir Path backups) throws Exception {
        String name = "halved-" + first;
        String limit = "log alter " + name + ".dead --max-record-bytes ";
        JobQueue queue = queueWithTimer(name, "x".repeat(3_000));
        ports.cli("", "backup create " + backups);
        ports.cli("", limit + (first ? 1_000 : 100_000));
        rejectOne(queue, name + ".dead");
        ports.cli("", limit + (first ? 100_000 : 1_000));
        rejectInCopy(name, backups);
        assertThat(records(name + ".dead"))
                .map(letter -> DeadLetter.of(letter).complete())
                .containsExactly(!first, first);
        assertThat(ports.run("", redeliver(name) + " --even-if-processed").err())
                .contains("--skip-reason repeated-elsewhere");
    }

    @Test
    void aLetterIsNotSkippedForOneFromAHistory(@TempDir Path backups) throws Exception {
        JobQueue queue = queueWithTimer("annals", "poison");
        ports.cli("", "backup create " + backups);
        rejectOne(queue, "annals.dead");
        rejectInCopy("annals", backups);
        ports.cli("", "log alter annals.copy --index-keys");
        assertThat(ports.run("", "group replay annals annals.dead --even-if-processed --skip-reason repeated-elsewhere")
                        .err())
                .contains("cannot replay the letter at offset 0", "--prefer-usable");
    }

    @Test
    void aLetterInAnotherDeadLetterLogDoesNotHideARepeatInThisOne(@TempDir Path backups) throws Exception {
        JobQueue queue = queueWithTimer("thrice", "poison");
        ports.cli("", "backup create " + backups);
        rejectOne(queue, "thrice.dead");
        rejectInCopy("thrice", backups);
        awaitLaterTime();
        JobQueue copy = walnut.queue("thrice.copy", "thrice");
        copy.create(QueueSettings.DEFAULTS.withDeadLetterLog("thrice.other"));
        ports.cli("", "group seek thrice 0 --log thrice.copy");
        rejectOne(copy, "thrice.other");

        walnut.createLog("thrice.retries");
        String replay = "group replay thrice thrice.dead --to thrice.retries --even-if-processed --prefer-usable";
        assertThat(ports.run("", replay).err()).contains("cannot replay the letter at offset 0", "repeated-elsewhere");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anUnusableLetterDoesNotHideAUsableOneOfAnotherForm(boolean middleIsComplete) throws Exception {
        String name = "triple-" + middleIsComplete;
        create(name, LogSettings.KEEP_ALL, "x".repeat(3_000));
        for (int number = 0; number < 3; number++) {
            String letters = name + (number < 2 ? ".dead" : ".other");
            walnut.createLogIfAbsent(letters);
            ports.cli(
                    "",
                    "log alter " + letters + " --max-record-bytes "
                            + ((number == 1) == middleIsComplete ? 100_000 : 1_000));
            walnut.commitCursor(name, name, 0);
            awaitLaterTime();
            long expected = walnut.describe(letters).endOffset() + 1;
            try (Worker _ = worker(name).deadLetters(letters, 1).startForEach((_, _) -> {
                throw new IOException("a bug");
            })) {
                await(() -> walnut.describe(letters).endOffset() == expected);
            }
        }
        walnut.delete(name);
        ports.cli("", "log undelete " + name);

        String replay = "group replay " + name + " " + name + ".dead --even-if-processed --prefer-usable";
        assertThat(ports.run("", replay).err())
                .contains("cannot replay the letter at offset 0", "--skip-reason repeated;");
        ports.cli("", replay + " --skip-reason repeated");
        assertThat(walnut.describe(name).endOffset()).isEqualTo(2);
    }

    /** Gives the job of {@link #queueWithTimer} a second letter, from {@code NAME.copy}. */
    private void rejectInCopy(String name, Path backups) throws Exception {
        ports.cli("", "backup restore-log " + backups + " " + name + " --as " + name + ".copy");
        JobQueue copy = walnut.queue(name + ".copy", name);
        copy.create(QueueSettings.DEFAULTS.withDeadLetterLog(name + ".dead"));
        copy.reject(List.of(copy.take(1, Duration.ofSeconds(10)).getFirst().receipt()), "a bug");
        await(() -> walnut.describe(name + ".dead").endOffset() == 2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"indexed", "compacted"})
    void thePartitionOfTheKeyDecidesWhetherThereIsAHistory(String first) throws Exception {
        String topic = "mixed-" + first;
        walnut.partitioned(topic).create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        assertThat(walnut.partitioned(topic).partition(KEY).name()).isEqualTo(topic + "/1");
        walnut.append(topic, record("held"));
        ports.cli(
                "",
                "log alter " + topic + "/0 " + (first.equals("indexed") ? "--index-keys=false" : "--compact-by-key"));
        create(topic + ".retries", LogSettings.KEEP_ALL, "held");
        failAll(topic + ".retries");

        String replay = "group replay " + topic + ".retries " + topic + ".retries.dead --to " + topic;
        assertThat(ports.run("", replay).err()).contains("--force");
        assertThat(values(topic + "/1")).containsExactly("held");
    }

    @Test
    void theHeadersThatALetterReplacesDoNotHideAnEvent() throws Exception {
        Record event = record("held").withHeaders(Header.of("walnut-dead-letter-note", new byte[1]));
        walnut.createLog("marked", LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("marked", record("opened"), event);
        walnut.createLog("marked.retries");
        walnut.append("marked.retries", event);
        failAll("marked.retries");
        assertThat(ports.run("", "group replay marked.retries marked.retries.dead --to marked")
                        .err())
                .contains("already has an identical record");
    }

    @Test
    void aHistoryCannotBeComparedWhileOneOfItsPartitionsIsDeleted() throws Exception {
        walnut.partitioned("shrunk").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("shrunk/1", record("held"));
        create("shrunk.retries", LogSettings.KEEP_ALL, "held");
        failAll("shrunk.retries");
        ports.cli("", "log rm shrunk/1 --force");

        String replay = "group replay shrunk.retries shrunk.retries.dead --to shrunk";
        assertThat(ports.run("", replay).err()).contains("cannot tell", "'shrunk/1' is deleted");
        ports.cli("", "log undelete shrunk/1");
        assertThat(ports.run("", replay).err()).contains("already has an identical record");
        assertThat(values("shrunk/0")).isEmpty();
    }

    @Test
    void aCompactedLogHasNoHistoryToProtect() throws Exception {
        create("latest", LogSettings.KEEP_ALL.withIndexKeys(true).withCompactByKey(true), "poison");
        failAll("latest");
        assertThat(ports.run("", "group replay latest latest.dead").err()).contains("compacted by key", "--force");
        ports.cli("", "group replay latest latest.dead --force");
        assertThat(walnut.describe("latest").endOffset()).isEqualTo(2);
    }

    @Test
    void numberedLogsShareAHistoryOnlyThroughTheirCommonName() throws Exception {
        LogSettings indexed = LogSettings.KEEP_ALL.withIndexKeys(true);
        create("tenant/1", indexed, "poison");
        walnut.createLog("tenant/2", indexed);
        failAll("tenant/1");
        String replay = "group replay tenant/1 tenant/1.dead --dry-run --to tenant";
        assertThat(ports.cli("", replay + "/2")).contains("tenant/2=1");

        walnut.createLog("tenant/0", indexed);
        assertThat(ports.run("", replay + "/2").err()).contains("cannot replay", "the numbered logs of", "--force");
        create("tenant.other", LogSettings.KEEP_ALL, "new");
        failAll("tenant.other");
        walnut.createLog("tenant/57");
        walnut.delete("tenant/57");
        ports.cli("", "group replay tenant.other tenant.other.dead --to tenant/2");
        assertThat(ports.cli("", replay + "/2 --force")).contains("tenant/2=1");
        assertThat(ports.run("", replay + " --force").err()).contains("keeps the history of its keys");

        ports.cli("", "log declare tenant");
        assertThat(ports.run("", replay + "/2 --force").err()).contains("keeps the history of its keys");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLatePurgeDoesNotMixALogUpWithItsSuccessor(boolean successorIsMovedBack) throws Exception {
        String name = "heir-" + successorIsMovedBack;
        create(name, LogSettings.KEEP_ALL, "poison");
        awaitLaterTime();
        failAll(name);
        if (!successorIsMovedBack) {
            ports.cli("", "group seek " + name + " 0");
        }
        awaitLaterTime();
        walnut.delete(name);
        awaitLaterTime();
        create(name, LogSettings.KEEP_ALL, successorIsMovedBack ? "other" : "poison");
        awaitLaterTime();
        try (Worker _ = worker(name).deadLetters(name + ".dead", 1).startForEach((_, _) -> {
            throw new IOException("a bug");
        })) {
            await(() -> walnut.describe(name + ".dead").endOffset() == 2);
        }
        walnut.purge(walnut.listDeleted(name).getFirst());
        walnut.createLog(name + ".retries");

        String replay = "group replay " + name + " " + name + ".dead --to " + name + ".retries";
        if (successorIsMovedBack) {
            walnut.delete(name);
            ports.cli("", "log undelete " + name + " --as " + name + ".new");
            ports.cli("", "group seek " + name + " 0");
            purge(name + ".new");
            assertThat(ports.run("", replay).err())
                    .contains("cannot replay the letter at offset 1", "may have processed");
            assertThat(values(name + ".retries")).containsExactly("poison");
        } else {
            ports.cli("", replay + " --even-if-processed --even-if-repeated");
            assertThat(values(name + ".retries")).containsExactly("poison", "poison");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redeliver", "replay"})
    void aLetterIsNotSkippedForALaterOneThatCannotBeUsed(String verb, @TempDir Path backups) throws Exception {
        String name = "orphan-" + verb;
        JobQueue queue = queueWithTimer(name, "poison");
        ports.cli("", "backup create " + backups);
        rejectOne(queue, name + ".dead");
        rejectInCopy(name, backups);
        String command = "group " + verb + " " + name + " " + name + ".dead --even-if-processed";
        assertThat(ports.run("", command).err()).contains("--skip-reason repeated-elsewhere");

        purge(name + ".copy");
        command += " --skip-reason repeated-elsewhere --skip";
        assertThat(ports.run("", command).err()).contains("cannot " + verb, "--skip-reason repeated-unusable");
        assertThat(ports.cli("", command + " --prefer-usable")).contains(name + "=1");
    }

    @Test
    void aMisspelledReasonIsRefused() {
        assertThat(ports.run("", "group redeliver any any.dead --skip-reason repeat")
                        .err())
                .contains("'repeat' is not a reason", "repeated-elsewhere");
    }

    @Test
    void aHistoryThatIsTooLongToCompareNeedsADecision() throws Exception {
        create("epic", LogSettings.KEEP_ALL.withIndexKeys(true), "opened", "held");
        for (int batch = 0; batch < 100; batch++) {
            walnut.append("epic", Collections.nCopies(1_000, record("later")).toArray(Record[]::new));
        }
        create("epic-retries", LogSettings.KEEP_ALL, "held");
        failAll("epic-retries");

        String replay = "group replay epic-retries epic-retries.dead --to epic";
        assertThat(ports.run("", replay + " --skip-reason maybe-in-history --force")
                        .err())
                .contains("--force without --skip-reason maybe-in-history");
        assertThat(ports.run("", replay + " --skip-reason maybe-in-history").err())
                .contains(
                        "offset 0 of 'epic-retries.dead'",
                        "'key'",
                        "more than 100000 records",
                        "--force",
                        "includes --skip");
        assertThat(walnut.describe("epic").endOffset()).isEqualTo(100_002);
        ports.cli("", replay + " --force");
        assertThat(walnut.describe("epic").endOffset()).isEqualTo(100_003);
    }

    @Test
    @Tag("slow")
    void tooManyLettersToCompareNeedADecision() throws Exception {
        create("flood", LogSettings.KEEP_ALL, "poison");
        awaitLaterTime();
        failAll("flood");
        awaitLaterTime();
        String beforeTheFlood = " --before-time " + Instant.now();
        ports.cli("", "group seek flood 0");
        walnut.commitCursor("flood", "flood", 1);
        awaitLaterTime();
        // An incomplete letter counts twice.
        for (long first = 1; first <= 1_000_000; first += 1_000) {
            walnut.append(
                    "flood.dead",
                    LongStream.range(first, first + 1_000)
                            .mapToObj(offset -> Record.of(new byte[0])
                                    .withHeaders(Stream.of(
                                                    "log=flood",
                                                    "offset=" + offset,
                                                    "group=flood",
                                                    "attempts=1",
                                                    "error=",
                                                    "complete=false")
                                            .map(field -> field.split("=", 2))
                                            .map(field -> Header.of(
                                                    "walnut-dead-letter-" + field[0], field[1].getBytes(UTF_8)))
                                            .toArray(Header[]::new)))
                            .toArray(Record[]::new));
        }

        for (String verb : List.of("redeliver", "replay")) {
            String command = "group " + verb + " flood flood.dead --dry-run --even-if-processed" + beforeTheFlood;
            assertThat(ports.run("", command).err()).contains("more than 2000000 records", "--even-if-repeated");
            assertThat(ports.cli("", command + " --even-if-repeated")).contains("flood=1");
        }
    }

    private void purge(String log) {
        walnut.delete(log);
        walnut.purge(walnut.listDeleted(log).getFirst());
    }

    /** A letter from the same millisecond as the start of its group counts as older. */
    private static void awaitLaterTime() {
        Instant now = Instant.now();
        await(() -> Instant.now().isAfter(now.plusMillis(1)));
    }

    /** The timer keeps the cursor of the queue at 0. */
    private JobQueue queueWithTimer(String name, String job) {
        walnut.createLog(name);
        walnut.append(name, record("timer").withDueTime(Instant.now().plus(Duration.ofHours(1))));
        walnut.append(name, record(job));
        JobQueue queue = walnut.queue(name, name);
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog(name + ".dead"));
        return queue;
    }

    private void rejectOne(JobQueue queue, String letters) {
        queue.reject(List.of(queue.take(1, Duration.ofSeconds(10)).getFirst().receipt()), "a bug");
        await(() -> walnut.describe(letters).endOffset() == 1);
    }

    @Test
    void theOriginalCountsForTheLetterOfADeletedCopy(@TempDir Path backups) throws Exception {
        create("root", LogSettings.KEEP_ALL.withIndexKeys(true), "poison");
        ports.cli("", "backup create " + backups);
        ports.cli("", "backup restore-log " + backups + " root --as branch");
        failAll("branch");
        walnut.delete("branch");
        walnut.trim("root", 1);
        String replay = "group replay branch branch.dead --to ";
        assertThat(ports.run("", replay + "root").err()).contains("'root' keeps the history of its keys");

        walnut.commitCursor("root", "branch", 1);
        walnut.purge(walnut.listDeleted("branch").getFirst());
        walnut.createLog("branch.retries");
        assertThat(ports.run("", replay + "root").err()).contains("'root' keeps the history of its keys");
        assertThat(ports.run("", replay + "branch.retries").err()).contains("may have processed that record");
        walnut.delete("root");
        assertThat(ports.run("", replay + "branch.retries").err()).contains("may have processed that record");
    }

    @Test
    void anotherLogOfTheGroupIsNotTakenForTheDeletedLogOfALetter() throws Exception {
        create("sibling.deleted", LogSettings.KEEP_ALL, "other");
        create("sibling.history", LogSettings.KEEP_ALL.withIndexKeys(true), "other");
        walnut.trim("sibling.history", 1);
        create("sibling", LogSettings.KEEP_ALL, "poison");
        failAll("sibling");
        walnut.commitCursor("sibling.deleted", "sibling", 1);
        walnut.commitCursor("sibling.history", "sibling", 1);
        walnut.delete("sibling.deleted");
        walnut.delete("sibling");

        ports.cli("", "group replay sibling sibling.dead --to sibling.history");
        assertThat(walnut.describe("sibling.history").endOffset()).isEqualTo(2);
    }

    @Test
    void aReplayKnowsOfASeekInALogThatWasRenamedAndDeleted() throws Exception {
        create("alias", LogSettings.KEEP_ALL, "poison");
        failAll("alias");
        walnut.delete("alias");
        ports.cli("", "log undelete alias --as alias.new");
        walnut.delete("alias.new");
        walnut.createLog("alias.retries");
        assertThat(ports.run("", "group replay alias alias.dead --to alias.retries")
                        .err())
                .contains("may have processed that record");
    }

    @Test
    void aNewLogOfTheNameDoesNotHideTheSeekInItsPredecessor() throws Exception {
        create("reborn", LogSettings.KEEP_ALL, "poison");
        failAll("reborn");
        ports.cli("", "group seek reborn 0");
        purge("reborn");
        awaitLaterTime();
        walnut.createLog("reborn");
        walnut.commitCursor("reborn", "reborn", 0);
        assertThat(ports.run("", "group replay reborn reborn.dead").err()).contains("may have processed that record");
        assertThat(values("reborn")).isEmpty();
    }

    @Test
    void aWorkerThatHasLostItsLogDoesNotHideTheFailureOfItsSuccessor() {
        create("succession", LogSettings.KEEP_ALL, "poison");
        CursorLease lost = walnut.leaseCursor("succession", "succession", "first", Duration.ofMinutes(1));
        walnut.release(lost);
        CursorLease current = walnut.leaseCursor("succession", "succession", "second", Duration.ofMinutes(1));
        report(lost, 0, 0, "the listener hangs");
        assertThat(walnut.groups().describe("succession").failures()).isEmpty();

        report(current, 0, 1, "a bug");
        walnut.release(current);
        report(lost, 0, 0, "the listener hangs");
        assertThat(walnut.groups().describe("succession").failures())
                .extracting(ConsumerGroups.Failure::error)
                .containsExactly("a bug");
    }

    @Test
    void aListenerIsShownAtARedeliveryThatItsWorkerDoesNotKnow() {
        create("unaware", LogSettings.KEEP_ALL, "poison");
        failAll("unaware");
        CursorLease lease = walnut.leaseCursor("unaware", "unaware", "worker", Duration.ofMinutes(1));
        ports.cli("", redeliver("unaware"));
        report(lease, 1, 0, "the listener hangs");
        assertThat(walnut.groups().describe("unaware").failures())
                .extracting(ConsumerGroups.Failure::offset)
                .containsExactly(0L);
    }

    private void report(CursorLease lease, long offset, int records, String error) {
        walnut.admin()
                .call(
                        GroupServiceGrpc.getReportFailureMethod(),
                        ReportFailureRequest.newBuilder()
                                .setLog(lease.log())
                                .setCursor(lease.cursor())
                                .setLeaseEpoch(lease.epoch())
                                .setOffset(offset)
                                .setRecords(records)
                                .setError(error)
                                .build());
    }

    @Test
    void restoredLettersNeedADecision(@TempDir Path backups) throws Exception {
        create("restored", LogSettings.KEEP_ALL, "poison");
        failAll("restored");
        ports.cli("", "backup create " + backups);
        ports.cli(redeliver("restored"));
        try (Worker _ = worker("restored").start((_, _) -> List.of())) {
            await(() -> group("restored").lag() == 0);
        }
        walnut.delete("restored.dead");
        ports.cli("", "backup restore-log " + backups + " restored.dead --as restored.dead");
        assertThat(ports.run("", redeliver("restored") + " --restored").err())
                .contains("is a copy of the deleted 'restored.dead'", "walnut log undelete restored.dead --id");
        ports.cli("", "log purge restored.dead");

        for (String command : List.of(redeliver("restored"), "group replay restored restored.dead")) {
            assertThat(ports.run("", command).err()).contains("its log was restored from a backup");
        }
        walnut.commitCursor("restored", "other", 0);
        String replay = "group replay restored restored.dead";
        assertThat(ports.run("", replay + " --force").err()).contains("its log was restored from a backup");
        assertThat(ports.run("", replay + " --restored").err()).contains("group 'other' also reads");
        assertThat(ports.cli(replay + " --skip-reason restored --dry-run")
                        .path("skipped")
                        .asInt())
                .isOne();
        assertThat(group("restored").lag()).isZero();
        assertThat(ports.cli(redeliver("restored") + " --restored --dry-run")
                        .path("to_redeliver")
                        .asInt())
                .isOne();
        assertThat(ports.cli(redeliver("restored") + " --skip-reason restored")
                        .path("skipped")
                        .asInt())
                .isOne();

        walnut.append("restored", record("new poison"));
        failAll("restored");
        walnut.delete("restored.dead");
        ports.cli("", "log undelete restored.dead");
        assertThat(ports.cli(redeliver("restored")).path("redelivered").asInt()).isOne();
        assertThat(ports.run("", "group rm replay/restored").err()).contains("repeats all of them");
        assertThat(ports.run("", "group seek kafka/new 0 --create --log restored")
                        .err())
                .contains("only Kafka's clients");
        assertThat(ports.run("", "group seek new 99 --create --log restored --dry-run")
                        .err())
                .contains("expected 0 to 2");
        walnut.commitCursor("restored", "kafka/twin", 0);
        ports.cli("", "group seek twin end --create --log restored");
        assertThat(walnut.details("restored").cursors())
                .containsEntry("kafka/twin", 0L)
                .containsEntry("twin", 2L);
        ports.cli("", "group seek replay/restored 1 --create --log restored.dead");
        assertThat(ports.cli(redeliver("restored") + " --dry-run")
                        .path("to_redeliver")
                        .asInt())
                .isOne();
        assertThat(ports.run("", "cursor rm restored.dead replay/restored").err())
                .contains("repeats all of them");
    }

    @Test
    void aCopyOfALetterIsRefusedWhileTheOriginalLogHasIt(@TempDir Path backups) throws Exception {
        create("copied", LogSettings.KEEP_ALL, "trimmed", "kept");
        failAll("copied");
        ports.cli("", "backup create " + backups);
        walnut.trim("copied.dead", 1);
        ports.cli("", "backup restore-log " + backups + " copied.dead --as copy");

        assertThat(ports.run("", "group redeliver copied copy --restored").err())
                .contains("offset 1 of 'copy'", "log 'copied.dead' has it too", "1 letters were redelivered");
        assertThat(ports.run("", "group replay copied copy --restored --force").err())
                .contains("log 'copied.dead' has it too");
        assertThat(ports.cli(redeliver("copied")).path("redelivered").asInt()).isOne();
        assertThat(group("copied").lag()).isEqualTo(2);
    }

    @Test
    void skippingTheLettersOfOneLogKeepsThoseOfAnother() throws Exception {
        walnut.createLog("prices.dead");
        walnut.partitioned("prices").create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        List.of("prices/0", "prices/1").forEach(log -> walnut.append(log, record(log)));
        try (Worker _ = worker("prices").deadLetters("prices.dead", 1).startForEach((_, _) -> {
            throw new IOException("a bug");
        })) {
            await(() -> walnut.describe("prices.dead").endOffset() == 2);
        }
        String first = DeadLetter.of(records("prices.dead").getFirst()).log();
        assertThat(ports.run("", redeliver("prices") + " --skip-reason compacted:" + first)
                        .err())
                .contains("skipping the letter at offset 0", "cannot redeliver the letter at offset 1");
        assertThat(group("prices").lettersToReplay()).isOne();
        List.of("prices/0", "prices/1").forEach(log -> ports.cli("", "group seek prices 0 --log " + log));
        assertThat(ports.run("", redeliver("prices")).err())
                .contains("have yet to read")
                .doesNotContain("group seek");
        assertThat(ports.cli(redeliver("prices") + " --skip-reason unread")
                        .path("skipped")
                        .asInt())
                .isOne();
    }

    @Test
    void aQueueGetsTheLettersOfALogThatHasReturnedUnderAnotherName() throws Exception {
        create("moved", LogSettings.KEEP_ALL, "poison");
        JobQueue queue = walnut.queue("moved", "moved");
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog("moved.dead"));
        queue.reject(List.of(queue.take(1, LEASE).getFirst().receipt()), "a bug");
        await(() -> walnut.describe("moved.dead").endOffset() == 1);
        walnut.delete("moved.dead");
        ports.cli("", "log undelete moved.dead --as older");

        assertThat(ports.run("", "group redeliver moved older").err()).contains("with --log");
        assertThat(ports.run("", "group replay moved older --force").err()).contains("with --log");
        assertThat(ports.cli("group redeliver moved older --log moved")
                        .path("redelivered")
                        .asInt())
                .isOne();
    }

    @Test
    void aReplayDoesNotTakeTheRecordOfALaterLogThatHasOtherHeaders() throws Exception {
        for (String user : List.of("1", "2")) {
            walnut.createLog("anew");
            walnut.append("anew", record("job").withHeaders(Header.of("user", user.getBytes(UTF_8))));
            if (user.equals("1")) {
                failAll("anew");
                var written = records("anew.dead").getFirst().timestamp();
                walnut.delete("anew");
                await(() -> Instant.now().isAfter(written.plusMillis(1)));
            }
        }
        walnut.commitCursor("anew", "anew", 1);
        ports.cli("group replay anew anew.dead");
        assertThat(records("anew"))
                .extracting(each -> new String(each.headers().getFirst().value(), UTF_8))
                .containsExactly("2", "1");
    }

    @Test
    void aLetterOfAnotherLogOfTheNameDoesNotReachAnUndeletedOne() throws Exception {
        create("twice", LogSettings.KEEP_ALL, "tick");
        long id = walnut.describe("twice").id();
        walnut.commitCursor("twice", "twice", 1);
        walnut.delete("twice");
        create("twice", LogSettings.KEEP_ALL, "tick");
        failAll("twice");
        walnut.delete("twice");
        ports.cli("", "log undelete twice --id " + id);

        assertThat(ports.run("", redeliver("twice")).err()).contains("may have processed that record");
        assertThat(group("twice").lag()).isZero();
    }

    @Test
    void settingTheCursorSaysThatItCancelsRedeliveries() throws Exception {
        create("reset", LogSettings.KEEP_ALL, "poison");
        failAll("reset");
        assertThat(ports.run("", "cursor set reset reset 1").err()).isEmpty();
        ports.cli(redeliver("reset"));
        assertThat(ports.run("", "cursor set reset reset 1").err()).contains("cancels the redelivery of 1 records");
    }

    @Test
    void aQueueOfTheSameNameDoesNotHideTheLettersOfWorkers() {
        create("both", LogSettings.KEEP_ALL, "poison");
        failAll("both");
        await(() -> group("both").lettersToReplay() == 1);
        walnut.createLog("both.jobs");
        walnut.queue("both.jobs", "both").create(QueueSettings.DEFAULTS);
        assertThat(group("both").lettersToReplay()).isOne();
    }

    @Test
    void aRefusedResultIsShownWhileTheWorkerWaitsForItsNextAttempt() {
        create("large", LogSettings.KEEP_ALL, "first", "second", "third");
        walnut.createLog("large.out", LogSettings.KEEP_ALL.withMaxRecordBytes(100));
        List<LogAppend> tooLarge = List.of(LogAppend.to("large.out", Record.of(new byte[500])));
        try (Worker _ = worker("large")
                .deadLetters("large.dead", 2, Duration.ofMinutes(10))
                .startForEach((_, record) -> record.offset() < 2 ? List.of() : tooLarge)) {
            await(() -> walnut.cursor("large", "large").orElse(0) == 2);
            await(() ->
                    walnut.groups().describe("large").failures().stream().anyMatch(failure -> failure.offset() == 2));
        }
    }

    @Test
    void aListenerThatHoldsUpOnlyARedeliveryIsShown() throws Exception {
        create("held", LogSettings.KEEP_ALL, "poison");
        failAll("held");
        ports.cli("", redeliver("held"));
        var listener = new Worker.Listener() {
            @Override
            public void assigned(String log, long offset) throws IOException {
                throw new IOException("cannot load the state");
            }
        };
        try (Worker _ = worker("held").listener(listener).start((_, _) -> List.of())) {
            await(() -> ports.cli("", "group describe held").contains("cannot load the state"));
        }
    }

    @Test
    @Tag("slow") // a call counts as slow after a minute
    void aListenerThatHangsIsShown() throws Exception {
        create("loading", LogSettings.KEEP_ALL, "a");
        var loaded = new CountDownLatch(1);
        var listener = new Worker.Listener() {
            @Override
            public void assigned(String log, long offset) throws InterruptedException {
                loaded.await();
            }
        };
        create("unloading", LogSettings.KEEP_ALL, "a");
        var unloading = new Worker.Listener() {
            @Override
            public void lost(String log) {
                Uninterruptibles.awaitUninterruptibly(loaded);
            }
        };
        try (Worker _ = worker("loading").listener(listener).start((_, _) -> List.of());
                Worker _ = worker("unloading").listener(unloading).start((_, _) -> {
                    throw new IOException("a bug");
                })) {
            try {
                Thread.sleep(Duration.ofMinutes(1));
                for (String group : List.of("loading", "unloading")) {
                    await(() -> ports.cli("", "group describe " + group).contains("the listener has not finished"));
                }
            } finally {
                loaded.countDown();
            }
        }
    }

    @Test
    void aJobThatHasFailedAgainAfterASeekIsDeliveredOnce() throws Exception {
        create("again", LogSettings.KEEP_ALL, "poison");
        JobQueue queue = walnut.queue("again", "again");
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog("again.dead"));
        for (int letters = 1; letters <= 2; letters++) {
            ports.cli("", "group seek again start");
            queue.reject(List.of(queue.take(1, LEASE).getFirst().receipt()), "a bug");
            long expected = letters;
            await(() -> walnut.describe("again.dead").endOffset() == expected);
        }
        assertThat(ports.cli("group replay again again.dead --dry-run")
                        .path("to_replay")
                        .asInt())
                .isOne();
        walnut.createLog("again.retries");
        assertThat(ports.cli("group replay again again.dead --to again.retries --dry-run")
                        .path("to_replay")
                        .asInt())
                .isOne();
        String second = records("again.dead").getLast().timestamp().toString();
        assertThat(ports.cli("group replay again again.dead --dry-run --before-time " + second)
                        .path("to_replay")
                        .asInt(-1))
                .isZero();
        assertThat(ports.cli(redeliver("again")).path("redelivered").asInt()).isOne();
        assertThat(group("again").lettersToReplay()).isZero();
    }

    @Test
    void theLettersOfOtherGroupsArePassed() throws Exception {
        create("shared", LogSettings.KEEP_ALL, "poison");
        failAll("shared");
        assertThat(ports.run("", "group redeliver shared shared").err()).contains("such as 'shared.dead'");
        assertThat(ports.cli("group describe shared").at("/letters/0/new").asBoolean())
                .isTrue();
        assertThat(ports.run("", redeliver("shared")).err()).contains("no worker of this group is running");
        assertThat(ports.cli("group describe shared").at("/letters/0/new").asBoolean(true))
                .isFalse();

        try (Worker _ = walnut.worker("another", "shared")
                .deadLetters("shared.dead", 1)
                .start((_, _) -> {
                    throw new IOException("another bug");
                })) {
            await(() -> group("shared").lettersToReplay() == 1);
        }
        assertThat(ports.cli(redeliver("shared")).path("redelivered").asInt()).isZero();
        assertThat(group("shared").lettersToReplay()).isZero();
    }

    @Test
    void aQueueGetsTheJobWithAllItsAttempts() throws Exception {
        create("jobs", LogSettings.KEEP_ALL, "poison", "good");
        JobQueue queue = walnut.queue("jobs", "jobs");
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog("jobs.dead"));
        List<Job> jobs = queue.take(2, LEASE);
        queue.reject(List.of(jobs.get(0).receipt()), "a bug");
        queue.ack(jobs.get(1));
        await(() -> walnut.describe("jobs.dead").endOffset() == 1);

        assertThat(ports.cli(redeliver("jobs")).path("redelivered").asInt()).isOne();
        assertThat(queue.take(10, LEASE))
                .singleElement()
                .matches(job -> job.record().offset() == 0 && job.attempt() == 1);
        assertThat(values("jobs")).containsExactly("poison", "good");
    }

    @ParameterizedTest
    @ValueSource(strings = {"trimmed", "replaced", "compacted"})
    void aRecordThatCannotComeBackIsRefused(String name) throws Exception {
        create(name, LogSettings.KEEP_ALL.withCompactByKey(name.equals("compacted")), "poison");
        failAll(name);
        if (name.equals("trimmed")) {
            walnut.trim(name, 1);
        } else if (name.equals("replaced")) {
            var written = records(name + ".dead").getFirst().timestamp();
            walnut.delete(name);
            await(() -> Instant.now().isAfter(written.plusMillis(1)));
            create(name, LogSettings.KEEP_ALL, "poison");
            walnut.commitCursor(name, name, 1);
        }
        AllPorts.Run refused = ports.run("", redeliver(name));
        assertThat(refused.code()).isNotZero();
        assertThat(refused.err())
                .contains(name.equals("compacted") ? "walnut group seek compacted 0 --log compacted" : "is gone");
        if (name.equals("compacted")) { // a queue of the same name in another log makes no difference
            walnut.createLog("compacted.jobs");
            walnut.queue("compacted.jobs", name).create(QueueSettings.DEFAULTS);
            assertThat(ports.run("", redeliver(name)).err()).isEqualTo(refused.err());
        }
        if (!name.equals("replaced")) {
            assertThatThrownBy(() -> walnut.groups()
                            .redeliver(
                                    name,
                                    Map.of(walnut.describe(name), List.of(0L)),
                                    CursorMove.of(name + ".dead", "replay/" + name, 0, 1)))
                    .isInstanceOf(WalnutException.Refused.class);
        }
        assertThat(group(name).lettersToReplay()).isOne();

        String reason = name.equals("compacted") ? "compacted:compacted" : "gone";
        assertThat(refused.err()).contains("--skip-reason " + reason);
        assertThat(ports.cli(redeliver(name) + " --skip-reason " + reason)
                        .path("skipped")
                        .asInt())
                .isOne();
        assertThat(group(name).lettersToReplay()).isZero();
        assertThat(group(name).lag()).isZero();
    }

    @Test
    void aReplayRefusesARecordThatTheGroupHasYetToReadAgain() throws Exception {
        create("undone", LogSettings.KEEP_ALL, "first", "second");
        failAll("undone");
        ports.cli("", "group seek undone 1");
        walnut.delete("undone");
        ports.cli("", "log undelete undone");
        walnut.createLog("undone.retries");
        walnut.commitCursor("undone.retries", "undone", 0);
        assertThat(ports.run("", "group replay undone undone.dead --to undone.retries --even-if-processed --dry-run")
                        .err())
                .contains("gets that record again");
        assertThat(ports.run("", "group replay undone undone.dead --even-if-processed")
                        .err())
                .contains("the letter at offset 1", "gets that record again");
        assertThat(values("undone")).containsExactly("first", "second", "first");
    }

    @Test
    void copiesOfLettersAreRefusedInTheDeadLetterLogOfTheirGroup() throws Exception {
        create("piped", LogSettings.KEEP_ALL, "poison");
        failAll("piped");
        String lines = ports.run("", "read piped.dead --output jsonl").out();
        await(() -> group("piped").deadLetterLogs().contains("piped.dead"));
        assertThat(ports.run(lines, "append piped.dead --format records").err()).contains("would count as a new one");
        ports.cli(redeliver("piped"));
        ports.cli("", "group rm piped");
        assertThat(ports.run(lines, "append piped.dead --format records").err())
                .contains("line 1 is a dead letter of group 'piped'");
        assertThat(values("piped.dead")).hasSize(1);
        ports.cli(lines, "append piped.kept --create --format records");
        assertThat(values("piped.kept")).containsExactly("poison");
    }

    @Test
    void aReplayIsRefusedIfTheGroupHasReadTheRecordInALogThatWasLoadedAgain() throws Exception {
        create("reloaded", LogSettings.KEEP_ALL, "same", "old");
        failAll("reloaded");
        walnut.delete("reloaded");
        create("reloaded", LogSettings.KEEP_ALL, "same", "new");
        walnut.commitCursor("reloaded", "reloaded", 2);
        String replay = "group replay reloaded reloaded.dead";
        assertThat(ports.run("", replay).err()).contains("the letter at offset 0", "may have processed that record");
        ports.cli(replay + " --skip-reason processed");
        assertThat(values("reloaded")).containsExactly("same", "new", "old");
    }

    @Test
    void aReplayKnowsOfASeekInALogThatHasReturnedUnderAnotherName() throws Exception {
        create("renamed", LogSettings.KEEP_ALL, "poison");
        failAll("renamed");
        ports.cli("", "group seek renamed 0");
        walnut.delete("renamed");
        ports.cli("", "log undelete renamed --as renamed.new");
        assertThat(ports.run("", "group replay renamed renamed.dead --to renamed.new")
                        .err())
                .contains("gets that record again");
        walnut.commitCursor("renamed.new", "renamed", 1);
        walnut.trim("renamed.new", 1);
        walnut.createLog("renamed.retries");
        for (String target : List.of("renamed.new", "renamed.retries")) {
            assertThat(ports.run("", "group replay renamed renamed.dead --to " + target)
                            .err())
                    .contains("may have processed that record");
        }
    }

    @Test
    void aReplayDoesNotRepeatAnEventInAHistoryThatHasAnotherName() throws Exception {
        LogSettings indexed = LogSettings.KEEP_ALL.withIndexKeys(true);
        create("events.other", indexed, "unrelated");
        create("events", indexed, "poison");
        failAll("events");
        walnut.delete("events");
        ports.cli("", "log undelete events --as events.new");
        String replay = "group replay events events.dead --even-if-processed --to ";
        assertThat(ports.run("", replay + "events.new").err()).contains("'events.new' keeps the history of its keys");
        walnut.trim("events.new", 1);
        assertThat(ports.run("", replay + "events.new").err()).contains("'events.new' keeps the history of its keys");
        assertThat(walnut.describe("events.new").endOffset()).isOne();

        ports.cli("", replay + "events.other");
        assertThat(values("events.other")).containsExactly("unrelated", "poison");
    }

    @Test
    void aReplayKnowsOfASeekInADeletedLogAlsoAfterItsPurge() throws Exception {
        create("dropped", LogSettings.KEEP_ALL, "poison");
        failAll("dropped");
        ports.cli("", "group seek dropped 0");
        walnut.delete("dropped");
        walnut.createLog("dropped.retries");
        String replay = "group replay dropped dropped.dead --to dropped.retries";
        assertThat(ports.run("", replay).err()).contains("may have processed that record");
        assertThat(values("dropped.retries")).isEmpty();

        walnut.purge(walnut.listDeleted("dropped").getFirst());
        assertThat(ports.run("", replay).err()).contains("may have processed that record");
        assertThat(values("dropped.retries")).isEmpty();
    }

    @Test
    void aLogThatIsYoungerThanAllLettersDoesNotStopTheirReplay() throws Exception {
        create("elder", LogSettings.KEEP_ALL, "poison");
        failAll("elder");
        walnut.delete("elder");
        Instant lastLetter = records("elder.dead").getLast().timestamp();
        await(() -> Instant.now().isAfter(lastLetter.plusMillis(1)));
        create("younger", LogSettings.KEEP_ALL, "unrelated");
        walnut.commitCursor("younger", "elder", 0);
        walnut.delete("younger");
        walnut.createLog("elder.retries");
        ports.cli("", "group replay elder elder.dead --to elder.retries");
        assertThat(values("elder.retries")).containsExactly("poison");
    }

    @Test
    void aSuccessorDoesNotHideTheSeekInARenamedLog() throws Exception {
        create("succeeded", LogSettings.KEEP_ALL, "poison");
        failAll("succeeded");
        walnut.delete("succeeded");
        ports.cli("", "log undelete succeeded --as succeeded.old");
        ports.cli("", "group seek succeeded 0");
        create("succeeded", LogSettings.KEEP_ALL, "other");
        walnut.commitCursor("succeeded", "succeeded", 1);
        walnut.createLog("succeeded.retries");
        for (String options : List.of("", " --to succeeded.retries")) {
            assertThat(ports.run("", "group replay succeeded succeeded.dead" + options)
                            .err())
                    .contains("may have processed that record");
        }
        assertThat(values("succeeded")).containsExactly("other");
        assertThat(values("succeeded.retries")).isEmpty();
    }

    @Test
    void aDryRunRefusesTheNameOfAGroupThatCannotBeCreated() {
        walnut.createLog("named");
        assertThat(ports.run("", "group seek a*b start --create --log named --dry-run")
                        .err())
                .contains("'a*b' is not a valid cursor name");
    }

    @Test
    void aReplayPutsNoLetterIntoTheDeadLetterLogOfAnotherGroup() throws Exception {
        create("inner", LogSettings.KEEP_ALL, "poison");
        failAll("inner");
        ports.cli(redeliver("inner"));
        failAll("inner.dead");
        assertThat(ports.run("", "group replay inner.dead inner.dead.dead").err())
                .contains("is a dead letter of group 'inner'");
        assertThat(values("inner.dead")).hasSize(1);
    }

    @Test
    void aLetterOfASuccessorIsNotReplayedIntoTheUndeletedLog() throws Exception {
        create("former", LogSettings.KEEP_ALL, "same");
        walnut.commitCursor("former", "former", 1);
        long id = walnut.describe("former").id();
        walnut.delete("former");
        create("former", LogSettings.KEEP_ALL, "same");
        failAll("former");
        long successor = walnut.describe("former").id();
        walnut.delete("former");
        ports.cli("", "log purge former --id " + successor);
        ports.cli("", "log undelete former --id " + id);
        assertThat(ports.run("", "group replay former former.dead").err()).contains("may have processed that record");
    }

    @Test
    void anIncompleteLetterGivesWayToALaterCompleteOne() throws Exception {
        create("forms", LogSettings.KEEP_ALL, "x".repeat(3_000));
        ports.cli("", "log create forms.dead --max-record-bytes 1000");
        failAll("forms");
        ports.cli("", "log alter forms.dead --max-record-bytes 100000");
        failAgain("forms");
        assertThat(ports.cli("group replay forms forms.dead").path("replayed").asInt())
                .isOne();
    }

    @Test
    void anUnfinishedJobDoesNotMakeALaterLetterCountAsUnread() throws Exception {
        create("behind", LogSettings.KEEP_ALL, "slow", "poison");
        JobQueue queue = walnut.queue("behind", "behind");
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog("behind.dead").withLock(Duration.ofHours(1)));
        queue.reject(List.of(queue.take(2, Duration.ZERO).getLast().receipt()), "a bug");
        await(() -> walnut.describe("behind.dead").endOffset() == 1);
        walnut.delete("behind");
        ports.cli("", "log undelete behind");
        assertThat(ports.cli("group replay behind behind.dead --even-if-processed")
                        .path("replayed")
                        .asInt())
                .isOne();
    }

    @Test
    void aCompleteLetterStaysIfALaterIncompleteOneHasLostItsRecord() throws Exception {
        create("only", LogSettings.KEEP_ALL, "x".repeat(3_000));
        failAll("only");
        ports.cli("", "log alter only.dead --max-record-bytes 1000");
        failAgain("only");
        walnut.createLog("only.retries");
        assertThat(ports.cli("group replay only only.dead --to only.retries --even-if-processed --dry-run")
                        .path("to_replay")
                        .asInt())
                .isOne();
        walnut.trim("only", 1);
        assertThat(ports.cli("group replay only only.dead --even-if-processed --skip")
                        .path("replayed")
                        .asInt())
                .isOne();
    }

    @Test
    void aNewTargetIsNotTakenForTheLogOfALetter() throws Exception {
        create("equal", LogSettings.KEEP_ALL, "job");
        failAll("equal");
        Instant written = records("equal.dead").getFirst().timestamp();
        walnut.createLog("equal.clock");
        await(() -> walnut.append("equal.clock", record("tick")).timestamp().isAfter(written));
        create("equal.retries", LogSettings.KEEP_ALL, "job");
        walnut.commitCursor("equal.retries", "equal", 0);
        ports.cli("group replay equal equal.dead --to equal.retries");
        assertThat(values("equal.retries")).containsExactly("job", "job");
    }
}
