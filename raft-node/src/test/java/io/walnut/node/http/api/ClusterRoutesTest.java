package io.walnut.node.http.api;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.transport.wire.Lane;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The routes about the cluster, and what a node without TLS shows by default. */
@Tag("full")
class ClusterRoutesTest {
    private static final Map<String, String> ALL = Map.of("http.console", "all");

    @TempDir
    Path directory;

    @Test
    void aFollowerShowsTheWholeClusterAlsoAfterItHasLostItsLeader() throws Exception {
        try (PlainNodes nodes = new PlainNodes(directory, 3);
                Walnut walnut = nodes.client()) {
            for (int n = 1; n <= 3; n++) {
                nodes.start(n, ALL);
            }
            walnut.createLog("orders");
            walnut.append("orders", Record.of(new byte[] {'x'}));
            int leader = Integer.parseInt(walnut.status().leaderId().substring(1));
            int follower = leader % 3 + 1;
            int other = follower % 3 + 1;
            await("the follower hears all", () -> {
                JsonNode cluster = nodes.api(follower, "cluster").ok();
                return cluster.at("/leadership/ok").asBoolean()
                        && cluster.findValuesAsText("lag_entries").equals(List.of("0", "0", "0"));
            });
            await("the follower reports the leader's append", () -> {
                JsonNode traffic = nodes.api(follower, "traffic").ok();
                return traffic.findValuesAsText("appended_records").contains("1")
                        && traffic.findValues("append_counts").toString().contains("1");
            });
            assertThat(nodes.api(follower, "explain/can-stop?node=n1,n2")
                            .ok()
                            .get("answer")
                            .asText())
                    .startsWith("no: stopping n1, n2 leaves");

            nodes.stop(leader);
            await(
                    "an alarm is raised",
                    () -> nodes.api(follower, "alarms")
                            .ok()
                            .findValuesAsText("kind")
                            .contains("unreachable"));
            nodes.stop(other);
            await(
                    "the follower is alone",
                    () -> nodes.api(follower, "cluster").body().contains("but only 1 answered"));

            JsonNode cluster = nodes.api(follower, "cluster").ok();
            assertThat(cluster.get("leader").asText()).isEmpty();
            assertThat(cluster.at("/members/" + (leader - 1) + "/answers").asBoolean(true))
                    .isFalse();
            await(
                    "the records are marked",
                    () -> nodes.api(follower, "records?log=orders").ok().has("stale"));
            assertThat(nodes.api(follower, "records?log=orders").ok().findValuesAsText("value"))
                    .containsExactly("x");
            assertThat(nodes.api(follower, "segments").ok().findValuesAsText("kind"))
                    .containsExactly("active");
        }
    }

    @Test
    void aMemberThatHangsIsReportedAndNotAskedAgainMeanwhile() throws Exception {
        AtomicInteger questions = new AtomicInteger();
        try (PlainNodes nodes = new PlainNodes(directory, 2)) {
            nodes.start(2, ALL, (call, next) -> {
                if (call.lane() == Lane.BULK && call.request().toString().contains("report")) {
                    questions.incrementAndGet();
                    return new CompletableFuture<>();
                }
                return next.handle(call);
            });
            nodes.start(1, ALL);

            await(
                    "n2 is silent",
                    () -> nodes.api(1, "cluster").body().contains("no answer within 1 s") && questions.get() > 0);
            for (int i = 0; i < 5; i++) {
                assertThat(nodes.api(1, "cluster").ok().findValuesAsText("answers"))
                        .containsExactly("true", "false");
            }

            assertThat(questions).hasValue(1);
        }
    }

    @Test
    void withoutTlsNoLogIsShownUnlessTheOperatorSaysSo() throws Exception {
        try (PlainNodes nodes = new PlainNodes(directory, 2);
                Walnut walnut = nodes.client()) {
            nodes.start(1, Map.of());
            nodes.start(2, Map.of("http.console", "none"));
            walnut.createLog("private");
            walnut.append("private", Record.of(new byte[1]));
            await(
                    "the status names the log",
                    () -> walnut.status()
                            .disk()
                            .filter(disk -> !disk.oldestLog().isEmpty())
                            .isPresent());

            for (String route : List.of("logs", "log?log=private", "records?log=private")) {
                assertThat(nodes.api(1, route).status()).isEqualTo(403);
                assertThat(nodes.api(1, route).body()).contains("set http.console to all");
            }
            await(
                    "both have measured their disks",
                    () -> nodes.api(1, "cluster").ok().findValues("wal_bytes").size() == 2);
            for (String route : List.of("session", "cluster", "traffic", "alarms", "segments", "explain/disk")) {
                assertThat(nodes.api(1, route).ok().toString()).doesNotContain("private");
            }
            assertThat(nodes.send(2, "GET /", "").status()).isEqualTo(404);
            assertThat(nodes.api(2, "session").status()).isEqualTo(404);
            assertThat(nodes.send(2, "GET /livez", "").status()).isEqualTo(200);
        }
    }
}
