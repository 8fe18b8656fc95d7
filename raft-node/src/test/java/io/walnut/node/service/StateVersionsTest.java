package io.walnut.node.service;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftOptions;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StateVersionsTest {
    @TempDir
    Path directory;

    /** A node that stops interrupts the thread that proposes the switch. */
    @Test
    void anInterruptDuringTheSwitchDoesNotFailTheLog() throws Exception {
        try (ServedMember alone =
                new ServedMember(ServedMember.options(directory, 1).getFirst()).awaitLeading()) {
            Thread.currentThread().interrupt();
            var switched = alone.leader.submit(new Command.Upgrade(StateVersion.latest()));
            assertThat(Thread.interrupted()).isTrue();

            assertThat(switched).succeedsWithin(Duration.ofMinutes(1));
            assertThat(alone.replica.stateVersion()).isEqualTo(StateVersion.latest());
        }
    }

    @Test
    void aNewClusterStartsInTheLatestVersionAlthoughAMemberHasNeverRun() throws Exception {
        List<RaftOptions> options = ServedMember.options(directory, 3);
        try (var first = new ServedMember(options.get(0));
                var second = new ServedMember(options.get(1))) {
            await("a leader", () -> first.raft.isReadyLeader() || second.raft.isReadyLeader());
            ServedMember leading = first.raft.isReadyLeader() ? first : second;

            var _ = leading.leader.create("log", Map.of(), false).join();

            assertThat(leading.replica.stateVersion()).isEqualTo(StateVersion.latest());
            for (RaftOptions member : options.subList(0, 2)) {
                assertThat(member.groupDirectory().resolve("votes"))
                        .content(StandardCharsets.ISO_8859_1)
                        .as("a format that older releases refuse")
                        .contains("WVT2");
            }
        }
    }

    @Test
    @SuppressWarnings("try")
    void aMemberStopsAtAnEntryOfALaterRelease() throws Exception {
        var failure = new CompletableFuture<Throwable>();
        try (RaftGroupNode member =
                RaftGroupNode.start(ServedMember.options(directory, 1).getFirst(), failure::complete)) {
            await("a leader", member::isReadyLeader);

            var _ = member.writes().submit(new Command.Upgrade(StateVersion.latest() + 1L).encode());
            var _ = member.writes().submit(new Command.Create(1, "after").encode());

            assertThat(failure.get(30, TimeUnit.SECONDS)).hasMessageContaining("needs a release later than");
            await("the member has stopped", () -> !member.division().getInfo().isAlive());
            assertThat(member.logs().describe("after")).isEmpty();
            member.close();
            assertThat(member.division().getInfo().getLifeCycleState()).isEqualTo(LifeCycle.State.CLOSED);
        }
    }
}
