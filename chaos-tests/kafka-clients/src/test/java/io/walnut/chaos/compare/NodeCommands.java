package io.walnut.chaos.compare;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.node.net.FreePorts;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.common.Uuid;

/**
 * The configuration of three nodes, and the commands that start them. The node at index i is broker i + 1.
 *
 * @param nativeEndpoints empty for Kafka
 */
record NodeCommands(List<ProcessBuilder> nodes, String kafkaEndpoints, String nativeEndpoints) {
    static final int NODES = 3;

    /** A compiler thread that ended would take its processor time out of {@code /proc}. */
    private static final String KEEP_COMPILER_THREADS = "-XX:-UseDynamicNumberOfCompilerThreads";

    /** chaos-tests/kafka-clients/README.md gives the reason for each setting that is not Kafka's default. */
    private static final String KAFKA_SETTINGS = """
            process.roles=broker,controller
            controller.listener.names=CONTROLLER
            inter.broker.listener.name=REPLICATION
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,REPLICATION:PLAINTEXT
            auto.create.topics.enable=false
            auto.leader.rebalance.enable=false
            min.insync.replicas=2
            offsets.topic.num.partitions=3
            transaction.state.log.num.partitions=3
            share.coordinator.state.topic.num.partitions=3
            group.initial.rebalance.delay.ms=0
            add.partitions.to.txn.retry.backoff.ms=1
            socket.send.buffer.bytes=-1
            socket.receive.buffer.bytes=-1
            replica.socket.receive.buffer.bytes=-1
            replica.fetch.max.bytes=8388608
            log.initial.task.delay.ms=0
            log.segment.delete.delay.ms=100
            log.retention.check.interval.ms=5000
            """;

    static NodeCommands walnut(Path directory, Path distribution, SlowLinks links, List<String> jvmOptions)
            throws IOException {
        try (var layout = LocalCluster.create(
                directory, LocalCluster.Settings.ofNodes(NODES).kafka())) {
            List<ProcessBuilder> nodes = new ArrayList<>();
            for (NodeLayout peer : layout.nodes()) {
                String address = links.addressOf(peer.peerPort());
                for (NodeLayout node : layout.nodes()) {
                    Path file = node.directory().resolve("walnut.yaml");
                    Files.writeString(
                            file, Files.readString(file).replace(peer.host() + ":" + peer.peerPort(), address));
                }
            }
            for (NodeLayout node : layout.nodes()) {
                var command = new ProcessBuilder(
                        distribution.resolve("bin/walnut").toString(),
                        "server",
                        "--config",
                        node.directory().resolve("walnut.yaml").toString());
                command.environment().keySet().removeIf(name -> name.startsWith("WALNUT_"));
                command.environment().put("JAVA_HOME", System.getProperty("java.home"));
                command.environment().put("WALNUT_HEAP", "1g");
                command.environment().put("WALNUT_CLIENT_CACHE", "off"); // or a training would run beside the load
                command.environment()
                        .put("WALNUT_JAVA_OPTS", KEEP_COMPILER_THREADS + " " + String.join(" ", jvmOptions));
                nodes.add(command);
            }
            return new NodeCommands(nodes, layout.kafkaEndpoints(), layout.endpoints());
        }
    }

    static NodeCommands kafka(Path directory, boolean sync, SlowLinks links, List<String> jvmOptions)
            throws IOException {
        List<Integer> ports = FreePorts.onLoopback(3 * NODES);
        List<String> addresses = ports.stream().map(port -> "127.0.0.1:" + port).toList();
        String voters = IntStream.range(0, NODES)
                .mapToObj(i -> (i + 1) + "@" + addresses.get(NODES + i))
                .collect(Collectors.joining(","));
        String clusterId = Uuid.randomUuid().toString();
        List<ProcessBuilder> nodes = new ArrayList<>();
        for (int i = 0; i < NODES; i++) {
            Path settings = Files.write(
                    directory.resolve("n" + (i + 1) + ".properties"),
                    List.of(
                            KAFKA_SETTINGS,
                            "node.id=" + (i + 1),
                            "listeners=PLAINTEXT://" + addresses.get(i) + ",CONTROLLER://" + addresses.get(NODES + i)
                                    + ",REPLICATION://" + addresses.get(2 * NODES + i),
                            "advertised.listeners=PLAINTEXT://" + addresses.get(i) + ",REPLICATION://"
                                    + links.addressOf(ports.get(2 * NODES + i)),
                            "controller.quorum.voters=" + voters,
                            "log.dirs=" + directory.resolve("n" + (i + 1)),
                            sync ? "log.flush.interval.messages=1" : ""));
            String[] format = {"format", "--cluster-id=" + clusterId, "--config=" + settings};
            var output = new ByteArrayOutputStream();
            if (kafka.tools.StorageTool.execute(format, new PrintStream(output, true, StandardCharsets.UTF_8)) != 0) {
                throw new IOException("cannot format Kafka's storage: " + output.toString(StandardCharsets.UTF_8));
            }
            nodes.add(broker(settings, jvmOptions));
        }
        return new NodeCommands(nodes, String.join(",", addresses.subList(0, NODES)), "");
    }

    /** Uses the heap and the collector of Kafka's start script. */
    private static ProcessBuilder broker(Path settings, List<String> jvmOptions) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xms1g",
                "-Xmx1g",
                KEEP_COMPILER_THREADS));
        if (jvmOptions.stream().noneMatch(option -> option.matches("-XX:\\+Use\\w+GC"))) {
            command.addAll(List.of(
                    "-XX:+UseG1GC",
                    "-XX:MaxGCPauseMillis=20",
                    "-XX:InitiatingHeapOccupancyPercent=35",
                    "-XX:+ExplicitGCInvokesConcurrent"));
        }
        command.addAll(jvmOptions);
        command.addAll(List.of("kafka.Kafka", settings.toString()));
        var builder = new ProcessBuilder(command);
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        return builder;
    }
}
