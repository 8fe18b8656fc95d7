package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A real Chromium against three node processes behind a load balancer. */
@Tag("full")
class RestBrowserTest {
    private static final int RECORDS = 300;

    private static final String FOREIGN_PAGE = """
    const url = 'NODE/v1/records/visits';
    const attempt = options => fetch(url, options).then(response => response.type, () => 'blocked');
    const results = [
      await attempt({method: 'POST', body: 'simple'}),
      await attempt({method: 'POST', body: 'hidden', mode: 'no-cors', referrerPolicy: 'no-referrer'}),
      await attempt({method: 'POST', body: '{}', headers: {'Content-Type': 'application/json'}}),
      await attempt({method: 'GET'}),
    ];
    document.body.innerHTML = `<iframe name="f"></iframe><form method="post" target="f" action="${url}"><input name="a"></form>`;
    document.querySelector('iframe').onload = () => report(results.join());
    document.forms[0].submit();
    """;

    private static final String REPORTS = """
    const show = record => report(`${record.offset}=${record.value}`);
    events.addEventListener('start', () => report('start'), {once: true});
    let connections = 0;
    events.onopen = () => connections++;
    events.onerror = async () => {
      if (events.readyState !== EventSource.CLOSED) return;
      report('closed after ' + (connections > 1 ? 'a reconnect' : 'one connection'));
      const headers = {'Content-Type': 'application/json', 'Idempotency-Key': 'click-1'};
      const response = await fetch('NODE/v1/records/clicks', {method: 'POST', headers, body: '{}'});
      report('appended up to ' + (await response.json()).next_offset);
    };
    """;

    @Test
    @Timeout(value = 8, unit = TimeUnit.MINUTES)
    @Tag("slow")
    void aListedPageFollowsALogThroughTheDeathOfTheLeaderAndAForeignOneCannotAppend(@TempDir Path directory)
            throws Exception {
        var settings = LocalCluster.Settings.ofNodes(3).rest().with("raft.election-timeout", "5s");
        try (ChromiumPage page = new ChromiumPage(directory.resolve("listed"));
                LocalCluster cluster =
                        LocalCluster.create(directory.resolve("nodes"), settings.with("rest.origins", page.origin()))) {
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            // The page closes before the nodes, so that Chromium has ended when its files are deleted.
            try (page;
                    Walnut walnut =
                            cluster.client().deadline(Duration.ofSeconds(90)).build()) {
                walnut.createLog("visits");
                walnut.createLog("clicks");
                // Now, because the first idempotency key needs all members to switch the version of the state.
                walnut.append(
                        "clicks", io.walnut.client.AppendCondition.idempotencyKey("click-0"), Record.of(new byte[0]));
                try (ChromiumPage foreign = new ChromiumPage(directory.resolve("foreign"))) {
                    foreign.run(FOREIGN_PAGE.replace("NODE", "http://127.0.0.1:" + cluster.restPort("n1")));
                    assertThat(foreign.nextReport()).isEqualTo("blocked,blocked,blocked,blocked");
                }
                assertThat(walnut.describe("visits").endOffset()).isZero();
                follow(page, cluster, walnut);
            }
        }
    }

    private static void follow(ChromiumPage page, LocalCluster cluster, Walnut walnut) throws Exception {
        String leader = walnut.status().leaderId();
        List<Integer> ports = new ArrayList<>();
        for (NodeLayout node : cluster.nodes()) {
            ports.add(node.id().equals(leader) ? 0 : ports.size(), cluster.restPort(node.id()));
        }
        try (TcpBalancer balancer = new TcpBalancer(ports)) {
            page.run((scriptOfTheGuide() + REPORTS).replace("NODE", balancer.url()));
            assertThat(page.nextReport()).isEqualTo("start");
            for (int i = 0; i < RECORDS; i++) {
                var append = walnut.appendAsync("visits", Record.of(("visit " + i).getBytes(UTF_8)));
                if (i == RECORDS / 3) {
                    cluster.kill(leader);
                }
                var _ = append.get();
            }
            walnut.seal("visits");
            for (int i = 0; i < RECORDS; i++) {
                assertThat(page.nextReport()).isEqualTo(i + "=visit " + i);
            }
            assertThat(page.nextReport()).isEqualTo("closed after a reconnect");
            assertThat(page.nextReport()).isEqualTo("appended up to 2");
        }
    }

    private static String scriptOfTheGuide() throws IOException {
        String script = Files.readString(Path.of("../../docs/develop/http.md"))
                .split("```js\n", 2)[1]
                .split("```", 2)[0];
        assertThat(script).contains("http://localhost:7425");
        return script.replace("http://localhost:7425", "NODE");
    }
}
