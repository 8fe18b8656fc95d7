package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.ClusterMembers;
import io.walnut.client.Walnut;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Commands that change the members, or that meet former ones. */
@Tag("full")
class MembershipCommandsTest extends WithMovableNodes {
    @Test
    void theExitCodeSaysWhetherAChangeIsRefusedAcceptedOrUnfinished() throws Exception {
        keys.put("cluster.peers", address("n1"));
        start("n1");
        awaitReady();
        start("n2");
        stop("n1");
        keys.put("cluster.join", "always");
        start("n1");

        assertThat(cli("n1", "remove", "n9")).isEqualTo(ExitCode.CONFLICT);
        assertThat(cli("n1", "add", "n4=host")).isEqualTo(ExitCode.USAGE);
        assertThat(cli("n1", "add", address("n2"), "--no-wait")).isZero();
        assertThat(cli("n1", "replace", "n1", address("n3"), "--wait", "1ms")).isEqualTo(ExitCode.OUTCOME_UNKNOWN);
        try (Walnut walnut = connect("n1")) {
            assertThat(new ClusterMembers(walnut).list())
                    .extracting(ClusterMembers.Member::id)
                    .containsExactly("n1", "n2", "n3");
        }
    }

    @Test
    void commandsThatAskARemovedNodeDescribeTheMembers() throws Exception {
        keys.put("cluster.peers", String.join(",", address("n1"), address("n2"), address("n3"), address("n4")));
        start("n1", "n2", "n3", "n4");
        try (Walnut walnut = connect("n2")) {
            awaitReady();
            ClusterMembers members = new ClusterMembers(walnut);
            retrying(() -> members.transferLeader("n1"));
            retrying(() -> members.remove("n1"));
            await(
                    "n1 knows no leader",
                    () -> walnut.status(endpoint("n1")).leaderId().isEmpty());
        }
        for (String command : List.of("explain recovery-plan", "explain can-stop n2", "cluster hash", "alarm ls")) {
            String[] arguments = (command + " --endpoints " + endpoint("n1")).split(" ", -1);
            await(command, () -> Main.commandLine().execute(arguments) == ExitCode.OK);
        }
    }

    @Test
    void commandsDoNotBelieveAnEmptyNodeThatKnowsOnlyFormerMembers() throws Exception {
        keys.put("cluster.peers", address("n1"));
        start("n1");
        awaitReady();
        keys.putAll(Map.of("cluster.peers", address("n2") + "," + address("gone"), "cluster.join", "always"));
        start("n2");

        for (String command : List.of("cluster status", "explain recovery-plan", "cluster hash", "cluster snapshot")) {
            String[] arguments = (command + " --endpoints " + endpoint("n2") + "," + endpoint("n1")).split(" ", -1);
            await(command, () -> Main.commandLine().execute(arguments) == ExitCode.OK);
        }
        assertThat(Main.commandLine().execute("alarm", "ls", "--endpoints", endpoint("n2")))
                .as("without a leader")
                .isEqualTo(ExitCode.NOT_OK);
    }

    private int cli(String at, String... arguments) {
        return WalnutCli.commandLine()
                .execute(("cluster " + String.join(" ", arguments) + " --endpoints " + endpoint(at)).split(" ", -1));
    }
}
