package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.PageReader;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LostPackTest {
    private final TierSimulation sim = new TierSimulation(TierSimulation.SMALL);
    private final TierSimulation.Leader leader = sim.elect();
    private final long log = sim.create("a");

    @AfterEach
    void close() {
        sim.close();
    }

    private Pack archive(int entries) {
        sim.append(entries, log);
        leader.archiveAll();
        return sim.state.archive().neededPacks().getFirst();
    }

    @ParameterizedTest
    @CsvSource({"20, true", "200, true", "200, false"})
    void onlyTheReportedRecordsAreGivenUp(int entries, boolean missing) throws IOException {
        Pack pack = archive(entries);
        sim.objects.computeIfPresent(pack.name(), (_, bytes) -> missing ? null : SteppedStore.flipped(bytes));
        assertThat(leader.scrubber.verify(pack)).isFalse();
        PackSalvage.Loss loss = Objects.requireNonNull(
                        leader.problems.findings().values().iterator().next().losses())
                .getFirst();
        assertThat(loss.fromOffset() == 0).isEqualTo(missing);
        leader.work.rewriter.acceptLoss(leader.round(), pack, _ -> false);
        assertThat(sim.state.archive().neededPacks()).contains(pack);

        leader.work.rewriter.acceptLoss(leader.round(), pack, loss::equals);
        leader.settle();
        leader.scrubber.step(0, true);
        assertThat(leader.problems.hasDamage()).isFalse();
        PageReader pages = sim.pages(leader.store);
        for (long offset = 0; offset < 2L * entries; offset += 2) {
            var query = new PageReader.Query(offset, offset + 2, 2, 1, null);
            if (offset >= loss.fromOffset() && offset < loss.toOffset()) {
                assertThatThrownBy(() -> pages.read(log, query)).hasCauseInstanceOf(AcceptedLossException.class);
            } else {
                assertThat(pages.read(log, query)).isEqualTo(sim.modelPages().read(log, query));
            }
        }
    }

    @Test
    void refusalOrEmptyMountPointIsNoLoss() {
        Pack pack = archive(20);
        leader.store.refused = pack.name();
        assertThatThrownBy(() -> leader.work.rewriter.acceptLoss(leader.round(), pack, _ -> true))
                .hasMessage("access denied");
        leader.store.refused = "";
        sim.objects.clear();
        sim.lineage.clear();
        assertThatThrownBy(() -> leader.work.rewriter.acceptLoss(leader.round(), pack, _ -> true))
                .hasMessageContaining("tier.location");
        assertThat(sim.lineage).isEmpty();
    }

    @Test
    void newLeaderFindsAMissingPackWithoutAScrub() throws IOException {
        Pack pack = archive(200);
        sim.objects.remove(pack.name());
        TierSimulation.Leader next = sim.elect();
        next.run();
        next.scrubber.step(0, false);
        assertThat(next.problems.damagedPacks()).containsExactly(pack);
    }

    @Test
    void alarmForARefusedPackOutlastsIdleStepsAndARestart(@TempDir Path directory) throws IOException {
        leader.store.refused = archive(200).name();
        for (int second = 0; second < 20; second++) {
            leader.scrubber.step(second * 1_000L, true);
        }
        assertThat(leader.problems.isUnavailable()).isTrue();
        new DamagedPacksFile(directory, leader.problems).saveIfChanged();

        TierSimulation.Leader restarted = sim.elect();
        restarted.store.refused = leader.store.refused;
        new DamagedPacksFile(directory, restarted.problems).load();
        restarted.scrubber.step(0, false);
        assertThat(restarted.problems.isUnavailable()).isTrue();
        restarted.store.refused = "";
        restarted.scrubber.step(10_000, false);
        assertThat(restarted.problems.isUnavailable()).isFalse();
    }
}
