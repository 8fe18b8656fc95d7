package io.walnut.node.raft.members;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ChangeSafetyTest {
    private static final MemberList THREE =
            new MemberList(1, "history", 0, false, List.of(member("a"), member("b"), member("c")));

    private static Member member(String id) {
        return new Member(id, id + ":1", id + ":2", Member.State.VOTER, "", false);
    }

    private static ChangeSafety lagging(String... ids) {
        return ChangeSafety.of(new MemberPoll(Map.of(), Map.of()), Set.of(ids));
    }

    @Test
    void aMemberThatLagsCanBeRemovedOrReplacedButNoOther() throws ChangeRefusedException {
        lagging("c").requireSafe(THREE, THREE.without("c"));
        lagging("c").requireSafe(THREE, THREE.with(member("d")));
        assertThatThrownBy(() -> lagging("c").requireSafe(THREE, THREE.without("b")))
                .hasMessageContaining("1 of 2 voters");
    }

    @Test
    void aLearnerThatLagsGetsNoVote() throws ChangeRefusedException {
        MemberList withLearner = THREE.with(member("d").as(Member.State.JOINING));
        lagging("c", "d").requireSafe(THREE, withLearner);
        assertThatThrownBy(() -> lagging("d").requireSafe(withLearner, THREE.with(member("d"))))
                .hasMessageContaining("d has not caught up");
    }

    @Test
    void aVoterThatTheMajorityNeedsKeepsItsAddress() throws ChangeRefusedException {
        MemberList moved = THREE.with(member("b").atAddressesOf(member("elsewhere")));
        lagging("b").requireSafe(THREE, moved);
        assertThatThrownBy(() -> lagging("c").requireSafe(THREE, moved)).hasMessageContaining("b may not answer");
    }

    @Test
    void theLastUndamagedMemberStaysEvenIfItIsALearner() {
        ChangeSafety safety = new ChangeSafety(Map.of("a", "is damaged", "b", "is damaged"), Set.of("a", "b"));
        assertThatThrownBy(
                        () -> safety.requireSafe(THREE.with(member("c").as(Member.State.LEARNER)), THREE.without("c")))
                .hasMessageContaining("last good copy");
    }

    @Test
    void aLogOfTheFirstReleaseIsNotTakenForOneThatWasAlwaysAlone() {
        MemberList stamped = new MemberList(5, "", 0, false, List.of(member("a"))).at(6);
        assertThat(stamped.history()).isNotEmpty();
        assertThat(stamped.solitary()).isFalse();
    }
}
