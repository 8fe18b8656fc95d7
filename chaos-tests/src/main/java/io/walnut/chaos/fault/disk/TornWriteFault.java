package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.DataFiles;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.cluster.Leader;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.LinkFault;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.chaos.fault.NodeSelection;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;

/**
 * Leaves half of the last write before a node ends. Only data that the node has not acknowledged may be torn, but a node
 * acknowledges what it writes at once. Therefore everything that a follower sends to its peers is dropped for a while, while it
 * still receives their messages: no other node knows what it writes from then on. Then the node is killed, or its power is cut, a
 * part of those writes is removed from its log, and it must recover by itself with what it has.
 */
public final class TornWriteFault extends NamedFault {
    private static final int CHECKS = 30;
    private static final long CHECK_EVERY_MS = 100;

    public TornWriteFault() {
        super("torn-write", FaultClass.TORN_WRITE);
    }

    public static List<Fault> all() {
        return List.of(new TornWriteFault());
    }

    @Override
    public boolean possible(Cluster cluster) {
        return cluster.ability(Processes.class).isPresent()
                && cluster.ability(DataFiles.class).isPresent()
                && LinkFault.possible(cluster, Trouble.Cut.class);
    }

    @Override
    public boolean overWhenBegun() {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        Optional<Node> leader = Leader.of(cluster);
        Processes processes = cluster.ability(Processes.class).orElseThrow();
        Node node = NodeSelection.anotherThan(leader, cluster, random);
        if (leader.isEmpty() || processes.pid(node).isEmpty()) {
            return List.of();
        }
        Map<Link, Trouble> mute = new HashMap<>();
        for (Node other : cluster.nodes()) {
            if (!other.equals(node)) {
                mute.put(new Link(node.id(), other.id()), new Trouble.Cut());
            }
        }
        LinkFault.set(cluster, name(), mute);
        processes.pause(node);
        Optional<LogEnd> end =
                LogEnd.of(cluster.ability(DataFiles.class).orElseThrow().directory(node));
        processes.resume(node);
        Optional<String> torn = Optional.empty();
        if (end.isPresent() && awaitGrowth(end.get(), random)) {
            Optional<Disks> disks = cluster.ability(Disks.class);
            if (disks.isPresent() && random.nextBoolean()) {
                disks.get().cutPower(List.of(node));
            } else {
                processes.kill(node);
            }
            torn = end.get().tear(random);
        }
        LinkFault.heal(cluster, name());
        cluster.start(node);
        return torn.map(what -> List.of(node.id(), what)).orElse(List.of());
    }

    /**
     * Waits a few seconds until the node has written something, and then for a random moment. Returns false if it writes nothing.
     */
    private static boolean awaitGrowth(LogEnd end, Random random) throws IOException, InterruptedException {
        for (int check = 0; check < CHECKS; check++) {
            Thread.sleep(CHECK_EVERY_MS);
            if (end.hasGrown()) {
                Thread.sleep(random.nextLong(CHECK_EVERY_MS));
                return true;
            }
        }
        return false;
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        LinkFault.heal(cluster, name());
        cluster.startAll();
    }
}
