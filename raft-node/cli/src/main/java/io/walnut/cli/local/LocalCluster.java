package io.walnut.cli.local;

import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * A cluster whose nodes are processes on this machine. All their files are in one directory. By default, the nodes use loopback
 * addresses. A cluster can be left running and opened again by another process. Not thread-safe.
 */
public final class LocalCluster implements AutoCloseable {
    /** The largest number of nodes. */
    static final int MAX_NODES = 9;

    /** The time limit for a start on a slow or busy machine. Nodes that cannot start end long before. */
    public static final Duration START_TIMEOUT = Duration.ofMinutes(5);

    /** An environment variable with further JVM options of each node, separated by spaces. */
    private static final String JAVA_OPTIONS = "WALNUT_NODE_JAVA_OPTS";

    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

    private final ClusterFiles files;
    private final Map<String, NodeProcess> processes = new LinkedHashMap<>();
    private final HttpClient http = HttpClient.newHttpClient();
    private final List<String> jvmOptions;

    private LocalCluster(ClusterFiles files, List<String> jvmOptions) {
        this.files = files;
        this.jvmOptions = List.copyOf(jvmOptions);
        for (NodeLayout node : files.nodes()) {
            processes.put(node.id(), new NodeProcess(node, http));
        }
    }

    /** The default heap of a node. */
    static final String DEFAULT_HEAP = "384m";

    /**
     * The settings of a new cluster.
     *
     * @param nodes number of nodes, 1 to 9
     * @param firstPort client port of the first node; 0 to use ports that are free
     * @param heap heap of each node, as in {@code -Xmx}
     * @param config further configuration of every node, by dotted keys
     */
    public record Settings(int nodes, int firstPort, String heap, Map<String, Object> config) {
        private static final String CHOSEN_PORT = "auto";

        public Settings {
            if (nodes < 1 || nodes > MAX_NODES) {
                throw new IllegalArgumentException("a local cluster has 1 to " + MAX_NODES + " nodes, not " + nodes);
            }
            config = Map.copyOf(config);
        }

        /** Returns the default settings: free ports, and a heap of 384 MiB for each node. */
        public static Settings ofNodes(int nodes) {
            return new Settings(nodes, 0, DEFAULT_HEAP, Map.of());
        }

        public Settings firstPort(int port) {
            return new Settings(nodes, port, heap, config);
        }

        public Settings heap(String size) {
            return new Settings(nodes, firstPort, size, config);
        }

        /** Turns on TLS, with a development CA that is made in the directory of the cluster. */
        public Settings tls(Path clusterDirectory) {
            return with("tls.dir", ClusterCertificates.ownOf(clusterDirectory));
        }

        /** Turns on the Kafka port of each node: the port after its HTTP port, or a free one if {@link #firstPort} is 0. */
        public Settings kafka() {
            return with(ConfigFile.KAFKA_PORT, CHOSEN_PORT);
        }

        /** Turns on the REST port of each node: 5 above its client port, or a free one if {@link #firstPort} is 0. */
        public Settings rest() {
            return with(ConfigFile.REST_PORT, CHOSEN_PORT);
        }

        List<String> portsToChoose() {
            return NodeLayout.OPTIONAL_PORTS.keySet().stream()
                    .filter(key -> CHOSEN_PORT.equals(config.get(key)))
                    .sorted()
                    .toList();
        }

        /** Adds a value to the configuration of every node, by its dotted key, such as {@code wal.segment-size}. */
        public Settings with(String key, Object value) {
            var all = new LinkedHashMap<>(config);
            all.put(key, value);
            return new Settings(nodes, firstPort, heap, all);
        }
    }

    /**
     * Writes the configuration of a new cluster into an empty or absent directory. Does not start it.
     *
     * @throws IOException also if a port is in use. Nothing has been written then
     */
    public static LocalCluster create(Path directory, Settings settings) throws IOException {
        return create(directory, settings, AotCache.optionsToUse());
    }

    /** Like {@link #create(Path, Settings)}, for a cluster that another program starts. Returns its nodes. */
    public static List<NodeLayout> write(Path directory, Settings settings) throws IOException {
        return ClusterFiles.create(directory, settings).nodes();
    }

    static LocalCluster create(Path directory, Settings settings, List<String> cacheOptions) throws IOException {
        return new LocalCluster(ClusterFiles.create(directory, settings), jvmOptions(settings.heap(), cacheOptions));
    }

    /**
     * Writes the configuration of a new cluster with the given nodes. Does not start it.
     *
     * @param directory above the directories of the nodes
     * @param settings their number of nodes and first port are ignored
     */
    public static LocalCluster create(Path directory, List<NodeLayout> nodes, Settings settings) throws IOException {
        return new LocalCluster(
                ClusterFiles.create(directory, nodes, settings), jvmOptions(settings.heap(), AotCache.optionsToUse()));
    }

    /**
     * Opens a cluster that {@link #create} has written into this directory earlier.
     *
     * @param heap heap of nodes that are started from now on
     */
    public static LocalCluster open(Path directory, String heap) throws IOException {
        return new LocalCluster(ClusterFiles.open(directory), jvmOptions(heap, AotCache.optionsToUse()));
    }

    private static List<String> jvmOptions(String heap, List<String> cacheOptions) {
        var options = new ArrayList<>(cacheOptions);
        options.add("-Xmx" + heap);
        String further = System.getenv(JAVA_OPTIONS);
        if (further != null && !further.isBlank()) {
            options.addAll(List.of(further.strip().split("\\s+")));
        }
        return options;
    }

    /**
     * Checks that the ports of all nodes that are not running are free.
     *
     * @throws IOException if one is in use, with a message that says what to do
     */
    public void requireFreePorts() throws IOException {
        for (NodeLayout node : files.nodes()) {
            if (!running(node.id())) {
                node.requireFreePorts();
                for (String key : NodeLayout.OPTIONAL_PORTS.keySet()) {
                    int port = ConfigFile.optionalPort(node, key);
                    if (port != 0) {
                        node.requireFree(port);
                    }
                }
            }
        }
    }

    public Path directory() {
        return files.directory();
    }

    public List<NodeLayout> nodes() {
        return files.nodes();
    }

    public NodeLayout node(String id) {
        return process(id).layout();
    }

    private NodeProcess process(String id) {
        NodeProcess process = processes.get(id);
        if (process == null) {
            throw new IllegalArgumentException("no node " + id + " in this cluster; it has " + processes.keySet());
        }
        return process;
    }

    /** Returns the client addresses of all nodes, separated by commas, as clients expect them. */
    public String endpoints() {
        return nodes().stream().map(NodeLayout::endpoint).collect(Collectors.joining(","));
    }

    /** Returns {@code bootstrap.servers} for Kafka clients. Empty if no node has a Kafka port. */
    public String kafkaEndpoints() throws IOException {
        var endpoints = new ArrayList<String>();
        for (NodeLayout node : nodes()) {
            int port = ConfigFile.optionalPort(node, ConfigFile.KAFKA_PORT);
            if (port != 0) {
                endpoints.add(node.host() + ":" + port);
            }
        }
        return String.join(",", endpoints);
    }

    /** Returns the REST port of a node, or 0 if it is off. */
    public int restPort(String id) throws IOException {
        return ConfigFile.optionalPort(node(id), ConfigFile.REST_PORT);
    }

    /** Returns a builder of a client. After a start with {@link Settings#tls}, that is the admin. */
    public Walnut.Builder client() {
        Walnut.Builder client = Walnut.builder().endpoints(endpoints());
        Path admin = ClusterCertificates.ownOf(directory()).admin();
        return Files.exists(admin) ? client.tls(Tls.fromDirectory(admin)) : client;
    }

    /** Starts every node that is not running. Does not wait until they are ready. */
    public void start() throws IOException {
        for (String id : processes.keySet()) {
            if (!running(id)) {
                start(id);
            }
        }
    }

    /** Makes nodes that are started from now on outlive this process and its terminal, and ignore Ctrl-C there. */
    void detachNodes() {
        processes.values().forEach(NodeProcess::detach);
    }

    /** Starts a node that is not running. Does not wait until it is ready. */
    public void start(String id) throws IOException {
        start(id, List.of());
    }

    void start(String id, List<String> furtherJvmOptions) throws IOException {
        var options = new ArrayList<>(jvmOptions);
        options.addAll(furtherJvmOptions);
        start(id, options, Map.of());
    }

    /** Starts a node with environment variables in addition to those of this process. */
    public void start(String id, Map<String, String> environment) throws IOException {
        start(id, jvmOptions, environment);
    }

    private void start(String id, List<String> options, Map<String, String> environment) throws IOException {
        ConfigFile.setDataDirectory(node(id));
        ClusterCertificates own = ClusterCertificates.ownOf(directory());
        if (own.of(id).toString().equals(ConfigFile.value(node(id), "tls.dir"))) {
            own.renew(id);
        }
        process(id).start(options, environment);
    }

    /** Kills a node with SIGKILL, and waits until its process has ended. */
    public void kill(String id) throws IOException {
        process(id).kill();
    }

    /** Stops a node with SIGTERM, or with SIGKILL if that takes too long, and waits until its process has ended. */
    public void stop(String id) throws IOException {
        process(id).stop(STOP_TIMEOUT);
    }

    /**
     * Sends a signal to a node, such as {@code STOP} or {@code CONT}. Does nothing if the node is not running.
     *
     * @param signal name of the signal without SIG
     */
    public void signal(String id, String signal) throws IOException {
        process(id).signal(signal);
    }

    /** Kills all nodes with SIGKILL, one right after the other, and waits until their processes have ended. */
    public void killAll() throws IOException {
        for (NodeProcess process : processes.values()) {
            process.running().ifPresent(ProcessHandle::destroyForcibly);
        }
        for (NodeProcess process : processes.values()) {
            process.kill();
        }
    }

    public boolean running(String id) throws IOException {
        return process(id).running().isPresent();
    }

    /** Returns the process id of a node, or nothing if it is not running. */
    public OptionalLong pid(String id) throws IOException {
        return process(id)
                .running()
                .map(process -> OptionalLong.of(process.pid()))
                .orElse(OptionalLong.empty());
    }

    int countRunning() throws IOException {
        int count = 0;
        for (String id : processes.keySet()) {
            count += running(id) ? 1 : 0;
        }
        return count;
    }

    /** Returns whether a server uses the data of a node, even one that was not started by this class. */
    boolean dataInUse(String id) throws IOException {
        return process(id).dataInUse();
    }

    /**
     * Waits until every node is ready, which includes that it knows a leader.
     *
     * @throws IOException if a node has ended or is not ready in time
     */
    public void awaitReady(Duration timeout) throws IOException, InterruptedException {
        Map<String, String> notReady = awaitReadyOrEnded(timeout, waiting -> {});
        if (!notReady.isEmpty()) {
            throw new IOException(String.join("; ", notReady.values()));
        }
    }

    /** Waits as described at {@link ReadyWait#await}. */
    Map<String, String> awaitReadyOrEnded(Duration timeout, Consumer<List<String>> notice)
            throws IOException, InterruptedException {
        return new ReadyWait(files.clusterId(), processes.values()).await(timeout, notice);
    }

    /**
     * Stops all nodes with SIGTERM, or with SIGKILL if that takes too long, and waits until their processes have ended.
     *
     * @return the ids of the nodes that had to be killed
     */
    public List<String> stop() throws IOException {
        return stop(STOP_TIMEOUT);
    }

    List<String> stop(Duration timeout) throws IOException {
        for (NodeProcess process : processes.values()) {
            process.terminate();
        }
        var killed = new ArrayList<String>();
        for (NodeProcess process : processes.values()) {
            if (!process.stop(timeout)) {
                killed.add(process.id());
            }
        }
        return killed;
    }

    /**
     * Deletes all files of this cluster, which must not be running. Deletes its directory too if there is nothing else in it.
     *
     * @return the other files in the directory
     */
    public List<Path> delete() throws IOException {
        return files.delete();
    }

    /** Deletes the data of the nodes, which must not be running. Keeps their configuration and output. */
    void deleteData() throws IOException {
        files.deleteData();
    }

    /** Kills all nodes that are still running. Keeps the files. */
    @Override
    public void close() throws IOException {
        killAll();
        http.close();
    }
}
