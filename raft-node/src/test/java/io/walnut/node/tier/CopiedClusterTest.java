package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies of a cluster's data directories use its folder in the store. */
@Tag("full")
@ParameterizedClass
@ValueSource(ints = {StateVersion.ARCHIVE, StateVersion.LINEAGE})
class CopiedClusterTest {
    private final TierSimulation source;
    private final TierSimulation.Leader leader;
    private final long log;

    CopiedClusterTest(int version) {
        source = new TierSimulation(TierSimulation.SMALL, version);
        leader = source.elect();
        log = source.create("a");
        archive(source, leader);
    }

    @AfterEach
    void close() {
        source.close();
    }

    private void archive(TierSimulation cluster, TierSimulation.Leader its) {
        cluster.append(20, log);
        its.archiveAll();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void olderCopyDeletesNothingHoweverLongItRuns(boolean sourceWritesLineage) throws Exception {
        var older = new TierSimulation(source);
        archive(source, leader);
        archive(source, leader);
        if (!sourceWritesLineage) {
            source.lineage.clear();
        }
        older.apply(new Command.Delete("a", 0));
        for (int restart = 0; restart < 3; restart++) {
            TierSimulation.Leader restarted = older.elect();
            restarted.settle();
            source.assertReadable();
            assertThat(restarted.problems.sharing()).isPresent();
        }
    }

    @Test
    void copyBesideAnIdleSourceKeepsThePacksThatItRetires() throws Exception {
        var copy = new TierSimulation(source);
        TierSimulation.Leader other = copy.elect();
        copy.apply(new Command.Delete("a", 0));
        runBoth(other);
        source.assertReadable();
        assertThat(other.problems.sharing()).isPresent();
        assertThat(leader.problems.sharing()).isPresent();
    }

    private void runBoth(TierSimulation.Leader other) {
        for (int i = 0; i < 20; i++) {
            other.archiveAll();
            leader.archiveAll();
        }
    }

    @Test
    void claimTakesEffectOnlyOnceTheCopyHasStopped() throws Exception {
        var copy = new TierSimulation(source);
        TierSimulation.Leader other = copy.elect();
        archive(copy, other);
        source.apply(new Command.Trim("a", 0, 40));
        archive(source, leader);
        runBoth(other);
        leader.work.sweeper.claim(leader.round());
        leader.run();
        assertThat(leader.problems.sharing()).isEmpty();
        runBoth(other);
        assertThat(leader.problems.sharing()).isPresent();
        copy.assertReadable();

        leader.work.sweeper.claim(leader.round());
        source.elect().settle();
        source.assertSettled();
        assertThatThrownBy(() -> other.work.sweeper.claim(other.round())).hasMessageContaining("outdated copy");
    }

    @Test
    void failedUploadIsDeletedOneDelayAfterItsLeaderEndedDespiteRestarts() throws IOException {
        leader.store.hook = _ -> {
            if (source.objects.size() > 1) {
                throw new IOException("crashed");
            }
        };
        archive(source, leader);
        String stray = Collections.max(source.objects.keySet());
        source.objects.put(stray + ".12.tmp", new byte[1]);
        source.nowMs += 10 * TierSimulation.DELETE_DELAY.toMillis();
        for (int restart = 0; restart < 3; restart++) {
            assertThat(source.objects).hasSize(3);
            TierSimulation.Leader restarted = source.elect();
            restarted.run();
            assertThat(restarted.problems.sharing()).isEmpty();
            source.nowMs += TierSimulation.DELETE_DELAY.toMillis() / 2;
        }
        assertThat(source.objects).hasSize(1);
        source.assertReadable();
    }

    @Test
    void linkThatTheStoreConfirmsButLosesIsNoSignOfACopy() {
        Set<String> stored = Set.copyOf(source.lineage.keySet());
        TierSimulation.Leader next = source.elect();
        next.store.hook = point -> {
            if (point.equals("after put") && source.lineage.keySet().retainAll(stored)) {
                next.store.hook = _ -> {};
            }
        };
        archive(source, next);
        source.apply(new Command.Delete("a", 0));

        next.settle();
        assertThat(next.problems.sharing()).isEmpty();
        assertThat(source.objects).isEmpty();
    }

    @Test
    void objectsOfUnknownOriginAreKept() {
        String name = new PackId(0, 5).fileName();
        List<String> kept = List.of("packs/first/notes.txt", "packs/other/" + name, "packs/first/" + name);
        kept.forEach(object -> source.objects.put(object, new byte[1]));
        leader.settle();
        assertThat(source.objects.keySet()).containsAll(kept);
        assertThat(leader.problems.sharing()).isEmpty();
    }

    @Test
    void leaderWithoutLineageIsAcceptedOnlyWhileTheStateAllowsItsRelease() {
        source.apply(new Command.SweepPacks(
                source.nowMs, 1, new PackId(source.elect().round().term(), 7)));
        boolean allowed = source.state.version() < StateVersion.LINEAGE;
        TierSimulation.Leader next = source.elect();
        next.run();
        source.apply(new Command.Upgrade(StateVersion.LINEAGE));
        next.settle();
        assertThat(next.problems.sharing().isEmpty()).isEqualTo(allowed);
    }

    @Test
    void lineageStaysSmallAndStillExposesAVeryOldCopy() throws Exception {
        var older = new TierSimulation(source);
        for (int term = 0; term < LineageWriter.KEPT_LINKS + 10; term++) {
            source.elect().run();
        }
        assertThat(source.lineage).hasSize(LineageWriter.KEPT_LINKS + 2);
        older.apply(new Command.Delete("a", 0));
        older.elect().settle();
        source.assertReadable();
    }

    @Test
    void existingPackIsNotOverwritten() {
        Pack pack = source.state.archive().neededPacks().getFirst();
        assertThatThrownBy(() -> leader.packs.put(pack, ByteBuffer.allocate(1))).hasMessageContaining("exists already");
    }
}
