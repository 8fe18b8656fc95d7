package io.walnut.node;

import static io.walnut.node.CommandResult.run;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.cluster.ClusterStorage;
import io.walnut.cli.cluster.StorageCommand;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.Gap;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.WalnutException;
import io.walnut.node.StorageCluster.Hash;
import io.walnut.protocol.admin.v1.DamagedPlace;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The commands with which an operator finds damage, and gives up what is lost. */
@Tag("full")
class RepairCommandsTest extends WithFortyRecords {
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
        assertThat(run(cluster, StorageCommand.Scrub::new).exitCode()).isEqualTo(ExitCode.DAMAGED);
        awaitLost();
        cluster.stop(1, 2, 3);
        cluster.start(1, 2, 3);
        cluster.awaitReady();
        awaitLost();
        assertOnlyRecord25IsLost();
        assertThat(run(cluster, StorageCommand.AcceptLoss::new).output())
                .containsPattern("n2 +lost +a +25 +26 ")
                .contains("nothing was changed");
        assertThat(cluster.member(1).storage().lostRanges()).isOne();

        cluster.settle();
        assertThat(run(cluster, StorageCommand.AcceptLoss::new, "--yes").output())
                .contains("the loss is accepted");
        assertThat(cluster.member(1).storage().lostRanges()).isZero();
        Hash without = cluster.hash();
        assertThat(without).isNotEqualTo(hash);
        cluster.restartEmpty(3);
        cluster.assertHeals(without);
        assertOnlyRecord25IsLost();
        assertThat(run(cluster, StorageCommand.Damage::new).exitCode()).isZero();
        assertThat(run(cluster, StorageCommand.Scrub::new).exitCode()).isZero();
        assertThat(run(cluster, StorageCommand.Clean::new).exitCode()).isZero();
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
        cluster.scrub();
        var _ = storage()
                .acceptLoss(List.of(DamagedPlace.newBuilder().setToIndex(1_000).build()));
        assertThat(run(cluster, StorageCommand.AcceptLoss::new, "--yes").output())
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
        long index = Objects.requireNonNull(storage().reports().get("n1"))
                .getPlaces(0)
                .getFromIndex();
        cluster.stop(1, 2, 3);
        truncate(index, 1, 2, 3);
        for (int n = 1; n <= 3; n++) {
            Files.delete(cluster.group(n).resolve("promised"));
        }
        cluster.start(1, 2, 3);
        assertThat(offsets(ReadOptions.from(0))).hasSize(30);
    }

    @Test
    @Tag("slow")
    void anEntryThatOnlyALaggingMemberHasInPartIsCutOffOnTheOthers() throws Exception {
        cluster.walnut.createLog("b");
        cluster.snapshot(); // begins a segment, of which the trim frees more than a third
        for (int i = 0; i < 3; i++) {
            cluster.append("b", i, 100_000);
        }
        cluster.walnut.append("b", Record.of(new byte[1_000]), Record.of("<b:4>".getBytes(UTF_8)));
        cluster.walnut.trim("b", 4);
        for (int i = 40; i < 48; i++) {
            cluster.append(LOG, i, 60_000);
        }
        cluster.settle();
        assertThat(cluster.clean(List.of(2)).getFirst().getFreedBytes()).isGreaterThan(200_000);
        Hash ofN2 = cluster.hash();
        cluster.stop(2);
        cluster.append(LOG, 48, 10);
        cluster.stop(1, 3);
        cluster.record(1, "b", 4).flip();
        cluster.record(3, "b", 4).flip();
        cluster.start(1, 2, 3);
        assertThat(run(cluster, StorageCommand.Scrub::new).exitCode()).isEqualTo(ExitCode.DAMAGED);
        DamagedPlace place =
                Objects.requireNonNull(storage().reports().get("n1")).getPlaces(0);
        assertThat(place.getLog()).isEmpty();
        assertThat(place.getLost()).isFalse();

        cluster.stop(1, 2, 3);
        truncate(place.getFromIndex(), 1, 3);
        Files.delete(cluster.group(1).resolve("promised")); // without both files, n1 and n3 could elect each other
        cluster.start(1, 2, 3);

        cluster.assertHeals(ofN2);
    }

    private void truncate(long index, int... nodes) {
        for (int n : nodes) {
            assertThat(Main.commandLine()
                            .execute(
                                    "wal",
                                    "repair",
                                    directory.resolve("n" + n).toString(),
                                    "--truncate-to",
                                    "" + index,
                                    "--yes"))
                    .isZero();
        }
    }

    private ClusterStorage storage() {
        return new ClusterStorage(cluster.walnut, "", Duration.ofSeconds(60));
    }
}
