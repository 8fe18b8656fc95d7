package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.node.Node;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows docs/develop/web-hooks.md with its command, its rules, its configuration for a real nginx, and its consumer. */
@Tag("slow")
class WebHookGuideTest {
    private static final String SECRET = "shared with the sender";
    private static final String TOKEN = "token-of-the-sender";
    private static final int EVENTS_BETWEEN_STEPS = 20;

    @TempDir
    Path directory;

    private final List<Process> processes = new ArrayList<>();
    private final List<String> sent = new CopyOnWriteArrayList<>();
    private volatile boolean stopping;

    @AfterEach
    void stop() {
        stopping = true;
        processes.forEach(Process::destroyForcibly);
    }

    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    void signedDeliveriesAreStoredOnceThroughARollingRestart() throws Exception {
        if (!Files.isExecutable(Path.of("/usr/sbin/nginx"))) {
            Prerequisites.missing("nginx is not installed");
        }
        String access = block("yaml") + "tokens: [{who: 'client:github', sha256: '"
                + Hashing.sha256().hashString(TOKEN, UTF_8) + "'}]";
        try (SecureCluster cluster = new SecureCluster(directory, 3, access)) {
            Node[] nodes = {start(cluster, 1), start(cluster, 2), start(cluster, 3)};
            Path admin = cluster.issue("admin:root");
            String[] command = block("sh")
                    .replace("\\\n", "")
                    .replaceFirst("walnut", "")
                    .strip()
                    .split(" +", -1);
            var terminal = new Terminal(
                    InputStream.nullInputStream(), System.out, System.err, false, (_, _) -> cluster.client(admin));
            assertThat(WalnutCli.commandLineFor(terminal, command).execute(command))
                    .isZero();

            URI url = URI.create(block("text")
                    .strip()
                    .replace("hooks.example.com", "127.0.0.1:" + startNginx(cluster))
                    .replace("TOKEN", TOKEN));
            try (HttpClient http = HttpClient.newBuilder()
                    .sslContext(cluster.context(cluster.anonymous()))
                    .build()) {
                var sender = new FutureTask<>(() -> sendUntilStopped(http, url));
                Thread.startVirtualThread(sender);
                for (int n = 1; n <= 3; n++) {
                    awaitMoreEvents(sender);
                    nodes[n - 1].close();
                    awaitMoreEvents(sender);
                    nodes[n - 1] = start(cluster, n);
                    HttpRequest probe = HttpRequest.newBuilder(
                                    URI.create("https://127.0.0.1:" + cluster.port(n, "rest") + "/readyz"))
                            .build();
                    await(() -> http.send(probe, BodyHandlers.discarding()).statusCode() == 200);
                }
                awaitMoreEvents(sender);
                stopping = true;
                sender.get();
                assertThat(deliver(http, url, "forgery", "{}", "a guess").statusCode())
                        .isEqualTo(200);
            }

            try (Walnut walnut = cluster.client(admin).build()) {
                assertThat(walnut.partitioned("github").describe().topic().recordCount())
                        .isEqualTo(sent.size() + 1);
            }
            List<String> expected = new ArrayList<>(List.of("forged {}"));
            sent.forEach(body -> expected.add("verified " + body));
            assertThat(consume(cluster, expected.size())).containsExactlyInAnyOrderElementsOf(expected);
            assertThat(Files.readString(directory.resolve("hooks.log"))
                            + Files.readString(directory.resolve("hooks-errors.log"))
                            + cluster.audit(1))
                    .contains("/v1/hooks/github")
                    .doesNotContain(TOKEN);
        }
    }

    private static String block(String language) throws IOException {
        Matcher block = Pattern.compile("(?s)```" + language + "\n(.*?)```")
                .matcher(Files.readString(Path.of("../../docs/develop/web-hooks.md")));
        assertThat(block.find()).isTrue();
        return block.group(1);
    }

    private static Node start(SecureCluster cluster, int n) throws Exception {
        return cluster.start(
                n, Map.of("rest.port", "" + cluster.port(n, "rest"), "kafka.port", "" + cluster.port(n, "kafka")));
    }

    /** Returns its port. */
    private int startNginx(SecureCluster cluster) throws Exception {
        int port = FreePorts.onLoopback(1).getFirst();
        String http = block("nginx")
                .replace("listen 443", "listen 127.0.0.1:" + port)
                .replace("/etc/nginx/hooks", cluster.issue("client:nginx").toString())
                .replace("/etc/nginx/walnut", cluster.anonymous().toString())
                .replace("/var/log/nginx", directory.toString());
        for (int n = 1; n <= 3; n++) {
            http = http.replace(":" + (7415 + 10 * n) + " ", ":" + cluster.port(n, "rest") + " ");
        }
        String paths = Stream.of("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
                .map(kind -> kind + "_temp_path " + kind + ";")
                .collect(Collectors.joining());
        Path file = Files.writeString(
                directory.resolve("nginx.conf"),
                "daemon off; master_process off; pid nginx.pid; events {} http { access_log off;" + paths + http + "}");
        Process nginx = new ProcessBuilder(
                        "/usr/sbin/nginx", "-e", "stderr", "-p", directory.toString(), "-c", file.toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        processes.add(nginx);
        await(() -> Files.exists(directory.resolve("nginx.pid")) || !nginx.isAlive());
        assertThat(nginx.isAlive()).isTrue();
        return port;
    }

    private Void sendUntilStopped(HttpClient http, URI url) throws Exception {
        for (int event = 0; !stopping; event++) {
            // Any parser would change the spaces, the escape or the number.
            String body = "{ \"repository\":{\"full_name\" : \"acme/r%d\"},\t\"by\": \"Zoë \\u00e9\", \"n\": %d.10 }"
                    .formatted(event % 7, event);
            HttpResponse<String> first = deliver(http, url, "delivery-" + event, body, SECRET);
            HttpResponse<String> second = deliver(http, url, "delivery-" + event, body, SECRET);
            assertThat(List.of(first.statusCode(), second.statusCode()))
                    .as(first.body() + second.body())
                    .containsOnly(200);
            assertThat(second.body()).contains("\"duplicate\":true");
            sent.add(body);
        }
        return null;
    }

    private static HttpResponse<String> deliver(HttpClient http, URI url, String id, String body, String secret)
            throws Exception {
        return http.send(
                HttpRequest.newBuilder(url)
                        .header("Content-Type", "application/json")
                        .header("X-GitHub-Event", "push")
                        .header("X-GitHub-Delivery", id)
                        .header(
                                "X-Hub-Signature-256",
                                "sha256="
                                        + Hashing.hmacSha256(secret.getBytes(UTF_8))
                                                .hashString(body, UTF_8))
                        .POST(HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                BodyHandlers.ofString());
    }

    private void awaitMoreEvents(FutureTask<Void> sender) throws Exception {
        int wanted = sent.size() + EVENTS_BETWEEN_STEPS;
        await(() -> sent.size() >= wanted || sender.isDone());
        if (sender.isDone()) {
            sender.get();
        }
    }

    private List<String> consume(SecureCluster cluster, int lines) throws Exception {
        String script = block("python")
                .replace(":7423", ":" + cluster.port(1, "kafka"))
                .replace("certs/builds", cluster.issue("client:builds").toString());
        var command = new ProcessBuilder("/usr/bin/python3", "-X", "utf8", "-c", script)
                .redirectError(ProcessBuilder.Redirect.INHERIT);
        command.environment().put("WEBHOOK_SECRET", SECRET);
        Process consumer = command.start();
        processes.add(consumer);
        return CompletableFuture.supplyAsync(
                        () -> consumer.inputReader(UTF_8).lines().limit(lines).toList())
                .get(3, TimeUnit.MINUTES);
    }
}
