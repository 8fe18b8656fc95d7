package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.Rot;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.clean.SpacePressure;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.simulation.Scheduler;
import io.walnut.node.simulation.SimulatedEnvironment;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Single cases on the members of {@link RepairWorld}. At first, n1 leads, and entries 0 to 3 are committed. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD) // the scheduler has one driver
class MaintenanceLoopTest {
    private final Scheduler scheduler = new Scheduler(0);
    private RepairWorld world;
    private SimulatedMember n1;

    @BeforeEach
    @Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD)
    void start() throws IOException {
        world = new RepairWorld(scheduler, scheduler.random(), List.of(LogTraffic.Log.QUIET, LogTraffic.Log.BUSY));
        n1 = world.raft.member("n1");
    }

    @AfterEach
    @Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD)
    void stop() throws IOException {
        try (scheduler) {
            world.close();
        }
    }

    @Test
    void aBrokenInvariantStopsTheNode() throws Exception {
        var bug = new IllegalStateException("planted");
        var stopped = new CompletableFuture<Throwable>();
        new StorageMaintenance(n1.log.damage())
                .start(whoseCleanerThrows(bug), new SimulatedEnvironment(scheduler, "n1"), stopped::complete);
        assertThat(scheduler.runUntil(stopped::isDone, Duration.ofSeconds(10))).isTrue();
        assertThat(stopped.get()).hasCause(bug);
    }

    @Test
    void aFailingDiskIsReportedAndTheOtherJobsGoOn() {
        var maintenance = new StorageMaintenance(n1.log.damage());
        MaintenanceLoop jobs = maintenance.attach(
                whoseCleanerThrows(new UncheckedIOException("planted", new IOException())),
                new SimulatedEnvironment(scheduler, "n1"));
        scheduler.jump(Duration.ofSeconds(10));
        maintenance.scrub();
        while (jobs.step(jobs.clock.now())) {
            scheduler.jump(Duration.ofMillis(10));
        }
        assertThat(maintenance.progress().failure()).isEqualTo("cannot clean its log: planted");
        assertThat(maintenance.progress().scrubbedBytes()).isPositive();
    }

    @Test
    void damageInTrimmedEntriesDoesNotKeepAFollowerFromItsSnapshot() throws IOException {
        world.raft.member("n3").cutOff = true;
        commitAnother();
        commitAnother();
        n1.log.purgeAllBefore(n1.takeSnapshot());
        scheduler.runReady();
        assertThat(n1.log.wal().startLsn()).isGreaterThan(1);
        flip(1);
        world.repairAll();
        assertThat(world.raft.member("n3").snapshot().getIndex()).isEqualTo(5);
    }

    @Test
    void damageInTruncatedEntriesDoesNotKeepAFollowerFromItsSnapshot() throws IOException {
        world.raft.propose(
                n1, new Command.Append(0, List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1)))));
        world.raft.replicate(1);
        world.raft.markCommit(n1);
        world.raft.stand(world.raft.member("n2"));
        world.raft.member("n3").cutOff = true;
        world.raft.replicate(1);
        flip(5); // the mark, which n2 has replaced
        world.raft.stand(n1);
        world.raft.replicate(1);
        n1.log.purgeAllBefore(n1.takeSnapshot());
        world.repairAll();
        assertThat(world.raft.member("n3").snapshot().getIndex()).isEqualTo(6);
    }

    @Test
    void aMemberKeepsItsLogIfTheOnlyEntryOfItsSnapshotsTermIsDamaged() throws IOException {
        world.raft.stand(n1);
        world.raft.replicate(1);
        flip(n1.takeSnapshot());
        n1.crash();
        n1.start();
        assertThat(n1.directory).isDirectoryNotContaining("glob:**/damaged-*");
        assertThat(n1.applied()).isEqualTo(4);
        world.repairAll();
    }

    @Test
    void aMemberStartsAlthoughTheEntryOfItsWatermarkIsDamaged() throws IOException {
        scheduler.jump(Duration.ofSeconds(1));
        commitAnother();
        assertThat(n1.takeSnapshot()).isEqualTo(4);
        flip(3);
        n1.crash();
        n1.start();
        assertThat(n1.votingRule()).isEqualTo(VotingRule.DAMAGED_LOG);
        world.repairAll();
    }

    @Test
    void aLeaderStepsDownIfNoMemberCanSupplyAnEntryThatItMustCommit() throws IOException {
        world.raft.markCommit(n1);
        world.raft.markCommit(n1);
        flip(4);

        n1.maintenance.scrub();
        while (n1.stepJob()) {
            scheduler.jump(Duration.ofMillis(10));
        }

        assertThat(n1.leads()).isFalse();
        world.repairAll();
    }

    @Test
    void damageInTheLastWriteDropsNoLaterEntryThatIsCommitted() throws IOException {
        SimulatedMember n2 = world.raft.member("n2"); // it got all its entries in one write
        world.raft.replicate(1);
        for (int i = 0; i < 3; i++) { // until its watermark covers them
            scheduler.jump(Duration.ofSeconds(1));
        }
        n2.crash();
        Rot.find(n2.directory, List.copyOf(world.raft.history.proposed()).get(1).bytes())
                .flip();

        n2.start();

        assertThat(n2.log.wal().read(3).lsn()).isEqualTo(3);
        world.repairAll();
    }

    @Test
    void erasingWaitsForFreeSpaceAndItsAlarmOutlastsARestart() throws IOException {
        n1.eraseWithin = Duration.ofMinutes(4);
        n1.freeBytes = 2 * n1.store.segmentBytes();
        restartAsLeader();
        assertThat(isErasureOverdueAfterThreeMinutes()).isTrue();

        restartAsLeader();
        assertThat(n1.maintenance.isErasureOverdue()).isTrue();

        n1.freeBytes = Long.MAX_VALUE;
        assertThat(isErasureOverdueAfterThreeMinutes()).isFalse();
    }

    @Test
    void erasingWaitsForAMemberThatGetsASnapshot() throws IOException {
        n1.eraseWithin = Duration.ofMinutes(4);
        restartAsLeader();
        n1.log.catchingUp().began(RaftPeerId.valueOf("n3"), 1);
        assertThat(isErasureOverdueAfterThreeMinutes()).isTrue();

        n1.log.catchingUp().ended(RaftPeerId.valueOf("n3"));
        assertThat(isErasureOverdueAfterThreeMinutes()).isFalse();
    }

    private void restartAsLeader() throws IOException {
        n1.crash();
        n1.start();
        world.raft.stand(n1);
        world.raft.replicate(Integer.MAX_VALUE);
    }

    private boolean isErasureOverdueAfterThreeMinutes() throws IOException {
        for (int i = 0; i < 36; i++) {
            scheduler.jump(Duration.ofSeconds(5));
            while (n1.stepJob()) {
                scheduler.jump(Duration.ofMillis(10));
            }
        }
        return n1.maintenance.isErasureOverdue();
    }

    private void commitAnother() throws IOException {
        world.raft.markCommit(n1);
        world.raft.replicate(1);
    }

    private void flip(long index) throws IOException {
        Rot.find(
                        n1.directory,
                        List.copyOf(world.raft.history.proposed())
                                .get((int) index)
                                .bytes())
                .flip();
    }

    private MemberStore whoseCleanerThrows(RuntimeException failure) {
        LongSupplier freeBytes = () -> {
            throw failure;
        };
        return new MemberStore(
                n1,
                n1.log,
                n1.state,
                n1.snapshots,
                n1.store.terms(),
                n1.directory,
                n1.store.segmentBytes(),
                () -> "",
                new SpacePressure(n1.state, freeBytes, 1),
                Duration.ZERO);
    }
}
