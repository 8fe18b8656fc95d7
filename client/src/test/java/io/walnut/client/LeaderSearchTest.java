package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LeaderSearchTest {
    @Test
    void aLeaderThatIsElectedDuringTheSearchIsFoundPastANodeThatHangs() throws Exception {
        try (FakeCluster cluster = new FakeCluster(3);
                Transport transport = cluster.simulatedTransport()) {
            Router router = new Router(Endpoints.parse(cluster.endpoints()), ClientClock.SYSTEM);
            CompletableFuture<String> found = new CompletableFuture<>();
            cluster.silence("n2:7420");

            new LeaderSearch(transport, router).after("n1:7420", () -> found.complete(router.target()));
            cluster.clock.sleep(TimeUnit.MILLISECONDS.toNanos(100));
            assertThat(found).isNotDone();
            assertThat(router.target()).isEqualTo("n1:7420");
            cluster.leader("n3:7420");

            cluster.clock.sleep(TimeUnit.MILLISECONDS.toNanos(100));
            assertThat(router.target()).isEqualTo("n3:7420");
            assertThat(found.get()).isEqualTo("n3:7420");
        }
    }
}
