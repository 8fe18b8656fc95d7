package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.cluster.StorageCommand;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.Gap;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.WalnutException;
import io.walnut.node.raft.Rot;
import io.walnut.node.raft.Rot.Spot;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.protocol.admin.v1.DamagedPlace;
import io.walnut.wal.tool.WalInspector;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Records 0 to 19 of the log are covered by a snapshot, records 20 to 39 are not. */
@Tag("full")
class PeerRepairTest {
    private static final String LOG = "a";

    @TempDir
    Path directory;

    private StorageCluster cluster;
    private String hash;

    @BeforeEach
    void fill() throws Exception {
        cluster = new StorageCluster(directory);
        cluster.walnut.createLog(LOG);
        for (int i = 0; i < 40; i++) {
            if (i == 20) {
                cluster.snapshot();
            }
            cluster.append(LOG, i, 60_000);
        }
        hash = cluster.hash().hash();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private Spot record(int node, int number) throws IOException {
        return cluster.record(node, LOG, number);
    }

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
        assertThat(cluster.run(StorageCommand.Scrub::new).exitCode()).isZero();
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
        hash = cluster.hash().hash();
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
    void aBackupReportsTheDamageOfTheOnlyNodeThatAnswers() throws Exception {
        cluster.stop(2, 3);
        record(1, 5).flip();
        // A leader would be asked last.
        await("n1 knows no leader", () -> cluster.walnut.status().leaderId().isEmpty());

        int code = Main.commandLine()
                .execute(
                        "backup",
                        "create",
                        directory.resolve("backups").toString(),
                        "--allow-stale",
                        "--deadline=2s",
                        "--endpoints=" + cluster.members.endpoints());

        assertThat(code).isEqualTo(ExitCode.DAMAGED);
    }

    @Test
    void aRecordThatNoMemberHasIsAGapAndAnAlarmUntilItsLossIsAccepted() throws Exception {
        for (int n = 1; n <= 3; n++) {
            record(n, 25).flip();
        }
        record(1, 26).flip();
        assertThat(cluster.run(StorageCommand.Scrub::new).exitCode()).isEqualTo(ExitCode.DAMAGED);
        awaitLost();
        cluster.stop(1, 2, 3);
        cluster.start(1, 2, 3);
        cluster.awaitReady();
        awaitLost();
        assertOnlyRecord25IsLost();
        assertThat(cluster.run(StorageCommand.AcceptLoss::new).output())
                .containsPattern("n2 +lost +a +25 +26 ")
                .contains("nothing was changed");
        assertThat(cluster.member(1).storage().lostRanges()).isOne();

        cluster.settle();
        assertThat(cluster.run(StorageCommand.AcceptLoss::new, "--yes").output())
                .contains("the loss is accepted");
        assertThat(cluster.member(1).storage().lostRanges()).isZero();
        String without = cluster.hash().hash();
        assertThat(without).isNotEqualTo(hash);
        cluster.restartEmpty(3);
        cluster.assertHeals(without);
        assertOnlyRecord25IsLost();
        assertThat(cluster.run(StorageCommand.Damage::new).exitCode()).isZero();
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
        var _ = cluster.storage().scrub();
        assertThat(cluster.member(1).storage().damagedPlaces()).isPositive();
        assertThat(cluster.member(1).health().missingEntries()).isPresent();

        Files.delete(snapshots);
        Files.move(aside, snapshots);
        await("its vote", () -> cluster.member(1).health().missingEntries().isEmpty());
        assertThat(cluster.member(1).storage().damagedPlaces()).isPositive();
    }

    private void awaitLost() throws InterruptedException {
        await(
                "all know of the loss",
                () -> IntStream.of(1, 2, 3)
                        .allMatch(n -> cluster.member(n).storage().lostRanges() == 1));
    }

    private void assertOnlyRecord25IsLost() {
        List<Gap> gaps = new ArrayList<>();
        assertThatThrownBy(() -> offsets(ReadOptions.from(0))).isInstanceOf(WalnutException.ChecksumMismatch.class);
        assertThat(offsets(ReadOptions.from(0).onGap(gaps::add).skipLost())).hasSize(39);
        assertThat(gaps).containsExactly(new Gap(Gap.Kind.LOST, 25, 26));
    }

    @Test
    @Tag("slow")
    void aRecordIsNotLostWhileAMemberIsSilent() throws Exception {
        cluster.stop(3);
        record(1, 5).flip();
        record(2, 5).flip();
        var _ = cluster.storage().scrub();
        var _ = cluster.storage()
                .acceptLoss(List.of(DamagedPlace.newBuilder().setToIndex(1_000).build()));
        assertThat(cluster.run(StorageCommand.AcceptLoss::new, "--yes").output())
                .containsPattern("n1 +damaged +a +5 +6 ")
                .contains("nothing was changed");
        cluster.start(3);
        cluster.assertHeals(hash);
    }

    @Test
    @Tag("slow")
    void anEntryThatNoMemberHasAppliedOrKeptIsCutOffByHand() throws Exception {
        cluster.stop(1, 2, 3);
        for (int n = 1; n <= 3; n++) {
            record(n, 30).flip();
        }
        cluster.start(1, 2, 3);
        awaitLost();
        long index = Objects.requireNonNull(cluster.storage().reports().get("n1"))
                .getPlaces(0)
                .getFromIndex();
        cluster.stop(1, 2, 3);
        for (int n = 1; n <= 3; n++) {
            assertThat(Main.commandLine()
                            .execute(
                                    "wal",
                                    "repair",
                                    directory.resolve("n" + n).toString(),
                                    "--truncate-to",
                                    "" + index,
                                    "--yes"))
                    .isZero();
            Files.delete(cluster.group(n).resolve("promised"));
        }
        cluster.start(1, 2, 3);
        assertThat(offsets(ReadOptions.from(0))).hasSize(30);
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
            var _ = cluster.storage().scrub();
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
            var _ = cluster.storage().scrub();
        }
        cluster.start(3);
        assertThat(cluster.hash().members())
                .allSatisfy(member -> assertThat(member.records()).isEqualTo(45));
    }

    @Test
    @Tag("slow")
    void aMemberKnowsWhatItsInstalledSnapshotLacks() throws Exception {
        for (int n = 1; n <= 3; n++) {
            record(n, 25).flip();
        }
        var _ = cluster.storage().scrub();
        awaitLost();
        cluster.restartEmpty(3);
        awaitLost();
    }

    @Test
    @Tag("slow")
    void theLastMemberOfAShrunkClusterRefusesADamagedLog() throws Exception {
        for (String id : List.of("n3", "n2")) {
            await(
                    "the removal",
                    () -> Main.commandLine()
                                    .execute("cluster", "remove", id, "--endpoints", cluster.members.endpoints())
                            == 0);
        }
        await(
                "a snapshot",
                () -> cluster.member(1).latestSnapshot()
                        >= cluster.member(1).division().getRaftConf().getLogEntryIndex() - 2);
        cluster.stop(1);
        Files.delete(record(1, 5).file());
        assertThatThrownBy(() -> cluster.start(1)).hasMessageContaining("nothing was changed");
    }

    private List<Long> offsets(ReadOptions options) {
        List<Long> offsets = new ArrayList<>();
        try (LogReader reader = cluster.walnut.read(LOG, options)) {
            reader.forEach(record -> {
                assertThat(new String(record.value(), StandardCharsets.UTF_8))
                        .startsWith("<a:" + record.offset() + ">");
                offsets.add(record.offset());
            });
        }
        return offsets;
    }
}
