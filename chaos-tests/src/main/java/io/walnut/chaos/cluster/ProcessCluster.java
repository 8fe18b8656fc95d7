package io.walnut.chaos.cluster;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.node.Node;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;

/** Runs the nodes as processes of this machine, on its loopback address. */
public final class ProcessCluster implements Cluster, Processes, DataFiles, Outputs {
    public static final String KIND = "process";

    /** Returns the abilities of every cluster whose nodes are processes of this machine. */
    static Set<Class<?>> processAbilities() {
        Set<Class<?>> abilities =
                new HashSet<>(List.of(Processes.class, Restarts.class, DataFiles.class, Outputs.class));
        if (WallClock.possible()) {
            abilities.add(Clocks.class);
        }
        return abilities;
    }

    /** Creates clusters of this kind. */
    public static final class Kind implements ClusterBackend {
        private final int firstPort;

        /** Uses free ports. */
        public Kind() {
            this(0);
        }

        private Kind(int firstPort) {
            this.firstPort = firstPort;
        }

        @Override
        public ClusterBackend withFirstPort(int port) {
            return new Kind(port);
        }

        @Override
        public String name() {
            return KIND;
        }

        @Override
        public String text() {
            return "processes of this machine on loopback: they can be killed and paused, their clocks set, their files damaged";
        }

        @Override
        public Optional<String> missing() {
            return Optional.empty();
        }

        @Override
        public Set<Class<?>> abilities() {
            return processAbilities();
        }

        @Override
        public Cluster create(Path directory, int nodes, long seed, boolean kafka) throws IOException {
            LocalCluster.Settings settings = NodeSettings.of(nodes, seed).firstPort(firstPort);
            return new ProcessCluster(
                    LocalCluster.create(directory, kafka ? settings.kafka().rest() : settings));
        }
    }

    private final LocalCluster local;
    private final List<Node> nodes;
    private final WallClocks clocks = new WallClocks();

    /**
     * Creates a cluster without starting its nodes.
     *
     * @param directory absent or empty
     */
    public ProcessCluster(Path directory, int size) throws IOException {
        this(LocalCluster.create(directory, NodeSettings.of(size, 0)));
    }

    /** Takes ownership of a cluster that has settings of its own. */
    public ProcessCluster(LocalCluster local) throws IOException {
        this.local = local;
        this.nodes = nodesOf(local);
        for (NodeLayout layout : local.nodes()) {
            clocks.add(layout.id(), clock(layout));
        }
    }

    private static Path clock(NodeLayout layout) {
        return layout.directory().resolve("clock");
    }

    private static List<Node> nodesOf(LocalCluster local) throws IOException {
        String[] kafka = local.kafkaEndpoints().split(",", -1);
        List<Node> nodes = new ArrayList<>();
        for (NodeLayout layout : local.nodes()) {
            nodes.add(new Node(
                    layout.id(),
                    layout.endpoint(),
                    kafka.length == local.nodes().size() ? kafka[nodes.size()] : "",
                    local.restPort(layout.id()) > 0
                            ? "http://" + layout.host() + ":" + local.restPort(layout.id())
                            : ""));
        }
        return List.copyOf(nodes);
    }

    @Override
    public String kind() {
        return KIND;
    }

    @Override
    public List<Node> nodes() {
        return nodes;
    }

    @Override
    public <A> Optional<A> ability(Class<A> ability) {
        if (ability == Clocks.class) {
            return clocks.isEmpty() ? Optional.empty() : Optional.of(ability.cast(clocks));
        }
        return ability.isInstance(this) ? Optional.of(ability.cast(this)) : Optional.empty();
    }

    @Override
    public void start(Node node) throws IOException {
        start(node, Map.of());
    }

    synchronized void start(Node node, Map<String, String> variables) throws IOException {
        if (!local.running(node.id())) {
            Map<String, String> environment = new HashMap<>(NodeSettings.environment(nodes.size()));
            if (!node.kafkaEndpoint().isEmpty()) {
                environment.put(NodeSettings.RACK_VARIABLE, node.id());
            }
            environment.putAll(variables);
            if (!clocks.isEmpty()) {
                environment.putAll(WallClock.environment(clock(local.node(node.id()))));
            }
            local.start(node.id(), environment);
        }
    }

    @Override
    public synchronized OptionalLong pid(Node node) throws IOException {
        return local.pid(node.id());
    }

    @Override
    public synchronized void kill(Node node) throws IOException {
        local.kill(node.id());
    }

    @Override
    public synchronized void stop(Node node) throws IOException {
        local.stop(node.id());
    }

    @Override
    public synchronized void pause(Node node) throws IOException {
        local.signal(node.id(), "STOP");
    }

    @Override
    public synchronized void resume(Node node) throws IOException {
        local.signal(node.id(), "CONT");
    }

    @Override
    public Path directory(Node node) {
        return local.node(node.id()).dataDirectory();
    }

    @Override
    public Path output(Node node) {
        return local.node(node.id()).outputFile();
    }

    @Override
    public synchronized void awaitReady(Duration timeout) throws IOException, InterruptedException {
        local.awaitReady(timeout);
    }

    @Override
    public synchronized void close() throws IOException {
        local.close();
    }
}
