package io.walnut.node.explain;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.ClusterStatus;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QuestionsTest {
    /** A member whose log begins at index 100. */
    private static ClusterStatus member(String id, String leader, long term, long durable, long applied, boolean full) {
        return new ClusterStatus(
                "c",
                id,
                leader,
                term,
                id.equals(leader) ? "leader" : "follower",
                applied,
                applied,
                100,
                durable,
                0,
                full,
                0,
                "1",
                Instant.EPOCH,
                List.of());
    }

    private static ClusterView view(long committed, ClusterStatus third) {
        return new ClusterView(
                Map.of(
                        "n1",
                        member("n1", "n1", 1, committed, committed, false),
                        "n2",
                        member("n2", "n1", 1, committed, committed - 5, false),
                        "n3",
                        third),
                Map.of());
    }

    @Test
    void twoLostDisksOfThreeLeadToTheRescueAndOneDoesNot() {
        ClusterStatus survivor = member("n1", "", 1, 50, 50, false);
        ClusterStatus empty = member("n2", "", 0, 0, 0, false);
        var two =
                new ClusterView(Map.of("n1", survivor, "n2", empty, "n3", member("n3", "", 0, 0, 0, false)), Map.of());
        var one = new ClusterView(
                Map.of("n1", survivor, "n2", empty, "n3", member("n3", "", 1, 50, 50, false)), Map.of());

        Answer plan = Plans.recovery(two, two);
        assertThat(plan.summary()).contains("needs a leader", "n2", "n3", "backup create --allow-stale");
        assertThat(plan.toString()).doesNotContain("what it lacks");
        assertThat(Plans.recovery(one, one).toString()).doesNotContain("--allow-stale");
    }

    @Test
    void aReplacementIsSuggestedOnlyWhileAMajorityAnswers() {
        ClusterStatus first = member("n1", "", 1, 50, 50, false);
        var oneGone = new ClusterView(Map.of("n1", first, "n2", member("n2", "", 1, 50, 50, false)), Map.of("n3", "?"));
        var twoGone = new ClusterView(Map.of("n1", first), Map.of("n2", "?", "n3", "?"));

        assertThat(Plans.recovery(oneGone, oneGone).toString()).contains("cluster replace");
        var oneEmpty = new ClusterView(Map.of("n1", first, "n2", member("n2", "", 0, 0, 0, false)), Map.of("n3", "?"));
        for (ClusterView view : List.of(twoGone, oneEmpty)) {
            assertThat(Plans.recovery(view, view).toString())
                    .contains("walnut restore")
                    .doesNotContain("cluster replace");
        }
    }

    @Test
    void aPlanSaysWhyAMemberIsNotReady() {
        ClusterView drained = view(100, notReady("n1", "learner", 100, "this node is drained"));
        ClusterView revoked = view(100, notReady("", "follower", 50, "peer:n3 is revoked"));

        assertThat(Plans.recovery(drained, drained).reasons())
                .filteredOn(step -> step.contains("n3"))
                .containsExactly("waits for n3 to be ready: this node is drained");
        assertThat(Plans.recovery(revoked, revoked).reasons()).contains("waits for n3 to be ready: peer:n3 is revoked");
    }

    private static ClusterStatus notReady(String leader, String role, long applied, String why) {
        return new ClusterStatus(
                "c",
                "n3",
                leader,
                1,
                role,
                applied,
                applied,
                0,
                applied,
                0,
                false,
                0,
                "1",
                Instant.EPOCH,
                List.of(),
                false,
                why);
    }

    @Test
    void aMemberThatCannotReloadItsFilesMustNotBeRestarted() {
        List<ClusterStatus.Member> members =
                List.of(new ClusterStatus.Member("n2", "", "", "follower", 0, List.of("security")));
        Map<String, ClusterStatus> answers =
                new TreeMap<>(view(100, member("n3", "n1", 1, 100, 100, false)).answers());
        answers.put("n2", member("n2", "n1", 1, 100, 100, false));
        answers.put(
                "n1",
                new ClusterStatus(
                        "c", "n1", "n1", 1, "leader", 100, 100, 0, 100, 0, false, 0, "1", Instant.EPOCH, members));
        ClusterView now = new ClusterView(answers, Map.of());

        assertThat(Questions.canStop(now, now, List.of("n3")).ok()).isTrue();
        assertThat(List.of(
                        Questions.canStop(now, now, List.of("n2")),
                        Plans.recovery(now, now),
                        Plans.upgrade(now, now, 1)))
                .allSatisfy(answer -> {
                    assertThat(answer.ok()).isFalse();
                    assertThat(answer.reasons()).anyMatch(reason -> reason.contains("n2 has the alarm 'security'"));
                });
    }

    @ParameterizedTest
    @CsvSource({
        "'',500,500,500,false,hears no leader",
        "n1,500,1100,600,false,still applying",
        "n1,500,500,500,true,its disk cannot take them",
        "n1,50,50,50,false,needs a snapshot",
        "n1,500,500,500,false,storing nothing",
        "n1,500,900,900,false,catching up",
        "n1,500,550,550,false,appended faster"
    })
    void lagIsTracedToItsCauseAndForbidsStoppingAnother(
            String leader, long earlier, long durable, long applied, boolean full, String cause) {
        ClusterView before = view(1000, member("n3", leader, 1, earlier, earlier, full));
        ClusterView now = view(1100, member("n3", leader, 1, durable, applied, full));
        Answer answer = Questions.whyLagging(before, now, now.ids());
        assertThat(answer.summary()).isEqualTo("lagging: n3");
        assertThat(answer.reasons()).last().asString().contains((1100 - applied) + " entries behind", cause);
        assertThat(Questions.canStop(before, now, List.of("n2")).ok()).isFalse();
        assertThat(Questions.canStop(before, now, List.of("n3")).ok()).isTrue();
    }

    @Test
    void aMemberWithAFullDiskNeitherLeadsNorCounts() {
        ClusterView before = view(900, member("n3", "n1", 1, 900, 900, true));
        ClusterView now = view(1000, member("n3", "n1", 1, 1000, 1000, true));
        assertThat(Questions.whyNotLeader(before, now, "n3").reasons())
                .singleElement()
                .asString()
                .contains("full disk");
        assertThat(Questions.canStop(before, now, List.of("n1")).ok()).isFalse();
        assertThat(Questions.disk(now).summary()).isEqualTo("needs attention: n3");
    }

    @Test
    void aLeaderOfAnEarlierTermIsNone() {
        assertThat(Questions.whyNoLeader(view(1000, member("n3", "", 2, 1000, 1000, false)))
                        .summary())
                .contains("has not elected a leader");
    }
}
