package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.network.LinkRules;
import io.walnut.chaos.cluster.network.Network;
import io.walnut.node.Node;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * A cluster whose nodes each have a network address and a disk of their own on this machine.
 *
 * <p>Everything that it takes from the machine has a name that begins with its {@link ResourcePrefix}, and is removed by {@link #close()},
 * when a constructor fails, and when the harness exits. If the harness is killed, the next cluster of any harness removes it.
 */
abstract sealed class IsolatedCluster implements Cluster, Network, Disks permits ContainerCluster, NamespaceCluster {
    static final int CLIENT_PORT = 7420;
    static final int PEER_PORT = 7421;
    static final int KAFKA_PORT = 7423;
    static final int REST_PORT = 7425;

    final ResourcePrefix prefix = ResourcePrefix.acquire();
    final LinkRules links = new LinkRules();
    private final Map<String, LoopDisk> disks = new LinkedHashMap<>();
    private final Thread onExit = new Thread(this::removeOnExit);

    IsolatedCluster() {
        Runtime.getRuntime().addShutdownHook(onExit);
    }

    /** Returns the ids {@code n1}, {@code n2} and so on. */
    static List<String> ids(int size) {
        return IntStream.rangeClosed(1, size).mapToObj("n%d"::formatted).toList();
    }

    /** Creates and mounts the disk of a node below {@code home}, and returns where it is mounted. */
    Path makeDisk(String id, Path home) throws IOException {
        LoopDisk disk = LoopDisk.make(
                LoopDisk.FILE_SYSTEMS.get(disks.size() % LoopDisk.FILE_SYSTEMS.size()),
                home.resolve(prefix.name() + "-" + id + ".img"),
                home.resolve("disk"));
        disks.put(id, disk);
        return disk.directory();
    }

    /** Returns the ability to pause and kill the nodes. */
    abstract Processes processes();

    /** Called once per power cut: returns whether to pause the nodes first, so that they do not see their disks fail. */
    abstract boolean pausesBeforePowerCut();

    /** Applies {@link #links} to the network. */
    abstract void applyLinks() throws IOException;

    @Override
    public synchronized void set(Map<Link, Trouble> troubles) throws IOException {
        links.clear();
        set("", troubles);
    }

    /** If several causes have troubles for the same link, its packets suffer all of them, one after the other. */
    @Override
    public synchronized void set(String cause, Map<Link, Trouble> troubles) throws IOException {
        links.set(cause, troubles);
        applyLinks();
    }

    @Override
    public synchronized void cutPower(List<Node> nodes) throws IOException {
        cutPower(nodes, false);
    }

    @Override
    public synchronized void startLying(Node node) throws IOException {
        disk(node).keep();
    }

    @Override
    public synchronized void stopLying(Node node) throws IOException {
        disk(node).dropKept();
    }

    @Override
    public synchronized void cutPowerOfLiar(Node node) throws IOException {
        cutPower(List.of(node), true);
    }

    private void cutPower(List<Node> nodes, boolean backToKept) throws IOException {
        Processes processes = processes();
        boolean paused = pausesBeforePowerCut();
        if (paused) {
            for (Node node : nodes) {
                processes.pause(node);
            }
        } else {
            addToOutputs(nodes, Outputs.DISK_OFF);
        }
        for (Node node : nodes) {
            disk(node).cutPower();
        }
        for (Node node : nodes) {
            processes.kill(node);
        }
        for (Node node : nodes) {
            disk(node).restorePower(backToKept);
        }
        if (!paused) {
            addToOutputs(nodes, Outputs.DISK_ON);
        }
    }

    private void addToOutputs(List<Node> nodes, String line) throws IOException {
        Outputs outputs = ability(Outputs.class).orElseThrow();
        for (Node node : nodes) {
            Files.writeString(outputs.output(node), line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
    }

    @Override
    public synchronized void fill(Node node) throws IOException {
        disk(node).fill();
    }

    @Override
    public synchronized void free(Node node) throws IOException {
        disk(node).free();
    }

    @Override
    public synchronized void freeze(Node node) throws IOException {
        disk(node).freeze();
    }

    @Override
    public synchronized void thaw(Node node) throws IOException {
        disk(node).thaw();
    }

    /** Returns where the disk of a node is mounted. */
    Path mountPoint(Node node) {
        return disk(node).directory();
    }

    private LoopDisk disk(Node node) {
        LoopDisk disk = disks.get(node.id());
        if (disk == null) {
            throw new IllegalArgumentException(
                    "no node " + node.id() + " in this cluster; its nodes are " + disks.keySet());
        }
        return disk;
    }

    /** Called by {@link #close()} before everything of the cluster is removed: ends the nodes, or saves what would be lost. */
    abstract void closeNodes() throws IOException;

    @Override
    public synchronized void close() throws IOException {
        closeNodes();
        remove();
        cancelRemovalOnExit();
    }

    /** Removes what a constructor has created before it failed. */
    void removeAfter(Exception failure) {
        try {
            remove();
        } catch (IOException | RuntimeException e) {
            failure.addSuppressed(e);
        }
        cancelRemovalOnExit();
    }

    private void cancelRemovalOnExit() {
        try {
            Runtime.getRuntime().removeShutdownHook(onExit);
        } catch (IllegalStateException e) {
            // The harness is exiting, and the hook has already started.
        }
    }

    /** Kills what still runs and removes everything that the cluster has taken from the machine; disk images stay. */
    void remove() throws IOException {
        ResourceCleanup.remove(prefix::has);
        ResourcePrefix.release(prefix);
    }

    /** Runs when the harness is terminated in the middle of a run. */
    private void removeOnExit() {
        ExitGate.await();
        try {
            remove();
        } catch (IOException | RuntimeException e) {
            System.err.println("cannot remove everything that the cluster has created; the next run will try again: "
                    + e.getMessage());
        }
    }
}
