package io.walnut.cli.local;

import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The files of a local cluster: a directory for each node, with its configuration, output and data.
 *
 * @param directory the directory above those of the nodes, as an absolute path
 */
record ClusterFiles(Path directory, String clusterId, List<NodeLayout> nodes) {
    ClusterFiles {
        nodes = List.copyOf(nodes);
    }

    /**
     * Writes the configuration of a new cluster into an empty or absent directory. If that fails, nothing is left there.
     *
     * @throws IOException also if a port is in use
     */
    static ClusterFiles create(Path directory, LocalCluster.Settings settings) throws IOException {
        Path absolute = requireDirectory(directory);
        if (settings.firstPort() != 0) {
            for (NodeLayout node : NodeLayout.onPortsFrom(settings.firstPort(), absolute, settings.nodes())) {
                node.requireFreePorts();
                for (String key : settings.portsToChoose()) {
                    node.requireFree(node.usualPort(key));
                }
            }
        }
        Files.createDirectories(absolute);
        try (Stream<Path> existing = Files.list(absolute)) {
            if (existing.anyMatch(child -> !child.endsWith(UpLock.FILE))) {
                throw new IOException(
                        "directory " + absolute + " is not empty; name a new one, or that of an existing cluster");
            }
        }
        List<NodeLayout> nodes = settings.firstPort() == 0
                ? NodeLayout.onFreePorts(absolute, settings.nodes())
                : NodeLayout.onPortsFrom(settings.firstPort(), absolute, settings.nodes());
        try {
            return create(absolute, nodes, settings);
        } catch (IOException e) {
            UnfinishedCluster.delete(absolute);
            throw new IOException("the cluster cannot be created in " + absolute + ": " + e.getMessage(), e);
        }
    }

    /** Writes the configuration of a new cluster with the given nodes. */
    static ClusterFiles create(Path directory, List<NodeLayout> nodes, LocalCluster.Settings settings)
            throws IOException {
        Path absolute = requireDirectory(directory);
        String clusterId = UUID.randomUUID().toString();
        for (NodeLayout node : nodes) {
            Files.createDirectories(node.directory());
            Map<String, Object> config = new HashMap<>(settings.config());
            for (String key : settings.portsToChoose()) {
                config.put(
                        key, settings.firstPort() == 0 ? FreePorts.onLoopback(1).getFirst() : node.usualPort(key));
            }
            ConfigFile.write(node, nodes, clusterId, config);
        }
        return new ClusterFiles(absolute, clusterId, nodes);
    }

    /**
     * Reads the configuration of an existing cluster.
     *
     * @throws IOException also if there is no cluster in the directory
     */
    static ClusterFiles open(Path directory) throws IOException {
        Path absolute = directory.toAbsolutePath().normalize();
        String clusterId = "";
        var nodes = new ArrayList<NodeLayout>();
        if (Files.isDirectory(absolute)) {
            try (Stream<Path> children = Files.list(absolute)) {
                for (Path child : children.sorted().toList()) {
                    if (Files.exists(child.resolve(ConfigFile.NAME))) {
                        ConfigFile.Contents config = ConfigFile.read(child);
                        clusterId = config.clusterId();
                        nodes.add(config.node());
                    }
                }
            }
        }
        if (nodes.isEmpty()) {
            throw new IOException("no local cluster in " + absolute + ": found no <node>/walnut.yaml there;"
                    + " name its directory with --dir, or create one with 'walnut up'");
        }
        return new ClusterFiles(absolute, clusterId, nodes);
    }

    /** Returns the absolute path of a directory, which need not exist. Refuses a file. */
    static Path requireDirectory(Path directory) throws IOException {
        Path absolute = directory.toAbsolutePath().normalize();
        if (Files.exists(absolute) && !Files.isDirectory(absolute)) {
            throw new IOException(absolute + " is a file; name a directory");
        }
        return absolute;
    }

    /**
     * Deletes the directories of the nodes, and the directory of the cluster if there is nothing else in it.
     *
     * @return the other files in the directory of the cluster
     */
    List<Path> delete() throws IOException {
        // Other directories may have a configuration too, such as a saved copy of a node, or /etc/walnut.
        List<NodeLayout> own = nodes.stream()
                .filter(node -> node.directory().endsWith(node.id()))
                .toList();
        if (own.isEmpty()) {
            throw new IOException(directory + " has no directory that 'walnut up' has created for a node; check --dir");
        }
        for (NodeLayout node : own) {
            deleteTree(node.directory());
        }
        deleteTree(ClusterCertificates.ownOf(directory).directory());
        Files.deleteIfExists(directory.resolve(UpLock.FILE));
        try (Stream<Path> children = Files.list(directory)) {
            List<Path> left = children.sorted().toList();
            if (left.isEmpty()) {
                Files.delete(directory);
            }
            return left;
        }
    }

    /** Deletes the data of the nodes, but not their configuration and output. */
    void deleteData() throws IOException {
        for (NodeLayout node : nodes) {
            deleteTree(node.dataDirectory());
        }
    }

    static void deleteTree(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            return;
        }
        try (Stream<Path> tree = Files.walk(directory)) {
            for (Path path : tree.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }
}
