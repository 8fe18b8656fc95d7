package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.explain.ClusterView;
import io.walnut.node.explain.MemberSurvey;
import io.walnut.node.explain.Questions;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The answers of {@code walnut explain}, from the status of real nodes. */
class ExplainTest {
    private static ClusterView view(Walnut walnut, Members members) {
        MemberSurvey survey = MemberSurvey.of(walnut, members.endpoints());
        return ClusterView.of(survey, survey.anyAnswer().orElseThrow());
    }

    @Test
    void answersFollowTheStateOfTheCluster(@TempDir Path directory) throws Exception {
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            members.startAll(directory);
            for (String log : List.of("older", "newer")) {
                walnut.createLog(log);
                walnut.append(log, Record.of(new byte[1]));
            }
            await(
                    "all disks are measured",
                    () -> view(walnut, members).answers().values().stream()
                            .allMatch(member -> member.disk()
                                    .filter(disk -> disk.walBytes() > 0)
                                    .isPresent()));
            assertThat(Questions.disk(view(walnut, members)).reasons().toString())
                    .contains("n1 has 16.0 MiB in segments", "log 'older' keeps the oldest", "the cleaner shrinks");
            walnut.trim("older", 1);
            assertThat(Questions.disk(view(walnut, members)).reasons().getLast())
                    .contains("log 'newer' keeps the oldest");

            ClusterView before = view(walnut, members);
            await(
                    "n1 may stop",
                    () -> Questions.canStop(before, view(walnut, members), List.of("n1"))
                            .ok());
            members.stop(3);
            assertThat(Questions.canStop(before, view(walnut, members), List.of("n1"))
                            .ok())
                    .isFalse();
            members.stop(2);
            assertThat(Questions.whyNoLeader(view(walnut, members)).summary())
                    .isEqualTo("a leader needs 2 of 3 members, but only 1 answered");
        }
    }
}
