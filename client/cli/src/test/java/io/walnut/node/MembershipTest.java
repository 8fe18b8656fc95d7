package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.ClusterMembers;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes of the members, as operators and clients see them. */
@Tag("full")
class MembershipTest {
    @TempDir
    Path directory;

    private final Map<String, Node> running = new HashMap<>();
    private final Map<String, List<Integer>> ports = new HashMap<>();
    private final List<Throwable> failures = new CopyOnWriteArrayList<>();
    private final Map<String, String> keys = new HashMap<>();

    @AfterEach
    void stopAll() {
        running.values().forEach(Node::close);
        running.clear();
    }

    @Test
    void oneNodeGrowsIsReplacedAndItsSuccessorsMove() throws Exception {
        keys.put("cluster.peers", address("n1"));
        start("n1", "n2");
        try (Walnut walnut = connect("n1")) {
            ClusterMembers members = new ClusterMembers(walnut);
            walnut.createLog("log");
            walnut.append("log", Record.of(new byte[] {1}));
            assertThat(reason("n2")).contains("not a member");
            assertThatThrownBy(() -> members.remove("n1")).hasMessageContaining("last voter");
            assertThatThrownBy(() -> members.add(ClusterMembers.Node.parse(address("n2"))))
                    .hasMessageContaining("second cluster");
            stop("n1");
            keys.put("cluster.join", "always");
            start("n1");
            assertThat(cli("n1", "add", address("n2"), "--no-wait")).isZero();
            assertThat(cli("n1", "replace", "n1", address("n3"), "--wait", "1ms"))
                    .isEqualTo(ExitCode.OUTCOME_UNKNOWN);
            assertThatThrownBy(() -> members.promote("n3"))
                    .isInstanceOf(WalnutException.Refused.class)
                    .hasMessageContaining("n3 does not answer");
            assertThat(walnut.status().members().getLast().role()).isEqualTo("learner");

            stop("n1"); // the changes outlive the leader
            start("n1", "n3");
        }
        try (Walnut walnut = connect("n3")) {
            await(
                    "the replacement",
                    () -> states(new ClusterMembers(walnut).list()).equals("n2=voter n3=voter"));
            await("the removed node knows", () -> reason("n1").contains("not a member"));
        }
        stopAll();
        ports.clear(); // the whole cluster moves
        keys.putAll(Map.of("cluster.peers", address("n2") + "," + address("n3"), "cluster.override-addresses", "true"));
        start("n2", "n3");
        try (Walnut walnut = connect("n3")) {
            long token = walnut.append("log", Record.of(new byte[] {2})).token();
            try (LogReader reader =
                    walnut.read("log", ReadOptions.from(0).at(endpoint("n3")).after(token))) {
                assertThat(reader).extracting(record -> (int) record.value()[0]).containsExactly(1, 2);
            }
        }
        assertThat(failures).isEmpty();
    }

    @Test
    void unsafeChangesAreRefusedAndAMovedMemberKeepsItsName() throws Exception {
        keys.put("cluster.peers", String.join(",", address("n1"), address("n2"), address("n3")));
        start("n1", "n2", "n3");
        try (Walnut walnut = connect("n1")) {
            ClusterMembers members = new ClusterMembers(walnut);
            awaitReady();
            stop("n3");
            assertThatThrownBy(() -> members.remove("n2"))
                    .isInstanceOf(WalnutException.Refused.class)
                    .hasMessageContainingAll("would lose its majority", "n3 does not answer");
            assertThatThrownBy(() -> members.transferLeader("n3")).hasMessageContaining("n3 does not answer");
            assertThatThrownBy(() -> members.drain("n9")).hasMessageContaining("the members are n1, n2, n3");
            assertThatThrownBy(() -> members.remove("a;b")).hasMessageContaining("malformed");
            assertThatThrownBy(() -> members.replace("n3", ClusterMembers.Node.parse(address("n3"))))
                    .hasMessageContaining("an id of its own");
            assertThatThrownBy(() ->
                            members.add(ClusterMembers.Node.parse(address("n2").replace("n2", "n4"))))
                    .hasMessageContaining("n2 has the peer address");
            assertThat(cli("n1", "remove", "n9")).isEqualTo(ExitCode.CONFLICT);
            assertThat(cli("n1", "add", "n4=host")).isEqualTo(ExitCode.USAGE);

            ports.remove("n3");
            start("n3");
            retrying(() -> members.add(ClusterMembers.Node.parse(address("n3"))));
            assertThat(retrying(() -> members.transferLeader("n3")).getLast().leads())
                    .isTrue();
            assertThat(states(retrying(() -> members.drain("n3")))).isEqualTo("n1=voter n2=voter n3=drained");
            await("the drained node knows", () -> reason("n3").contains("drained"));
            retrying(() -> members.promote("n3"));
            awaitReady();
        }
        assertThat(failures).isEmpty();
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

    @Test
    void aDirectoryThatWasUsedAloneIsRefusedInACluster() throws Exception {
        keys.put("cluster.peers", address("n3"));
        start("n3");
        awaitReady();
        keys.put("cluster.peers", String.join(",", address("n1"), address("n2"), address("n3")));
        start("n1");
        await("n1 finds the other cluster", () -> reason("n1").contains("not a member"));
        stopAll();

        assertThatThrownBy(() -> start("n3"))
                .hasMessageContainingAll("only ever had the member n3", "move this data directory aside");
    }

    @Test
    @Tag("slow")
    void aFollowerWithWrongAddressesIsNotReady() throws Exception {
        keys.put("cluster.peers", String.join(",", address("n1"), address("n2"), address("n3")));
        start("n1", "n2", "n3");
        awaitReady();
        stop("n3");
        ports.keySet().retainAll(List.of("n3"));
        keys.put("cluster.peers", String.join(",", address("n1"), address("n2"), address("n3")));
        start("n3");

        await("the reason", () -> reason("n3").contains("cannot reach its leader"));
    }

    @Test
    void aNodeThatAlwaysJoinsBootstrapsNothingAlthoughItIsListedAlone() throws Exception {
        keys.putAll(Map.of("cluster.peers", address("n1"), "cluster.join", "always", "raft.election-timeout", "100ms"));
        start("n1");
        try (Walnut walnut = connect("n1")) {
            await(
                    "its election timeout",
                    () -> !walnut.status(endpoint("n1")).role().equals("follower"));
            assertThat(walnut.status(endpoint("n1")).term()).isZero();
            assertThat(reason("n1")).contains("empty log");
        }
    }

    /** On a busy machine, a member may seem to lag. */
    private static List<ClusterMembers.Member> retrying(Supplier<List<ClusterMembers.Member>> change) {
        List<ClusterMembers.Member> result = new ArrayList<>();
        await("the change is accepted", () -> {
            try {
                return result.addAll(change.get());
            } catch (WalnutException.Refused e) {
                return false;
            }
        });
        return result;
    }

    private static String states(List<ClusterMembers.Member> members) {
        return members.stream()
                .map(member -> member.id() + "=" + member.state())
                .collect(Collectors.joining(" "));
    }

    private int cli(String at, String... arguments) {
        return WalnutCli.commandLine()
                .execute(("cluster " + String.join(" ", arguments) + " --endpoints " + endpoint(at)).split(" ", -1));
    }

    private Walnut connect(String id) {
        return Walnut.connect(endpoint(id));
    }

    private void awaitReady() {
        await(
                "all are ready",
                () -> running.values().stream().allMatch(node -> node.health().ready()));
    }

    private String reason(String id) {
        return Objects.requireNonNull(running.get(id)).health().reason();
    }

    private void stop(String id) {
        Objects.requireNonNull(running.remove(id)).close();
    }

    private void start(String... ids) throws ConfigException, StartException {
        for (String id : ids) {
            Map<String, String> all = new HashMap<>(Map.of(
                    "node.id",
                    id,
                    "node.data-dir",
                    directory.resolve(id).toString(),
                    "node.bind-host",
                    "127.0.0.1",
                    "cluster.id",
                    "test",
                    "cluster.join",
                    "unlisted",
                    "wal.segment-size",
                    "16MiB",
                    "client.port",
                    port(id, 0),
                    "peer.port",
                    port(id, 1),
                    "http.port",
                    port(id, 2)));
            all.putAll(keys);
            running.put(id, Node.start(NodeConfig.load(null, Map.of(), all), failures::add));
        }
    }

    private String endpoint(String id) {
        return "127.0.0.1:" + port(id, 0);
    }

    private String address(String id) {
        return id + "=127.0.0.1:" + port(id, 1) + ":" + port(id, 0);
    }

    private String port(String id, int which) {
        return ports.computeIfAbsent(id, _ -> Assertions.assertDoesNotThrow(() -> FreePorts.onLoopback(3)))
                .get(which)
                .toString();
    }
}
