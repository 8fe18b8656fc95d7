package io.walnut.node.raft.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.members.UpgradeSchedule.Facts;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UpgradeScheduleTest {
    private static final long HOUR = 3_600_000;
    private static final Duration DAY = Duration.ofDays(1);

    /** The leader of term 5 has seen at hour 10 that all members support version 4. */
    private static final UpgradeSchedule WAITING = UpgradeSchedule.NONE.next(new Facts(3, 4, true, 5, 4, 10 * HOUR));

    @ParameterizedTest(name = "{0}")
    @CsvSource(textBlock = """
            # event,                           in use, supported, all answer, term, previous term, hour, due hour or 0
            time passes,                            3, 4, true,  5, 5, 20, 34
            a member is down,                       3, 4, false, 5, 5, 20, 34
            another upgraded member leads,          3, 4, false, 8, 5, 20, 34
            a member is rolled back,                3, 3, false, 5, 5, 20,  0
            an older release may have led,          3, 4, true,  8, 7, 90, 114
            the same while a member is down,        3, 4, false, 8, 7, 90,  0
            all members get a still newer release,  3, 5, true,  6, 5, 20, 44
            the clocks were ahead,                  3, 4, true,  5, 5,  2, 26
            the state has switched,                 4, 4, true,  5, 5, 40,  0
            """)
    void theSwitchIsDueADayAfterTheLastOlderMemberHasGone(
            String event,
            int inUse,
            int supported,
            boolean allAnswer,
            long term,
            long previousTerm,
            long hour,
            long dueHour) {
        UpgradeSchedule next = WAITING.next(new Facts(inUse, supported, allAnswer, term, previousTerm, hour * HOUR));

        assertThat(next.dueMs(DAY).orElse(0)).as(event).isEqualTo(dueHour * HOUR);
        assertThat(UpgradeSchedule.decode(next.encode())).isEqualTo(next);
        assertThat(next.next(new Facts(inUse, supported, allAnswer, term, term, (hour + 1) * HOUR)))
                .as("nothing more is written")
                .isEqualTo(next);
    }

    @Test
    void aPostponementOutlastsARollbackButNotTheSwitch() {
        UpgradeSchedule again = WAITING.postponedUntil(100 * HOUR)
                .next(new Facts(3, 3, true, 5, 5, 20 * HOUR))
                .next(new Facts(3, 4, true, 9, 8, 30 * HOUR));

        assertThat(again.dueMs(DAY)).hasValue(100 * HOUR);
        assertThat(again.next(new Facts(4, 4, true, 9, 9, 40 * HOUR))).isEqualTo(UpgradeSchedule.NONE);
    }
}
