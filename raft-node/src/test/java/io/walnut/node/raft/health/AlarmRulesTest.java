package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.HealthReport;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.Placement;
import io.walnut.wal.WalObserver;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AlarmRulesTest {
    private final AlarmBoard board = new AlarmBoard("n1");
    private AlarmRules rules = new AlarmRules(board);
    private long nanos;

    private static MemberReading member(String id, long syncMicros, long clockMs) {
        return new MemberReading(
                id,
                true,
                true,
                Long.MAX_VALUE,
                new HealthReport(0, syncMicros, syncMicros >= 40_000, clockMs, 0, Placement.UNKNOWN));
    }

    private static MemberReading well(String id) {
        return member(id, 500, 0);
    }

    /** One entry is committed each second. */
    private List<String> at(int second, MemberReading... members) {
        board.update(rules.causes(TimeUnit.SECONDS.toNanos(second), second, List.of(members)), second);
        return board.active().stream()
                .map(alarm -> alarm.node() + " " + alarm.kind())
                .toList();
    }

    private static MemberReading placed(String id, boolean votes, String machine, String zone) {
        return new MemberReading(
                id, votes, true, Long.MAX_VALUE, new HealthReport(0, 500, false, 0, 0, new Placement(machine, zone)));
    }

    @Test
    void aPlaceWithHalfOfTheVotersRaisesAnAlarmThatOutlastsARestart() {
        MemberReading n1 = placed("n1", true, "a", "east");
        MemberReading n3 = placed("n3", true, "c", "north");
        MemberReading beside = placed("n2", true, "a", "");

        assertThat(at(0, n1)).isEmpty();
        assertThat(at(0, n1, n3, placed("learner", false, "a", "east"))).isEmpty();
        assertThat(at(0, n1, beside, n3, well("n4"), well("n5"))).isEmpty();
        assertThat(at(0, n1, beside, n3)).containsExactly("n1 shared-machine", "n2 shared-machine");
        assertThat(at(1, n1, new MemberReading("n2", true, false, 0, null), n3))
                .containsExactly("n1 shared-machine", "n2 shared-machine");
        assertThat(at(2, n1, placed("n2", true, "b", "north"), n3)).containsExactly("n2 shared-zone", "n3 shared-zone");
        assertThat(at(3, n1, placed("n2", true, "b", "west"), n3)).isEmpty();
    }

    @Test
    void aSilentMemberKeepsItsAlarmsAlsoAtTheNextLeader() {
        MemberReading silent = new MemberReading("n2", true, false, 0, null);
        assertThat(at(
                        0,
                        new MemberReading(
                                "n2",
                                true,
                                true,
                                0,
                                new HealthReport(Alarm.Kind.NO_SPACE.bit(), 0, false, 0, 0, Placement.UNKNOWN))))
                .containsExactly("n2 no-space");
        assertThat(at(1, silent)).containsExactly("n2 no-space");
        assertThat(at(6, silent)).containsExactly("n2 no-space", "n2 unreachable");
        rules = new AlarmRules(board);
        assertThat(at(7, silent)).hasSize(2);
        assertThat(board.all()).extracting(Alarm::sinceMs).containsExactly(0L, 6L);
        assertThat(at(8, well("n1"))).as("after its removal").isEmpty();
    }

    @Test
    void aMemberLagsWhileItLacksWhatWasCommittedTenSecondsAgo() {
        for (int second = 0; second < 40; second++) {
            assertThat(at(
                            second,
                            new MemberReading("n2", true, true, second - 9, null),
                            new MemberReading("n3", true, true, second - 11, null)))
                    .isEqualTo(second < 10 ? List.of() : List.of("n3 lagging"));
        }
    }

    @Test
    void theClockThatDiffersFromTheMajorityIsWrongEvenIfItIsTheLeaders() {
        assertThat(at(0, well("n1"), member("n2", 0, 60_000), member("n3", 0, 61_000)))
                .containsExactly("n1 clock");
        assertThat(at(1, well("n1"), member("n2", 0, -4_000), well("n3"))).isEmpty();
        HealthReport said = new HealthReport(0, 0, false, 100_000, 0, Placement.UNKNOWN);
        assertThat(said.heardBetween(0, 200_000).clockMs()).as("a slow answer").isZero();
        assertThat(said.heardBetween(0, 10_000).clockMs()).isEqualTo(90_000);
        assertThat(said.heardBetween(110_000, 200_000).clockMs()).isEqualTo(-10_000);
    }

    @Test
    void aDiskIsSlowOnlyBesideAMajorityOfFastVoters() {
        MemberReading slow = member("n1", 50_000, 0);
        assertThat(at(0, slow, member("n2", 30_000, 0), member("n3", 30_000, 0)))
                .isEmpty();
        assertThat(at(
                        1,
                        slow,
                        well("n2"),
                        new MemberReading("n3", false, true, 9, well("n3").health())))
                .isEmpty();
        assertThat(at(2, slow, well("n2"), well("n3"))).containsExactly("n1 slow-disk");
    }

    @Test
    void aClearedAlarmIsRaisedAgainWhenItsCauseReturns() throws IOException {
        MemberReading wrong = member("n3", 0, 9_000);
        at(0, well("n1"), well("n2"), wrong);
        board.clear("n3", Alarm.Kind.CLOCK);
        assertThat(at(1, well("n1"), well("n2"), wrong)).isEmpty();
        AlarmBoard copy = new AlarmBoard("n2");
        assertThat(copy.hash()).isNotEqualTo(board.hash());
        copy.adopt(board.encode());
        assertThat(copy.all()).containsExactly(new Alarm("n3", Alarm.Kind.CLOCK, 0, true));
        assertThat(copy.hash()).isEqualTo(board.hash());
        at(2, well("n1"), well("n2"), well("n3"));
        assertThat(at(3, well("n1"), well("n2"), wrong)).containsExactly("n3 clock");
    }

    private boolean slowAfter(SyncTimes syncs, int count, int millis) {
        for (int i = 0; i < count; i++) {
            nanos += millis * 1_000_000L;
            syncs.wrote(1, 4096, 0, millis * 1_000_000L, true);
        }
        return syncs.areSlow();
    }

    @Test
    void syncsAreSlowAfterThreeSecondsAndForTenMore() {
        SyncTimes syncs = new SyncTimes(WalObserver.NONE, () -> nanos);
        assertThat(slowAfter(syncs, 1, 5_000)).as("one stall").isFalse();
        assertThat(slowAfter(syncs, 1_000, 30)).isFalse();
        assertThat(slowAfter(syncs, 59, 50)).isFalse();
        assertThat(slowAfter(syncs, 1, 50)).isTrue();
        assertThat(slowAfter(syncs, 9_999, 1)).isTrue();
        assertThat(slowAfter(syncs, 1, 1)).isFalse();
    }

    @Test
    void pausesOfASecondAddUp() {
        PauseDetector pauses = new PauseDetector("n1");
        IntStream.of(7_000, 7_900, 9_900, 10_000, 70_000).forEach(ms -> pauses.poll(ms * 1_000_000L));
        assertThat(pauses.millis()).isEqualTo(62_000);
    }
}
