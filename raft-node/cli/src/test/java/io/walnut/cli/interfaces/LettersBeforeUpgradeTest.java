package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.Worker;
import io.walnut.node.GoldenNode;
import io.walnut.node.Node;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Until an upgrade is finalized, the cluster does not store that a group was moved back. */
@Tag("full")
class LettersBeforeUpgradeTest {
    @Test
    void aPersonMustDecideAndAScriptKeepsItsEffect(@TempDir Path directory) throws Exception {
        var golden = new GoldenNode(directory);
        try (Node _ = golden.start(Map.of());
                Walnut walnut = golden.client().build()) {
            walnut.createLog("jobs");
            walnut.createLog("dead");
            walnut.append("jobs", Record.of(new byte[1]));
            failUntil(walnut, "jobs", 1);
            assertThat(run(golden, false, "group redeliver g dead --dry-run")).contains("not finalized");
            assertOnlyAScriptReplays(golden);
            run(golden, false, "upgrade finalize");
            assertThat(walnut.hasStateVersion(6)).isTrue();
            assertOnlyAScriptReplays(golden);

            run(golden, true, "group replay g dead --even-if-processed");
            assertThat(walnut.describe("jobs").endOffset()).isEqualTo(2);
        }
    }

    @Test
    void twoLettersOfOneRecordNeedADecisionWhateverBecomesOfTheGroup(@TempDir Path directory) throws Exception {
        var golden = new GoldenNode(directory);
        try (Node _ = golden.start(Map.of());
                Walnut walnut = golden.client().build()) {
            walnut.createLog("jobs");
            walnut.createLog("dead");
            walnut.createLog("retries");
            walnut.append("jobs", Record.of(new byte[1]));
            failUntil(walnut, "jobs", 1);
            walnut.commitCursor("jobs", "g", 0);
            failUntil(walnut, "jobs", 2);
            String replay = "group replay g dead --to retries --even-if-processed";
            assertThat(run(golden, false, replay)).contains("may be from another log of that name");
            run(golden, false, "upgrade finalize");
            walnut.groups().delete("g");
            assertThat(run(golden, false, replay)).contains("may be from another log of that name");
            walnut.commitCursor("jobs", "g", 1);
            assertThat(run(golden, false, replay)).contains("may be from another log of that name");
            assertThat(walnut.describe("retries").endOffset()).isZero();

            run(golden, false, replay + " --skip-reason repeated");
            assertThat(walnut.describe("retries").endOffset()).isOne();
        }
    }

    @Test
    void equalLettersOfTwoLogsNeedADecisionOnlyIfOneMayHaveBeenRenamed(@TempDir Path directory) throws Exception {
        var golden = new GoldenNode(directory);
        try (Node _ = golden.start(Map.of());
                Walnut walnut = golden.client().build()) {
            walnut.createLog("jobs");
            walnut.createLog("dead");
            walnut.createLog("retries");
            walnut.append("jobs", Record.of(new byte[1]));
            failUntil(walnut, "jobs", 1);
            walnut.createLog("mails");
            walnut.append("mails", Record.of(new byte[1]));
            failUntil(walnut, "mails", 2);
            String replay = "group replay g dead --to retries --dry-run";
            assertThat(run(golden, false, replay)).contains("retries=2");

            walnut.delete("jobs");
            assertThat(run(golden, false, replay)).contains("cannot replay", "--skip-reason repeated-elsewhere");

            walnut.createLog("notes");
            walnut.append("notes", Record.of(new byte[1]));
            failUntil(walnut, "notes", 3);
            walnut.delete("notes");
            assertThat(run(golden, false, "group replay g dead --skip --dry-run"))
                    .contains("cannot replay", "repeated-unusable");
            assertThat(run(golden, false, "group replay g dead --skip --dry-run --prefer-usable"))
                    .contains("mails=1");
        }
    }

    @Test
    void twoGroupsThatReplayAtOnceStoreEachEventOnce(@TempDir Path directory) throws Exception {
        var golden = new GoldenNode(directory, "0.5.0");
        try (Node _ = golden.start(Map.of());
                Walnut walnut = golden.client().build()) {
            createTargets(walnut);
            // A key that has been deleted looks like one that has never been written.
            walnut.append(
                    "jobs",
                    IntStream.range(0, 60)
                            .mapToObj(number -> number % 3 == 0
                                    ? Record.of(new byte[] {(byte) (number % 7)}, new byte[] {(byte) number})
                                    : Record.delete(new byte[] {(byte) (10 + number)}))
                            .toArray(Record[]::new));
            failUntil(walnut, "a", "jobs", 60);
            failUntil(walnut, "b", "jobs", 120);

            List<String> commands = Stream.of("a", "b")
                    .map(group -> "group replay " + group
                            + " dead --to store --skip-reason history --skip-reason maybe-in-history")
                    .toList();
            try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
                commands.forEach(command -> threads.execute(() -> run(golden, false, command)));
            }
            List<String> outputs = commands.stream()
                    .map(command -> run(golden, false, command))
                    .toList();
            assertThat(walnut.describe("store").endOffset()).as("%s", outputs).isEqualTo(60);
            assertThat(walnut.hasStateVersion(6)).isFalse();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"topic", "topic/1", "numbered", "numbered/1"})
    void aReplayIntoHistoriesOfSeveralLogsNeedsAFinalizedUpgrade(String target, @TempDir Path directory)
            throws Exception {
        var golden = new GoldenNode(directory, "0.5.0");
        try (Node _ = golden.start(Map.of());
                Walnut walnut = golden.client().build()) {
            createTargets(walnut);
            walnut.append("jobs", Record.of(new byte[1], new byte[1]));
            failUntil(walnut, "jobs", 1);

            String replay = "group replay g dead --to " + target;
            for (String command : List.of(replay + " --dry-run", replay)) {
                assertThat(run(golden, false, command))
                        .contains("finalize the upgrade", "can span several logs")
                        .doesNotContain("could not be checked");
            }
            assertThat(recordsIn(walnut, target)).isZero();

            run(golden, false, "upgrade finalize");
            assertThat(run(golden, false, replay)).contains("could not be checked for a later seek: 1");
            assertThat(recordsIn(walnut, target)).isOne();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "--skip-reason maybe-in-history --force, --force",
        "--skip-reason maybe-in-history, --skip-reason maybe-in-history --force",
        "--skip-reason maybe-in-history, --force"
    })
    void forceReplaysNoLetterThatIsToBeSkipped(String first, String second, @TempDir Path directory) throws Exception {
        var golden = new GoldenNode(directory, "0.5.0");
        try (Node _ = golden.start(Map.of());
                Walnut walnut = golden.client().build()) {
            createTargets(walnut);
            Record stored = Record.of(new byte[] {1}, new byte[1]);
            walnut.append("topic/" + PartitionedLog.partitionOf(new byte[] {1}, 2), stored);
            walnut.append("jobs", Record.of(new byte[1])); // so that the copy has another offset than the original
            walnut.commitCursor("jobs", "g", 1);
            walnut.append("jobs", stored, Record.of(new byte[] {2}, new byte[1]));
            failUntil(walnut, "jobs", 2);

            String replay = "group replay g dead --to topic ";
            assertThat(run(golden, false, replay + first)).contains("skipping the letter at offset 0");
            run(golden, false, replay + second);

            assertThat(walnut.history("topic", new byte[] {1}).all()).hasSize(1);
            assertThat(walnut.history("topic", new byte[] {2}).all()).hasSize(1);
        }
    }

    private static long recordsIn(Walnut walnut, String target) {
        return walnut.partitioned(target).logs().stream()
                .mapToLong(log -> walnut.describe(log).endOffset())
                .sum();
    }

    private static void createTargets(Walnut walnut) {
        LogSettings indexed = LogSettings.KEEP_ALL.withIndexKeys(true);
        List.of("store", "numbered/0", "numbered/1").forEach(log -> walnut.createLog(log, indexed));
        walnut.partitioned("topic").create(2, indexed);
        walnut.createLog("jobs");
        walnut.createLog("dead");
    }

    private static void failUntil(Walnut walnut, String log, int letters) throws Exception {
        failUntil(walnut, "g", log, letters);
    }

    private static void failUntil(Walnut walnut, String group, String log, int letters) throws Exception {
        try (Worker _ = walnut.worker(group, log)
                .onFailure((_, _) -> {})
                .deadLetters("dead", 1)
                .startForEach((_, _) -> {
                    throw new IOException("a bug");
                })) {
            await(() -> walnut.describe("dead").endOffset() == letters);
        }
    }

    private static void assertOnlyAScriptReplays(GoldenNode golden) {
        assertThat(run(golden, true, "group replay g dead")).contains("cannot replay", "--even-if-processed");
        assertThat(run(golden, false, "group replay g dead --dry-run")).contains("could not be checked", "jobs=1");
        assertThat(run(golden, false, "group replay g dead --dry-run --skip-reason processed"))
                .contains("would skip the letter at offset 0")
                .doesNotContain("jobs=1");
    }

    private static String run(GoldenNode golden, boolean atTerminal, String command) {
        var output = new ByteArrayOutputStream();
        var errors = new PrintStream(output, true, UTF_8);
        var terminal =
                new Terminal(InputStream.nullInputStream(), output, errors, atTerminal, (_, _) -> golden.client());
        String[] arguments = command.split(" ");
        WalnutCli.commandLineFor(terminal, arguments)
                .setErr(new PrintWriter(errors, true, UTF_8))
                .execute(arguments);
        return output.toString(UTF_8);
    }
}
