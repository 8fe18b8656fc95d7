package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.cli.local.LocalCluster;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.VersionedValue;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.testing.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Clients of release 0.5.0 and of this one change the same accounts. Each value is unique, so two updates of one value are a lost update. */
@Tag("slow")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class MixedAccountsTest {
    private static final String ABSENT = "absent";
    private static final String OLD_PROGRAM = """
            import io.walnut.client.*;
            import io.walnut.client.Record;

            void main(String[] arguments) throws Exception {
                PartitionedLog bank = Walnut.connect(arguments[0]).partitioned("bank");
                for (int n = 0; ; n++) {
                    byte[] key = ("account-" + n % 3).getBytes();
                    try {
                        var seen = bank.get(key);
                        bank.append(AppendCondition.keyUnchanged(key, seen), Record.of(key, ("old-" + n).getBytes()));
                        IO.println("replaced " + seen.map(found -> new String(found.record().value())).orElse("absent"));
                    } catch (WalnutException e) {
                        Thread.sleep(10);
                    }
                }
            }
            """;

    private final Queue<String> replaced = new ConcurrentLinkedQueue<>();
    private final AtomicInteger oldUpdates = new AtomicInteger();
    private final AtomicInteger newUpdates = new AtomicInteger();
    private final AtomicBoolean ended = new AtomicBoolean();

    @Test
    void noUpdateIsLostWhileTheTopicGrowsAndIsTrimmedUndeletedAndRestored(@TempDir Path directory) throws Exception {
        Path libraries = OldVersion.RELEASE_0_5.home().resolve("lib");
        LocalCluster cluster = LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(1));
        var nodes = new UpgradeCluster(cluster, OldVersion.RELEASE_0_5.home());
        Process old = null;
        try (nodes;
                Walnut walnut = LogContent.connect(cluster)) {
            nodes.nodes().forEach(nodes::upgrade);
            nodes.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            walnut.partitioned("bank").create(1, LogSettings.KEEP_ALL.withIndexKeys(true));
            old = startOldClient(cluster, libraries, directory);
            Thread today = Thread.ofPlatform().start(() -> transfer(walnut));
            String backups = directory.resolve("backups").toString();

            for (int round = 0; round < 2; round++) {
                awaitUpdates();
                walnut.partitioned("bank").grow(2 + round);
                awaitUpdates();
                walnut.trim("bank/" + round, walnut.describe("bank/" + round).endOffset());
                awaitUpdates();
                long id = walnut.describe("bank/0").id();
                walnut.partitioned("bank").delete();
                run(cluster, "log", "undelete", "bank", "--id", Long.toString(id));
                awaitUpdates();
                walnut.partitioned("bank").delete();
                run(cluster, "backup", "create", backups);
                run(cluster, "backup", "restore-log", backups, "bank", "--as", "bank");
            }
            awaitUpdates();
            ended.set(true);
            today.join();
        } finally {
            ended.set(true);
            if (old != null) {
                old.destroyForcibly().waitFor();
            }
        }

        assertThat(replaced.stream().filter(value -> !value.equals(ABSENT)))
                .hasSizeGreaterThan(100)
                .doesNotHaveDuplicates();
    }

    private Process startOldClient(LocalCluster cluster, Path libraries, Path directory) throws Exception {
        Process client = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx256m",
                        "-cp",
                        libraries + "/*",
                        Files.writeString(directory.resolve("Accounts.java"), OLD_PROGRAM)
                                .toString(),
                        cluster.endpoints())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        Thread.ofVirtual()
                .start(() -> client.inputReader(UTF_8)
                        .lines()
                        .filter(line -> line.startsWith("replaced "))
                        .forEach(line -> {
                            replaced.add(line.substring("replaced ".length()));
                            oldUpdates.incrementAndGet();
                        }));
        return client;
    }

    /** Changes two accounts in one call. */
    private void transfer(Walnut walnut) {
        for (int n = 0; !ended.get(); n++) {
            byte[] from = ("account-" + n % 3).getBytes(UTF_8);
            byte[] to = ("account-" + (n + 1) % 3).getBytes(UTF_8);
            try {
                List<VersionedValue> seen = List.of(walnut.getVersioned("bank", from), walnut.getVersioned("bank", to));
                walnut.partitioned("bank")
                        .appendAll(
                                AppendCondition.keyUnchanged(
                                        seen.getFirst().version(),
                                        seen.getLast().version()),
                                List.of(
                                        Record.of(from, ("from-" + n).getBytes(UTF_8)),
                                        Record.of(to, ("to-" + n).getBytes(UTF_8))));
                seen.forEach(each -> replaced.add(
                        each.value().map(value -> new String(value, UTF_8)).orElse(ABSENT)));
                newUpdates.incrementAndGet();
            } catch (WalnutException e) {
                LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
            }
        }
    }

    private void awaitUpdates() throws InterruptedException {
        int oldGoal = oldUpdates.get() + 10;
        int newGoal = newUpdates.get() + 10;
        Await.await(
                "both clients have changed accounts",
                Duration.ofMinutes(3),
                () -> oldUpdates.get() >= oldGoal && newUpdates.get() >= newGoal);
    }

    private void run(LocalCluster cluster, String... words) {
        List<String> arguments = new ArrayList<>(List.of(words));
        arguments.addAll(List.of("--endpoints", cluster.endpoints()));
        Program.Ended result = InlineProgram.run(arguments);
        assertThat(result.exitCode()).as("%s", result).isZero();
    }
}
