package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class LeaderSearchTest {
    @Test
    void aLeaderThatIsElectedDuringTheSearchIsFoundPastANodeThatHangs() throws Exception {
        try (FakeCluster cluster = new FakeCluster(3);
                Transport transport = new Transport(cluster::channel)) {
            Router router = new Router(Endpoints.parse(cluster.endpoints()));
            CompletableFuture<String> found = new CompletableFuture<>();
            cluster.silence("n2:7420");
            MemberDiscovery.status(transport, "n3:7420").get(); // loads the classes

            new LeaderSearch(transport, router).after("n1:7420", () -> found.complete(router.target()));
            assertThatThrownBy(() -> found.get(100, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
            cluster.leader("n3:7420");

            assertThat(found).succeedsWithin(Duration.ofSeconds(30)).isEqualTo("n3:7420");
        }
    }
}
