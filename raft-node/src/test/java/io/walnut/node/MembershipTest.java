package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ClusterMembers;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Changes of the members, as operators and clients see them. */
@Tag("full")
class MembershipTest extends WithMovableNodes {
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
            members.add(ClusterMembers.Node.parse(address("n2")));
            assertThat(members.replace("n1", ClusterMembers.Node.parse(address("n3"))))
                    .anyMatch(ClusterMembers.Member::isUnderWay);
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

    private static String states(List<ClusterMembers.Member> members) {
        return members.stream()
                .map(member -> member.id() + "=" + member.state())
                .collect(Collectors.joining(" "));
    }
}
