package io.walnut.node.rest;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class RestFailoverTest {
    @Test
    void changesGoToTheNextLeaderAndWithoutOneAnEventSourceReconnects(@TempDir Path directory) throws Exception {
        try (RestCluster cluster = new RestCluster(directory, 3)) {
            int leader = cluster.leader();
            RestCalls api = cluster.at((leader + 1) % 3);
            api.put("logs/a").expect(201);
            cluster.nodes.get(leader).stop();
            cluster.client.createLog("waits-for-the-election");
            api.post("records/a", "x").expect(200);
            assertThat(api.get("records/a").values()).containsExactly("x");

            cluster.nodes.get((leader + 2) % 3).close();
            try (var events = api.tail("a", "Accept", "text/event-stream", "Last-Event-ID", "1:0")) {
                var problem = events.next("problem");
                assertThat(problem.id()).isEqualTo("1:0");
                assertThat(problem.data().path("status").asInt()).isEqualTo(503);
            }
            assertThat(api.get("records/a?consistency=committed").values()).containsExactly("x");
        }
    }
}
