package io.walnut.chaos.sim;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.network.LinkProxy;
import io.walnut.chaos.cluster.network.Network.Trouble;
import io.walnut.client.Walnut;
import io.walnut.node.Main;
import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;

/**
 * The machines of the guide to standbys, as nodes in this process: host1 to host3 in one region, and far1 to far3 in the other. Bytes
 * between the regions take 80 ms in each direction.
 */
final class StandbyRegions implements AutoCloseable {
    static final List<String> HOME = List.of("host1", "host2", "host3");
    private static final List<String> MACHINES = List.of("host1", "host2", "host3", "far1", "far2", "far3");
    private static final List<String> PORTS = List.of("client", "peer", "http", "kafka");
    private static final Trouble DELAY = new Trouble.Delay(Duration.ofMillis(80), Duration.ZERO);

    private final Path root;
    private final String commonSettings;
    private final List<Integer> ports = FreePorts.onLoopback(MACHINES.size() * PORTS.size());
    private final Map<String, LinkProxy> links = new HashMap<>();
    private final Map<String, Node> running = new HashMap<>();
    private final List<Throwable> failures = new CopyOnWriteArrayList<>();

    StandbyRegions(Path root, String commonSettings) throws IOException {
        this.root = root;
        this.commonSettings = commonSettings;
        for (String machine : MACHINES) {
            Files.createDirectories(root.resolve(machine));
            LinkProxy link = new LinkProxy(
                    "127.0.0.1", new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port(machine, "peer")), 0);
            link.set(DELAY, DELAY);
            links.put(machine, link);
        }
    }

    private int port(String machine, String kind) {
        return ports.get(MACHINES.indexOf(machine) * PORTS.size() + PORTS.indexOf(kind));
    }

    String address(String machine, String kind) {
        return "127.0.0.1:" + port(machine, kind);
    }

    Path file(String machine, String name) {
        return root.resolve(machine).resolve(name.replace("/var/lib/walnut", "data"));
    }

    private Map<String, String> ownSettings(String machine) {
        Map<String, String> keys =
                new HashMap<>(Map.of("node.data-dir", file(machine, "data").toString()));
        PORTS.forEach(kind -> keys.put(kind + ".port", "" + port(machine, kind)));
        return keys;
    }

    /** Writes the machine's {@code walnut.yaml}. */
    void configure(String machine, String yaml) throws IOException {
        StringBuilder text = new StringBuilder(commonSettings).append(resolve(yaml, HOME.contains(machine)));
        ownSettings(machine).forEach((key, value) -> text.append(key + ": " + value + "\n"));
        Files.writeString(file(machine, "walnut.yaml"), text);
    }

    /** Replaces the addresses of the guide with those that the nodes of one region use. */
    private String resolve(String text, boolean atHome) {
        return Pattern.compile("(\\w+)(:7421)?:7420").matcher(text).replaceAll(match -> {
            String machine = match.group(1);
            int peer = HOME.contains(machine) == atHome
                    ? port(machine, "peer")
                    : Objects.requireNonNull(links.get(machine)).port();
            return "127.0.0.1:" + (match.group(2) == null ? "" : peer + ":") + port(machine, "client");
        });
    }

    /** Runs a line like {@code walnut ... # on MACHINE}, and returns its output without the tables. */
    String run(String line) throws ConfigException, StartException {
        String[] parts = line.split("# on ", -1);
        String machine = parts.length > 1 ? parts[1] : "";
        List<String> words = new ArrayList<>(List.of(
                resolve(parts[0], line.contains("--endpoints host")).strip().split(" +")));
        assertThat(words.removeFirst()).isEqualTo("walnut");
        int config = words.indexOf("--config") + 1;
        if (config > 0) {
            words.set(config, file(machine, words.get(config)).toString());
        }
        if (!words.getFirst().equals("server")) {
            StringWriter text = new StringWriter();
            int exitCode = Main.commandLine()
                    .setOut(new PrintWriter(text))
                    .setErr(new PrintWriter(text))
                    .execute(words.toArray(String[]::new));
            assertThat(exitCode).as("%s: %s", line, text).isZero();
            return text.toString();
        }
        var server = Main.commandLine().parseArgs(words.toArray(String[]::new)).subcommand();
        Map<String, String> flags = new HashMap<>(server.matchedOptionValue("--set", Map.<String, String>of()));
        if (!Files.exists(file(machine, "walnut.yaml"))) {
            flags.putAll(ownSettings(machine)); // it uses a copy of another machine's file
        }
        running.put(machine, Node.start(NodeConfig.load(Path.of(words.get(config)), Map.of(), flags), failures::add));
        return "";
    }

    Walnut connect(String machine) {
        return Walnut.builder()
                .endpoints(address(machine, "client"))
                .deadline(Duration.ofMinutes(1))
                .build();
    }

    void awaitReady() throws Exception {
        await(
                "all nodes to be ready",
                () -> running.values().stream().allMatch(node -> node.health().ready()));
    }

    /** Returns the highest value that a running node reports for a series, or -1. */
    double metric(String series) throws IOException, InterruptedException {
        StringBuilder text = new StringBuilder();
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (String machine : running.keySet()) {
                URI uri = URI.create("http://" + address(machine, "http") + "/metrics");
                text.append(http.send(
                                HttpRequest.newBuilder(uri)
                                        .timeout(Duration.ofMinutes(1))
                                        .build(),
                                HttpResponse.BodyHandlers.ofString())
                        .body());
            }
        }
        return text.toString()
                .lines()
                .filter(line -> line.startsWith(series + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
                .max()
                .orElse(-1);
    }

    void stop(String machine) {
        Objects.requireNonNull(running.remove(machine)).close();
    }

    @Override
    public void close() throws IOException {
        List.copyOf(running.keySet()).forEach(this::stop);
        for (LinkProxy link : links.values()) {
            link.close();
        }
        assertThat(failures).isEmpty();
    }
}
