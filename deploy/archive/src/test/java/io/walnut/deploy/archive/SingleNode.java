package io.walnut.deploy.archive;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** A cluster of one node, run by the program of an unpacked archive. Clients retry until it is ready. */
record SingleNode(Process process, String endpoint) {
    static SingleNode start(Path home, Path data) throws IOException {
        int[] ports = OrdersExample.freePorts();
        var node = new ProcessBuilder(home.resolve("bin/walnut").toString(), "server");
        node.environment()
                .putAll(Map.of(
                        "JAVA_HOME",
                        System.getProperty("java.home"),
                        "WALNUT_NODE_ID",
                        "n1",
                        "WALNUT_CLUSTER_ID",
                        "release",
                        "WALNUT_NODE_BIND_HOST",
                        "127.0.0.1",
                        "WALNUT_DATA_DIR",
                        data.toString(),
                        "WALNUT_PEERS",
                        "n1=127.0.0.1:" + ports[1] + ":" + ports[0],
                        "WALNUT_CLIENT_PORT",
                        "" + ports[0],
                        "WALNUT_PEER_PORT",
                        "" + ports[1],
                        "WALNUT_HTTP_PORT",
                        "" + ports[2],
                        "WALNUT_TLS_ALLOW_PLAINTEXT",
                        "true"));
        node.redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        Path.of("target/node.log").toFile()));
        return new SingleNode(node.start(), "127.0.0.1:" + ports[0]);
    }
}
