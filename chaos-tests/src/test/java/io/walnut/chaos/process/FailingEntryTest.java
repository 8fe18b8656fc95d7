package io.walnut.chaos.process;

import static io.walnut.chaos.process.FailingEntries.bugAsJvmOption;
import static io.walnut.chaos.process.FailingEntries.configOf;
import static io.walnut.chaos.process.FailingEntries.entryInLastWords;
import static io.walnut.chaos.process.FailingEntries.peer;
import static io.walnut.chaos.process.FailingEntries.start;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.testing.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the runbook for an entry that cannot be applied, with three processes that have a planted bug. */
@Tag("process")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class FailingEntryTest {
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
            MoreFiles.deleteRecursively(node.dataDirectory(), RecursiveDeleteOption.ALLOW_INSECURE);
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

    private static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    private void backup(LocalCluster cluster, String verb, String... more) {
        List<String> arguments = new ArrayList<>(
                List.of("backup", verb, directory.resolve("backups").toString(), "--endpoints", cluster.endpoints()));
        arguments.addAll(List.of(more));
        Program.Ended ended = InlineProgram.run(arguments);
        assertThat(ended.exitCode()).as("%s", ended).isZero();
    }
}
