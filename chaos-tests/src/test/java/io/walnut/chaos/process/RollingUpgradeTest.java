package io.walnut.chaos.process;

import java.time.Duration;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.chaos.Await;
import io.walnut.cli.explain.ClusterView;
import io.walnut.cli.explain.MemberSurvey;
import io.walnut.cli.explain.Plans;
import io.walnut.client.Alarms;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.local.LocalCluster;
import io.walnut.node.local.NodeLayout;
import io.walnut.wal.logs.LogIndex;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restarts three processes one by one under load. */
@Tag("slow")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class RollingUpgradeTest {
    /** The commit that brought version 1 of the peer protocol. It is built from the history, unless {@code walnut.old-checkout} names a build. */
    private static final String OLD = "e45f45a";

    @TempDir
    Path directory;

    private LocalCluster create() throws IOException {
        return LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(3));
    }

    private static void roll(LocalCluster cluster, NumberedLoad load) throws Exception {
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
            cluster.start(node.id());
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
        }
    }

    @Test
    void tenRollingRestartsFailNoAppend() throws Exception {
        try (LocalCluster cluster = create()) {
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            try (Walnut client = Walnut.connect(cluster.endpoints()); NumberedLoad load = new NumberedLoad(client, Duration.ZERO)) {
                for (int round = 0; round < 10; round++) {
                    roll(cluster, load);
                }
                load.verifyAt(cluster.nodes());
            }
        }
    }

    @Test
    void aRollingUpgradeFailsNoAppend() throws Exception {
        String old = oldClassPath();
        try (LocalCluster cluster = create();
                Walnut walnut = LogContent.connect(cluster)) {
            String current = System.setProperty("java.class.path", old);
            try {
                cluster.start();
            } finally {
                System.setProperty("java.class.path", current);
            }
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            Alarms alarms = new Alarms(walnut.admin());
            assertThatThrownBy(alarms::list, "the old version has no alarms").isInstanceOf(WalnutException.class);
            Await.until("the check passes", () -> {
                ClusterView view = ClusterView.of(MemberSurvey.of(walnut, cluster.endpoints()), walnut.status());
                return Plans.upgrade(view, view, LogIndex.VERSION).ok();
            });
            try (Walnut client = Walnut.connect(cluster.endpoints()); NumberedLoad load = new NumberedLoad(client, Duration.ZERO)) {
                roll(cluster, load);
                load.verifyAt(cluster.nodes());
            }
            Await.until("no alarm is left", () -> alarms.list().isEmpty());
        }
    }

    private String oldClassPath() throws Exception {
        Path checkout = Path.of(System.getProperty(
                "walnut.old-checkout", directory.resolve("old").toString()));
        if (!Files.exists(checkout)) {
            run("git", "clone", "--quiet", "--no-checkout", "..", checkout.toString());
            run("git", "-C", checkout.toString(), "checkout", "--quiet", OLD);
            Path pom = checkout.resolve("pom.xml"); // that commit has lint warnings
            Files.writeString(
                    pom,
                    Files.readString(pom)
                            .replace("<arg>-Werror</arg>", "")
                            .replace(
                                    "-Xplugin:ErrorProne",
                                    "-Xplugin:ErrorProne -XepDisableAllChecks -XepAllErrorsAsWarnings")
                            .replace("NullAway:ERROR", "NullAway:OFF"));
            run(checkout.resolve("walnut").toString(), "--version");
        }
        return checkout.resolve("deploy/target/walnut-0.1.0-SNAPSHOT/lib") + "/*";
    }

    private void run(String... command) throws Exception {
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(15, TimeUnit.MINUTES) && process.exitValue() == 0)
                    .as("%s succeeds: %s", List.of(command), Files.readString(output))
                    .isTrue();
        } finally {
            process.destroyForcibly();
        }
    }
}
