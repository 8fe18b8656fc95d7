package io.walnut.chaos.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ProcessorTimeTest {
    private static final ProcessorTime QUIET = new ProcessorTime(10, List.of(0.5, 1.5), 0.09, 0);
    private static final ProcessorTime COMPILING = new ProcessorTime(10, List.of(0.5, 1.5), 0.11, 0);

    @Test
    void nameOfATaskMayHaveSpacesAndParentheses() {
        assertThat(ProcessorTime.TaskTime.parse("71 (a (b) c) S 1 71 71 0 -1 4194304 900 0 3 0 250 75 11 12 20 0 40"))
                .isEqualTo(new ProcessorTime.TaskTime("a (b) c", 2.5, 0.75));
    }

    @Test
    void timeOfTheMachineIsUserNiceAndSteal() {
        assertThat(ProcessorTime.userAndStolen("cpu  100 200 400 800 1600 3200 6400 12800 0 0"))
                .isEqualTo(131);
    }

    @Test
    void readingsAreSubtractedForEachProcess() {
        assertThat(new ProcessorTime(10, List.of(5.0, 9.0), 3, 7)
                        .minus(new ProcessorTime(8, List.of(4.0, 6.0), 2.5, 3)))
                .isEqualTo(new ProcessorTime(2, List.of(1.0, 3.0), 0.5, 4));
    }

    @Test
    void warmUpEndsAfterTwoQuietRoundsInARow() {
        var rule = new WarmUpRule(600);
        assertThat(Stream.of(QUIET, COMPILING, QUIET, QUIET).map(round -> rule.endsAfter(round, 100)))
                .containsExactly(false, false, false, true);
    }

    @Test
    void warmUpGoesOnWhileTheRateRises() {
        var rule = new WarmUpRule(600);
        assertThat(Stream.of(100, 200, 300, 310).map(records -> rule.endsAfter(QUIET, records)))
                .containsExactly(false, false, false, true);
    }

    @Test
    void warmUpEndsAtItsLimit() {
        var rule = new WarmUpRule(30);
        assertThat(Stream.of(COMPILING, COMPILING, COMPILING).map(round -> rule.endsAfter(round, 100)))
                .containsExactly(false, false, true);
    }
}
