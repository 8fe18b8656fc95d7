package io.walnut.chaos.cluster;

import io.walnut.cli.local.LocalCluster;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the nodes as processes, first from an older installation. Its files cannot be damaged, because that version may not repair them. */
public final class UpgradeCluster implements Cluster, Versions {
    public static final String KIND = "upgrade";

    private static final String OLD_HOME = "WALNUT_OLD_HOME";
    private static final Set<Class<?>> ABILITIES =
            Set.of(Versions.class, Processes.class, Restarts.class, Outputs.class);

    /** Creates clusters of this kind. */
    public static final class Kind implements ClusterBackend {
        @Override
        public String name() {
            return KIND;
        }

        @Override
        public String text() {
            return "processes of this machine that begin with the version in " + OLD_HOME
                    + ", until a fault upgrades them";
        }

        @Override
        public Optional<String> missing() {
            String home = System.getenv(OLD_HOME);
            return home != null && Files.isDirectory(Path.of(home, "lib"))
                    ? Optional.empty()
                    : Optional.of(
                            "an older installation; set " + OLD_HOME + " to the directory with its bin/ and lib/");
        }

        @Override
        public Set<Class<?>> abilities() {
            return ABILITIES;
        }

        @Override
        public Cluster create(Path directory, int nodes, long seed, boolean kafka) throws IOException {
            LocalCluster.Settings settings = NodeSettings.forAnyVersion(nodes);
            return new UpgradeCluster(
                    LocalCluster.create(directory, kafka ? settings.kafka() : settings),
                    Path.of(System.getenv(OLD_HOME)));
        }
    }

    private final ProcessCluster processes;
    private final Map<String, String> oldEnvironment;
    private final List<Node> old;

    /** Takes ownership of a cluster whose nodes have not been started. */
    public UpgradeCluster(LocalCluster local, Path oldHome) throws IOException {
        // The JVM reads this variable after its command line, whose class path it thus replaces.
        this.oldEnvironment = Map.of("_JAVA_OPTIONS", "\"-Djava.class.path=" + jars(oldHome) + "\"");
        this.processes = new ProcessCluster(local);
        this.old = new CopyOnWriteArrayList<>(processes.nodes());
    }

    private static String jars(Path home) throws IOException {
        try (Stream<Path> files = Files.list(home.toAbsolutePath().resolve("lib"))) {
            return files.map(Path::toString)
                    .filter(file -> file.endsWith(".jar"))
                    .sorted()
                    .collect(Collectors.joining(File.pathSeparator));
        }
    }

    @Override
    public List<Node> old() {
        return List.copyOf(old);
    }

    @Override
    public void upgrade(Node node) {
        old.remove(node);
    }

    /** Makes the node run the older version again from its next start on. */
    public void rollBack(Node node) {
        old.add(node);
    }

    @Override
    public String kind() {
        return KIND;
    }

    @Override
    public List<Node> nodes() {
        return processes.nodes();
    }

    @Override
    public <A> Optional<A> ability(Class<A> ability) {
        if (ability == Versions.class) {
            return Optional.of(ability.cast(this));
        }
        return ABILITIES.contains(ability) ? processes.ability(ability) : Optional.empty();
    }

    @Override
    public void start(Node node) throws IOException {
        processes.start(node, old.contains(node) ? oldEnvironment : Map.of());
    }

    @Override
    public void awaitReady(Duration timeout) throws IOException, InterruptedException {
        processes.awaitReady(timeout);
    }

    @Override
    public void close() throws IOException {
        processes.close();
    }
}
