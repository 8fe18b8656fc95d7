package io.walnut.chaos.bugs;

import static io.walnut.chaos.process.FailingEntries.bugAsJvmOption;
import static io.walnut.chaos.process.FailingEntries.configOf;
import static io.walnut.chaos.process.FailingEntries.entryIn;
import static io.walnut.chaos.process.FailingEntries.peer;
import static io.walnut.chaos.process.FailingEntries.start;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.process.LogContent;
import io.walnut.chaos.process.Program;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.ClusterMembers;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.testing.Await;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A standby takes over although a planted bug makes one of its entries throw. */
@Tag("process")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class ForcedTakeoverTest {
    @TempDir
    Path directory;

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
            walnut.append("orders", Record.of("first".getBytes(UTF_8)));
            walnut.append("fatal", Record.of("throws".getBytes(UTF_8)));
            long appended = walnut.status().commitIndex();
            walnut.createLog("later"); // otherwise no mark would follow if that index is already the mark's
            Await.await(
                    "the standby has the next commit mark",
                    () -> walnut.status(standby.endpoint()).appliedIndex() > appended + 1);
            cluster.killAll();

            long entry =
                    Long.parseLong(entryIn(takeOver(standby, "none").expect(1).err()));
            takeOver(standby, entry + ":force").expect(1).says("a leader has applied it");
            // As if the standby had been killed just before it stored the commit mark.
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

    private static Wal openWal(NodeLayout node) throws IOException {
        Path raft = node.dataDirectory().resolve("raft");
        return Wal.open(raft.resolve(RaftDirectories.in(raft).getFirst().toString(), "wal"), WalOptions.defaults());
    }
}
