package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.ClusterMembers;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.raft.GroupDirectories;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.testing.Await;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jboss.byteman.agent.Main;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the runbook for an entry that cannot be applied, with three processes that have a planted bug. */
@Tag("process")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class FailingEntryTest {
    /** Throws when the batches before it in the same command have been appended. */
    private static final String BUG = """
            RULE an append throws
            CLASS io.walnut.wal.logs.state.LogState
            METHOD append
            IF $0.name().equals("fatal")
            DO throw new IllegalStateException("planted")
            ENDRULE
            """;

    @TempDir
    Path directory;

    @Test
    void theClusterSkipsACommandThatThrowsHalfwayAndItsBackupsDoSoToo() throws Exception {
        String bug = bugAsJvmOption(directory);
        try (LocalCluster cluster = LocalCluster.create(directory.resolve("cluster"), LogContent.steadyNodes());
                Walnut walnut = LogContent.connect(cluster)) {
            start(cluster, Map.of("JAVA_TOOL_OPTIONS", bug));
            walnut.createLog("orders");
            walnut.createLog("fatal");
            walnut.append("orders", record("first"));
            backup(cluster, "create");
            String leader = LogContent.leader(walnut);
            String down = leader.equals("n1") ? "n2" : "n1";
            cluster.kill(down);
            walnut.append("orders", record("second"));

            try (Walnut sender = Walnut.builder()
                    .endpoints(cluster.endpoints())
                    .deadline(Duration.ofSeconds(10))
                    .build()) {
                assertThatThrownBy(() -> sender.appendAll(
                                List.of(LogAppend.to("orders", record("half")), LogAppend.to("fatal", record("x")))))
                        .isInstanceOf(WalnutException.class);
            }
            Await.await("the leader has ended", () -> !cluster.running(leader));
            String entry = entryInLastWords(cluster.node(leader));

            cluster.killAll();
            Map<String, String> skip = Map.of("JAVA_TOOL_OPTIONS", bug, "WALNUT_RAFT_SKIP_ENTRY", entry);
            for (NodeLayout node : cluster.nodes()) {
                if (!node.id().equals(down)) {
                    cluster.start(node.id(), skip);
                }
            }
            assertThat(walnut.append("orders", record("third")).firstOffset()).isEqualTo(2);
            cluster.start(down, skip);
            cluster.awaitReady(LocalCluster.START_TIMEOUT);

            List<String> acknowledged = List.of("first", "second", "third");
            for (NodeLayout node : cluster.nodes()) {
                assertThat(LogContent.at(walnut, node, "orders", 3)).isEqualTo(acknowledged);
            }
            assertThat(LogContent.commonHash(walnut)).isNotEmpty();

            // This program lacks the bug, so a replay would apply the command unless it skips it.
            long point = walnut.status().commitIndex();
            walnut.append("orders", record("fourth"));
            backup(cluster, "create");
            backup(cluster, "restore-log", "orders", "--as", "copy", "--to-index", Long.toString(point));
            assertThat(LogContent.of(walnut, "copy")).isEqualTo(acknowledged);
        }
    }

    @Test
    void theBackupsOfARestoredClusterSkipWhatItsSourceHasSkipped() throws Exception {
        try (LocalCluster cluster =
                        LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(1));
                Walnut walnut = LogContent.connect(cluster)) {
            NodeLayout node = cluster.node("n1");
            start(cluster, Map.of("JAVA_TOOL_OPTIONS", bugAsJvmOption(directory)));
            walnut.createLog("fatal");
            walnut.createLog("orders");
            walnut.append("orders", record("keeps the first segment"));
            try (Walnut sender = LogContent.connect(cluster)) {
                var _ = sender.appendAsync("fatal", record("skipped"));
                Await.await("the node has ended", LocalCluster.START_TIMEOUT, () -> !cluster.running("n1"));
            }
            start(cluster, Map.of("WALNUT_RAFT_SKIP_ENTRY", entryInLastWords(node)));
            walnut.append("fatal", record("acknowledged"));
            long point = walnut.status().commitIndex();
            backup(cluster, "create");
            cluster.killAll();

            Path backups = Files.move(directory.resolve("backups"), directory.resolve("old-backups"));
            DurableFiles.deleteTree(node.dataDirectory());
            InlineProgram.run(List.of(
                            "restore", backups.toString(), "--dir=" + node.dataDirectory(), "--peers=" + peer(node)))
                    .expect(0);
            Files.copy(node.dataDirectory().resolve("walnut-n1.yaml"), configOf(node), REPLACE_EXISTING);
            cluster.start("n1", Map.of("WALNUT_NODE_BIND_HOST", node.host(), "WALNUT_HTTP_PORT", "" + node.httpPort()));
            try (Walnut restored = LogContent.connect(cluster)) {
                restored.append("fatal", record("later"));
                backup(cluster, "create");
                backup(cluster, "restore-log", "fatal", "--as", "copy", "--to-index", Long.toString(point));
                assertThat(LogContent.of(restored, "copy")).containsExactly("acknowledged");
            }
        }
    }

    @Test
    void aTakeoverSkipsAnEntryOnlyByForceAndOnlyIfNoLeaderIsKnownToHaveAppliedIt() throws Exception {
        var settings = LocalCluster.Settings.ofNodes(2).with("raft.election-timeout", "2s");
        try (LocalCluster cluster = LocalCluster.create(directory.resolve("cluster"), settings);
                Walnut walnut = LogContent.connect(cluster)) {
            start(cluster, Map.of());
            NodeLayout standby = cluster.node("n2");
            var members = new ClusterMembers(walnut);
            members.drain("n2");
            members.addStandby(ClusterMembers.Node.parse(peer(standby)));
            walnut.createLog("fatal");
            walnut.createLog("orders");
            walnut.append("orders", record("first"));
            walnut.append("fatal", record("throws"));
            long appended = walnut.status().commitIndex();
            Await.await(
                    "the standby has the next commit mark",
                    () -> walnut.status(standby.endpoint()).appliedIndex() > appended);
            cluster.killAll();

            long entry =
                    Long.parseLong(entryIn(takeOver(standby, "none").expect(1).err()));
            takeOver(standby, entry + ":force").expect(1).says("a leader has applied it");
            try (Wal wal = openWal(standby)) {
                wal.truncateAfter(entry);
            }
            takeOver(standby, (entry - 1) + ":force").expect(1).says("cannot apply entry " + entry);
            takeOver(standby, Long.toString(entry)).expect(1).says("may have been acknowledged", "runbooks.md");
            takeOver(standby, entry + ":force").expect(0);

            Files.copy(standby.dataDirectory().resolve("takeover.yaml"), configOf(standby), REPLACE_EXISTING);
            cluster.start("n2");
            assertThat(LogContent.of(walnut, "orders")).containsExactly("first");
            assertThat(LogContent.of(walnut, "fatal")).isEmpty();
        }
    }

    /** Returns the option with which every append to the log "fatal" throws. */
    static String bugAsJvmOption(Path directory) throws Exception {
        Path agent = Path.of(
                Main.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        return "\"-javaagent:" + agent + "=script:" + Files.writeString(directory.resolve("bug.btm"), BUG) + "\"";
    }

    private static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    private static void start(LocalCluster cluster, Map<String, String> environment) throws Exception {
        for (NodeLayout node : cluster.nodes()) {
            cluster.start(node.id(), environment);
        }
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
    }

    static String entryInLastWords(NodeLayout node) throws IOException {
        return entryIn(Files.readAllLines(node.outputFile()).getLast());
    }

    private static String entryIn(String lastWords) {
        assertThat(lastWords).contains("fatal)", "'An entry cannot be applied' in docs/operate/runbooks.md");
        Matcher entry = Pattern.compile("cannot apply entry (\\d+)").matcher(lastWords);
        assertThat(entry.find()).isTrue();
        return entry.group(1);
    }

    private Program.Ended takeOver(NodeLayout standby, String skipEntry) throws Exception {
        return Program.start(
                        List.of("takeover", "--config", configOf(standby).toString()),
                        Map.of(
                                "WALNUT_CLIENT_JAVA_OPTS",
                                bugAsJvmOption(directory).replace("\"", ""),
                                "WALNUT_RAFT_SKIP_ENTRY",
                                skipEntry))
                .await(LocalCluster.START_TIMEOUT);
    }

    private static String peer(NodeLayout node) {
        return node.id() + "=" + node.host() + ":" + node.peerPort() + ":" + node.clientPort();
    }

    private static Path configOf(NodeLayout node) {
        return node.directory().resolve("walnut.yaml");
    }

    private static Wal openWal(NodeLayout node) throws IOException {
        Path raft = node.dataDirectory().resolve("raft");
        return Wal.open(raft.resolve(GroupDirectories.in(raft).getFirst().toString(), "wal"), WalOptions.defaults());
    }

    private void backup(LocalCluster cluster, String verb, String... more) {
        List<String> arguments = new ArrayList<>(
                List.of("backup", verb, directory.resolve("backups").toString(), "--endpoints", cluster.endpoints()));
        arguments.addAll(List.of(more));
        Program.Ended ended = InlineProgram.run(arguments);
        assertThat(ended.exitCode()).as("%s", ended).isZero();
    }
}
