package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.DataFiles;
import io.walnut.chaos.cluster.Leader;
import io.walnut.chaos.cluster.Outputs;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Stops or disconnects a follower until the leader has dropped the entries that it needs next, so that it must be sent a
 * snapshot. To get there in time, the fault makes thousands of entries itself, in addition to those of the clients.
 *
 * @param killed whether the follower is also killed while it receives the snapshot
 */
record SnapshotInstallFault(boolean killed) implements Fault {
    /** More than the 4,096 entries that a leader keeps for followers that return soon, plus the 1,024 that it drops at a time. */
    private static final long ENTRIES = 5_500;

    private static final String LOG = "chaos-snapshot-install";
    private static final int IN_FLIGHT = 256;
    private static final Duration DROPPED = Duration.ofSeconds(60);
    private static final Duration INSTALLED = Duration.ofSeconds(45);
    private static final Duration DEADLINE = Duration.ofSeconds(5);
    private static final long CHECK_EVERY_MS = 100;
    private static final long INCOMING_EVERY_MS = 1;
    private static final int LATEST_KILL_MS = 30;

    static List<Fault> all() {
        return List.of(new SnapshotInstallFault(false), new SnapshotInstallFault(true));
    }

    @Override
    public String name() {
        return killed ? "snapshot-install-killed" : "snapshot-install";
    }

    @Override
    public FaultClass faultClass() {
        return FaultClass.SNAPSHOT_INSTALL;
    }

    @Override
    public boolean possible(Cluster cluster) {
        return cluster.ability(Processes.class).isPresent()
                && cluster.ability(DataFiles.class).isPresent()
                && cluster.ability(Outputs.class).isPresent();
    }

    @Override
    public boolean overWhenBegun() {
        return true;
    }

    /** Hits nothing if the leader does not drop the entries in time, or the follower does not install a snapshot in time. */
    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        Optional<Node> leader = Leader.of(cluster);
        Node node = NodeSelection.anotherThan(leader, cluster, random);
        Processes processes = cluster.ability(Processes.class).orElseThrow();
        if (leader.isEmpty() || processes.pid(node).isEmpty()) {
            return List.of();
        }
        boolean cut = random.nextBoolean() && LinkFault.possible(cluster, Trouble.Cut.class);
        long latestKill = random.nextInt(LATEST_KILL_MS);
        long installed = installed(cluster, node);
        boolean dropped;
        try (Walnut walnut = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(DEADLINE)
                .build()) {
            if (cut) {
                LinkFault.set(cluster, name(), around(cluster, node));
            } else {
                processes.kill(node);
            }
            dropped = awaitDropped(walnut, leader.get());
        }
        if (cut) {
            LinkFault.heal(cluster, name());
        } else {
            cluster.start(node);
        }
        if (!dropped || (killed && !killInTheMiddle(cluster, node, installed, latestKill))) {
            return List.of();
        }
        long deadline = System.nanoTime() + INSTALLED.toNanos();
        while (installed(cluster, node) == installed) {
            if (System.nanoTime() - deadline > 0) {
                return List.of();
            }
            Thread.sleep(CHECK_EVERY_MS);
        }
        return List.of(node.id(), cut ? "cut off before" : "down before");
    }

    /** Returns cuts of all links between the node and its peers. */
    private static Map<Link, Trouble> around(Cluster cluster, Node node) {
        Map<Link, Trouble> links = new LinkedHashMap<>();
        for (Node other : cluster.nodes()) {
            if (!other.equals(node)) {
                links.put(new Link(node.id(), other.id()), new Trouble.Cut());
                links.put(new Link(other.id(), node.id()), new Trouble.Cut());
            }
        }
        return links;
    }

    /**
     * Makes entries until the leader has a snapshot so far beyond what the node can have that it has dropped the entries between.
     */
    private static boolean awaitDropped(Walnut walnut, Node leader) throws InterruptedException {
        long deadline = System.nanoTime() + DROPPED.toNanos();
        Semaphore room = new Semaphore(IN_FLIGHT);
        long enough = Long.MAX_VALUE;
        while (System.nanoTime() - deadline < 0) {
            try {
                if (enough == Long.MAX_VALUE) {
                    walnut.createLogIfAbsent(LOG); // acknowledged without the node, so the others can commit
                    enough = walnut.status(leader.endpoint()).commitIndex() + ENTRIES;
                }
                ClusterStatus status = walnut.status(leader.endpoint());
                if (status.snapshotIndex() > enough) {
                    return true;
                }
                if (status.commitIndex() > enough) {
                    Thread.sleep(CHECK_EVERY_MS); // the leader takes a snapshot every few seconds
                    continue;
                }
                for (int i = 0; i < IN_FLIGHT; i++) {
                    if (room.tryAcquire(CHECK_EVERY_MS, TimeUnit.MILLISECONDS)) {
                        // Trims nothing, because the log is empty, but each call makes an entry.
                        var _ = walnut.trimAsync(LOG, 0).whenComplete((_, _) -> room.release());
                    }
                }
            } catch (WalnutException e) {
                Thread.sleep(CHECK_EVERY_MS);
            }
        }
        return false;
    }

    /** Returns how many snapshots the node has installed since its first start, according to its output. */
    private static long installed(Cluster cluster, Node node) throws IOException {
        Path output = cluster.ability(Outputs.class).orElseThrow().output(node);
        try (Stream<String> lines = Files.lines(output, StandardCharsets.ISO_8859_1)) {
            return lines.filter(line -> line.contains(": installed snapshot ")).count();
        }
    }

    /** Kills and restarts the node while it receives a snapshot. Returns false if it was too early or too late for that. */
    private static boolean killInTheMiddle(Cluster cluster, Node node, long installed, long afterMs)
            throws IOException, InterruptedException {
        Path data = cluster.ability(DataFiles.class).orElseThrow().directory(node);
        long deadline = System.nanoTime() + INSTALLED.toNanos();
        while (!incoming(data)) {
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            Thread.sleep(INCOMING_EVERY_MS);
        }
        Thread.sleep(afterMs);
        cluster.ability(Processes.class).orElseThrow().kill(node);
        boolean inTheMiddle = installed(cluster, node) == installed;
        cluster.start(node);
        return inTheMiddle;
    }

    /** Returns whether the node is receiving a snapshot: only then does the directory {@code incoming} exist. */
    private static boolean incoming(Path data) throws IOException {
        try (Stream<Path> groups = Files.list(data.resolve("raft"))) {
            return groups.anyMatch(group -> Files.exists(group.resolve("incoming")));
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        if (LinkFault.possible(cluster, Trouble.Cut.class)) {
            LinkFault.heal(cluster, name());
        }
        cluster.startAll();
    }
}
