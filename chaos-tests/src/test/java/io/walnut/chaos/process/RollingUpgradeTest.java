package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Alarms;
import io.walnut.client.LogSettings;
import io.walnut.client.Walnut;
import io.walnut.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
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

    private interface Progress {
        void await() throws Exception;
    }

    private LocalCluster create() throws IOException {
        return LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(3));
    }

    private static void roll(LocalCluster cluster, Progress load, Start start) throws Exception {
        for (NodeLayout node : cluster.nodes()) {
            load.await();
            long begin = System.nanoTime();
            cluster.stop(node.id());
            System.out.println(node.id() + " stopped in " + (System.nanoTime() - begin) / 1_000_000 + " ms");
            assertThat(Files.readAllLines(node.outputFile()).reversed().stream()
                            .filter(line -> line.matches(".*: (started|stopped)"))
                            .findFirst()
                            .orElseThrow())
                    .endsWith("stopped");
            load.await(); // with the second node down, this takes an old and a new one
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
                    roll(cluster, () -> load.awaitMore(100), cluster::start);
                }
                load.verifyAt(cluster.nodes());
            }
        }
    }

    @Test
    void anUpgradeItsRollbackAndTheSwitchLoseNoRecordOfAnyProtocol() throws Exception {
        LocalCluster cluster = LocalCluster.create(
                directory,
                LogContent.steadyNodes()
                        .kafka()
                        .rest()
                        .with("snapshot.every", "5s")
                        .with("index.heap-batches", "100"));
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.PREVIOUS.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            Await.await(
                    "the check passes", () -> upgradeCommand(cluster, "check").exitCode() == 0);
            assertThat(upgradeCommand(cluster, "status").exitCode()).isZero();
            try (ProtocolsLoad load = new ProtocolsLoad(cluster, walnut)) {
                roll(cluster, load::awaitMore, id -> upgrade(versions, id));
                assertThat(upgradeCommand(cluster, "status").out()).contains("release 0.5.0 or later");
                roll(cluster, load::awaitMore, id -> rollBack(versions, id));
                roll(cluster, load::awaitMore, id -> upgrade(versions, id));
                assertThat(upgradeCommand(cluster, "finalize").out()).contains("release 0.6.0 or later");
                roll(cluster, load::awaitMore, cluster::start);
                load.verify();
            }
            Await.await(
                    "no alarm is left", () -> new Alarms(walnut.admin()).list().isEmpty());
        }
    }

    /** The manual allows a rolling upgrade from every release but the first, and a rollback until it is finalized. */
    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "RELEASE_0_1")
    void everyReleaseIsUpgradedAndRolledBackUnderLoad(OldVersion release) throws Exception {
        LocalCluster cluster =
                LocalCluster.create(directory, LogContent.steadyNodes().with("snapshot.every", "5s"));
        try (UpgradeCluster versions = new UpgradeCluster(cluster, release.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            if (release == OldVersion.RELEASE_0_3) { // it switches to its version of the state only on demand
                walnut.partitioned("topic").create(2, LogSettings.KEEP_ALL);
            }
            try (NumberedLoad load = new NumberedLoad(walnut)) {
                Progress appends = () -> load.awaitMore(100);
                roll(cluster, appends, id -> upgrade(versions, id));
                assertThat(upgradeCommand(cluster, "status").out())
                        .contains("release " + release.version + " or later");
                roll(cluster, appends, id -> rollBack(versions, id));
                roll(cluster, appends, id -> upgrade(versions, id));
                finalizeAndVerify(cluster, walnut, load);
            }
        }
    }

    @Test
    void everyNodeOfTheFirstReleaseStopsForItsUpgradeAndNoAppendFails() throws Exception {
        LocalCluster cluster =
                LocalCluster.create(directory, LogContent.steadyNodes().with("snapshot.every", "5s"));
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.RELEASE_0_1.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            try (NumberedLoad load = new NumberedLoad(walnut)) {
                load.awaitMore(500);
                cluster.stop();
                versions.nodes().forEach(versions::upgrade);
                versions.startAll();
                cluster.awaitReady(LocalCluster.START_TIMEOUT);
                finalizeAndVerify(cluster, walnut, load);
            }
        }
    }

    private static void finalizeAndVerify(LocalCluster cluster, Walnut walnut, NumberedLoad load) throws Exception {
        load.awaitMore(100);
        assertThat(upgradeCommand(cluster, "finalize").out()).contains("release 0.6.0 or later");
        load.awaitMore(100);
        load.verifyAt(cluster.nodes());
        assertThat(LogContent.commonHash(walnut)).isNotEmpty();
    }

    @Test
    void theSwitchStoresGrownTopicsWithTheirQueuesAndLeavesNumberedLogsAlone() throws Exception {
        LocalCluster cluster =
                LocalCluster.create(directory, LogContent.steadyNodes().with("snapshot.every", "5s"));
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.RELEASE_0_4.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            for (String log : List.of("account/0", "account/1", "account/7", "shards/0", "shards/1")) {
                walnut.createLog(log);
            }
            try (TopicLoad load = new TopicLoad(walnut)) {
                roll(cluster, load::growAndAwaitMore, id -> upgrade(versions, id));
                assertThat(upgradeCommand(cluster, "status").out())
                        .containsPattern("will.be.topics.*counters, orders\n")
                        .containsPattern("numbered.logs.*account, shards\n");
                walnut.partitioned("shards").declare(true);
                String shown = upgradeCommand(cluster, "topics").out();
                assertThat(shown).containsPattern("orders +topic +8 +ship").containsPattern("shards +topic");

                assertThat(upgradeCommand(cluster, "finalize").out()).contains("release 0.6.0 or later");

                assertThat(upgradeCommand(cluster, "topics").out()).isEqualTo(shown);
                roll(cluster, load::growAndAwaitMore, cluster::start);
                load.verify();
            }
            walnut.delete("account/0");
            assertThatThrownBy(() -> walnut.delete("shards/0")).hasMessageContaining("is a partition");
            assertThat(LogContent.commonHash(walnut)).isNotEmpty();
        }
    }

    @Test
    void thePreviousReleaseNeitherOpensASwitchedDirectoryNorGetsEntries() throws Exception {
        LocalCluster cluster = LocalCluster.create(directory, LogContent.steadyNodes());
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.PREVIOUS.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.nodes().forEach(versions::upgrade);
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            NodeLayout node = cluster.node("n3");
            try (NumberedLoad load = new NumberedLoad(walnut, Duration.ofMillis(20))) {
                assertThat(LogContent.commonHash(walnut)).isNotEmpty();
                cluster.kill("n3");
                rollBack(versions, "n3");
                Await.await("the old program has ended", LocalCluster.START_TIMEOUT, () -> !cluster.running("n3"));
                assertThat(node.outputFile())
                        .content()
                        .contains("needs a release later than 0.5.0", "Refusing to start");

                MoreFiles.deleteRecursively(node.dataDirectory(), RecursiveDeleteOption.ALLOW_INSECURE);
                versions.startAll();
                Await.await(
                        "the old program says what it needs",
                        LocalCluster.START_TIMEOUT,
                        () -> Files.readString(node.outputFile())
                                .contains("upgrade that node to a release later than 0.5.0"));
                load.awaitMore(200);
                assertThat(walnut.status(node.endpoint()).commitIndex()).isLessThanOrEqualTo(0);

                cluster.stop("n3");
                upgrade(versions, "n3");
                cluster.awaitReady(LocalCluster.START_TIMEOUT);
                load.verifyAt(cluster.nodes());
            }
        }
    }

    private static Program.Ended upgradeCommand(LocalCluster cluster, String name) {
        return InlineProgram.run(List.of("upgrade", name, "--endpoints", cluster.endpoints()));
    }

    private static void rollBack(UpgradeCluster versions, String id) throws IOException {
        versions.nodes().stream().filter(node -> node.id().equals(id)).forEach(versions::rollBack);
        versions.startAll();
    }

    @ParameterizedTest(name = "the leader is old: {0}")
    @ValueSource(booleans = {true, false})
    void aFollowerInstallsTheSnapshotOfALeaderOfTheOtherVersion(boolean oldLeader) throws Exception {
        LocalCluster cluster = LocalCluster.create(
                directory,
                LogContent.steadyNodes().with("wal.segment-size", "16MiB").with("snapshot.every", "2s"));
        try (UpgradeCluster versions = new UpgradeCluster(cluster, OldVersion.PREVIOUS.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            walnut.createLog("from-the-old-release");
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            cluster.stop();
            versions.nodes().stream()
                    .filter(node -> node.id().equals("n3") == oldLeader)
                    .forEach(versions::upgrade);
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            try (NumberedLoad load = new NumberedLoad(walnut, Duration.ofMillis(20))) {
                cluster.stop("n3");
                NumberedLoad.fill(walnut, 20);
                long missed = walnut.status().commitIndex();
                Await.await("the others have purged what n3 lacks", Duration.ofMinutes(5), () -> {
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
