package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Disturbs the messages between nodes: they arrive late, out of order, twice or altered.
 *
 * @param trouble what happens on each link that is hit
 * @param leaderOnly whether only the links from and to the leader are hit; otherwise all are
 */
record MessageFault(String name, FaultClass faultClass, Trouble trouble, boolean leaderOnly) implements Fault {
    static List<Fault> all() {
        return List.of(
                // Well below an election timeout: everything works, but messages arrive out of order. If the nodes use
                // real connections, only messages on different connections do.
                delay("delay-reorder", Duration.ZERO, Duration.ofMillis(100), false),
                // Like a cluster across continents.
                delay("delay-far", Duration.ofMillis(80), Duration.ofMillis(20), false),
                // Above an election timeout: leaders are replaced while they still lead, and learn of it late.
                delay("delay-leader", Duration.ofMillis(300), Duration.ofMillis(1_500), true),
                // Messages from before an election arrive after it.
                delay("delay-long", Duration.ZERO, Duration.ofSeconds(4), false),
                new MessageFault("duplicate-some", FaultClass.DUPLICATION, new Trouble.Duplicate(0.3), false),
                new MessageFault("duplicate-all", FaultClass.DUPLICATION, new Trouble.Duplicate(1), false),
                new MessageFault("corrupt-some", FaultClass.WIRE_CORRUPTION, new Trouble.Corrupt(0.01), false),
                new MessageFault("corrupt-leader", FaultClass.WIRE_CORRUPTION, new Trouble.Corrupt(0.2), true));
    }

    private static Fault delay(String name, Duration mean, Duration jitter, boolean leaderOnly) {
        return new MessageFault(name, FaultClass.DELAY, new Trouble.Delay(mean, jitter), leaderOnly);
    }

    @Override
    public boolean possible(Cluster cluster) {
        return LinkFault.possible(cluster, trouble.getClass());
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException {
        List<Node> worst = leaderOnly ? NodeSelection.LEADER.of(cluster, random) : cluster.nodes();
        Map<Link, Trouble> hit = new LinkedHashMap<>();
        for (Node from : cluster.nodes()) {
            for (Node to : cluster.nodes()) {
                if (!from.equals(to) && (worst.contains(from) || worst.contains(to))) {
                    hit.put(new Link(from.id(), to.id()), trouble);
                }
            }
        }
        return LinkFault.set(cluster, name, hit);
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        LinkFault.heal(cluster, name);
    }
}
