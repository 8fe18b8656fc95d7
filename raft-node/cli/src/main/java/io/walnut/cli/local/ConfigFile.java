package io.walnut.cli.local;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import com.fasterxml.jackson.dataformat.yaml.YAMLGenerator;
import com.google.common.collect.ImmutableMap;
import io.walnut.client.Tls;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the configuration file of a node of a local cluster. The file contains the absolute path of the data
 * directory, so that the node can also be started by hand, from anywhere. If the directory of the node is moved or copied, that
 * path still points to the original. {@link #read} recognises this, and {@link #setDataDirectory} corrects the file before the
 * node starts.
 */
final class ConfigFile {
    static final String NAME = "walnut.yaml";
    static final String KAFKA_PORT = "kafka.port";
    static final String REST_PORT = "rest.port";
    private static final String DATA = "data";
    private static final Pattern DATA_DIR_LINE = Pattern.compile("(?m)^(\\s*data-dir:).*$");
    private static final ObjectMapper YAML =
            new ObjectMapper(new YAMLFactory().disable(YAMLGenerator.Feature.SPLIT_LINES));
    private static final ObjectMapper JSON = new ObjectMapper();

    private ConfigFile() {}

    /**
     * The contents of a configuration file.
     *
     * @param members number of nodes in the cluster
     */
    record Contents(String clusterId, NodeLayout node, int members) {}

    /** Writes the file. A crash or a full disk leaves either the complete file or none. */
    static void write(NodeLayout node, List<NodeLayout> all, String clusterId, Map<String, Object> further)
            throws IOException {
        replace(node.configFile(), YAML.writeValueAsString(config(node, all, clusterId, further)));
    }

    private static void replace(Path file, String text) throws IOException {
        Path fresh = file.resolveSibling(NAME + ".new");
        try {
            Files.writeString(fresh, text);
            try (FileChannel channel = FileChannel.open(fresh, StandardOpenOption.WRITE)) {
                channel.force(true);
            }
            Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } finally {
            Files.deleteIfExists(fresh);
        }
    }

    /**
     * Reads the file in the directory of a node.
     *
     * @throws IOException also if the file is not the configuration of a node, as after a power cut
     */
    static Contents read(Path nodeDirectory) throws IOException {
        Path file = nodeDirectory.resolve(NAME);
        JsonNode config;
        try {
            config = YAML.readTree(file.toFile());
        } catch (JacksonException e) {
            throw damaged(file, e);
        }
        String id = config.at("/node/id").asText();
        if (id.isEmpty()) {
            throw damaged(file, null);
        }
        NodeLayout node = NodeLayout.onLoopback(
                id,
                nodeDirectory,
                dataDirectory(nodeDirectory, id, config.at("/node/data-dir").asText(DATA)),
                config.at("/client/port").asInt(),
                config.at("/peer/port").asInt(),
                config.at("/http/port").asInt());
        return new Contents(
                config.at("/cluster/id").asText(),
                node,
                config.at("/cluster/peers").size());
    }

    private static IOException damaged(Path file, @Nullable Exception cause) {
        return new IOException(
                file + " is empty or damaged, expected the configuration of a node; copy another node's file"
                        + " and give it this node's id, data-dir and ports",
                cause);
    }

    /**
     * Returns the data directory of a node. A path that the user has set is used as it is. If the directory of the node has been
     * moved or copied since {@code up} wrote the path, the data next to the file is used instead, because the original may be in
     * use or gone.
     */
    private static Path dataDirectory(Path nodeDirectory, String id, String written) {
        Path here = nodeDirectory.resolve(DATA);
        Path there = Path.of(written).toAbsolutePath().normalize();
        Path original = there.getParent();
        if (original == null || !there.endsWith(Path.of(id, DATA))) {
            return there;
        }
        boolean copied = Files.exists(original.resolve(NAME));
        boolean moved = !Files.exists(there)
                && (Files.exists(here) || !Files.exists(nodeDirectory.resolve(NodeLayout.OUTPUT_FILE)));
        return copied || moved ? here : there;
    }

    /** Corrects the path of the data directory in the file if it differs from that of the node. */
    static void setDataDirectory(NodeLayout node) throws IOException {
        String text = Files.readString(node.configFile());
        Path data = node.dataDirectory().toAbsolutePath().normalize();
        Path written = Path.of(YAML.readTree(text).at("/node/data-dir").asText());
        if (!written.toAbsolutePath().normalize().equals(data)) {
            String value = Matcher.quoteReplacement(JSON.writeValueAsString(data.toString()));
            // The cluster's own certificates have moved along.
            text = text.replace(ownCertificates(written, node), ownCertificates(data, node));
            replace(node.configFile(), DATA_DIR_LINE.matcher(text).replaceFirst("$1 " + value));
        }
    }

    private static String ownCertificates(Path data, NodeLayout node) throws IOException {
        return JSON.writeValueAsString(
                ClusterCertificates.ownOf(data.resolve("../..")).of(node.id()).toString());
    }

    /** Returns the value of a key such as {@code tls.dir}, or null. */
    static @Nullable String value(NodeLayout node, String key) throws IOException {
        return find(node, key).textValue();
    }

    /** Returns the value of {@link #KAFKA_PORT} or {@link #REST_PORT}, or 0 if that port is off. */
    static int optionalPort(NodeLayout node, String key) throws IOException {
        return find(node, key).asInt();
    }

    private static JsonNode find(NodeLayout node, String key) throws IOException {
        JsonNode config = YAML.readTree(node.configFile().toFile());
        return config.has(key) ? config.get(key) : config.at("/" + key.replace('.', '/'));
    }

    /** Returns the node's own credentials, with which one can ask for the status. Empty without TLS. */
    static Optional<Tls> tls(NodeLayout node) throws IOException {
        return Tls.fromSettings(
                value(node, "tls.dir"), value(node, "tls.ca"), value(node, "tls.cert"), value(node, "tls.key"));
    }

    private static Map<String, Object> config(
            NodeLayout node, List<NodeLayout> all, String clusterId, Map<String, Object> further) {
        var root = new LinkedHashMap<String, Object>();
        put(root, "node.id", node.id());
        put(root, "node.data-dir", node.dataDirectory().toString());
        put(root, "node.bind-host", node.host());
        put(root, "cluster.id", clusterId);
        put(
                root,
                "cluster.peers",
                all.stream()
                        .map(peer -> ImmutableMap.of( // keeps the order
                                "id", peer.id(),
                                "peer-address", peer.host() + ":" + peer.peerPort(),
                                "client-address", peer.endpoint()))
                        .toList());
        put(root, "client.port", node.clientPort());
        put(root, "peer.port", node.peerPort());
        put(root, "http.port", node.httpPort());
        further.forEach((key, value) -> put(
                root,
                key,
                value instanceof ClusterCertificates each ? each.of(node.id()).toString() : value));
        return root;
    }

    @SuppressWarnings("unchecked") // every inner node of the tree is a map that this method has created
    private static void put(Map<String, Object> root, String path, Object value) {
        String[] keys = path.split("\\.", -1);
        Map<String, Object> at = root;
        for (int i = 0; i < keys.length - 1; i++) {
            at = (Map<String, Object>) at.computeIfAbsent(keys[i], key -> new LinkedHashMap<String, Object>());
        }
        at.put(keys[keys.length - 1], value);
    }
}
