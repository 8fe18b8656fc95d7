package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LogSeriesStateTest {
    @ParameterizedTest
    @CsvSource({"0, 3, true", "1, 3, false", "0, 2, false", "0, 4, false", "0, 0, false"})
    void aSeriesIsCurrentIfTheStateWouldDeleteIt(int idDistance, int count, boolean current) {
        var state = new LogStateMachine();
        Result _ = state.apply(0, new Command.Upgrade(StateVersion.latest()).encode());
        Result _ = state.apply(1, new Command.CreateSeries(1, "t", 3, Map.of(), "").encode());
        var series =
                new LogSeries("t", state.logs().describe("t/0").orElseThrow().id() + idDistance, count);

        assertThat(series.isCurrent(state.logs())).isEqualTo(current);
        Result _ = state.apply(2, new Command.DeleteSeries(series).encode());
        assertThat(state.logs().describe("t/0").isEmpty()).isEqualTo(current);
    }
}
