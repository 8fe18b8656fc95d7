package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.network.Network;
import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Disturbs all links of one node, or all links of the cluster, including those of clients.
 *
 * @param trouble returns the trouble, with a new random extent each time
 * @param everywhere whether all links are hit
 */
public record LinkFault(
        String kind,
        FaultClass faultClass,
        Class<? extends Trouble> type,
        Function<Random, Trouble> trouble,
        boolean everywhere)
        implements Fault {
    private static final int MOST_LOST_PERCENT = 50;
    private static final int SLOWEST_BYTES_PER_SECOND = 32 << 10;

    static List<Fault> all() {
        return Stream.of(false, true)
                .<Fault>flatMap(everywhere -> Stream.of(
                        new LinkFault("loss", FaultClass.LOSS, Trouble.Loss.class, LinkFault::loss, everywhere),
                        new LinkFault(
                                "bandwidth",
                                FaultClass.BANDWIDTH,
                                Trouble.Bandwidth.class,
                                LinkFault::bandwidth,
                                everywhere),
                        new LinkFault(
                                "reset", FaultClass.RESET, Trouble.Reset.class, _ -> new Trouble.Reset(), everywhere)))
                .toList();
    }

    private static Trouble loss(Random random) {
        return new Trouble.Loss((1 + random.nextInt(MOST_LOST_PERCENT)) / 100.0);
    }

    /** Returns a limit of 32 KB to 1 MB per second. */
    private static Trouble bandwidth(Random random) {
        return new Trouble.Bandwidth((long) SLOWEST_BYTES_PER_SECOND << random.nextInt(6));
    }

    @Override
    public String name() {
        return kind + (everywhere ? "-all" : "-one");
    }

    @Override
    public boolean possible(Cluster cluster) {
        return possible(cluster, type);
    }

    /** Returns whether the network of this cluster can make such trouble. */
    public static boolean possible(Cluster cluster, Class<? extends Trouble> type) {
        return cluster.ability(Network.class)
                .filter(network -> network.can(type))
                .isPresent();
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException {
        String hit = NodeSelection.ONE.of(cluster, random).getFirst().id();
        Trouble each = trouble.apply(random);
        List<String> ends = new ArrayList<>(List.of(Network.CLIENTS));
        cluster.nodes().stream().map(Node::id).forEach(ends::add);
        Map<Link, Trouble> troubles = new LinkedHashMap<>();
        for (String from : ends) {
            for (String to : ends) {
                if (!from.equals(to) && (everywhere || from.equals(hit) || to.equals(hit))) {
                    troubles.put(new Link(from, to), each);
                }
            }
        }
        List<String> links = new ArrayList<>(set(cluster, name(), troubles));
        links.addFirst(each.toString());
        return links;
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        heal(cluster, name());
    }

    /** Makes these troubles in addition to those of other faults, and returns the links for people to read. */
    public static List<String> set(Cluster cluster, String cause, Map<Link, Trouble> troubles) throws IOException {
        cluster.ability(Network.class).orElseThrow().set(cause, troubles);
        return troubles.keySet().stream()
                .map(link -> link.from() + "->" + link.to())
                .sorted()
                .toList();
    }

    public static void heal(Cluster cluster, String cause) throws IOException {
        cluster.ability(Network.class).orElseThrow().set(cause, Map.of());
    }
}
