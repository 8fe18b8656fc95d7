package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which addresses a client goes to, by what the nodes say of themselves. */
class MemberDiscoveryTest {
    @Test
    void redirectsGoToTheGivenEndpointThatReachesTheNode() throws Exception {
        try (FakeCluster cluster = new FakeCluster(3);
                Transport transport = new Transport(cluster::channel)) {
            cluster.advertiseUnreachableNames();
            Router router = new Router(List.of("n1:7420", "n2:7420", "n3:7420"), ClientClock.SYSTEM);
            new MemberDiscovery(transport, router).start();
            await(() -> router.size() == 3
                    && leaderAfter(router, "n1:7420", "inside-n3:7420").equals("n3:7420"));

            assertThat(leaderAfter(router, "n1:7420", "inside-n2:7420")).isEqualTo("n2:7420");
            assertThat(router.size()).isEqualTo(3);
        }
    }

    @Test
    void aLeaderThatWasNotListedMakesTheClientAskForTheMembersAgain() {
        Router router = new Router(List.of("n1:7420"), ClientClock.SYSTEM);
        List<String> asked = new ArrayList<>();
        router.refresh = asked::add;
        router.learn("n2:7420");

        router.leads(leaderAfter(router, "n1:7420", "n4:7420"));
        router.leads("n4:7420");
        router.retain(List.of("n4:7420"));

        assertThat(asked).containsExactly("n4:7420");
        assertThat(router.known()).containsExactly("n1:7420", "n4:7420");
    }

    private static String leaderAfter(Router router, String endpoint, String leaderAddress) {
        boolean unused = router.failed(endpoint, leaderAddress, ClientErrors.unavailable("moved", null));
        return router.target();
    }

    /** A node writes addresses as its operator did. */
    @Test
    void addressesThatDifferInCaseOrByTheDefaultPortAreOne() {
        Router router = new Router(Endpoints.parse("node-1.example,localhost:8420"), ClientClock.SYSTEM);
        router.reaches("node-1.example:7420", "Node-1.Example:7420");
        router.reaches("localhost:8420", "Node-2.Example");
        router.learn("NODE-1.example");
        router.learn("node-2.EXAMPLE:7420");

        assertThat(router.size()).isEqualTo(2);
        assertThat(leaderAfter(router, "node-1.example:7420", "NODE-2.example:7420"))
                .isEqualTo("localhost:8420");
        assertThat(leaderAfter(router, "localhost:8420", "Node-1.EXAMPLE:7420")).isEqualTo("node-1.example:7420");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "walnut_1:7420", "http://n1:7420", "n1:0", "::1:7420"})
    void anAddressThatCannotBeConnectedToIsNeverAskedNext(String malformed) {
        Router router = new Router(List.of("n1:7420", "n2:7420"), ClientClock.SYSTEM);
        router.learn(malformed);
        router.reaches("n1:7420", malformed);

        assertThat(router.size()).isEqualTo(2);
        assertThat(leaderAfter(router, "n1:7420", malformed)).isEqualTo("n2:7420");
        assertThat(leaderAfter(router, "n2:7420", malformed)).isEqualTo("n1:7420");
    }

    /** An endpoint that is a load balancer reaches now this node, now that one. */
    @Test
    void endpointThatNoLongerReachesTheLeaderGivesWayToTheAddressOfTheLeader() {
        Router router = new Router(List.of("balancer:7420"), ClientClock.SYSTEM);
        router.reaches("balancer:7420", "n1:7420");

        assertThat(leaderAfter(router, "balancer:7420", "n1:7420")).isEqualTo("n1:7420");
    }
}
