package io.walnut.cli.local;

import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The directories, ports and launcher of one node of a local cluster.
 *
 * @param id name of the node, unique in the cluster
 * @param directory directory for its configuration, its output, and the file with its process id
 * @param dataDirectory directory for its log and snapshots
 * @param host address that its ports are on
 * @param clientPort port of the gRPC services
 * @param peerPort port of Raft
 * @param httpPort port for health checks and metrics
 * @param launcher command line that the command line of the node is appended to. It must become the node, as with {@code exec}.
 *     Empty for none
 */
public record NodeLayout(
        String id,
        Path directory,
        Path dataDirectory,
        String host,
        int clientPort,
        int peerPort,
        int httpPort,
        List<String> launcher) {
    static final String OUTPUT_FILE = "node.log";

    /** The keys of the ports that may be off, and their usual distances from the client port. */
    static final Map<String, Integer> OPTIONAL_PORTS = Map.of(ConfigFile.KAFKA_PORT, 3, ConfigFile.REST_PORT, 5);

    private static final String LOOPBACK = "127.0.0.1";
    private static final int PORTS_PER_NODE = 3;

    private static final int PORT_STEP = 10;

    /** The highest first port at which the last node of the largest cluster still has valid ports. */
    static final int HIGHEST_FIRST_PORT = 65_535 - PORT_STEP * LocalCluster.MAX_NODES;

    public NodeLayout {
        launcher = List.copyOf(launcher);
    }

    static NodeLayout onLoopback(
            String id, Path directory, Path dataDirectory, int clientPort, int peerPort, int httpPort) {
        return new NodeLayout(id, directory, dataDirectory, LOOPBACK, clientPort, peerPort, httpPort, List.of());
    }

    /** Creates the layout of a node with its data below its directory. */
    private static NodeLayout onLoopback(String id, Path directory, int clientPort, int peerPort, int httpPort) {
        return onLoopback(id, directory, directory.resolve("data"), clientPort, peerPort, httpPort);
    }

    /**
     * Returns nodes {@code n1}, {@code n2} and so on. Each one uses three successive ports, the first of them 10 higher than for
     * the last node.
     */
    static List<NodeLayout> onPortsFrom(int firstPort, Path directory, int nodes) {
        var layouts = new ArrayList<NodeLayout>();
        for (int i = 0; i < nodes; i++) {
            int port = firstPort + PORT_STEP * i;
            layouts.add(onLoopback(name(i), directory.resolve(name(i)), port, port + 1, port + 2));
        }
        return layouts;
    }

    /** Returns nodes {@code n1}, {@code n2} and so on, with ports that are free now. */
    static List<NodeLayout> onFreePorts(Path directory, int nodes) throws IOException {
        List<Integer> ports = FreePorts.onLoopback(nodes * PORTS_PER_NODE);
        var layouts = new ArrayList<NodeLayout>();
        for (int i = 0; i < nodes; i++) {
            int first = i * PORTS_PER_NODE;
            layouts.add(onLoopback(
                    name(i), directory.resolve(name(i)), ports.get(first), ports.get(first + 1), ports.get(first + 2)));
        }
        return layouts;
    }

    private static String name(int i) {
        return "n" + (i + 1);
    }

    /** Returns whether this can be the name of a node that a method above has created. */
    static boolean isName(String text) {
        return text.matches("n[1-9]");
    }

    /**
     * Checks that all ports of the node are free.
     *
     * @throws IOException if one is in use, with a message that says what to do
     */
    void requireFreePorts() throws IOException {
        for (int port : List.of(clientPort, peerPort, httpPort)) {
            requireFree(port);
        }
    }

    /** Returns an optional port of a node that {@link #onPortsFrom} has laid out. */
    int usualPort(String key) {
        return clientPort + Objects.requireNonNull(OPTIONAL_PORTS.get(key));
    }

    void requireFree(int port) throws IOException {
        try (ServerSocket socket = new ServerSocket()) {
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        } catch (IOException e) {
            throw new IOException(
                    "port " + port + " of node " + id
                            + " is in use by another process, perhaps of another cluster (" + e.getMessage()
                            + "); stop that process, or choose other ports with --port",
                    e);
        }
    }

    /** Returns the address for clients. */
    public String endpoint() {
        return host + ":" + clientPort;
    }

    Path configFile() {
        return directory.resolve(ConfigFile.NAME);
    }

    /** Returns the file with everything that the process of the node has printed. */
    public Path outputFile() {
        return directory.resolve(OUTPUT_FILE);
    }

    Path pidFile() {
        return directory.resolve("pid");
    }
}
