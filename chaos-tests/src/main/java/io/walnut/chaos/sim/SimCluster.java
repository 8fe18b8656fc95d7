package io.walnut.chaos.sim;

import static com.google.common.io.RecursiveDeleteOption.ALLOW_INSECURE;

import com.google.common.io.MoreFiles;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Leader;
import io.walnut.chaos.cluster.network.Network;
import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A cluster for a test: whole nodes in this process, and methods that connect clients and inject faults. The nodes are called
 * {@code n1}, {@code n2} and so on. Thread-safe.
 *
 * <p>Faults add up until {@link #heal}. If the same kind of fault is set twice for a link, the later one counts. The seed decides
 * for each message between nodes whether it is delayed, lost or duplicated. Clients use connections, so they see loss as delay,
 * and nothing twice.
 *
 * <p>The sender of a lost heartbeat, vote or read request waits until its deadline. The sender of a lost entry or snapshot chunk
 * notices the loss when a later message gets through. Entries and heartbeats can overtake each other and arrive twice, which cannot
 * happen on a real connection.
 */
public final class SimCluster implements AutoCloseable {
    /** How long a cluster may take to be ready, or to elect a leader. */
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final long POLL_MS = 10;

    private final long seed;
    private final Path directory;
    private final InProcessCluster cluster;
    private final Map<String, Map<Link, Trouble>> troubles = new HashMap<>();
    private final List<Walnut> clients = new ArrayList<>();

    private SimCluster(long seed, Path directory, InProcessCluster cluster) {
        this.seed = seed;
        this.directory = directory;
        this.cluster = cluster;
    }

    /** Starts a cluster and returns when it is ready to serve. */
    public static SimCluster start(int nodes, long seed) {
        return start(nodes, seed, Map.of());
    }

    /**
     * Starts a cluster and returns when it is ready to serve. Its data is in a temporary directory, which {@link #close} deletes.
     *
     * @param nodes number of nodes, from 1 to 9
     * @param seed decides what happens to messages between nodes
     * @param config additional configuration of every node, with keys such as {@code raft.election-timeout}
     * @throws IllegalStateException if the cluster is not ready within a minute; the message has the reason
     */
    public static SimCluster start(int nodes, long seed, Map<String, String> config) {
        SimCluster cluster = stopped(nodes, seed, config);
        try {
            cluster.nodes().forEach(cluster::start);
            cluster.awaitReady();
            return cluster;
        } catch (RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    private static SimCluster stopped(int nodes, long seed, Map<String, String> config) {
        Path directory = temporaryDirectory();
        try {
            return new SimCluster(
                    seed, directory, new InProcessCluster(directory.resolve("nodes"), nodes, seed, config));
        } catch (IOException e) {
            remove(directory);
            throw new UncheckedIOException(e);
        } catch (IllegalArgumentException e) {
            remove(directory);
            throw e;
        }
    }

    private static Path temporaryDirectory() {
        try {
            return Files.createTempDirectory("walnut-sim-");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void remove(Path directory) {
        try {
            MoreFiles.deleteRecursively(directory, ALLOW_INSECURE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the seed that decides what happens to messages between nodes. */
    public long seed() {
        return seed;
    }

    /** Returns the names of all nodes, running or not. */
    public List<String> nodes() {
        return cluster.nodes().stream().map(Node::id).toList();
    }

    /** Returns the addresses of all nodes for clients, separated by commas. */
    public String endpoints() {
        return cluster.endpoints();
    }

    /** Returns the address of one node for clients. */
    public String endpoint(String node) {
        return node(node).endpoint();
    }

    private Node node(String id) {
        return cluster.nodes().stream()
                .filter(node -> node.id().equals(id))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no node '" + id + "'; the nodes are " + nodes()));
    }

    /** Returns a new client. It is closed with the cluster at the latest. */
    public synchronized Walnut client() {
        Walnut client = Walnut.connect(endpoints());
        clients.add(client);
        return client;
    }

    /**
     * Waits until there is a leader, and returns its name.
     *
     * @throws IllegalStateException if there is none within a minute
     */
    public String leader() {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (true) {
            Optional<Node> leader = Leader.of(cluster);
            if (leader.isPresent()) {
                return leader.get().id();
            }
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException("no leader within " + TIMEOUT.toSeconds() + " s");
            }
            sleep();
        }
    }

    /** Returns the names of all nodes but the leader; waits until there is one. */
    public List<String> followers() {
        String leader = leader();
        return nodes().stream().filter(node -> !node.equals(leader)).toList();
    }

    /** Drops everything between two nodes, in both directions. One of them may be {@link Network#CLIENTS}. */
    public void cut(String one, String other) {
        cutOneWay(one, other);
        cutOneWay(other, one);
    }

    /** Drops everything that {@code from} sends to {@code to}, but not the reverse. */
    public void cutOneWay(String from, String to) {
        add("cut", List.of(new Link(from, to)), new Trouble.Cut());
    }

    /** Cuts a node off from all other nodes, but not from clients. */
    public void isolate(String node) {
        nodes().stream().filter(other -> !other.equals(node)).forEach(other -> cut(node, other));
    }

    /** Delays messages between nodes by the mean and a random part of the jitter, so that they can overtake each other. */
    public void delay(Duration mean, Duration jitter) {
        add("delay", between(), new Trouble.Delay(mean, jitter));
    }

    /** Delays messages like {@link #delay(Duration, Duration)}, but only from one node to another. */
    public void delay(String from, String to, Duration mean, Duration jitter) {
        add("delay", List.of(new Link(from, to)), new Trouble.Delay(mean, jitter));
    }

    /** Loses this share of the messages between nodes, from 0 to 1. */
    public void lose(double share) {
        add("loss", between(), new Trouble.Loss(share));
    }

    /** Duplicates this share of the messages between nodes, from 0 to 1. */
    public void duplicate(double share) {
        add("duplicate", between(), new Trouble.Duplicate(share));
    }

    private List<Link> between() {
        return nodes().stream()
                .flatMap(from -> nodes().stream().filter(to -> !to.equals(from)).map(to -> new Link(from, to)))
                .toList();
    }

    private synchronized void add(String cause, List<Link> links, Trouble trouble) {
        Map<Link, Trouble> all = new HashMap<>(troubles.getOrDefault(cause, Map.of()));
        links.forEach(link -> all.put(link, trouble));
        cluster.set(cause, all);
        troubles.put(cause, all);
    }

    /** Ends the faults of all links. Delayed messages still arrive late, and stopped nodes stay stopped. */
    public synchronized void heal() {
        troubles.clear();
        cluster.set(Map.of());
    }

    /** Stops a node in order, like SIGTERM: a leader hands over its leadership first. Does nothing if the node does not run. */
    public void stop(String node) {
        try {
            cluster.stop(node(node));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Starts a node with the data that it had, and returns before it is ready. Does nothing if the node runs. */
    public void start(String node) {
        try {
            cluster.start(node(node));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Waits until all nodes are ready to serve.
     *
     * @throws IllegalStateException if a node does not run, or is not ready within a minute
     */
    public void awaitReady() {
        try {
            cluster.awaitReady(TIMEOUT);
        } catch (IOException e) {
            throw new IllegalStateException("seed " + seed + ": " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }

    private static void sleep() {
        try {
            Thread.sleep(POLL_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }

    /** Closes the clients and nodes, and deletes their data. */
    @Override
    public synchronized void close() {
        clients.forEach(Walnut::close);
        try {
            cluster.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        remove(directory);
    }
}
