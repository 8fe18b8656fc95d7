package io.walnut.node.retention;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CompactionDeadlinesTest {
    private final LogStateMachine state = new LogStateMachine();

    private void apply(Command command) {
        assertThat(state.apply(state.nextLsn(), command.encode())).isNotInstanceOf(Result.Rejected.class);
    }

    /** Appends to the second partition, which has the id 2, at the time 1,000. */
    private void fillTopic(long lagMs) {
        apply(new Command.Upgrade(StateVersion.SERIES));
        apply(new Command.CreateSeries(
                0,
                "t",
                3,
                Map.of(Setting.COMPACT_BY_KEY, 1L),
                "cleanup.policy=compact\nmax.compaction.lag.ms=" + lagMs + "\n"));
        apply(new Command.Append(1_000, List.of(new Command.AppendItem(2, 0, 0, 0, 2, 0, ByteBuffer.allocate(9)))));
    }

    @Test
    void aPartitionIsDueOnceWhenItsOldestNewRecordReachesTheLag() {
        fillTopic(500);
        assertThat(CompactionDeadlines.due(state, 1_499)).isEmpty();
        assertThat(CompactionDeadlines.due(state, 1_500)).containsExactly(2L);
        assertThat(state.compactions().due(1_500)).isEmpty();

        apply(new Command.Compact(2, 0, new Compaction(OffsetRanges.NONE, 2, 1_500, Compaction.NEVER)));
        assertThat(CompactionDeadlines.due(state, 1_000_000)).isEmpty();
    }

    @Test
    void anExpiredDeleteHasTheSameDeadline() {
        fillTopic(500);
        apply(new Command.Compact(2, 0, new Compaction(OffsetRanges.NONE, 2, 1_500, 9_000)));
        assertThat(CompactionDeadlines.due(state, 9_499)).isEmpty();
        assertThat(CompactionDeadlines.due(state, 9_500)).containsExactly(2L);
    }

    @Test
    void theDefaultOfKafkaIsNoDeadline() {
        fillTopic(Long.MAX_VALUE);
        assertThat(CompactionDeadlines.due(state, 1L << 50)).isEmpty();
    }
}
