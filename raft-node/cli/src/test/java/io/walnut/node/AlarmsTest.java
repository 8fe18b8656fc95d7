package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Alarms;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.explain.ClusterView;
import io.walnut.node.explain.MemberSurvey;
import io.walnut.node.explain.Plans;
import io.walnut.wal.logs.StateVersion;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class AlarmsTest {
    private static ClusterView view(Walnut walnut, Members members) {
        MemberSurvey survey = MemberSurvey.of(walnut, members.endpoints());
        return ClusterView.of(survey, survey.anyAnswer().orElseThrow());
    }

    private static void awaitAlarms(Members members, int count) throws InterruptedException {
        await(
                count + " alarms at n1 and n2",
                () -> members.health(1).alarms().size() == count
                        && members.health(2).alarms().size() == count);
    }

    private static String status(Members members, String output) {
        var out = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                InputStream.nullInputStream(),
                out,
                System.err,
                false,
                Terminal.system().connect(),
                null,
                false);
        var _ = WalnutCli.commandLine(terminal)
                .execute("cluster", "status", "--endpoints", members.endpoints(), "--output", output);
        return out.toString(StandardCharsets.UTF_8);
    }

    @Test
    void allMembersKnowOfAStoppedOneUntilItIsBack(@TempDir Path directory) throws Exception {
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            members.startAll(directory);

            Alarms alarms = new Alarms(walnut.admin());
            members.stop(3);
            awaitAlarms(members, 1);
            assertThat(members.health(1).alarms().getFirst()).startsWith("n3 unreachable: ");
            await("the status shows it", () -> status(members, "table").contains("\nalarms: n3 unreachable;"));
            assertThat(status(members, "jsonl").lines())
                    .satisfiesExactly(
                            n1 -> assertThat(n1).contains("\"alarms\":[]"),
                            n2 -> assertThat(n2).contains("\"alarms\":[]"),
                            n3 -> assertThat(n3).contains("\"alarms\":[\"unreachable\"]"));
            ClusterView before = view(walnut, members);
            assertThat(Plans.recovery(before, before).reasons().getFirst()).startsWith("waits for you to start n3");
            assertThat(Plans.upgrade(before, before, StateVersion.latest() - 1)
                            .reasons()
                            .toString())
                    .contains("n3 does not answer", "refuse the data as newer");

            assertThatThrownBy(() -> alarms.clear("n3", "fire"))
                    .isInstanceOf(WalnutException.InvalidRequest.class)
                    .hasMessageContainingAll("'fire'", "no-space");
            assertThat(alarms.clear("n3", "clock")).isFalse();
            await(
                    "n1 and n2 know that it is cleared",
                    () -> alarms.clear("n3", "unreachable")
                            && members.health(1).alarms().isEmpty()
                            && members.health(2).alarms().isEmpty());
            assertThat(alarms.list()).extracting(Alarms.Alarm::cleared).containsExactly(true);
            assertThat(status(members, "table")).doesNotContain("alarms:");

            members.start(3, members.config(3, "test", directory.resolve("n3")));
            await("the alarm has ended", () -> alarms.list().isEmpty());
            await(
                    "nothing to recover",
                    () -> Plans.recovery(before, view(walnut, members)).ok());
            await(
                    "ready for an upgrade",
                    () -> Plans.upgrade(before, view(walnut, members), StateVersion.latest())
                            .ok());
        }
    }
}
