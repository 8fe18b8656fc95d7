package io.walnut.chaos.sim;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.ClusterStatus;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A cluster with tiered storage moves to the other region and back. */
@Tag("full")
class StandbyArchiveTest {
    private static final String START_AFTER_TAKEOVER =
            "walnut server --config data/takeover.yaml --set tier.delete-delay=100ms";
    private static final String INHERITED = "walnut_tier_inherited_packs";

    private final List<String> appended = new ArrayList<>();
    private Path store;
    private StandbyRegions regions;

    @BeforeEach
    void createTheStore(@TempDir Path directory) throws IOException {
        store = Files.createDirectory(directory.resolve("store"));
        regions = new StandbyRegions(directory, """
                node.bind-host: 127.0.0.1
                wal.segment-size: 16MiB
                tier.interval: 20ms
                tier.max-delay: 50ms
                tier.location: %s
                """.formatted(store));
    }

    @AfterEach
    void stop() throws IOException {
        regions.close();
    }

    @Test
    @Tag("slow")
    void aNewClusterReadsTheOldPacksAndDeletesOnlyItsOwn() throws Exception {
        regions.configure("host1", "node.id: host1\ncluster.id: prod\ncluster.peers: host1=host1:7421:7420\n");
        regions.run("walnut server --config walnut.yaml # on host1");
        try (Walnut walnut = regions.connect("host1")) {
            walnut.createLog("orders", LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
        }
        appendAndArchive("host1");
        regions.stop("host1");
        regions.run("walnut server --config walnut.yaml --set cluster.join=always # on host1");

        move("host1", "far1");
        List<File> ofTheFirst = packs();
        regions.run(START_AFTER_TAKEOVER + " --set tier.copy-inherited=false # on far1");
        assertThat(records("far1")).isEqualTo(appended);
        await("inherited packs", () -> regions.metric(INHERITED) > 0);
        appendAndArchive("far1");

        // A cluster that has taken over sends a snapshot to every new member.
        move("far1", "host2");
        List<File> ofBoth = packs();
        assertThat(ofBoth).containsAll(ofTheFirst);
        assertThat(ofBoth.stream().map(File::getParent).distinct())
                .as("histories")
                .hasSize(2);
        regions.run(START_AFTER_TAKEOVER + " # on host2");
        await("copies of the packs", () -> packs().size() > ofBoth.size() && regions.metric(INHERITED) == 0);
        assertThat(records("host2")).isEqualTo(appended);

        try (Walnut walnut = regions.connect("host2")) {
            walnut.delete("orders");
            walnut.listDeleted("orders").forEach(walnut::purge);
        }
        await(
                "the deletion of the copies",
                () -> regions.metric("walnut_tier_packs") == 0 && ofBoth.containsAll(packs()));
        assertThat(packs()).containsExactlyInAnyOrderElementsOf(ofBoth);
    }

    @Test
    void takeoverKeepsTheRecordsWhosePackHasNotReachedTheReplica(@TempDir Path replica) throws Exception {
        String peers = "cluster.id: prod\ncluster.peers: host1=host1:7421:7420";
        regions.configure("host1", "node.id: host1\n" + peers + "\n");
        regions.run("walnut server --config walnut.yaml # on host1");
        try (Walnut walnut = regions.connect("host1")) {
            walnut.createLog("orders", LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
        }
        regions.stop("host1");
        regions.run("walnut server --config walnut.yaml --set cluster.join=always # on host1");
        regions.configure("far1", "node.id: far1\ncluster.join: always\n" + peers + ",far1=far1:7421:7420\n");
        String standby = " --config walnut.yaml --set tier.location=" + replica + " # on far1";
        regions.run("walnut server" + standby);
        regions.run("walnut cluster add far1=far1:7421:7420 --standby --endpoints host1:7420");

        appendAndArchive("host1");
        for (File pack : packs()) {
            Path copy = replica.resolve(store.relativize(pack.toPath()));
            Files.createDirectories(copy.getParent());
            Files.copy(pack.toPath(), copy);
        }
        awaitStandby(ClusterStatus::appliedIndex);
        appendAndArchive("host1");
        awaitStandby(ClusterStatus::commitIndex);
        regions.stop("far1");
        regions.run("walnut server" + standby);
        appendAndArchive("host1");
        awaitStandby(ClusterStatus::commitIndex);

        regions.stop("host1");
        regions.stop("far1");
        regions.run("walnut takeover" + standby);
        regions.run(START_AFTER_TAKEOVER + " # on far1");
        assertThat(records("far1")).isEqualTo(appended);
    }

    private void awaitStandby(ToLongFunction<ClusterStatus> index) throws Exception {
        try (Walnut walnut = regions.connect("host1")) {
            long committed = walnut.status().commitIndex();
            await(
                    "the standby to catch up",
                    () -> index.applyAsLong(walnut.status(regions.address("far1", "client"))) >= committed);
        }
    }

    /** Adds a standby to a single node, stops both, and lets the standby take over. */
    private void move(String from, String to) throws Exception {
        String standby = to + "=" + to + ":7421:7420";
        try (Walnut walnut = regions.connect(from)) {
            regions.configure(
                    to,
                    "node.id: " + to + "\ncluster.id: " + walnut.status().clusterId()
                            + "\ncluster.join: always\ncluster.peers: " + from + "=" + from + ":7421:7420," + standby
                            + "\n");
            regions.run("walnut server --config walnut.yaml # on " + to);
            regions.run("walnut cluster add " + standby + " --standby --endpoints " + from + ":7420");
            long committed = walnut.status().commitIndex();
            await(
                    "the standby to catch up",
                    () -> walnut.status(regions.address(to, "client")).appliedIndex() >= committed);
        }
        regions.stop(from);
        regions.stop(to);
        assertThat(regions.run("walnut takeover --config walnut.yaml # on " + to))
                .containsPattern("archived records are in [1-9] pack")
                .contains(store.toString(), "inherited folder packs/");
    }

    private void appendAndArchive(String machine) throws Exception {
        try (Walnut walnut = regions.connect(machine)) {
            appended.add("written at " + machine);
            walnut.append("orders", Record.of(appended.getLast().getBytes(UTF_8)));
            await("the record to be archived", () -> walnut.details("orders").archivedEndOffset() == appended.size());
        }
    }

    private List<String> records(String machine) {
        List<String> values = new ArrayList<>();
        try (Walnut walnut = regions.connect(machine);
                LogReader reader = walnut.read("orders", 0)) {
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
        }
        return values;
    }

    private List<File> packs() {
        return children(store.resolve("packs").toFile())
                .flatMap(StandbyArchiveTest::children)
                .toList();
    }

    private static Stream<File> children(File directory) {
        return Stream.ofNullable(directory.listFiles()).flatMap(Arrays::stream);
    }
}
