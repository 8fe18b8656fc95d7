package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static io.walnut.testing.Await.awaitPresent;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogInfo;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The example in client/examples/orders has each order once, whatever is killed. */
@Tag("process")
@ExtendWith(QuickStart.class)
class OrderServiceTest {
    private static final String SOURCE = "../client/examples/orders/OrderService.java";
    private static final String CLASS_PATH = System.getProperty("java.class.path");
    private static final Duration PATIENCE = Duration.ofMinutes(3);

    @TempDir
    Path directory;

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Map<Integer, Process> services = new HashMap<>();
    private final AtomicInteger orders = new AtomicInteger();
    private final AtomicInteger requests = new AtomicInteger();
    private List<Integer> ports = List.of();
    private volatile boolean ordering = true;

    @BeforeEach
    void compile() {
        assertThat(ToolProvider.getSystemJavaCompiler()
                        .run(
                                null,
                                null,
                                null,
                                "--release",
                                "17",
                                "-proc:none",
                                "-cp",
                                CLASS_PATH,
                                "-d",
                                directory.toString(),
                                SOURCE))
                .isZero();
    }

    @AfterEach
    void stop() throws InterruptedException {
        http.shutdownNow();
        for (Process service : services.values()) {
            service.destroyForcibly().waitFor();
        }
    }

    @Test
    void aKilledServiceKnowsItsOrdersAndContinues() throws Exception {
        try (LocalCluster cluster =
                LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(1))) {
            start(cluster, 1);
            for (int i = 0; i < 20; i++) {
                order();
            }
            restart(ports.getFirst(), cluster);
            assertThat(send("PUT", "/orders/1", "1").statusCode()).isEqualTo(200);
            assertThat(send("PUT", "/orders/1", "2").statusCode()).isEqualTo(409);
            assertThat(send("PUT", "/orders/1", "much").statusCode()).isEqualTo(400);
            order();
            assertEachOrderOnce(cluster);
            assertABadOrderIsSetAside(cluster);
        }
    }

    private void assertABadOrderIsSetAside(LocalCluster cluster) throws Exception {
        try (Walnut walnut = Walnut.connect(cluster.endpoints())) {
            byte[] id = "0".getBytes(UTF_8);
            long offset = walnut.append("orders/0", Record.of(id, "much".getBytes(UTF_8)), Record.of(id, id))
                    .firstOffset();
            String totals = "orders=" + (orders.get() + 1) + " ";
            await(
                    "the order after the bad one",
                    PATIENCE,
                    () -> send("GET", "/totals", "").body().startsWith(totals));
            try (LogReader letters = walnut.read("bad-orders", 0)) {
                DeadLetter letter = DeadLetter.of(Objects.requireNonNull(letters.next()));
                assertThat(letter.offset()).isEqualTo(offset);
                assertThat(letter.error()).contains("NumberFormatException", "much");
                assertThat(letters.next()).isNull();
            }
        }
    }

    @Test
    @Tag("slow")
    @Timeout(value = 1, unit = TimeUnit.HOURS)
    void servicesAndLeadersAreKilledAtRandom() throws Exception {
        try (LocalCluster cluster =
                        LocalCluster.create(directory.resolve("cluster"), LocalCluster.Settings.ofNodes(3));
                var threads = Executors.newCachedThreadPool()) {
            start(cluster, 2);
            order(); // the logs exist from now on
            Callable<Boolean> customer = () -> {
                while (ordering) {
                    order();
                }
                return true;
            };
            List<Future<Boolean>> customers =
                    Stream.generate(() -> threads.submit(customer)).limit(4).toList();
            try {
                killAtRandom(cluster, Duration.ofMinutes(Long.getLong("walnut.minutes", 10)));
            } finally {
                ordering = false;
            }
            for (Future<Boolean> each : customers) {
                each.get();
            }
            assertEachOrderOnce(cluster);
            System.out.println(orders + " orders in " + requests + " requests, each once");
        }
    }

    private void killAtRandom(LocalCluster cluster, Duration duration) throws Exception {
        long seed = Long.getLong("walnut.seed", System.nanoTime());
        System.out.println("-Dwalnut.seed=" + seed);
        Random random = new Random(seed);
        int killedServices = 0;
        int killedLeaders = 0;
        try (Walnut walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(PATIENCE)
                .build()) {
            for (long end = System.nanoTime() + duration.toNanos(); System.nanoTime() - end < 0; ) {
                // Each kill waits for progress of the workers, so that it hits them at work.
                long invoiced = walnut.describe("invoices").endOffset() + 1 + random.nextInt(200);
                await(
                        "more invoices",
                        PATIENCE,
                        () -> walnut.describe("invoices").endOffset() >= invoiced);
                String leader = walnut.status().leaderId();
                if (random.nextInt(3) == 0 && !leader.isEmpty()) {
                    cluster.kill(leader);
                    cluster.start(leader);
                    killedLeaders++;
                }
                restart(ports.get(random.nextInt(ports.size())), cluster);
                killedServices++;
            }
        }
        System.out.println("killed " + killedServices + " services and " + killedLeaders + " leaders");
        assertThat(killedLeaders).isPositive();
    }

    private void start(LocalCluster cluster, int instances) throws Exception {
        cluster.start();
        cluster.awaitReady(PATIENCE);
        ports = FreePorts.onLoopback(instances);
        for (int port : ports) {
            restart(port, cluster);
        }
    }

    private void restart(int port, LocalCluster cluster) throws Exception {
        Process before = services.get(port);
        Path output = directory.resolve(port + ".log");
        if (before != null) {
            assertThat(before.isAlive())
                    .as("the service is running; its output: %s", Files.readString(output))
                    .isTrue();
            before.destroyForcibly().waitFor();
        }
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        services.put(
                port,
                new ProcessBuilder(
                                java,
                                "-Xmx128m",
                                "-XX:TieredStopAtLevel=1",
                                "-XX:+UseSerialGC",
                                "-cp",
                                directory + ":" + CLASS_PATH,
                                "OrderService",
                                cluster.endpoints(),
                                Integer.toString(port))
                        .redirectErrorStream(true)
                        .redirectOutput(output.toFile())
                        .start());
    }

    /** Places the next order, whose amount is its number, and then repeats it. */
    private void order() throws Exception {
        String id = Integer.toString(orders.incrementAndGet());
        assertThat(send("PUT", "/orders/" + id, id).statusCode()).isIn(200, 201);
        assertThat(send("PUT", "/orders/" + id, id).statusCode()).isEqualTo(200);
    }

    /** Sends a request to the instances in turn until one of them has served it. */
    private HttpResponse<String> send(String method, String path, String body) throws Exception {
        return awaitPresent("an answer to " + path, PATIENCE, () -> {
            int port = ports.get(requests.incrementAndGet() % ports.size());
            HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                    .method(method, HttpRequest.BodyPublishers.ofString(body))
                    .timeout(Duration.ofSeconds(5))
                    .build();
            try {
                return Optional.of(http.send(request, HttpResponse.BodyHandlers.ofString()))
                        .filter(answer -> answer.statusCode() != 503);
            } catch (IOException e) {
                return Optional.empty();
            }
        });
    }

    private void assertEachOrderOnce(LocalCluster cluster) throws Exception {
        List<Integer> all = IntStream.rangeClosed(1, orders.get()).boxed().toList();
        try (Walnut walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(PATIENCE)
                .build()) {
            assertThat(processedIds(walnut, "orders/")).isEqualTo(all);
            assertThat(processedIds(walnut, "invoices")).isEqualTo(all);
        }
        long cents = all.stream().mapToLong(id -> id).sum();
        assertThat(send("GET", "/totals", "").body()).isEqualTo("orders=" + all.size() + " cents=" + cents + "\n");
    }

    /** Waits until the logs with this prefix are processed, and returns the sorted ids in them. */
    private static List<Integer> processedIds(Walnut walnut, String prefix) throws Exception {
        List<Integer> ids = new ArrayList<>();
        for (LogInfo log : walnut.list(prefix)) {
            await(
                    "the end of " + log.name(),
                    PATIENCE,
                    () -> walnut.cursors(log.name()).stream().anyMatch(cursor -> cursor.lag() == 0));
            try (LogReader reader = walnut.read(log.name(), 0)) {
                reader.forEach(
                        order -> ids.add(Integer.valueOf(new String(order.key().orElseThrow(), UTF_8))));
            }
        }
        Collections.sort(ids);
        return ids;
    }
}
