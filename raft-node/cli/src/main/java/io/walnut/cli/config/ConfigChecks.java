package io.walnut.cli.config;

import io.walnut.cli.output.Finding;
import io.walnut.cli.output.FindingList;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.security.AccessFile;
import io.walnut.node.security.Certificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/** Checks what a configuration names, without changing anything. A check fails only if a node would refuse to start. */
final class ConfigChecks {
    private ConfigChecks() {}

    static FindingList of(NodeConfig config, Instant now) {
        List<Finding> findings = new ArrayList<>(List.of(
                Finding.ok("values", "node " + config.nodeId() + " of cluster " + config.clusterId()),
                members(config),
                dataDirectory(config.dataDir().toAbsolutePath().normalize(), config.groupId()),
                tls(config, now),
                access(config, now)));
        config.tierStore().ifPresent(store -> findings.add(objectStore(store)));
        return new FindingList(findings);
    }

    /** Reads the credentials and the keys, but sends no request. */
    private static Finding objectStore(ObjectStoreConfig config) {
        Finding found = Finding.ok(
                "object store", config.location() + (config.keyFile().isPresent() ? ", encrypted" : ", not encrypted"));
        try (ObjectStore store = ObjectStores.open(config)) {
            try {
                store.requireExists();
                return found;
            } catch (IOException e) {
                return found.warn(String.valueOf(e.getMessage()));
            }
        } catch (IOException e) {
            return found.fail(String.valueOf(e.getMessage()));
        }
    }

    private static Finding members(NodeConfig config) {
        int count = config.peers().size();
        Finding members = Finding.ok("members", count + " in cluster.peers");
        if (config.joins()) {
            return members; // the list only says where to find the cluster
        }
        if (count < 3) {
            return members.warn("this cluster tolerates no failure; use three members in production");
        }
        if (count % 2 == 0) {
            return members.warn(
                    count + " members tolerate no more failures than " + (count - 1) + "; use an odd number");
        }
        if (Files.isDirectory(config.dataDir().resolve("raft"))) {
            return members.warn(
                    "this node has data, but would help to found a new cluster if a majority lost their disks;"
                            + " once the cluster runs, set cluster.join to always");
        }
        return members;
    }

    private static Finding dataDirectory(Path directory, UUID group) {
        Path existing = directory;
        while (!Files.exists(existing) && existing.getParent() != null) {
            existing = existing.getParent();
        }
        Finding found =
                Finding.ok("data directory", directory + (existing.equals(directory) ? "" : ", does not exist yet"));
        if (!Files.isDirectory(existing)) {
            return found.fail(existing + " is a file; set node.data-dir to a directory");
        }
        if (!Files.isWritable(existing)) {
            return found.fail("user " + System.getProperty("user.name") + " cannot write to " + existing
                    + "; correct its owner and permissions, or run this command as the node's user");
        }
        try {
            return RaftDirectories.in(directory.resolve("raft")).stream().allMatch(group::equals)
                    ? found
                    : found.fail(
                            "it holds embedded logs or those of another cluster; correct cluster.id or node.data-dir");
        } catch (IOException e) {
            return found.fail("it cannot be read: " + e.getMessage());
        }
    }

    private static Finding tls(NodeConfig config, Instant now) {
        if (config.security().tls().isEmpty()) {
            return config.security().exposed()
                    ? Finding.ok("tls", "off")
                            .warn(
                                    "anyone who reaches a port can read, change or delete any log; set tls.dir (see docs/operate/security.md)")
                    : Finding.ok("tls", "off; the node listens only on loopback");
        }
        List<String> warnings = new ArrayList<>();
        try {
            Instant expiry = Certificates.check(config, now, warnings::add);
            Finding valid = Finding.ok("tls", "the certificate is valid until " + expiry);
            return warnings.isEmpty() ? valid : valid.warn(String.join(". Also, ", warnings));
        } catch (IOException e) {
            return Finding.ok("tls", "refused").fail(String.valueOf(e.getMessage()));
        }
    }

    private static Finding access(NodeConfig config, Instant now) {
        if (config.security().accessFile().isEmpty()) {
            Finding none = Finding.ok("access file", "none");
            return config.security().tls().isEmpty()
                    ? none
                    : none.warn(
                            "every client with a certificate of the CA may do everything with logs, unless the cluster has ACLs; set access.file");
        }
        try {
            return Finding.ok("access file", AccessFile.check(config, now).getLast());
        } catch (ConfigException e) {
            return Finding.ok("access file", "refused").fail(String.valueOf(e.getMessage()));
        }
    }
}
