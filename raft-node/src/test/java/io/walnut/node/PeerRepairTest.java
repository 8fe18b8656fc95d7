package io.walnut.node;

import static io.walnut.node.StorageCluster.assertWhole;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.walnut.client.ClusterMembers;
import io.walnut.client.ReadOptions;
import io.walnut.node.raft.Rot;
import io.walnut.node.raft.Rot.Spot;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.wal.tool.WalInspector;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class PeerRepairTest extends WithFortyRecords {
    private Spot file(int node, String name) throws IOException {
        return new Spot(cluster.group(node).resolve(name), 20);
    }

    private void flipImages(int node) throws IOException {
        for (Path snapshot : Rot.files(cluster.group(node).resolve("snapshots"), "")) {
            new Spot(snapshot.resolve("image"), 20).flip();
        }
    }

    @Test
    void damageOnAllThreeIsRepairedWhileTheyRunAndAtTheirStart() throws Exception {
        for (int n = 1; n <= 3; n++) {
            record(n, n).flip();
            record(n, n % 3 + 1).flip();
        }
        assertThat(offsets(ReadOptions.from(0))).hasSize(40);
        cluster.assertHeals(hash);
        assertWhole(cluster.scrub());
        for (int n = 1; n <= 3; n++) {
            assertThat(Rot.files(cluster.group(n).resolve("wal"), ".quarantined"))
                    .isNotEmpty()
                    .allSatisfy(evidence -> assertThat(Files.getAttribute(evidence, "unix:nlink"))
                            .as("links, including those of snapshots")
                            .isEqualTo(1));
        }

        for (int i = 40; i < 70; i++) {
            cluster.append(LOG, i, 60_000);
        }
        hash = cluster.hash();
        cluster.stop(1, 2, 3);
        for (int n = 1; n <= 3; n++) {
            record(n, 40 + n).flip();
            record(n, 41 + n % 3).flip();
        }
        file(1, "wal/MANIFEST").flip();
        flipImages(2);
        file(2, "wal/CLEAN").flip();
        new Spot(record(2, 25).file(), 20).flip();
        new Spot(record(3, 5).file(), -70).flip();
        Files.delete(record(3, 55).file());
        cluster.start(1, 2, 3);
        cluster.assertHeals(hash);
        for (int n = 1; n <= 3; n++) {
            assertThat(cluster.group(n)).isDirectoryNotContaining("glob:**/damaged-*");
        }
    }

    @Test
    @Tag("slow")
    void aMemberThatCannotRepairAnEntryVotesOnlyOnceASnapshotCoversIt() throws Exception {
        cluster.settle();
        Path snapshots = cluster.group(1).resolve("snapshots");
        Path aside = Files.move(snapshots, directory.resolve("aside"));
        Files.createFile(snapshots);
        for (int n = 1; n <= 3; n++) {
            record(n, 25).flip();
        }
        cluster.scrub();
        assertThat(cluster.member(1).storage().damagedPlaces()).isPositive();
        assertThat(cluster.member(1).health().missingEntries()).isPresent();

        Files.delete(snapshots);
        Files.move(aside, snapshots);
        await("its vote", () -> cluster.member(1).health().missingEntries().isEmpty());
        assertThat(cluster.member(1).storage().damagedPlaces()).isPositive();
    }

    @Tag("slow")
    @ParameterizedTest
    @ValueSource(
            strings = {
                "old record",
                "new record",
                "header",
                "table",
                "footer",
                "last entry",
                "snapshot's entry",
                "image",
                "spare",
                "manifest and header",
                "wal/MANIFEST",
                "wal/CLEAN",
                "promised",
                "current/raft-meta"
            })
    void aBitFlippedOnOneNodeIsRepaired(String where) throws Exception {
        if (where.equals("snapshot's entry")) {
            cluster.snapshot();
        }
        if (where.equals("spare")) {
            cluster.scrub();
        }
        cluster.stop(1);
        switch (where) {
            case "old record" -> record(1, 5).flip();
            case "new record" -> record(1, 25).flip();
            case "header" -> new Spot(record(1, 5).file(), 20).flip();
            case "table" -> new Spot(record(1, 25).file(), -70).flip();
            case "footer" -> new Spot(record(1, 5).file(), -20).flip();
            case "last entry", "snapshot's entry" -> {
                Path last = Rot.files(cluster.group(1).resolve("wal"), ".seg").getLast();
                new Spot(last, Files.size(last) / 4096 * 4096 - 1).flip();
            }
            case "image" -> flipImages(1);
            case "spare" ->
                new Spot(Rot.files(cluster.group(1).resolve("spare"), "").getFirst(), 20).flip();
            case "manifest and header" -> {
                file(1, "wal/MANIFEST").flip();
                new Spot(record(1, 5).file(), 20).flip();
            }
            default -> file(1, where).flip();
        }
        cluster.start(1);
        cluster.assertHeals(hash);
        cluster.stop(1);
        assertThat(WalInspector.verify(cluster.group(1).resolve("wal")).report().holes())
                .isEmpty();
    }

    @Test
    @Tag("slow")
    void aSnapshotDoesNotReplaceTheLastGoodCopy() throws Exception {
        cluster.stop(3);
        for (int i = 40; i < 45; i++) {
            cluster.append(LOG, i, 10);
        }
        cluster.snapshot();
        for (int n = 1; n <= 2; n++) {
            ((WalRaftLog) cluster.member(n).division().getRaftLog()).purgeAllBefore(Long.MAX_VALUE);
            record(n, n).flip();
            record(n, 5).flip();
        }
        for (int i = 0; i < 5; i++) { // each attempt doubles the pause before the next
            cluster.scrub();
        }
        cluster.start(3);
        assertThat(cluster.hash().records()).isEqualTo(45);
    }

    @Test
    @Tag("slow")
    void aMemberKnowsWhatItsInstalledSnapshotLacks() throws Exception {
        for (int n = 1; n <= 3; n++) {
            record(n, 25).flip();
        }
        cluster.scrub();
        awaitLost();
        cluster.restartEmpty(3);
        awaitLost();
    }

    @Test
    @Tag("slow")
    void theLastMemberOfAShrunkClusterRefusesADamagedLog() throws Exception {
        ClusterMembers members = new ClusterMembers(cluster.walnut);
        for (String id : List.of("n3", "n2")) {
            await("the removal", () -> catchThrowable(() -> members.remove(id)) == null);
            await(
                    "the end of the change",
                    () -> members.list().stream()
                            .noneMatch(member -> member.id().equals(id)));
        }
        await(
                "a snapshot",
                () -> cluster.member(1).latestSnapshot()
                        >= cluster.member(1).division().getRaftConf().getLogEntryIndex() - 2);
        cluster.stop(1);
        Files.delete(record(1, 5).file());
        assertThatThrownBy(() -> cluster.start(1)).hasMessageContaining("nothing was changed");
    }
}
