package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SeriesCommandsTest {
    private static final LogSeries THREE = new LogSeries("t", 1, 3);

    private final IndexWithFiles logs;

    SeriesCommandsTest() throws IOException {
        logs = new IndexWithFiles(12);
    }

    private static Command create(String name, int count) {
        return new Command.CreateSeries(1, name, count, Map.of(Setting.MAX_AGE_MS, 9L), "a=1");
    }

    @Test
    void addedLogsGetTheSettingsOfTheFirstAndSurviveARestart() throws Exception {
        logs.apply(create("t", 3));
        logs.apply(new Command.ConfigureSeries(THREE, Map.of(Setting.MIN_COMPACTION_LAG_MS, 4L), null));
        logs.apply(new Command.GrowSeries(2, THREE, 5));
        logs.restart(new Command.DeleteSeries(new LogSeries("t", 1, 5)));

        assertThat(logs.state.logs().list("", "", 9)).hasSize(5).allSatisfy(log -> {
            assertThat(log.name()).isEqualTo("t/" + (log.id() - 1));
            assertThat(logs.state.logs().settings(log.id()).maxAgeMs()).isEqualTo(9);
            assertThat(logs.state.logs().policy(log.id()).minCompactionLagMs()).isEqualTo(4);
            assertThat(logs.state.logs().attributes(log.id()).encode()).isEqualTo(log.id() == 1 ? "a=1\n" : "");
        });
        assertThat(logs.state.logs().catalogVersion()).isEqualTo(5);
    }

    @ParameterizedTest
    @ValueSource(strings = {"t", "t/0", "t/2", "t/3"})
    void nothingIsCreatedIfALogIsInTheWay(String name) {
        logs.apply(new Command.Create(0, name));

        assertThat(logs.refusal(create("t", 3))).isEqualTo(Reason.LOG_EXISTS);
        assertThat(logs.state.logs().size()).isEqualTo(1);
    }

    @Test
    void invalidNamesAndSizesCreateNothing() {
        assertThat(logs.refusal(create("x".repeat(LogName.MAX_LENGTH - 2), 11))).isEqualTo(Reason.INVALID_NAME);
        assertThat(logs.refusal(create("t", 0))).isEqualTo(Reason.MALFORMED);
        assertThat(logs.refusal(create("t", LogSeries.MAX_LOGS + 1))).isEqualTo(Reason.MALFORMED);
        assertThat(logs.state.logs().size()).isZero();
    }

    @Test
    void aLateCommandDoesNotTouchASeriesThatHasGrownOrWasReplaced() {
        logs.apply(create("t", 3));
        logs.apply(new Command.GrowSeries(2, THREE, 4));
        assertThat(logs.refusal(new Command.DeleteSeries(THREE))).isEqualTo(Reason.SERIES_CHANGED);

        logs.apply(new Command.DeleteSeries(new LogSeries("t", 1, 4)));
        logs.apply(create("t", 3));
        assertThat(logs.refusal(new Command.DeleteSeries(THREE))).isEqualTo(Reason.LOG_NOT_FOUND);
        assertThat(logs.state.logs().catalogVersion()).isEqualTo(4 + 4 + 3);
    }

    @Test
    void theLargestSeriesIsOneCommandAndCountsAgainstTheHeapInAdvance() {
        Command create = create("t", LogSeries.MAX_LOGS);
        assertThat(new HeapLimit(47 << 20).refuses(logs.state, create)).contains(HeapUsage.Kind.LOGS);
        assertThat(new HeapLimit(48 << 20).refuses(logs.state, create)).isEmpty();

        logs.apply(create);
        assertThat(logs.state.logs().size()).isEqualTo(LogSeries.MAX_LOGS);
        assertThat(logs.state.heapUsage().bytes()).isBetween(47L << 20, 48L << 20);
        logs.apply(new Command.DeleteSeries(new LogSeries("t", 1, LogSeries.MAX_LOGS)));
        assertThat(logs.state.heapUsage().bytes()).isZero();
    }
}
