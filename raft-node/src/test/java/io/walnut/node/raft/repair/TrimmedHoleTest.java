package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.Rot;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.simulation.Scheduler;
import io.walnut.wal.SealedFiles.Part;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A start splits a damaged segment into its good parts. That can leave a hole among entries that had been trimmed before. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD) // the scheduler has one driver
class TrimmedHoleTest {
    @Test
    void theMemberVotesAndErases() throws IOException {
        try (var scheduler = new Scheduler(0);
                var world = new RepairWorld(scheduler, scheduler.random())) {
            SimulatedMember n3 = world.raft.member("n3");
            world.traffic.appendGarbage(scheduler.random());
            world.raft.markCommit(world.raft.member("n1"));
            world.raft.replicate(Integer.MAX_VALUE);
            n3.log.purgeAllBefore(n3.takeSnapshot());
            scheduler.runReady();
            long start = n3.log.wal().startLsn();
            n3.crash();
            Rot.Spot trimmed = Rot.find(
                    n3.directory,
                    List.copyOf(world.raft.history.proposed()).get(4).bytes());
            trimmed.flip();
            new Rot.Spot(trimmed.file(), 20).flip();
            n3.eraseWithin = Duration.ofMinutes(4);

            n3.start();

            assertThat(n3.log.wal().sealedFiles().parts())
                    .filteredOn(Part::isHole)
                    .singleElement()
                    .matches(hole -> hole.lsns().to() <= start);
            assertThat(n3.votingRule()).isEqualTo(VotingRule.ELIGIBLE);
            world.finish();
            assertThat(Rot.files(n3.directory.resolve("wal"), ".quarantined")).isEmpty();
        }
    }
}
