package io.walnut.chaos.cluster;

import io.walnut.cli.local.LocalCluster;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;

/** Settings of nodes under test. They make frequent what is rare in production, such as new segments and snapshots. */
public final class NodeSettings {
    public static final String HEAP_BATCHES = "index.heap-batches";

    static final String RACK_VARIABLE = "WALNUT_KAFKA_RACK";
    private static final String JAVA_OPTIONS = "JDK_JAVA_OPTIONS";
    private static final int PROCESSORS_PER_NODE = 2;

    private NodeSettings() {}

    /** Returns the settings of each node of a cluster of this size. */
    static LocalCluster.Settings of(int nodes, long seed) {
        return forAnyVersion(nodes).with(HEAP_BATCHES, heapBatches(seed));
    }

    /** Returns the settings of nodes that each have their own address. */
    static LocalCluster.Settings isolated(int nodes, long seed, boolean kafka) {
        LocalCluster.Settings settings = of(nodes, seed);
        return kafka
                ? settings.with("kafka.port", IsolatedCluster.KAFKA_PORT)
                        .with("rest.port", IsolatedCluster.REST_PORT)
                        .with("tls.allow-plaintext", true)
                : settings;
    }

    /**
     * Returns a value for {@link #HEAP_BATCHES} from 10 to 160. With the smallest, index files are written and merged all the time.
     */
    public static String heapBatches(long seed) {
        return Integer.toString(10 << new SplittableRandom(seed).nextInt(5));
    }

    /** Returns the environment variables that give a node these settings. */
    public static Map<String, String> asVariables(Map<String, String> settings) {
        Map<String, String> variables = new HashMap<>();
        settings.forEach((key, value) ->
                variables.put("WALNUT_" + key.toUpperCase(Locale.ROOT).replaceAll("[.-]", "_"), value));
        return variables;
    }

    /** Returns only those settings that older versions know, too. They refuse to start with others. */
    static LocalCluster.Settings forAnyVersion(int nodes) {
        return LocalCluster.Settings.ofNodes(nodes)
                .heap("256m")
                .with("wal.segment-size", "16MiB")
                .with("snapshot.every-bytes", "2MiB")
                .with("snapshot.every", "5s");
    }

    /**
     * Returns the environment of each node of a cluster of this size. With fewer than two processors per node it turns off the
     * JVM's optimising compiler: the nodes live for seconds, too short to get back the time that it takes. On two processors,
     * three nodes do less than half as much with it.
     */
    static Map<String, String> environment(int nodes) {
        if (Runtime.getRuntime().availableProcessors() >= nodes * PROCESSORS_PER_NODE) {
            return Map.of();
        }
        String given = System.getenv().getOrDefault(JAVA_OPTIONS, "");
        return Map.of(JAVA_OPTIONS, (given + " -XX:TieredStopAtLevel=1").strip());
    }
}
