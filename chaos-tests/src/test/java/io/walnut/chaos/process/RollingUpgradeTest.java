package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.chaos.Await;
import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Alarms;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.explain.ClusterView;
import io.walnut.node.explain.MemberSurvey;
import io.walnut.node.explain.Plans;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restarts three processes one by one under load. */
@Tag("slow")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class RollingUpgradeTest {
    @TempDir
    Path directory;

    private interface Start {
        void node(String id) throws IOException;
    }

    private LocalCluster create() throws IOException {
        return LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(3));
    }

    private static void roll(LocalCluster cluster, NumberedLoad load, Start start) throws Exception {
        for (NodeLayout node : cluster.nodes()) {
            load.awaitMore(100);
            long begin = System.nanoTime();
            cluster.stop(node.id());
            System.out.println(node.id() + " stopped in " + (System.nanoTime() - begin) / 1_000_000 + " ms");
            assertThat(Files.readAllLines(node.outputFile()).reversed().stream()
                            .filter(line -> line.matches(".*: (started|stopped)"))
                            .findFirst()
                            .orElseThrow())
                    .endsWith("stopped");
            load.awaitMore(100); // with the second node down, this takes an old and a new one
            start.node(node.id());
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
        }
    }

    @Test
    void tenRollingRestartsFailNoAppend() throws Exception {
        try (LocalCluster cluster = create()) {
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            try (Walnut client = Walnut.connect(cluster.endpoints());
                    NumberedLoad load = new NumberedLoad(client, Duration.ZERO)) {
                for (int round = 0; round < 10; round++) {
                    roll(cluster, load, cluster::start);
                }
                load.verifyAt(cluster.nodes());
            }
        }
    }

    @Test
    void aRollingUpgradeFailsNoAppend() throws Exception {
        LocalCluster cluster = create();
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            Alarms alarms = new Alarms(walnut.admin());
            assertThatThrownBy(alarms::list, "the old version has no alarms").isInstanceOf(WalnutException.class);
            Await.until("the check passes", () -> {
                ClusterView view = ClusterView.of(MemberSurvey.of(walnut, cluster.endpoints()), walnut.status());
                return Plans.upgrade(view, view, StateVersion.latest()).ok();
            });
            try (Walnut client = Walnut.connect(cluster.endpoints());
                    NumberedLoad load = new NumberedLoad(client, Duration.ZERO)) {
                roll(cluster, load, id -> upgrade(versions, id));
                load.verifyAt(cluster.nodes());
            }
            Await.until("no alarm is left", () -> alarms.list().isEmpty());
        }
    }

    @ParameterizedTest(name = "the leader is old: {0}")
    @ValueSource(booleans = {true, false})
    void aFollowerInstallsTheSnapshotOfALeaderOfTheOtherVersion(boolean oldLeader) throws Exception {
        LocalCluster cluster = LocalCluster.create(
                directory,
                LogContent.steadyNodes().with("wal.segment-size", "16MiB").with("snapshot.every", "2s"));
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.nodes().stream()
                    .filter(node -> node.id().equals("n3") == oldLeader)
                    .forEach(versions::upgrade);
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            try (NumberedLoad load = new NumberedLoad(walnut, Duration.ofMillis(20))) {
                cluster.stop("n3");
                NumberedLoad.fill(walnut, 20);
                long missed = walnut.status().commitIndex();
                Await.until("the others have purged what n3 lacks", Duration.ofMinutes(5), () -> {
                    NumberedLoad.makeEntries(walnut, 500);
                    return Stream.of("n1", "n2")
                            .allMatch(id ->
                                    walnut.status(cluster.node(id).endpoint()).walStartLsn() > missed);
                });

                versions.startAll();
                cluster.awaitReady(LocalCluster.START_TIMEOUT);
                load.verifyAt(cluster.nodes());
            }
            assertThat(cluster.node("n3").outputFile()).content().contains("installed snapshot");
            long bulk = walnut.describe("bulk").endOffset();
            assertThat(LogContent.at(walnut, cluster.node("n3"), "bulk", bulk).equals(LogContent.of(walnut, "bulk")))
                    .as("n3 has the records of the snapshot")
                    .isTrue();
        }
    }

    private static void upgrade(UpgradeCluster versions, String id) throws IOException {
        versions.old().stream().filter(node -> node.id().equals(id)).forEach(versions::upgrade);
        versions.startAll();
    }
}
