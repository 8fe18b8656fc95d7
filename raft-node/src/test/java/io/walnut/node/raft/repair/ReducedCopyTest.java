package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.Rot;
import io.walnut.node.raft.repair.EntryHistory.Proposal;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.simulation.Scheduler;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** n1 and n3 restart with the same entry damaged, and cannot apply it. The cleaner of n2 has reduced the only other copy. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD) // the scheduler has one driver
class ReducedCopyTest {
    private final Scheduler scheduler = new Scheduler(0);
    private RepairWorld world;
    private SimulatedMember n1;
    private SimulatedMember n2;
    private SimulatedMember n3;

    @BeforeEach
    @Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD)
    void start() throws IOException {
        world = new RepairWorld(scheduler, scheduler.random());
        n1 = world.raft.member("n1");
        n2 = world.raft.member("n2");
        n3 = world.raft.member("n3");
        for (int i = 0; i < 5; i++) {
            world.traffic.append(n1, scheduler.random());
        }
        world.traffic.appendGarbage(scheduler.random());
        commitAnother();
        commitAnother();
        n2.maintenance.clean();
        while (n2.stepJob()) {
            scheduler.jump(Duration.ofMillis(10));
        }
    }

    @AfterEach
    @Timeout(value = 300, threadMode = Timeout.ThreadMode.SAME_THREAD)
    void stop() throws IOException {
        try (scheduler) {
            world.close();
        }
    }

    @Test
    void theHolderOfTheCopyIsElectedAndSendsItsSnapshot() throws IOException {
        Proposal entry = firstReducedEntry();
        restartWithDamage(entry);

        assertThat(world.repairAll()).isTrue();

        assertThat(n2.leads()).isTrue();
    }

    @Test
    void aHolderThatLacksCommittedEntriesIsNotElectedAndNoEntryIsDropped() throws IOException {
        n2.cutOff = true;
        world.traffic.append(n1, scheduler.random());
        commitAnother();
        var last = n1.lastEntry();
        Proposal entry = firstReducedEntry();
        restartWithDamage(entry);

        assertThat(world.repairAll()).as("heals without an operator").isFalse();

        for (SimulatedMember member : List.of(n1, n3)) {
            assertThat(member.votingRule()).isEqualTo(VotingRule.DAMAGED_LOG_WITHOUT_COPY);
            assertThat(member.lastEntry()).isEqualTo(last);
            assertThat(member.maintenance.places()).singleElement().satisfies(place -> {
                assertThat(place.entries().from()).isEqualTo(entry.index());
                assertThat(place.log()).isEmpty();
                assertThat(place.lost()).isFalse();
            });
        }
    }

    private void commitAnother() throws IOException {
        world.raft.markCommit(n1);
        world.raft.replicate(Integer.MAX_VALUE);
    }

    private Proposal firstReducedEntry() throws IOException {
        for (Proposal entry : world.raft.history.live()) {
            if (EntryTag.isReduced(n2.log.wal().tag(entry.index()))) {
                return entry;
            }
        }
        throw new AssertionError("n2 has reduced no entry");
    }

    private void restartWithDamage(Proposal entry) throws IOException {
        for (SimulatedMember member : List.of(n1, n3)) {
            member.crash();
            Rot.find(member.directory, entry.bytes()).flip();
            member.start();
        }
    }
}
