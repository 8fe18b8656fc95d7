package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.store.StoreProxy;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.node.Node;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Runs the nodes as processes that archive to a real S3 server, through a {@link StoreProxy}. */
public final class TieredCluster implements Cluster, ArchiveStore {
    public static final String KIND = "tiered";
    private static final int SCRAPE_TIMEOUT_MS = 30_000;

    /** Packs are written, joined, rewritten and deleted every second, and the cache is too small to hide a missing one. */
    private static final Map<String, String> SETTINGS = Map.of(
            "tier.interval",
            "50ms",
            "tier.max-delay",
            "200ms",
            "tier.delete-delay",
            "500ms",
            "tier.pack-size",
            "1MiB",
            "tier.block-size",
            "16KiB",
            "tier.cache-size",
            "128KiB",
            "tier.read-timeout",
            "3s",
            "tier.s3.timeout",
            "2s",
            "tier.scrub-rate",
            "64KiB",
            "tier.scrub-interval",
            "10s");

    /** Creates clusters of this kind. */
    public static final class Kind implements ClusterBackend {
        @Override
        public String name() {
            return KIND;
        }

        @Override
        public String text() {
            return "processes of this machine that archive their logs to an S3 server, whose requests can fail";
        }

        @Override
        public Optional<String> missing() {
            return SeaweedFs.program().isPresent() ? Optional.empty() : Optional.of(SeaweedFs.MISSING);
        }

        @Override
        public Set<Class<?>> abilities() {
            Set<Class<?>> abilities = ProcessCluster.processAbilities();
            abilities.add(ArchiveStore.class);
            return abilities;
        }

        @Override
        public Cluster create(Path directory, int nodes, long seed, boolean kafka) throws IOException {
            LocalCluster.Settings settings = NodeSettings.of(nodes, seed);
            return new TieredCluster(
                    LocalCluster.create(directory, kafka ? settings.kafka().rest() : settings));
        }
    }

    private final LocalCluster local;
    private final ProcessCluster processes;
    private final SeaweedFs server;
    private final StoreProxy proxy;

    private TieredCluster(LocalCluster local) throws IOException {
        this.local = local;
        this.processes = new ProcessCluster(local);
        try {
            this.server = SeaweedFs.startWithPublicReads(local.directory().resolve("s3"));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while the S3 server was starting", e);
        }
        this.proxy = new StoreProxy(server.port());
    }

    @Override
    public String kind() {
        return KIND;
    }

    @Override
    public List<Node> nodes() {
        return processes.nodes();
    }

    @Override
    public <A> Optional<A> ability(Class<A> ability) {
        return ability == ArchiveStore.class ? Optional.of(ability.cast(this)) : processes.ability(ability);
    }

    @Override
    public void start(Node node) throws IOException {
        Map<String, String> settings = new HashMap<>(SETTINGS);
        settings.putAll(server.tierSettings());
        settings.put("tier.s3.endpoint", proxy.endpoint(node.id()));
        processes.start(node, NodeSettings.asVariables(settings));
    }

    @Override
    public void awaitReady(Duration timeout) throws IOException, InterruptedException {
        processes.awaitReady(timeout);
    }

    @Override
    public StoreProxy proxy() {
        return proxy;
    }

    @Override
    public Map<String, Long> objects() throws IOException {
        Map<String, Long> packs = new HashMap<>(server.objects());
        packs.keySet().removeIf(name -> name.contains("lineage/"));
        return packs;
    }

    @Override
    public Inventory expectedBy(Node node) throws IOException {
        NodeLayout layout = local.node(node.id());
        URLConnection scrape = URI.create("http://" + layout.host() + ":" + layout.httpPort() + "/metrics")
                .toURL()
                .openConnection();
        scrape.setReadTimeout(SCRAPE_TIMEOUT_MS);
        try (InputStream in = scrape.getInputStream()) {
            String metrics = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            return new Inventory(value(metrics, "walnut_tier_packs"), value(metrics, "walnut_tier_size_bytes"));
        }
    }

    private static long value(String metrics, String name) throws IOException {
        return metrics.lines()
                .filter(line -> line.startsWith(name + " "))
                .map(line -> (long) Double.parseDouble(line.substring(name.length())))
                .findAny()
                .orElseThrow(() -> new IOException("the node has no metric " + name));
    }

    @Override
    public void close() throws IOException {
        try (server;
                proxy) {
            processes.close();
        }
    }
}
