package io.walnut.chaos.example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.chaos.sim.SimCluster;
import io.walnut.chaos.sim.WalnutCluster;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The manual shows the body of each test. They share a cluster. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@WalnutCluster(nodes = 3, config = "raft.election-timeout=2s")
class RecoveryExampleTest {
    private final SimCluster cluster;
    private final Walnut walnut;
    private final Record record = Record.of("hello".getBytes(UTF_8));

    RecoveryExampleTest(SimCluster cluster) {
        this.cluster = cluster;
        this.walnut = cluster.client();
    }

    @Test
    void aCrashLosesNothing() {
        walnut.createLog("orders");
        walnut.append("orders", record);
        cluster.nodes().forEach(cluster::crash);
        cluster.nodes().forEach(cluster::start);
        cluster.awaitReady();
        assertThat(walnut.describe("orders").endOffset()).isEqualTo(1);
    }

    @Test
    void anIdempotencyKeyMakesARetryOverHttpSafe() throws Exception {
        walnut.createLog("payments");
        URI uri = cluster.restUri("n1").resolve("/v1/records/payments");
        HttpRequest pay = HttpRequest.newBuilder(uri)
                .header("Idempotency-Key", "payment-17")
                .POST(BodyPublishers.ofString("12 EUR"))
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            Future<Void> lost = cluster.loseNextAnswer("payments");
            assertThatThrownBy(() -> http.send(pay, BodyHandlers.ofString())).isInstanceOf(IOException.class);
            assertThat(http.send(pay, BodyHandlers.ofString()).body()).contains("\"duplicate\":true");
            assertThat(lost).isDone();
        }
    }

    @Test
    void fullDisksRefuseAppendsUntilTheyAreFreed() throws Exception {
        walnut.createLog("uploads");
        URI uri = cluster.restUri("n1").resolve("/v1/records/uploads");
        HttpRequest upload = HttpRequest.newBuilder(uri)
                .POST(BodyPublishers.ofString("photo"))
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            cluster.fillDisks();
            assertThat(http.send(upload, BodyHandlers.ofString()).statusCode()).isEqualTo(507);
            cluster.freeDisks();
            assertThat(http.send(upload, BodyHandlers.ofString()).body()).contains("\"first_offset\":0");
        }
    }

    @Test
    void recordsExpireWhenADayPasses() {
        walnut.createLog("visits", LogSettings.KEEP_ALL.withMaxAge(Duration.ofHours(12)));
        walnut.append("visits", record);
        cluster.advanceTime(Duration.ofDays(1));
        assertThat(walnut.describe("visits").startOffset()).isEqualTo(1);
    }
}
