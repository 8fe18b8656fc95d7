package io.walnut.cli.access;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.hash.Hashing;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogSettings;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** A consumer cannot use an operator's replay to append to a log that it may only consume. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ReplayPermissionsTest {
    private SecureCluster cluster;
    private SecureClients admin;
    private SecureClients user;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        String rules = """
                rights:
                - {who: "client:user", logs: "in-*", verbs: [read, consume]}
                - {who: "client:user", logs: "dead-*", verbs: [append, create]}
                - {who: "client:user", logs: "narrow-*", verbs: [read, consume]}
                - {who: "client:user", logs: retries, verbs: [append]}
                - {who: "client:user", logs: ledger, verbs: [append]}
                - {who: "client:user", logs: "journal/1", verbs: [read, append]}
                - {who: "client:user", logs: "account/7", verbs: [read, append]}
                - {who: "client:user", logs: "account/8", verbs: [read, append]}
                tokens:
                - {who: "admin:root", sha256: "%s"}
                - {who: "client:user", sha256: "%s"}
                """.formatted(
                        Hashing.sha256().hashString("token-of-root", UTF_8),
                        Hashing.sha256().hashString("token-of-user", UTF_8));
        cluster = new SecureCluster(directory, 1, rules);
        List<Integer> ports = FreePorts.onLoopback(2);
        cluster.start(1, Map.of("rest.port", "" + ports.get(0), "kafka.port", "" + ports.get(1)));
        admin = new SecureClients(cluster, ports.get(0), ports.get(1), "token-of-root");
        user = new SecureClients(cluster, ports.get(0), ports.get(1), "token-of-user");
    }

    @AfterAll
    void stop() {
        user.close();
        admin.close();
        cluster.close();
    }

    /** The operator appends a record to a new topic, and the user makes it a dead letter. */
    private void rejectOne(String topic, String group, String letters) {
        admin.java.partitioned(topic).create(1, LogSettings.KEEP_ALL);
        admin.java.createLogIfAbsent(letters);
        long before = end(letters);
        admin.java.append(topic, Record.of("genuine".getBytes(UTF_8)));
        JobQueue queue = user.java.queue(topic, group);
        queue.create(QueueSettings.DEFAULTS.withDeadLetterLog(letters));
        queue.reject(
                queue.take(1, Duration.ofSeconds(30)).stream().map(Job::receipt).toList(), "failed");
        await(() -> end(letters) > before);
    }

    private long end(String log) {
        return admin.java.describe(log).endOffset();
    }

    private static Record forgedLetter(String log, String group) {
        return forgedLetter(Record.of("forged".getBytes(UTF_8)), log, group);
    }

    private static Record forgedLetter(Record content, String log, String group) {
        return content.withHeaders(
                Stream.of("log=" + log, "offset=0", "group=" + group, "attempts=1", "error=", "complete=true")
                        .map(field -> field.split("=", 2))
                        .map(field -> Header.of("walnut-dead-letter-" + field[0], field[1].getBytes(UTF_8)))
                        .toArray(Header[]::new));
    }

    @Test
    void aLetterWhoseRecordIsGoneIsReplayedOnlyIntoALogThatTheOperatorNames() throws Exception {
        rejectOne("in-gone", "gone", "dead-gone");
        admin.command("group replay gone dead-gone");
        admin.java.trim("in-gone/0", 1);
        user.java.append("dead-gone", forgedLetter("in-gone/0", "gone"));

        for (String options : List.of("", " --force", " --dry-run")) {
            assertThatThrownBy(() -> admin.command("group replay gone dead-gone" + options))
                    .hasMessageContainingAll("the letter at offset 1 of 'dead-gone'", "is gone", "--log");
        }
        assertThat(admin.command("group replay gone dead-gone --skip --dry-run"))
                .contains("would skip");
        assertThat(end("in-gone/0")).isEqualTo(2);

        admin.command("group replay gone dead-gone --log in-gone");
        assertThat(end("in-gone/0")).isEqualTo(3);
    }

    @Test
    void aConsumerCannotAddAnotherLogToAReplayByGivingTheGroupAPositionThere() throws Exception {
        rejectOne("in-jobs", "two", "dead-two");
        rejectOne("in-payments", "two", "dead-two");

        assertThatThrownBy(() -> admin.command("group replay two dead-two --force"))
                .hasMessageContainingAll("in-jobs, in-payments", "--log");
        assertThatThrownBy(() -> admin.command("group replay two dead-two --log in-jobs --force"))
                .hasMessageContaining("'in-payments/0', which --log does not include; add another --log");
        assertThat(end("in-jobs/0")).isEqualTo(2);
        assertThat(end("in-payments/0")).isEqualTo(1);

        admin.command("group replay two dead-two --log in-jobs --log in-payments");
        assertThat(end("in-jobs/0")).isEqualTo(2);
        assertThat(end("in-payments/0")).isEqualTo(2);
    }

    @Test
    void aQueueOfTheSameNameWithAnotherDeadLetterLogDoesNotCount() throws Exception {
        rejectOne("in-first", "same", "dead-first");
        rejectOne("in-second", "same", "dead-second");
        admin.command("group replay same dead-first");
        assertThat(end("in-first/0")).isEqualTo(2);
    }

    @Test
    void workInACopyOfAHiddenLogNeedsADecisionAlsoAfterThePurge(@TempDir Path backups) throws Exception {
        admin.java.createLogIfAbsent("retries");
        admin.java.createLog("narrow-copied");
        admin.java.createLog("secret");
        admin.java.append("secret", Record.of("forged".getBytes(UTF_8)));
        admin.java.commitCursor("secret", "secret", 0);
        admin.command("backup create " + backups);
        admin.command("backup restore-log " + backups + " secret --as secret.copy");
        Instant restored = Instant.now();
        await(() -> Instant.now().isAfter(restored.plusMillis(1)));
        admin.java.append("narrow-copied", forgedLetter("secret", "secret"));
        String replay = "group replay secret narrow-copied --to retries --dry-run";
        assertThat(user.command(replay)).contains("retries=1");

        admin.java.commitCursor("secret.copy", "secret", 1);
        assertThatThrownBy(() -> user.command(replay)).hasMessageContaining("a log that you may not see");
        for (String log : List.of("secret.copy", "secret")) {
            admin.java.delete(log);
            admin.java.purge(admin.java.listDeleted(log).getFirst());
            assertThatThrownBy(() -> user.command(replay)).hasMessageContaining("a log that you may not see");
        }
    }

    @Test
    void aHistoryThatTheOperatorCannotReadNeedsADecision() throws Exception {
        Record event =
                forgedLetter(Record.of("key".getBytes(UTF_8), "sold".getBytes(UTF_8)), "narrow-detour", "detour");
        admin.java.createLog("ledger", LogSettings.KEEP_ALL.withIndexKeys(true));
        admin.java.append("ledger", Record.of("key".getBytes(UTF_8), event.value()));
        admin.java.createLog("narrow-detour");
        admin.java.commitCursor("narrow-detour", "detour", 0);
        admin.java.createLog("narrow-detour.dead");
        Instant started = Instant.now();
        await(() -> Instant.now().isAfter(started.plusMillis(1)));
        admin.java.append("narrow-detour.dead", event);

        String replay = "group replay detour narrow-detour.dead --to ledger";
        for (String options : List.of("", " --dry-run", " --skip --skip-reason maybe-in-history")) {
            assertThatThrownBy(() -> user.command(replay + options))
                    .hasMessageContainingAll("histories of 'ledger'", "the right 'read'", "--force");
        }
        assertThat(end("ledger")).isOne();

        admin.java.partitioned("journal").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        admin.java.append("journal/0", Record.of("key".getBytes(UTF_8), event.value()));
        assertThatThrownBy(() -> user.command("group replay detour narrow-detour.dead --to journal/1"))
                .hasMessageContainingAll("histories of 'journal'", "the right 'read'");
        assertThat(end("journal/1")).isZero();
        admin.java.createLog("account/7", LogSettings.KEEP_ALL.withIndexKeys(true));
        assertThat(user.command("group replay detour narrow-detour.dead --to account/7 --dry-run"))
                .contains("account/7=1");

        user.command(replay + " --force");
        assertThat(end("ledger")).isEqualTo(2);
    }

    @Test
    void numberedLogsNeedADecisionAlsoIfTheirCommonNameIsHidden() throws Exception {
        admin.java.createLog("account/8", LogSettings.KEEP_ALL.withIndexKeys(true));
        admin.java.createLog("narrow-accounts");
        admin.java.append(
                "narrow-accounts", forgedLetter(Record.of(new byte[1], new byte[1]), "account/6", "accounts"));

        String replay = "group replay accounts narrow-accounts --to account/8";
        assertThatThrownBy(() -> user.command(replay)).hasMessageContaining("the numbered logs of 'account'");
        user.command(replay + " --force");
        assertThat(end("account/8")).isOne();
    }

    @Test
    void aMoveInALogThatTheOperatorCannotSeeNeedsADecision() throws Exception {
        admin.java.createLogIfAbsent("retries");
        admin.java.createLog("narrow-letters");
        admin.java.createLog("unseen");
        admin.java.append("unseen", Record.of("forged".getBytes(UTF_8)));
        for (String origin : List.of("unseen", "narrow-gone")) {
            String replay = "group replay " + origin + " narrow-letters --to retries";
            admin.java.append("narrow-letters", forgedLetter(origin, origin));
            assertThat(user.command(replay + " --dry-run"))
                    .as("without any move")
                    .contains("retries=1");

            admin.java.commitCursor("unseen", origin, 0);
            assertThatThrownBy(() -> user.command(replay))
                    .hasMessageContainingAll("'" + origin + "'", "the right 'read'", "--even-if-processed");
        }
        assertThat(end("retries")).isZero();

        user.command("group replay unseen narrow-letters --to retries --even-if-processed");
        assertThat(end("retries")).isOne();
    }
}
