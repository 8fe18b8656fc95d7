package io.walnut.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class PointInTimeTest {
    private static final List<Command> WITH_A_WRONG_CLOCK = List.of(
            new Command.Create(10, "a"),
            new Command.Create(20, "b"),
            new Command.Create(3_600_000, "c"),
            new Command.Rewind(40),
            new Command.Create(50, "d"),
            new Command.Create(60, "e"));

    private static long indexAt(long timeMs) throws IOException {
        var point = new PointInTime(Instant.ofEpochMilli(timeMs), -1);
        for (int lsn = 0; lsn < WITH_A_WRONG_CLOCK.size(); lsn++) {
            point.add(lsn, WITH_A_WRONG_CLOCK.get(lsn));
        }
        return point.index();
    }

    @Test
    void aClockThatWasAheadAffectsOnlyThePointsOfThatTime() throws IOException {
        assertThat(indexAt(15)).isZero();
        assertThatThrownBy(() -> indexAt(30)).hasMessageContainingAll("a clock that was ahead", "--to-index 1");
        assertThat(indexAt(45)).isEqualTo(3);
        assertThat(indexAt(55)).isEqualTo(4);
    }
}
