package io.walnut.node;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.vote.RaftGroupKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/** The configuration and the checks of a node without ports, for {@link EmbeddedWalnut} and for commands that prepare a data directory. */
public final class EmbeddedDirectory {
    private EmbeddedDirectory() {}

    /** Starts and stops the node. This recovers from a crash, and refuses whatever a node would refuse. */
    public static void recover(NodeConfig config) throws StartException {
        Node.embed(config, Walnut.builder()).close();
    }

    public static NodeConfig config(Path directory, Map<String, String> settings) throws ConfigException {
        for (String key : settings.keySet()) {
            if (key.startsWith("node.") || key.startsWith("cluster.") || key.endsWith(".port") || guardsPorts(key)) {
                throw new IllegalArgumentException(
                        key + " cannot be set here; expected a key that is not about a node's identity or ports,"
                                + " such as limits.record-size");
            }
        }
        Map<String, String> keys = new HashMap<>(settings);
        keys.put("node.id", RaftGroupKind.EMBEDDED_MEMBER);
        keys.put("node.bind-host", "127.0.0.1");
        keys.put("node.data-dir", directory.toAbsolutePath().toString());
        keys.put("cluster.id", RaftGroupKind.EMBEDDED_ID.toString());
        keys.put("cluster.peers", RaftGroupKind.EMBEDDED_MEMBER + "=127.0.0.1:7421:7420"); // required, but never used
        return NodeConfig.load(null, Map.of(), keys);
    }

    public static boolean guardsPorts(String key) {
        return key.startsWith("tls.") || key.startsWith("access.") || key.startsWith("audit.");
    }

    public static void refuseEngineDirectory(Path directory) throws StartException {
        if (Files.exists(directory.resolve("MANIFEST")) || Files.exists(directory.resolve("wal/MANIFEST"))) {
            throw new StartException(
                    directory + " holds a Wal or a LogStore, whose format differs from that of EmbeddedWalnut;"
                            + " read its records with the engine and append them to a new directory or a cluster");
        }
    }

    /** Rewords a node's refusal for a user who has named a directory and has no configuration. */
    public static IOException failure(StartException refusal) {
        return new IOException(
                String.valueOf(refusal.getMessage())
                        .replace("node " + RaftGroupKind.EMBEDDED_MEMBER + " cannot start: ", "")
                        .replace(
                                "another process (pid "
                                        + ProcessHandle.current().pid() + "); stop that process",
                                "this process; close the Walnut that has it open")
                        .replace(
                                "stop that process,",
                                "if that is a node of a cluster, use Walnut.connect; otherwise stop that process,")
                        .replace("set node.data-dir to", "name"),
                refusal);
    }
}
